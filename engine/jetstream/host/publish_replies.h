// PublishReplies: what a stream's leader tells publishers, and whether that waits for a commit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/text_number.h"
#include "engine/jetstream/context/kept_message.h"
#include "engine/jetstream/context/wait_queue.h"
#include "engine/stream/api_error.h"

namespace rubus {

class StreamReplica;

// Whether a server that has not executed the publish may answer "no responders", after which
// clients repeat it. A part of a batch or an object would then be out of order.
bool may_be_repeated(const PublishCommand& publish);

class PublishReplies {
 public:
  PublishReplies(JetStreamContext& context, StreamReplica& host);

  // With `needs_disk` the reply waits for the commit also in an async stream.
  void answer(std::string_view reply, std::string_view text, bool needs_disk = false);
  // `more` holds further JSON members.
  void confirm(std::string_view reply, std::uint64_t sequence, std::string_view more,
               bool needs_disk = false);
  // If one of its messages `began_trim`, the batch is confirmed when the earlier messages are gone.
  void confirm_batch(std::string_view reply, std::uint64_t sequence, std::string_view id,
                     std::uint64_t count, bool began_trim);
  void refuse(std::string_view reply, const ApiError& error);
  void refuse_all(WaitQueue<KeptMessage>& queue, const ApiError& error);
  // For a former leader. It refuses what no other leader has received, and drops the rest.
  void dismiss_all(WaitQueue<KeptMessage>& queue);
  void drop_all(WaitQueue<KeptMessage>& queue);

  // Where the log and the held replies end before a single publish is executed.
  struct Position {
    std::uint64_t index = 0;
    std::size_t replies = 0;
  };
  Position position() const;
  // After that publish. If its entries are lost, it gets a refusal in place of its reply.
  void allow_refusal(const PublishCommand& publish, Position before);

 private:
  void write_ack_prefix();

  JetStreamContext& context_;
  StreamReplica& host_;
  std::string ack_text_;             // reused
  std::size_t ack_prefix_size_ = 0;  // the part of ack_text_ before the sequence
  NumberRun sequences_;
};

}  // namespace rubus

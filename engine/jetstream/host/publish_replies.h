// PublishReplies: what a stream's leader tells publishers, and whether that waits for a commit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/text_number.h"
#include "engine/stream/api_error.h"

namespace rubus {

struct JetStreamContext;
class StreamReplica;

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

 private:
  void write_ack_prefix();

  JetStreamContext& context_;
  StreamReplica& host_;
  std::string ack_text_;             // reused
  std::size_t ack_prefix_size_ = 0;  // the part of ack_text_ before the sequence
  NumberRun sequences_;
};

}  // namespace rubus

// ConsumerMessages: takes pull requests, acks and flow-control replies to their consumers, and
// holds the last two while the stream cannot log them.
//
// Each method returns false if no such consumer exists, so that the sender gets "no responders".
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "engine/consumer/ack.h"
#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/wire/publish_command.h"

namespace rubus {

class ConsumerHost;
class StreamHost;

class ConsumerMessages {
 public:
  explicit ConsumerMessages(JetStreamContext& context) : context_(context) {}

  // `names` is "STREAM.CONSUMER".
  static bool on_pull(AccountStreams& streams, std::string_view names,
                      const PublishCommand& publish);
  bool on_ack(AccountStreams& streams, const PublishCommand& publish);
  bool on_flow_reply(AccountStreams& streams, const PublishCommand& publish);

 private:
  // Returns false if it has refused the message instead.
  bool hold(StreamHost& home, const PublishCommand& publish,
            std::function<bool(const PublishCommand&)> handle);
  void hold_ack(StreamHost& home, ConsumerHost& host, std::uint64_t sequence,
                const PublishCommand& publish);

  JetStreamContext& context_;
  AckSubjectReader ack_subjects_;
};

}  // namespace rubus

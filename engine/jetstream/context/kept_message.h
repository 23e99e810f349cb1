// KeptMessage: a message that was published when it could not be dealt with, until it can.
#pragma once

#include <cstdint>
#include <string>

#include "engine/base/block.h"
#include "engine/wire/publish_command.h"

namespace rubus {

struct KeptMessage {
  std::string subject;
  std::string reply;
  Slice body;  // with its end of line
  std::uint32_t header_size = 0;
  MessageOrigin origin;
  bool is_addressed = false;

  static KeptMessage copy_of(BlockPool& pool, const PublishCommand& publish) {
    return {std::string(publish.subject),
            std::string(publish.reply),
            Slice::copy_of(pool, publish.body),
            publish.header_size,
            publish.origin,
            publish.is_addressed};
  }
  std::size_t size_outside_pool() const {
    return subject.size() + reply.size() + 2 * sizeof(KeptMessage);
  }
  std::size_t size() const { return size_outside_pool() + body.block_capacity(); }
  // Views of this.
  PublishCommand command() const {
    PublishCommand publish;
    publish.subject = subject;
    publish.reply = reply;
    publish.origin = origin;
    publish.is_addressed = is_addressed;
    publish.body = body.view();
    publish.source = &body;
    publish.header_size = header_size;
    publish.has_headers = header_size > 0;
    publish.total_size = static_cast<std::uint32_t>(publish.body.size() - 2);
    return publish;
  }
};

}  // namespace rubus

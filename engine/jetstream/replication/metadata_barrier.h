// MetadataBarrier: proves that this server's metadata is at least as new as at some earlier moment.
//
// A new stream leader passes one before it changes the stream's configuration. Otherwise it could
// restore limits that its predecessor had already raised, and delete messages.
#pragma once

#include <cstdint>
#include <variant>

#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class MetadataBarrier {
 public:
  explicit MetadataBarrier(JetStreamContext& context) : context_(context) {}

  // The first barrier that begins after this moment.
  std::uint64_t next() const { return begun_ + 1; }

  // If false, a barrier is on its way: ask again.
  bool has_passed(std::uint64_t number) {
    if (number <= passed_ || feature_level(context_) < feature::node_reports) {
      return true;
    }
    if (begun_ == passed_) {
      ++begun_;
      token_ = context_.tokens.next();
      repeat_at_ = context_.step.now;
    }
    if (context_.step.now >= repeat_at_) {
      repeat_at_ = context_.step.now + milliseconds(500);
      context_.metadata->submit(BarrierReached{token_});
    }
    return false;
  }

  // True if this committed command completes a barrier.
  bool on_committed(const CatalogueCommand& command) {
    const auto* const reached = std::get_if<BarrierReached>(&command);
    if (reached == nullptr || reached->token != token_) {
      return false;
    }
    passed_ = begun_;
    return true;
  }

 private:
  JetStreamContext& context_;
  std::uint64_t begun_ = 0;
  std::uint64_t passed_ = 0;
  std::uint64_t token_ = 0;
  Instant repeat_at_;
};

}  // namespace rubus

#include "engine/jetstream/host/stream_replica.h"

#include <optional>
#include <utility>

namespace rubus {

StreamReplica::StreamReplica(JetStreamContext& context, AccountStreams& streams,
                             std::uint32_t number, LogId log, StreamConfig config, WallTime created)
    : context_(context),
      streams_(streams),
      number_(number),
      log_(context, log, config.storage),
      state_(context, streams, std::move(config), created, log_) {
  state_.set_on_unpinned([this] { scheduler_.request_end_round(); });
}

void StreamReplica::flush_lazy_entries() {
  if (leads()) {
    writer_.flush();
  }
}

void StreamReplica::answer(std::string_view reply, std::string_view text) {
  if (reply.empty()) {
    return;
  }
  if (replies_.is_full()) {
    context_.drops.add(account().name(), stream().config().name,
                       "too many replies wait for a commit");
    return;
  }
  writer_.flush();
  replies_.add(reply, text);
}

bool StreamReplica::give_up(std::uint64_t sequence) {
  const std::optional<Instant> again_at = damaged_.wait_for(sequence, leads());
  if (again_at.has_value()) {
    wake_at(*again_at);
  }
  return !again_at.has_value();
}

void StreamReplica::run_waiters() {
  is_running_waiters_ = true;
  waiters_.run([this] { return leads() && !is_busy(); });
  is_running_waiters_ = false;
}

}  // namespace rubus

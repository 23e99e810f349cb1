#include "engine/jetstream/host/commit_tracker.h"

#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

CommitTracker::~CommitTracker() {
  context_.waiting_bytes -= rounds_.empty() ? 0 : rounds_.back().bytes - bytes_;
}

void CommitTracker::end_round() {
  ReleasedPayloads& released = state_.released();
  for (const std::uint64_t erased : released.erased) {
    request_after_commit(EraseMessage{log_.id(), erased});
  }
  if (released.dropped.size() == 1) {
    const ReleasedPayloads::Range range = released.dropped.front();
    request_after_commit(DropMessages{log_.id(), range.first, range.last});
  } else if (!released.dropped.empty()) {
    DropRanges drops{log_.id()};
    for (const ReleasedPayloads::Range& range : released.dropped) {
      drops.add(range.first, range.last);
    }
    request_after_commit(std::move(drops));
  }
  released.erased.clear();
  released.dropped.clear();
  if (constexpr std::size_t kept_capacity_max = 256;
      released.dropped.capacity() > kept_capacity_max) {
    released.dropped.shrink_to_fit();
  }

  if (log_.is_settled() || (!rounds_.empty() && rounds_.back().index == log_.last())) {
    return;
  }
  const std::uint64_t last = state_.last_sequence();
  const bool has_messages = last > (rounds_.empty() ? sequence_ : rounds_.back().sequence);
  context_.waiting_bytes +=
      log_.written_bytes() - (rounds_.empty() ? bytes_ : rounds_.back().bytes);
  rounds_.push_back({log_.last(), last, log_.written_bytes(), context_.step.now,
                     has_messages || log_.is_hurried()});
}

// The store keeps its requests in order.
void CommitTracker::request_after_commit(StoreWish request) {
  if (log_.is_final()) {
    context_.step.store->list.push_back(std::move(request));
  } else {
    deferred_.push_back({log_.last(), std::move(request)});
  }
}

void CommitTracker::on_commit(std::uint64_t index) {
  while (!rounds_.empty() && rounds_.front().index <= index) {
    const Round& round = rounds_.front();
    ensure(round.sequence >= sequence_, "a committed message stays committed");
    sequence_ = round.sequence;
    context_.waiting_bytes -= round.bytes - bytes_;
    bytes_ = round.bytes;
    if (state_.stream().config().storage == StorageKind::file && round.is_awaited) {
      ++context_.flushes;
      context_.flushes_took = context_.flushes_took + (context_.step.now - round.at);
    }
    rounds_.pop_front();
  }
  state_.on_commit(sequence_);
}

void CommitTracker::free_payloads(std::uint64_t index) {
  while (!deferred_.empty() && deferred_.front().index <= index) {
    context_.step.store->list.push_back(std::move(deferred_.front().request));
    deferred_.pop_front();
  }
}

}  // namespace rubus

// ReadIndex: a leader's linearizable reads (thesis 6.4). A quorum that answers a later round of
// heartbeats had no newer leader when the read arrived.
#pragma once

#include "engine/raft/raft_state.h"

namespace rubus {

class ReadIndex {
 public:
  explicit ReadIndex(RaftState& state) : state_(state) {}

  void add(ReadTicket ticket) { reads_.push_back({ticket}); }
  bool empty() const { return reads_.empty(); }
  std::uint64_t round() const { return round_; }
  // Returns true if new reads need a round of heartbeats.
  bool start_round() {
    const bool is_needed = !reads_.empty() && reads_.back().round == 0;
    round_ += is_needed ? 1 : 0;
    for (auto read = reads_.rbegin(); read != reads_.rend() && read->round == 0; ++read) {
      *read = {read->ticket, state_.log.committed(), round_};
    }
    return is_needed;
  }
  void confirm(std::uint64_t round) {
    auto read = reads_.begin();
    for (; read != reads_.end() && read->round <= round; ++read) {
      ensure(read->round != 0, "a read is confirmed by a round that began after it");
      state_.context.news.emplace_back(ReadAnswered{state_.id, read->ticket, true, read->index});
    }
    reads_.erase(reads_.begin(), read);
  }
  void fail_all() {
    for (const Read& read : std::exchange(reads_, {})) {
      state_.context.news.emplace_back(ReadAnswered{state_.id, read.ticket, false, 0});
    }
  }

 private:
  struct Read {
    ReadTicket ticket;
    std::uint64_t index = 0;
    std::uint64_t round = 0;  // 0: not started
  };

  RaftState& state_;
  std::vector<Read> reads_;  // in order of arrival
  std::uint64_t round_ = 1;
};

}  // namespace rubus

// FlushPacer: decides when a leader flushes and replicates the messages that it has appended.
//
// While flushes are fast, that is at once. While they are slow, it holds messages until the
// previous batch is committed and as many have arrived as were in flight then, so that synchronous
// publishers share one flush (engine/decisions/0074-fewer-flushes.md).
#pragma once

#include "engine/raft/raft_log.h"

namespace rubus {

class FlushPacer {
 public:
  FlushPacer(const RaftContext& context, RaftLog& log) : context_(context), log_(log) {}

  // Call before an urgent entry is appended. Returns true if the pacer will request its flush.
  bool on_urgent_entry(bool is_message) {
    const bool is_paced = is_message && is_slow();
    held_ += is_paced ? 1 : 0;
    must_release_ = must_release_ || !is_paced;
    return is_paced;
  }
  // For an urgent entry that needs no flush. Only its commit is awaited.
  void on_lazy_entry() {
    last_batch_ = {log_.last_index() + 1, context_.now};
    must_release_ = must_release_ || held_ > 0;
  }
  void stop_holding() { must_release_ = true; }
  // Call after the commit index has advanced.
  void finish_step();

  bool is_slow() const { return flush_time_ >= slow_flush; }
  bool is_holding() const { return held_ > 0; }
  // Entries up to here may be replicated.
  std::uint64_t released() const { return released_; }
  Instant release_at() const;
  // When the oldest released batch is overdue. Never, if all are committed.
  Instant overdue_at() const;
  std::uint64_t awaited() const { return awaited_.index; }
  void restart_wait() { awaited_ = {last_batch_.index, context_.now}; }

 private:
  static constexpr Duration slow_flush = milliseconds(2);

  struct Batch {
    std::uint64_t index = 0;  // of its last entry
    Instant released_at;
  };

  void measure();
  void release();

  const RaftContext& context_;
  RaftLog& log_;
  Duration flush_time_;  // near the fastest of this member's recent flushes
  Batch measured_;       // index 0: none
  Batch awaited_;
  Batch last_batch_;
  std::uint64_t released_ = 0;
  bool must_release_ = false;

  // Paced messages: not released yet, released since all were last committed, and in flight then.
  std::uint64_t held_ = 0;
  std::uint64_t in_flight_ = 0;
  std::uint64_t expected_ = 0;
  std::uint64_t last_message_ = 0;  // the index that commits all of `in_flight_`
  Instant gather_until_;
};

}  // namespace rubus

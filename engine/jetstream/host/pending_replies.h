// PendingReplies: replies and direct gets that wait until the state they depend on is committed.
// Unless its round has appended an entry, a reply also waits for ReadIndex. See ADR 16.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "engine/jetstream/context/wait_queue.h"
#include "engine/jetstream/host/held_answers.h"
#include "engine/jetstream/host/stream_log.h"
#include "engine/jetstream/host/stream_scheduler.h"

namespace rubus {

// Of one stream; see GetPacer.
struct LargeGets {
  std::uint64_t reading_bytes = 0;
  Instant begun_at;                    // the last one
  Instant turn_at = Instant::never();  // of those that wait
};

class PendingReplies {
 public:
  PendingReplies(JetStreamContext& context, Account& account, StreamLog& log,
                 StreamScheduler& scheduler)
      : context_(context), account_(account), log_(log), scheduler_(scheduler) {}

  std::size_t size() const { return held_.size(); }
  std::uint64_t bytes() const { return held_.bytes(); }
  // Without the gets, which continue on a follower.
  bool empty() const { return held_.empty(); }
  bool is_full() const { return bytes() > context_.step.memory.cap(shares::requests); }

  [[gnu::always_inline]] void add(std::string_view reply, std::string_view text) {
    if (log_.last() > std::max(sent_index_, log_.durable())) {
      held_.hold(log_.last(), reply, text);
    } else {
      add_without_entry(reply, text);
    }
  }
  // Directly after add(). The request wrote no entry up to `index`, and its client may repeat it if
  // the later ones are lost.
  void allow_refusal(std::uint64_t index) { held_.set_wrote_after(index); }
  // Gives `get` a turn after each commit, ReadIndex result and timer of the stream. Returns false
  // if too much waits already.
  [[nodiscard]] bool add_get(WaitingStep get);
  // The same for a get that GetPacer has delayed, which only the timer continues.
  [[nodiscard]] bool add_large_get(WaitingStep get);
  std::size_t waiting_large_gets() const { return paced_gets_.size(); }
  void refuse_large_gets();
  void on_timer();
  const std::shared_ptr<LargeGets>& large_gets() {
    if (large_gets_ == nullptr) {
      large_gets_ = std::make_shared<LargeGets>();
    }
    return large_gets_;
  }

  // Leadership is confirmed as of now once granted_read_index() has reached the result.
  std::uint64_t request_read_index();
  std::uint64_t granted_read_index() const { return granted_ticket_; }
  // For a leader that acts without ReadIndex. True if it may have a successor; it must ask again.
  bool may_be_deposed();

  void on_leading() { term_ = log_.term(); }
  void on_commit();
  void on_read_index(ReadTicket ticket, bool is_granted);
  // After the last entry of the round.
  void end_round();
  // Replies that wait only for an entry stay: the next leader may still commit it.
  void on_leadership_lost();
  // Those replies, before the stream is rebuilt. Their entries are of term().
  HeldAnswers take_held() { return std::exchange(held_, {}); }
  std::uint64_t term() const { return term_; }
  // After the metadata has deleted the stream, whose followers confirm nothing any more. Refuses
  // the lookups. The outcome of a request that changes something stays unknown.
  void refuse_held();

 private:
  void add_without_entry(std::string_view reply, std::string_view text);
  void continue_gets();
  void release();

  JetStreamContext& context_;
  Account& account_;
  StreamLog& log_;
  StreamScheduler& scheduler_;
  HeldAnswers held_;
  WaitQueue<WaitingStep> gets_{context_, std::nullopt};
  WaitQueue<WaitingStep> paced_gets_{context_, std::nullopt};
  std::shared_ptr<LargeGets> large_gets_;
  std::uint64_t term_ = 0;        // of this server's latest leadership
  std::uint64_t sent_index_ = 0;  // no follower has a later entry of this leader
  std::uint64_t last_ticket_ = 0;
  std::uint64_t failed_ticket_ = 0;
  std::uint64_t granted_ticket_ = 0;
  std::uint64_t known_pauses_ = 0;
  std::uint64_t pause_ticket_ = 0;  // requested after the last of them
  bool has_ticket_ = false;         // the replies of one round share a ReadIndex request
};

}  // namespace rubus

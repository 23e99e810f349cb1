// DeliveryCheck: clean restarts, step-downs and updates are invisible to the consumers of the
// stream JOBS (scenario/lifetime_swarm.h). It sees only what the client sends and receives:
// - delivery counts rise by one, and no message returns before its deadline or after its ack;
// - a pull request does not time out while a message is overdue;
// - a dead letter is announced once (the stream DEAD collects them) and does not hold the ack
// floor;
// - a consumer in use does not expire, and a reset starts at its sequence;
// - a pull request gets messages only as its priority policy allows.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "sim/check/check.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

class DeliveryCheck : public Check {
 public:
  void on_said(const Wire& wire, const ClientOperation& what, Instant now) override;
  void on_read(const Wire& wire, const Frame& frame, Instant now) override;

 private:
  struct Message {
    std::uint64_t deliveries = 0;
    Instant since;
    Instant earliest;  // these differ if ack_wait changed after the deadline
    Instant latest;
    bool is_nak = false;
    bool awaits_pull = false;  // after a plain NAK, until a later message is delivered
  };
  struct Pull {
    Instant at;
    Instant expires;
    std::int64_t left = 0;
    std::int64_t min_pending = 0;
    std::int64_t priority = 0;
  };

  void violate(const std::string& what) { violations.push_back("consumer JOBS.C: " + what); }
  bool is_last(const Message& message) const { return message.deliveries >= max_deliver_; }
  void configure(std::string_view config, Instant now);
  void on_ack(const Delivery& delivery, std::string_view word, Instant now);
  void check_delivery(const Delivery& delivery, Instant now);
  void check_priority(const Delivery& delivery, const Frame& frame, Instant now);
  void check_timeout(const Pull& pull);
  void check_info(std::string_view info, std::uint64_t floor, Instant now);

  Duration ack_wait_;
  Duration inactive_threshold_;
  std::uint64_t max_deliver_ = 0;
  bool is_pinned_ = false;

  std::map<std::uint64_t, Message> pending_;  // with dead letters
  std::uint64_t next_ = 1;
  std::uint64_t floor_ = 0;           // the ack floor is at least this
  std::int64_t last_deliveries_ = 0;  // unacknowledged ones: each may be announced
  Instant active_at_;
  std::map<std::string, Pull> pulls_;        // by subscription
  std::map<std::string, std::string> pins_;  // the subscription that got each id
  struct Request {
    std::string subject;
    std::uint64_t floor = 0;  // when it was sent: its answer need not show later acks
  };
  std::map<std::string, Request> requests_;  // by inbox
};

}  // namespace rubus::sim

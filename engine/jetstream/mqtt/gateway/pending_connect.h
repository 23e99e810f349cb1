// PendingConnect: a link's CONNECT and when to submit it, until the coordinator has accepted it.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "engine/jetstream/mqtt/gateway/gateway_context.h"
#include "engine/jetstream/mqtt/gateway/session_guess.h"
#include "engine/mqtt_state/session_table.h"

namespace rubus::mqtt_state {

class PendingConnect {
 public:
  PendingConnect(GatewayContext& context, const mqtt::SessionRequest& request,
                 const std::string& will)
      : context_(context),
        request_{std::string(request.client_id),
                 request.clean_start,
                 request.expiry,
                 will,
                 request.will_delay,
                 0,
                 0} {
    if (request.follows_pause) {
      context.connects_begin_at = context.step.now + delay_after_pause;
    }
    begins_at_ = context.connects_begin_at;
    ++context.pending_connects[arrived_at_];
  }
  ~PendingConnect() {
    if (--context_.pending_connects[arrived_at_] == 0) {
      context_.pending_connects.erase(arrived_at_);
    }
  }
  PendingConnect(const PendingConnect&) = delete;
  PendingConnect& operator=(const PendingConnect&) = delete;

  Instant begins_at() const { return begins_at_; }
  Instant deadline() const { return deadline_; }
  // The client's previous connection has just opened or ended. Returns begins_at().
  Instant follow_predecessor() {
    // Otherwise every connection of a long queue would expire just after it was submitted.
    deadline_ = std::max(deadline_, context_.step.now + timeout_after_predecessor);
    return begins_at_ = std::max(begins_at_, context_.step.now + delay_after_predecessor);
  }

  bool is_submitted() const { return is_submitted_; }
  Action submit(bool is_adopted) {
    const Instant now = context_.step.now;
    request_.seen_index = is_adopted ? request_.seen_index : context_.uplink.commit_index();
    request_.waited_milliseconds =
        static_cast<std::uint32_t>((now - first_retry_at_.value_or(now)).nanoseconds / 1'000'000);
    is_submitted_ = true;
    const SessionTable* const replica = context_.find_replica();
    is_new_ = replica != nullptr && replica->find(request_.client_id) == nullptr;
    return is_adopted ? Action(Adopt{request_}) : Action(request_);
  }
  // The coordinator wants it again. Returns when.
  Instant retry() {
    const Instant now = context_.step.now;
    const Instant first = first_retry_at_.value_or(now);
    first_retry_at_ = first;
    is_submitted_ = false;
    return now + std::clamp(now - first, milliseconds(1), milliseconds(100));
  }

  // For a connection that the gateway admits on its own.
  const SessionGuess& guess() {
    const SessionGuess& made = guess_.emplace(context_.find_replica(), request_);
    request_.seen_index = std::max(context_.uplink.commit_index(), made.connect_index);
    return made;
  }
  bool has_guessed(const Outcome& outcome) const {
    return guess_.has_value() && guess_->matches(outcome);
  }

  // Whether a submitted CONNECT is to stand if its client leaves now. A session that it creates
  // must not, if the client was told of an existing one and so has not subscribed.
  bool is_to_stand() const { return is_submitted_ && !(is_new_ && guess_ && guess_->is_present); }

  // That connection ends before the coordinator has heard of it.
  void note_visit(bool keeps_will) {
    if (guess_.has_value() && guess_->is_present) {
      context_.visits.add({request_.client_id, request_.seen_index, context_.clock(), keeps_will},
                          arrived_at_, context_.pending_bytes_max());
    }
  }

  bool may_miss_messages = false;  // until it is adopted, even if it subscribes only later

 private:
  static constexpr Duration timeout = seconds(8);
  static constexpr Duration timeout_after_predecessor = seconds(2);
  // Lets the session read the end of an abandoned connection, which must not replace a later one.
  static constexpr Duration delay_after_pause = milliseconds(250);
  // Lets that session read the packets that were sent without waiting for the CONNACK.
  static constexpr Duration delay_after_predecessor = milliseconds(10);

  GatewayContext& context_;
  Connect request_;
  const Instant arrived_at_ = context_.jetstream.unread_since();
  Instant begins_at_;
  Instant deadline_ = context_.step.now + timeout;
  std::optional<Instant> first_retry_at_;
  bool is_submitted_ = false;
  bool is_new_ = false;  // the replica had no such session at the submission
  std::optional<SessionGuess> guess_;
};

}  // namespace rubus::mqtt_state

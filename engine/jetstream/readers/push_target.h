// PushTarget: the deliver subject of a push consumer, with its heartbeats and flow control.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/accounts/route.h"
#include "engine/consumer/consumer.h"
#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class PushTarget {
 public:
  PushTarget(JetStreamContext& context, AccountStreams& streams, const Stream& stream,
             const Consumer& consumer)
      : context_(context),
        account_(streams.account),
        ack_scope_(streams.ack_scope),
        stream_(stream),
        consumer_(consumer) {}

  // Never the consumer's own stream, whose subjects an update may have extended to the deliver
  // subject. Valid until the subscriptions or the configuration change.
  const MatchResult& subscribers() {
    const MatchResult& all = route_.find(account_, consumer_.config().deliver_subject);
    return all.services.empty() ? all : without_own_stream(all);
  }
  // A subscriber names the deliver subject without wildcards, in the deliver group if there is one,
  // or a stream or an import takes it. Never true of a reserved subject, which an older release or
  // a backup may have stored.
  bool is_bound();
  bool is_window_open() const { return flow_.sent <= flow_.window; }

  void on_delivered(std::uint64_t bytes);
  // False if `subject` is not that of the outstanding flow control request.
  bool on_flow_reply(std::string_view subject);
  void reset_flow() { flow_ = first_flow(); }

  // The previous leader may have taken its last deliveries with it, unless it has vouched for them.
  void take_over(bool has_vouched);
  // True if the next leader would suspect a loss, although this one has no reason to.
  bool must_vouch();

  void restart_heartbeat();
  // Before another leader starts the interval again.
  void send_heartbeat_early() {
    if (next_heartbeat_ != Instant::never() && !is_listing()) {
      next_heartbeat_ = context_.step.now;
      on_timer();
    }
  }
  Instant next_due() const { return next_heartbeat_; }
  void on_timer();

 private:
  struct Flow {
    std::uint64_t window = 0;
    std::uint64_t sent = 0;       // bytes that no reply has confirmed
    std::uint64_t requested = 0;  // those of them sent before the request
    Instant requested_at;
    Duration quickest_reply = seconds(3600);
    std::string reply;                      // subject of the outstanding request, or empty
    Instant request_at = Instant::never();  // for acknowledgements, if no heartbeat comes first
  };

  bool acks_by_flow_control() const {
    return consumer_.config().ack_policy == AckPolicy::flow_control;
  }
  // A copy starts again behind its last reply, so that reply must get through a slow link before
  // the link fails.
  Flow first_flow() const {
    Flow flow;
    flow.window = std::uint64_t{acks_by_flow_control() ? 128U : 2048U} << 10U;
    return flow;
  }
  // nats.js takes a heartbeat for the end of a bucket's keys or history.
  bool is_listing() const;
  bool is_ordered_and_recent() const;
  bool may_have_lost_delivery();
  const MatchResult& without_own_stream(const MatchResult& all);
  void send_status(std::string_view reply, const std::string& headers);
  void request_flow_reply();

  JetStreamContext& context_;
  Account& account_;
  const std::string& ack_scope_;
  const Stream& stream_;
  const Consumer& consumer_;
  Route route_;
  std::unique_ptr<MatchResult> others_;  // the last result of without_own_stream(), if it differed
  Flow flow_ = first_flow();
  bool has_warned_ = false;
  bool follows_lost_leader_ = false;  // which made the last delivery
  Instant delivered_at_ = Instant::never();
  Instant next_heartbeat_ = Instant::never();
};

}  // namespace rubus

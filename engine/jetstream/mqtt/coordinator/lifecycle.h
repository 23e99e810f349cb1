// Lifecycle: connects, takes over, disconnects and expires sessions, and publishes their wills.
#pragma once

#include "engine/jetstream/mqtt/coordinator/expiry_gate.h"
#include "engine/jetstream/mqtt/coordinator/publisher_times.h"
#include "engine/jetstream/mqtt/coordinator/router.h"
#include "engine/jetstream/mqtt/coordinator/unconfirmed_connects.h"

namespace rubus::mqtt_state {

class Lifecycle {
 public:
  Lifecycle(StateLog& log, Feeds& feeds, Router& router, const Channels& channels);

  Verdict connect(GatewayId gateway, ConnectionNumber connection, const Connect& request);
  // Verdict::outdated: the session is resumed, but the connection may be stale and has to end.
  Verdict adopt(GatewayId gateway, ConnectionNumber connection, const Connect& request);
  // For each message, published `at`. If it was held until an adoption and its client has since
  // published elsewhere, this removes the session and returns true.
  bool end_if_abandoned(Session& session, Instant at, bool was_held);
  // The session's client has its CONNACK.
  void confirm(const Session& session) { unconfirmed_.take(session); }
  // disconnect() at the gateway's request. It undoes a CONNECT whose client got no CONNACK.
  void on_disconnect(Session& session, const Disconnect& request,
                     const std::optional<PublishTime>& will_time = std::nullopt);
  // Starts the expiry and will delay again, unless the gate has let them end.
  void on_visit(const Visit& visit, const PublishTime& left_at);
  // May remove the session. The will counts as published at `will_time`, by default now.
  void disconnect(Session& session, const Disconnect& request,
                  const std::optional<PublishTime>& will_time = std::nullopt);
  // The client was last alive at `time`, and its own messages lie below `sequence`. A retained will
  // is dropped if its topic has a later status, or gets one before the will fires (ADR 111).
  void date_will(Session& session, const PublishTime& time, std::uint64_t sequence);
  // The session's gateway was last heard when the stream ended at `sequence`. Any later retained
  // message on its topic cancels the will.
  void date_lost_will(Session& session, Instant heard_at, std::uint64_t sequence);
  // Lets a later leader date the wills of this gateway's clients. Call with a logged batch.
  void log_contact(GatewayId gateway);
  // Call before deciding that an offline session is due: the wall clock may have jumped forward.
  void correct_offline_time(Session& session);
  // Fires the wills and ends the sessions that are due, as far as one step allows.
  void expire();
  // Gives committed wills to live subscribers. Call between entries.
  void publish_wills();
  Instant wake_at() const;
  // True once if its gateway was given up and has returned: the client stayed connected meanwhile,
  // and need not subscribe again.
  bool take_missed(Session& session) const;

 private:
  Verdict attach(GatewayId gateway, ConnectionNumber connection, const Connect& request,
                 bool is_adopted);
  // Settles an offline session, and starts its expiry and will delay again. Null if it has expired.
  Session* prolong(Session& session, std::uint64_t until);
  bool admits_session(const Connect& request) const;
  bool admits_will(const Session& session, const Connect& request) const;
  bool has_clock_jumped() const;
  void correct_offline_times();
  bool evict(const Session& session, GatewayId successor, Duration waited);
  // Passes its deadlines up to `until`, in wall-clock milliseconds.
  void settle(Session& session, std::uint64_t until,
              const std::optional<PublishTime>& will_time = std::nullopt);
  void fire_will(Session& session, const std::optional<PublishTime>& will_time = std::nullopt);
  bool may_yield(const StateMessage& will) const;
  // Since the will got its date.
  bool is_overtaken(const Session& session, const StateMessage& will) const;
  void log_will_date(Session& session, const PublishTime& time, bool is_cancelled);

  StateLog& log_;
  Feeds& feeds_;
  Router& router_;
  const Channels& channels_;
  PublisherTimes publishers_{log_};
  UnconfirmedConnects unconfirmed_{log_.context.step.memory};
  ExpiryGate gate_{log_, channels_};
  SlimDeque<Barrier> will_barriers_;  // for the first of SessionTable::fired_wills()
  // Wills that an earlier leader fired, and may have published.
  std::size_t inherited_wills_;
  const std::uint64_t inherited_index_ = log_.host.log().last();
  ClockReading clock_{log_.context.step.now, log_.context.step.wall};  // at the last expire()
  std::optional<SessionNumber> next_corrected_ = 0;  // after an election or a jump of the clock
  bool is_set_back_ =
      false;  // by the last jump; a clock that has booted in the past lowers no time
};

}  // namespace rubus::mqtt_state

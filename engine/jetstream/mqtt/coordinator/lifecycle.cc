#include "engine/jetstream/mqtt/coordinator/lifecycle.h"

#include <algorithm>
#include <limits>

#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/mqtt/state_memory.h"
#include "engine/mqtt_state/live_copy.h"
#include "engine/mqtt_state/publisher_mark.h"

namespace rubus::mqtt_state {

namespace {

// How long a takeover waits for a sign of life from the old gateway, and then for its Disconnect.
constexpr Duration probe_wait = milliseconds(500);
constexpr Duration eviction_wait = seconds(3);
// Boards save their time about once an hour, and boot with it.
constexpr Duration stale_clocks_differ_by = seconds(3600);

}  // namespace

Lifecycle::Lifecycle(StateLog& log, Feeds& feeds, Router& router, const Channels& channels)
    : log_(log),
      feeds_(feeds),
      router_(router),
      channels_(channels),
      inherited_wills_(log.table.fired_wills().size()) {
  for (const auto& [number, session] : log_.table.sessions()) {
    if (session->is_connected()) {
      session->sent = std::min(session->end_position(), session->send_limit);
      session->progress_at = log_.context.step.now;
    } else if (session->offline_since == Instant::never()) {
      // A restored session can have any time.
      const std::uint64_t time = std::min(session->disconnected_at, std::uint64_t{1} << 42U);
      const WallTime stamp = WallTime() + milliseconds(static_cast<std::int64_t>(time));
      std::vector<WallTime> clocks = log_.context.peer_clocks.read_differing(clock_, stamp);
      clocks.insert(std::ranges::lower_bound(clocks, clock_.wall), clock_.wall);
      const auto slowest = std::ranges::lower_bound(clocks, stamp - stale_clocks_differ_by);
      if (slowest != clocks.end()) {
        session->offline_since = clock_.now - std::max(*slowest - stamp, Duration());
      }
    }
  }
}

Verdict Lifecycle::connect(GatewayId gateway, ConnectionNumber connection, const Connect& request) {
  return attach(gateway, connection, request, false);
}

// A persistent session may be abandoned. Any other ends with its connection.
bool Lifecycle::admits_session(const Connect& request) const {
  return log_.admits(
      request.expiry > 0
          ? MemoryClaim{Demand::growth, memory_of_sessions(log_.table)}
          : MemoryClaim{Demand::client, log_.held_by_connected(3 * request.will.size())});
}

// A returning device needs no admission for a small will that ends with its connection.
bool Lifecycle::admits_will(const Session& session, const Connect& request) const {
  constexpr std::size_t small_size = 2048;
  const std::size_t added =
      request.will.size() - std::min(request.will.size(), session.will.size());
  if (added > 0 && request.will_delay > 0 && request.expiry > 0) {
    return log_.admits({added > small_size ? Demand::growth : Demand::upkeep,
                        memory_of_sessions(log_.table), 3 * added});
  }
  return added <= small_size ||
         log_.admits({Demand::client, log_.held_by_connected(3 * request.will.size())});
}

Verdict Lifecycle::attach(GatewayId gateway, ConnectionNumber connection, const Connect& request,
                          bool is_adopted) {
  Session* session = log_.table.find(request.client_id);
  // A request that a partition delayed must not displace the client's later connection.
  if (session != nullptr && request.seen_index < session->connect_index) {
    return Verdict::retry;
  }
  if (session != nullptr && !admits_will(*session, request)) {
    return Verdict::no_memory;
  }
  if (session != nullptr && session->is_connected()) {
    if (!session->is_persistent && request.expiry > 0 && !admits_session(request)) {
      return Verdict::no_memory;  // before the old connection has suffered
    }
    if (evict(*session, gateway, milliseconds(request.waited_milliseconds))) {
      return Verdict::retry;
    }
    disconnect(*session, {false, std::nullopt});  // its server is gone, and the client is back
  } else if (session != nullptr) {
    settle(*session, gate_.open_at_connect(gateway));
  }
  session = log_.table.find(request.client_id);
  const bool is_replaced = session != nullptr && request.clean_start;
  if (is_replaced) {
    fire_will(*session);
    log_.change(*session, SessionRemoved());
    session = nullptr;
  }
  const bool is_present = session != nullptr;
  if (!is_present) {
    // A replacement needs no more memory, and a refusal would leave the client with no session.
    if (!is_replaced && !admits_session(request)) {
      return Verdict::no_memory;
    }
    // Never reused: after a repair has skipped entries, changes must not reach another session.
    const SessionNumber number =
        std::max(log_.table.unused_number(), log_.host.log().last() * batch_commands_max);
    log_.apply(SessionCreated{number, request.client_id, request.expiry > 0, 0});
    session = log_.table.find(number);
  }
  if (session->is_persistent && !(is_adopted && is_present)) {
    unconfirmed_.note(*session);
  }
  log_.change(*session, SessionConnected{gateway, connection, log_.host.log().last() + 1,
                                         request.expiry, request.will, request.will_delay});
  session->progress_at = log_.context.step.now;
  session->sent_before_connect = session->sent;
  return is_present ? Verdict::session_present : Verdict::done;
}

Verdict Lifecycle::adopt(GatewayId gateway, ConnectionNumber connection, const Connect& request) {
  Session* const session = log_.table.find(request.client_id);
  if (session == nullptr) {
    return attach(gateway, connection, request, true);
  }
  const bool is_held = find_channel(channels_, session->gateway) != nullptr;
  const bool may_be_stale = request.seen_index < session->connect_index &&
                            (session->is_persistent || is_held) && session->gateway != gateway;
  // A server that starts without a quorum does not know the connections from before its start.
  if (may_be_stale && (is_held || session->connect_index > inherited_index_ ||
                       request.clean_start || !log_.is_dated())) {
    return Verdict::superseded;
  }
  if (may_be_stale && !session->is_connected()) {
    return prolong(*session, gate_.open_at_connect(gateway)) != nullptr
               ? Verdict::outdated
               : attach(gateway, connection, request, true);
  }
  Connect current = request;
  current.seen_index = session->connect_index;
  if (may_be_stale) {  // the session's own settings may be the later ones
    current.expiry = std::max(request.expiry, session->expiry);
    current.will = session->will;
    current.will_delay = session->will_delay;
  }
  const Verdict verdict = attach(gateway, connection, current, true);
  return may_be_stale && verdict == Verdict::session_present ? Verdict::outdated : verdict;
}

bool Lifecycle::end_if_abandoned(Session& session, Instant at, bool was_held) {
  if (session.is_persistent || !log_.context.metadata->allows_peers()) {
    return false;
  }
  if (was_held && publishers_.has_moved_since(session, at)) {
    disconnect(session, {false, std::nullopt});
    return true;
  }
  publishers_.note(session, at);
  return false;
}

bool Lifecycle::take_missed(Session& session) const {
  const GatewayId lost = std::exchange(session.lost_gateway, 0);
  return lost != 0 && find_channel(channels_, lost) != nullptr &&
         feature_level(log_.context) >= feature::resumed_refreshes;
}

// Returns true while the old gateway may still disconnect the session itself. That puts the old
// connection's last messages, acknowledgements and will before everything of the new one.
bool Lifecycle::evict(const Session& session, GatewayId successor, Duration waited) {
  Channel* const channel = find_channel(channels_, session.gateway);
  if (channel != nullptr) {
    channel->emit(session.connection, Evicted());
    channel->probe();
  }
  const bool is_same_server =
      !log_.context.metadata->allows_peers() || session.gateway >> 32U == successor >> 32U;
  if (is_same_server && session.gateway != successor) {
    return false;  // it has restarted
  }
  if (channel == nullptr) {
    return waited < probe_wait;
  }
  return waited < probe_wait ? channel->silence() < eviction_wait
                             : waited < eviction_wait && channel->silence() < waited;
}

void Lifecycle::on_disconnect(Session& session, const Disconnect& request,
                              const std::optional<PublishTime>& will_time) {
  const std::optional<UnconfirmedConnects::Earlier> earlier = unconfirmed_.take(session);
  if (!earlier.has_value() || request.keeps_will ||
      (request.expiry.has_value() && earlier->expiry > 0)) {
    disconnect(session, request, will_time);
    return;
  }
  if (earlier->expiry == 0) {  // the CONNECT created it, and the next must not find it present
    disconnect(session, {false, 0});
    return;
  }
  feeds_.close(session);
  log_.change(session,
              SessionDisconnected{earlier->disconnected_at, earlier->expiry, session.sent});
  log_.change(session, SessionConnected{0, 0, session.connect_index, earlier->expiry, earlier->will,
                                        earlier->will_delay});
  if (earlier->will_sequence != 0) {
    log_.change(session, WillDated{earlier->will_sequence});
  }
  session.offline_since = earlier->offline_since;
}

Session* Lifecycle::prolong(Session& session, std::uint64_t until) {
  const SessionNumber number = session.number;
  settle(session, until);
  Session* const kept = log_.table.find(number);
  if (kept != nullptr) {
    log_.change(*kept, SessionDisconnected{log_.wall_milliseconds(), kept->expiry, kept->sent});
    kept->offline_since = log_.context.step.now;
  }
  return kept;
}

void Lifecycle::on_visit(const Visit& visit, const PublishTime& left_at) {
  Session* session = log_.table.find(visit.client_id);
  if (session == nullptr) {
    return;
  }
  const bool is_latest = visit.seen_index >= session->connect_index;
  if (session->is_connected()) {
    // Its server is lost, and the client has left another one in good order.
    if (is_latest && !visit.keeps_will && find_channel(channels_, session->gateway) == nullptr) {
      disconnect(*session, {false, std::nullopt});
    }
    return;
  }
  session = prolong(*session, gate_.open_at_connect(left_at.gateway));
  if (session == nullptr || session->will.empty() || !is_latest) {
    return;
  }
  if (visit.keeps_will) {
    date_will(*session, left_at, 0);  // or the visitor's own status would suppress it
  } else {
    log_.change(*session, WillCleared());
  }
}

void Lifecycle::disconnect(Session& session, const Disconnect& request,
                           const std::optional<PublishTime>& will_time) {
  unconfirmed_.take(session);
  feeds_.close(session);
  if (!request.keeps_will && !session.will.empty()) {
    log_.change(session, WillCleared());
  }
  const std::uint32_t expiry = session.is_persistent ? request.expiry.value_or(session.expiry) : 0;
  log_.change(session, SessionDisconnected{log_.wall_milliseconds(), expiry, session.sent});
  session.offline_since = log_.context.step.now;
  settle(session, log_.wall_milliseconds(), will_time);
}

// Clients that share a will topic do not suppress one another's wills.
bool Lifecycle::may_yield(const StateMessage& will) const {
  return will.retain && !router_.times().ends_with_will(will.subject);
}

// A successor has a will too. A heartbeat from a second connection of the dead client has none.
bool Lifecycle::is_overtaken(const Session& session, const StateMessage& will) const {
  const RetainedTimes& times = router_.times();
  const bool may_have_successor =
      session.lost_gateway != 0 || times.may_have_status_after(will.subject, session.will_time);
  return session.will_sequence != 0 && may_have_successor && may_yield(will) &&
         times.has_changed(will.subject, session.will_sequence, session.will_time);
}

void Lifecycle::date_will(Session& session, const PublishTime& time, std::uint64_t sequence) {
  const RetainedTimes& times = router_.times();
  if (StateMessage will; decode(session.will, will) && will.retain) {
    log_will_date(session, time,
                  may_yield(will) && times.may_have_status_after(will.subject, time) &&
                      times.is_outdated(will.subject, time, sequence));
  }
}

void Lifecycle::date_lost_will(Session& session, Instant heard_at, std::uint64_t sequence) {
  // Every message of that gateway is earlier, however late it was executed.
  const PublishTime time{heard_at, session.gateway, std::numeric_limits<GatewayTime>::max()};
  if (StateMessage will; session.will_sequence == 0 && decode(session.will, will) && will.retain) {
    log_will_date(session, time,
                  may_yield(will) && router_.times().has_changed(will.subject, sequence, time));
  }
}

void Lifecycle::log_will_date(Session& session, const PublishTime& time, bool is_cancelled) {
  if (is_cancelled) {
    log_.change(session, WillCleared());
  } else if (log_.is_dated()) {
    log_.change(session, WillDated{log_.host.stream().messages().end()});
    session.will_time = time;
  }
}

void Lifecycle::log_contact(GatewayId gateway) {
  const std::uint64_t end = log_.host.stream().messages().end();
  const auto record = log_.table.gateways().find(gateway);
  if (log_.is_dated() && record != log_.table.gateways().end() &&
      record->second.heard_sequence < end) {
    log_.apply(GatewayHeard{gateway, end});
  }
}

void Lifecycle::correct_offline_time(Session& session) {
  if (session.is_connected() || session.offline_since == Instant::never()) {
    return;
  }
  const Duration offline = log_.context.step.now - session.offline_since;
  const std::uint64_t wall = log_.wall_milliseconds();
  const std::uint64_t since =
      wall - std::min(wall, static_cast<std::uint64_t>(offline.nanoseconds / 1'000'000));
  if (since > session.disconnected_at + 1000 ||
      (is_set_back_ && since + 1000 < session.disconnected_at)) {
    log_.change(session, SessionDisconnected{since, session.expiry, session.sent});
  }
}

void Lifecycle::settle(Session& session, std::uint64_t until,
                       const std::optional<PublishTime>& will_time) {
  correct_offline_time(session);
  const auto is_due = [&] {
    const std::optional<std::uint64_t> deadline = session.deadline();
    return deadline.has_value() && *deadline <= until;
  };
  log_.context.step.work.charge(200);
  if (is_due()) {
    fire_will(session, will_time);
  }
  if (is_due()) {
    log_.context.step.work.charge(session.queue.size());
    log_.change(session, SessionRemoved());
  }
}

void Lifecycle::fire_will(Session& session, const std::optional<PublishTime>& will_time) {
  if (session.will.empty()) {
    return;
  }
  // Or one entry could hold the wills of a whole server.
  log_.context.step.work.charge(session.will.size() / 4);
  StateMessage will;
  if (decode(session.will, will) && is_well_formed(will) && !is_overtaken(session, will) &&
      log_.admits_publisher(will)) {
    const PublishTime time = will_time.value_or(PublishTime{log_.context.step.now, 0, 0});
    const Verdict verdict = router_.route(will, {Router::Kind::will, &session, time});
    if (verdict != Verdict::done && !is_routed(verdict)) {
      log_.count_drop("a limit is reached, so an MQTT will goes to connected subscribers only");
    }
    if (log_.is_ordered()) {
      router_.broadcast(will, verdict, {}, Router::Kind::will);
    }
    log_.apply(WillFired{session.client_id, session.will, is_routed(verdict)});
  }
  log_.change(session, WillCleared());
}

bool Lifecycle::has_clock_jumped() const {
  return clock_.differs_from({log_.context.step.now, log_.context.step.wall});
}

// Logs them at once, because a later leader would not know of the jump.
void Lifecycle::correct_offline_times() {
  StepContext& step = log_.context.step;
  if (has_clock_jumped()) {
    next_corrected_ = 0;
    is_set_back_ = step.wall < clock_.at(step.now);
  }
  clock_ = {step.now, step.wall};
  while (next_corrected_.has_value() && !step.work.is_spent()) {
    const auto next = log_.table.sessions().lower_bound(*next_corrected_);
    if (next == log_.table.sessions().end()) {
      next_corrected_.reset();
    } else {
      next_corrected_ = next->first + 1;
      step.work.charge(40);
      correct_offline_time(*next->second);
    }
  }
}

void Lifecycle::expire() {
  correct_offline_times();
  const SessionTable::Deadlines& deadlines = log_.table.deadlines();
  const std::uint64_t until = deadlines.empty() ? 0 : gate_.open_until();
  while (!deadlines.empty() && deadlines.begin()->first <= until &&
         !log_.context.step.work.is_spent()) {
    settle(*log_.table.find(deadlines.begin()->second), until);
  }
  gate_.run();
}

void Lifecycle::publish_wills() {
  const SlimDeque<WillFired>& wills = log_.table.fired_wills();
  while (will_barriers_.size() < wills.size()) {
    will_barriers_.push_back(log_.barrier());
  }
  for (; !wills.empty() && log_.has_passed(will_barriers_.front()); will_barriers_.pop_front()) {
    const WillFired& fired = wills.front();
    const Session* const session = log_.table.find(fired.client_id);
    // An entry without a client id repeats a status, which a later one may have replaced by now.
    const bool is_outdated =
        inherited_wills_ > 0 &&
        (fired.client_id.empty() || (session != nullptr && session->is_connected()));
    inherited_wills_ -= inherited_wills_ > 0 ? 1U : 0U;
    if (StateMessage will; !is_outdated && decode(fired.message, will)) {
      std::string headers;
      LiveCopy(log_.context.step, log_.host.account(), without_publisher_mark(will, headers),
               {fired.is_routed, false, log_.is_ordered(), false})
          .fan_out(log_.context.delivery);
    }
    log_.apply(WillPublished());
  }
}

Instant Lifecycle::wake_at() const {
  const Instant now = log_.context.step.now;
  if (!will_barriers_.empty() && log_.has_passed(will_barriers_.front())) {
    return now;
  }
  if (next_corrected_.has_value() || has_clock_jumped()) {
    return now;
  }
  if (log_.table.deadlines().empty()) {
    return Instant::never();
  }
  // At most a minute from now, because the wall clock may be set.
  const std::uint64_t wall = log_.wall_milliseconds();
  const std::uint64_t due = std::clamp(log_.table.deadlines().begin()->first, wall, wall + 60'000);
  return due == wall ? gate_.wake_at() : now + milliseconds(static_cast<std::int64_t>(due - wall));
}

}  // namespace rubus::mqtt_state

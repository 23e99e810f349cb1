#include "engine/departure.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/delivery/route_backlog.h"

namespace rubus {

namespace {

// Longer than a stream may take to drain before its transfer.
constexpr Duration hand_over_time_max = seconds(4);
// A commit on a slow disk. Under steady traffic, some answer is always due.
constexpr Duration answer_time_max = milliseconds(500);
// Ends the wait of a server that has lost its quorum, as when all servers stop together.
constexpr Duration drain_time_max = seconds(2);

// All but siblings, and but the links over which logs are handed over.
bool leaves_with_clients(const PeerLink& link) {
  return link.kind() != ConnectionKind::sibling && !link.carries_logs;
}

}  // namespace

// After a pause, the backlog of the clients needs new links, which a leaving server refuses.
bool Departure::must_postpone() const { return !is_under_way_ && jetstream_.awaits_peers(); }

void Departure::begin_hand_over() {
  hand_over_by_ = jetstream_.hand_over() ? context_.now + hand_over_time_max : Instant::never();
}

void Departure::enter_lame_duck_mode() {
  is_lame_duck_postponed_ = must_postpone();
  if (context_.lame_duck || is_lame_duck_postponed_) {
    return;
  }
  context_.lame_duck = true;
  is_under_way_ = true;
  context_.output->stop_listening = true;
  context_.log(LogLevel::info, "Entering lame duck mode, stop accepting new clients");
  system_.events().on_lame_duck();
  begin_hand_over();
  const Options& options = *context_.options;
  for (const std::string& own : options.identity.connect_urls) {
    std::erase(context_.connect_urls, own);
  }
  for (const std::string& own : options.websocket.connect_urls) {
    std::erase(context_.websocket_urls, own);
  }
  const std::uint64_t open = context_.counters.connections;
  // Clients leave one by one over what is left of the duration, at most a second apart.
  const Duration rest{std::max<std::int64_t>(
      0, options.lame_duck_duration.nanoseconds - options.lame_duck_grace_period.nanoseconds)};
  const Duration gap{std::min(seconds(1).nanoseconds,
                              open == 0 ? 0 : rest.nanoseconds / static_cast<std::int64_t>(open))};
  std::int64_t place = 0;
  connections_.for_each_client([&](ClientConnection& session) {
    if (!session.is_closing()) {
      session.send_lame_duck_info();
      session.leave_after(options.lame_duck_grace_period + gap * place);
      ++place;
    }
  });
  peer_table_.announce_lame_duck();
  constexpr Duration duration_max = seconds(1'000'000'000);  // so that the sum cannot overflow
  close_peers_within(std::min(options.lame_duck_duration, duration_max) + hand_over_time_max +
                     drain_time_max);
}

// Streams that this server leads go to another one first, so that no publisher has to wait until
// somebody notices that it is gone.
void Departure::begin() {
  is_shutdown_postponed_ = must_postpone();
  if (is_shutdown_postponed_) {
    return;
  }
  is_lame_duck_postponed_ = false;
  is_under_way_ = true;
  context_.output->stop_listening = true;
  shut_down_by_ = context_.now + hand_over_time_max;
  if (prepare_shutdown()) {
    shut_down();
  }
}

// Returns true when nothing is left to wait for.
bool Departure::prepare_shutdown() {
  if (drain_by_ == Instant::never()) {
    if (context_.now < shut_down_by_ && jetstream_.hand_over()) {
      return false;
    }
    connections_.for_each_client([](ClientConnection& session) {
      if (session.protocol() == ClientProtocol::mqtt) {
        session.close(CloseReason::server_shutdown, true);
      }
    });
  }
  return drain_mqtt() && !awaits_answers();
}

// The streams that no other server can lead would store their last publishes without an answer.
bool Departure::awaits_answers() {
  answers_by_ = std::min(answers_by_, context_.now + answer_time_max);
  return context_.now < std::min(answers_by_, shut_down_by_) &&
         !std::ranges::all_of(jetstream_.streams().all(),
                              [](const auto& each) { return each.second->has_answered_all(); });
}

// Returns true when the commands of the closed clients have committed, or the time is up.
bool Departure::drain_mqtt() {
  drain_by_ = std::min(drain_by_, context_.now + drain_time_max);
  is_draining_ = context_.now < drain_by_ && mqtt_state_.has_pending_commands();
  return !is_draining_;
}

bool Departure::go_on() {
  if (is_shutdown_postponed_) {
    begin();
    return true;
  }
  if (is_lame_duck_postponed_) {
    enter_lame_duck_mode();
  }
  if (hand_over_by_ != Instant::never() &&
      (context_.now >= hand_over_by_ || !jetstream_.hand_over())) {
    hand_over_by_ = Instant::never();
  }
  if (shut_down_by_ == Instant::never()) {
    return false;
  }
  if (prepare_shutdown()) {
    shut_down();
  }
  return true;
}

void Departure::shut_down() {
  shut_down_by_ = hand_over_by_ = answers_by_ = Instant::never();
  drain_by_ = context_.now;
  is_draining_ = may_lead_again_ = false;
  jetstream_.shut_down();
  announce_shutdown();
  connections_.for_each_client(
      [](ClientConnection& session) { session.close(CloseReason::server_shutdown, true); });
  // Routes and leaf connections still have to carry what the clients of other shards published. A
  // route to a dead server may have paused those shards.
  has_clients() ? close_peers_within(full_route_patience + drain_time_max) : close_peers();
}

void Departure::close_peers_within(Duration time) {
  connections_.for_each_peer([time](auto& peer) {
    if (leaves_with_clients(peer.link()) && !peer.is_closing()) {
      peer.link().wire.arm(TimerKind::lame_duck, time);
    }
  });
}

// On any shard. The first holds the routes for all; the others tell it when their last client has
// gone, which is now if nobody asked before.
bool Departure::has_clients() {
  if (connections_.clients_open() > 0) {
    return true;
  }
  bool has_any = false;
  connections_.for_each_peer([&has_any](auto& peer) {
    if constexpr (std::is_same_v<std::decay_t<decltype(peer)>, SiblingSession>) {
      peer.send_clients_left();
      has_any = has_any || !(peer.is_closing() || peer.have_its_clients_left());
    }
  });
  return has_any;
}

bool Departure::lets_in(ConnectionKind kind) {
  return !is_under_way_ || kind == ConnectionKind::sibling ||
         (kind == ConnectionKind::route && context_.lame_duck && has_clients());
}

// In lame duck mode routes stay while clients do, so that these miss nothing.
void Departure::close_links_last() {
  if (!is_under_way_ || shut_down_by_ != Instant::never()) {
    return;
  }
  if (has_clients()) {
    may_lead_again_ = hand_over_by_ == Instant::never() && drain_by_ == Instant::never();
    return;
  }
  if (std::exchange(may_lead_again_, false)) {
    begin_hand_over();
  }
  if (hand_over_by_ != Instant::never() || !drain_mqtt()) {
    return;
  }
  announce_shutdown();
  close_peers();
  close_member_links();
}

void Departure::announce_shutdown() {
  if (!std::exchange(has_announced_, true)) {
    jetstream_.refuse_long_gets();
    system_.events().on_shutdown();
    system_.flush();
  }
}

void Departure::close_peers() {
  jetstream_.refuse_long_gets();  // that began while the last clients were leaving
  peer_table_.dialer().stop();
  leaf_table_.stop();
  connections_.for_each_peer([](auto& peer) {
    if (leaves_with_clients(peer.link())) {
      peer.close("Server Shutdown", true);
    }
  });
}

// When nobody else is connected any more.
void Departure::close_member_links() {
  if (connections_.open() > member_links_.all().size()) {
    return;
  }
  connections_.for_each_peer([](auto& peer) {
    if (peer.link().carries_logs) {
      peer.close("Server Shutdown", true);
    }
  });
}

void Departure::finish() {
  if (!is_under_way_ || connections_.open() > 0 || !retiring_.empty() || is_draining_ ||
      is_finished_) {
    return;
  }
  is_finished_ = true;
  context_.output->finished = true;
  peer_table_.dialer().stop();
  leaf_table_.stop();
}

}  // namespace rubus

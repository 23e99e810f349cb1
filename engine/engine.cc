#include "engine/engine.h"

#include <algorithm>
#include <functional>

#include "engine/accounts/service_latency.h"
#include "engine/base/digest.h"
#include "engine/base/ensure.h"
#include "engine/base/visit.h"
#include "engine/connections/account_updates.h"
#include "engine/connections/connection_limits.h"
#include "engine/delivery/route_backlog.h"
#include "engine/due_timers.h"
#include "engine/jetstream/api/lowered_limits.h"
#include "engine/jetstream/host/publish_trace.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/observer/observer.h"
#include "engine/system/server_json.h"
#include "engine/tracer.h"

namespace rubus {

Engine::Engine(const Options& options, std::uint64_t seed, WallTime started, BlockPool& pool)
    : context_(options, seed, started, pool), peer_table_(context_), leaf_table_(context_, seed) {
  observer_ = std::make_unique<Observer>(context_, jetstream_);
  context_.observer = observer_.get();
  sessions_.logins = &logins_;
  sessions_.mqtt_links = &mqtt_state_;
  sessions_.retiring.on_copied = std::bind_front(&MonitorDesk::on_closed_list, &desk_);
  delivery_.ask_system = [this](const Service& service, const MessageSource& source,
                                const PublishCommand& publish) {
    return system_.on_request(service, source, publish);
  };
  delivery_.ask_jetstream = [this](const Service& service, const MessageSource& source,
                                   const PublishCommand& publish) {
    return jetstream_.on_message(service, source, publish);
  };
  tracer_ = std::make_unique<Tracer>(accounts_, seed);
  tracer_->write_server = [this](JsonWriter& json, std::uint64_t sequence) {
    write_server(json, "server", context_, sequence);
  };
  tracer_->inspect_stream = [this](const Service& stream, const PublishCommand& publish,
                                   MessageTrace& trace) {
    return trace_stream_publish(jetstream_.streams().find(stream.number), context_.wall, publish,
                                trace);
  };
  latency_ = std::make_unique<ServiceLatency>(accounts_, seed);
  delivery_.tracer = tracer_.get();
  delivery_.latency = latency_.get();
  logins_.callouts.announce_refusal = [this](const ConnectionRecord& refused,
                                             std::string_view reason) {
    system_.events().on_callout_refusal(refused, reason);
  };
  update_accounts();
}

Engine::~Engine() {
  // Nobody is told any more: the output of the last step is not ours.
  Output last;
  context_.output = &last;
  StoreWishes nobody;
  context_.store = &nobody;
  mqtt_state_.stop();
  jetstream_.stop();
  system_.stop();
  operator_mode_.reset();
  latency_->stop();
  logins_.callouts.stop();
  connections_.for_each_peer([](auto& session) { session.link().leave(); });
  sessions_.retiring.finish();
  connections_.for_each_client([](ClientConnection& session) { session.drop_subscriptions(); });
}

// Accounts come with the configuration; those that left stay until a restart, without users.
void Engine::update_accounts() {
  begin_linking();
  renew_shadows(accounts_.set_up(), connections_, links_);
  memory_guard_.on_options();
}

void Engine::settle_accounts() {
  if (operator_mode_ != nullptr && directory_.has_changes()) {
    apply_account_changes(sessions_, connections_);
    jetstream_.on_options();
    operator_mode_->on_accounts_changed();
  }
  if (accounts_known_ != accounts_.all().size()) {
    accounts_known_ = accounts_.all().size();
    peer_table_.on_new_accounts();
  }
  if (operator_mode_ != nullptr) {
    operator_mode_->settle();
  }
}

// Interest is counted only where somebody may ask for it.
void Engine::begin_linking() {
  const Options& options = *context_.options;
  if (!options.cluster.enabled && !options.leaf.enabled && options.leaf.remotes.empty() &&
      options.shard.count == 1) {
    return;
  }
  if (!accounts_.is_joined()) {
    sessions_.retiring.finish();  // their removal would withdraw interest that was never counted
  }
  for (Account* const account : accounts_.join()) {
    connections_.for_each_client([account](const ClientConnection& session) {
      if (session.account() == account) {
        session.count_interest();
      }
    });
    logins_.callouts.count_interest(*account);
    system_.count_interest(*account);
    if (operator_mode_ != nullptr) {
      operator_mode_->count_interest(*account);
    }
    jetstream_.count_interest(*account);
    mqtt_state_.count_interest(*account);
  }
}

void Engine::begin_step(const InputBatch& batch, Output& output, StoreWishes& wishes) {
  ensure(batch.now >= context_.now, "the monotonic clock does not run backwards");
  output.clear();
  ++context_.counters.steps;
  context_.counters.inputs += batch.inputs.size();
  // A recording has the pool's size before each step, but not within one.
  context_.counters.memory_buffers = context_.memory.buffers();
  const Duration clock_jump = batch.wall - (context_.wall + (batch.now - context_.now));
  context_.now = batch.now;
  context_.wall = batch.wall;
  context_.output = &output;
  context_.store = &wishes;
  context_.work.renew(context_.options->work_per_step);
  context_.slices.begin_step();
  delivery_.begin_step();
  jetstream_.begin_step();
  if (!has_begun_) {
    begin();
  } else if (jetstream_.state() == JetStream::State::serving) {
    jetstream_.streams().follow_clock(clock_jump);
  }
}

void Engine::take_inputs(std::span<const Input> inputs) {
  for (const Input& input : inputs) {
    std::visit([this](const auto& event) { on(event); }, input);
    settle();
  }
  fire_timers();
  if (operator_mode_ != nullptr) {
    operator_mode_->on_time();
  }
  if (logins_.on_time() || operator_mode_ != nullptr) {
    settle();
  }
  if (latency_->wake_at() <= context_.now) {
    latency_->expire();
    settle();
  }
  resume_publishers();
  if (pause_notices_.send_due()) {
    settle();
  }
  if (memory_guard_.enforce()) {
    settle();
  }
  if (departure_.go_on()) {
    settle();
  }
}

void Engine::resume_publishers() {
  while (const std::optional<ConnectionId> synced = links_.take_synced_client()) {
    if (ClientConnection* const session = connections_.find_client(*synced)) {
      session->on_shards_synced();
      settle();
    }
  }
  while (!flow_.is_idle()) {
    const std::optional<FlowControl::Waiter> waiter = flow_.take_ready();
    if (!waiter.has_value()) {
      return;
    }
    connections_.with(
        waiter->connection, [](ClientConnection& session) { session.resume(); },
        [&credit = waiter->credit](auto& peer) {
          credit.empty() ? peer.link().resume() : peer.link().send(credit);
        });
    settle();
  }
}

std::size_t Engine::take_events(std::span<StoreEvent> events) {
  std::size_t taken = 0;
  for (; taken < events.size() && jetstream_.prepare_for(events[taken]); ++taken) {
    jetstream_.on_event(events[taken]);
    settle();
  }
  return taken;
}

void Engine::end_round() {
  if (!context_.slices.empty()) {
    context_.slices.run([this] { settle(); });
  }
  if (mqtt_state_.run()) {
    settle();
  }
  jetstream_.end_round();
  startup_gate_.end_round();
}

void Engine::end_step() {
  Output& output = *context_.output;
  jetstream_.end_step();
  departure_.close_links_last();
  // Replication is written first: followers then flush while the shell writes to clients.
  auto first_other = output.sendable.begin();
  for (ConnectionId& connection : output.sendable) {
    connections_.with(
        connection, [](ClientConnection& session) { session.after_step(); },
        [&](auto& peer) {
          peer.link().wire.after_step();
          if (peer.link().carries_logs) {
            std::swap(*first_other++, connection);
          }
        });
  }
  memory_guard_.end_step();
  departure_.finish();
  const Instant next_step = context_.now + nanoseconds(1);
  output.wake_at = std::min(
      {std::max(context_.timers.next(), next_step), jetstream_.wake_at(), departure_.wake_at(),
       flow_.wake_at(), logins_.wake_at(), startup_gate_.wake_at(),
       operator_mode_ != nullptr ? operator_mode_->wake_at() : Instant::never(),
       latency_->wake_at(), pause_notices_.wake_at(), std::max(mqtt_state_.wake_at(), next_step),
       context_.slices.empty() ? Instant::never() : next_step});
  context_.output = nullptr;
  context_.store = nullptr;
}

void Engine::observe(const InputBatch& batch, Output& output) {
  if (context_.options->shard.index == 0) {
    observer_->after_step(batch, output);
  }
}

// The first step: from here on there is an output to ask for things.
void Engine::begin() {
  has_begun_ = true;
  accounts_.log_left_imports();
  system_.start();
  if (context_.options->authorization.operators.is_enabled()) {
    operator_mode_ = std::make_unique<OperatorMode>(accounts_, logins_, links_);
  }
  jetstream_.start();
  startup_gate_.begin();
  if (context_.options->shard.index == 0) {
    peer_table_.start();
    leaf_table_.start();
  }
}

void Engine::fire_timers() {
  DueTimers timers(context_);
  for (Timer due; timers.take(due);) {
    if (due.kind == TimerKind::jetstream) {
      jetstream_.on_timer(due);
    } else if (due.kind == TimerKind::heartbeat) {
      system_.on_timer(due);
    } else if (due.kind == TimerKind::service) {
      accounts_.forget_late_answers();
    } else if (due.connection.slot == no_connection_slot && LeafTable::owns(due)) {
      leaf_table_.on_timer(due);
    } else if (due.connection.slot == no_connection_slot && MemberTable::owns(due)) {
      member_table_.on_timer();
    } else if (due.connection.slot == no_connection_slot) {
      peer_table_.dialer().on_timer(due);
    } else {
      connections_.with(
          due.connection, [&due](ClientConnection& session) { session.on_timer(due); },
          [&due](auto& peer) { peer.on_timer(due); });
    }
    settle();
  }
}

// What an input brought about but must not happen while somebody walks over sessions.
void Engine::settle() {
  do {
    settle_accounts();
    pass_news();
    system_.flush();
    latency_->flush();
    drop_leaving();
    close_slow_links();
    tell_connect_urls();
    if (member_links_.take_unsettled()) {
      member_table_.settle();
    }
  } while (!sessions_.news.empty() ||
           (operator_mode_ != nullptr && !operator_mode_->is_settled()) || system_.has_waiting() ||
           !sessions_.leaving.empty() || !sessions_.slow_links.empty());
}

// What sessions told, to those who make events and records of it.
void Engine::pass_news() {
  for (SessionNews& each : std::exchange(sessions_.news, {})) {
    switch (each.kind) {
      case SessionNews::Kind::connected:
        system_.events().on_connect(each.connection);
        break;
      case SessionNews::Kind::ended:
        system_.events().on_disconnect(each.connection);
        desk_.on_ended(std::move(each.connection));
        break;
      case SessionNews::Kind::counted:
        system_.events().tell_account(each.account);
        break;
    }
  }
}

void Engine::close_slow_links() {
  while (!sessions_.slow_links.empty()) {
    const ConnectionId slow = sessions_.slow_links.back();
    sessions_.slow_links.pop_back();
    connections_.with_peer(slow, [](auto& peer) { peer.on_slow(); });
  }
}

void Engine::tell_connect_urls() {
  if (context_.is_cluster_renamed) {
    context_.is_cluster_renamed = false;
    leaf_table_.on_cluster_renamed();
  }
  if (context_.leafnode_urls_changed) {
    context_.leafnode_urls_changed = false;
    leaf_table_.tell_urls();
  }
  if (!context_.connect_urls_changed) {
    return;
  }
  context_.connect_urls_changed = false;
  context_.reached.mark(Reached::connect_urls_told);
  connections_.for_each_client([](ClientConnection& session) { session.send_news_info(); });
  connections_.for_each_peer([](auto& peer) {
    if constexpr (std::is_same_v<std::decay_t<decltype(peer)>, SiblingSession>) {
      peer.send_cluster();
    }
  });
  drop_leaving();
}

void Engine::drop_leaving() {
  // A session that leaves drops subscriptions only; nothing new can begin to leave meanwhile.
  for (ClientConnection* session : sessions_.leaving) {
    session->retire_subscriptions();
  }
  sessions_.leaving.clear();
}

// Shard i of n numbers its connections i+1, i+1+n, …: unique in the process.
ClientNumber Engine::next_number() {
  const ShardPlace& place = context_.options->shard;
  return ClientNumber{clients_made_++ * place.count + place.index + 1};
}

void Engine::on(const ConnectionOpened& opened) {
  if (opened.kind != ConnectionKind::client && opened.kind != ConnectionKind::mqtt) {
    open_peer(opened);
    return;
  }
  connections_.add(make_client(sessions_, opened, next_number()));
  ++context_.counters.connections;
  ++context_.counters.connections_total;
  ClientConnection& session = *connections_.find_client(opened.connection);
  session.open();
  if (departure_.is_under_way()) {
    // Accepted in the very batch that said to stop: nobody else will tell it to leave.
    session.close(CloseReason::server_shutdown, true);
  }
}

void Engine::open_peer(const ConnectionOpened& opened) {
  if (opened.kind == ConnectionKind::sibling) {
    connections_.add(std::make_unique<SiblingSession>(sessions_, opened, next_number()));
  } else if (opened.kind == ConnectionKind::leaf) {
    connections_.add(std::make_unique<LeafSession>(sessions_, leaf_table_, opened, next_number()));
  } else {
    ensure(opened.kind == ConnectionKind::route, "a connection has a kind");
    auto route = std::make_unique<RouteSession>(sessions_, peer_table_, member_table_, opened,
                                                next_number());
    peer_table_.on_opened(*route);
    connections_.add(std::move(route));
  }
  connections_.with_peer(opened.connection, [](auto& peer) { peer.open(); });
  if (opened.kind == ConnectionKind::sibling) {
    startup_gate_.on_sibling_opened();
  }
  if (!departure_.lets_in(opened.kind)) {  // after an INFO, nats-server would dial again at once
    connections_.with_peer(opened.connection,
                           [](auto& peer) { peer.close("Server Shutdown", false); });
  }
}

void Engine::on(const BytesReceived& received) {
  connections_.with(
      received.connection,
      [&received](ClientConnection& session) { session.on_bytes(received.bytes); },
      [&received](auto& peer) { peer.on_bytes(received.bytes); });
}

void Engine::on(const BytesSent& sent) {
  connections_.with(
      sent.connection, [&sent](ClientConnection& session) { session.on_sent(sent.count); },
      [this, &sent](auto& peer) {
        peer.on_sent(sent.count);
        if (!is_link_behind(context_, peer.link())) {
          flow_.open(gate_of_link(peer.link()));
        }
      });
}

void Engine::on(const ConnectionClosed& closed) {
  connections_.with(
      closed.connection, [&closed](ClientConnection& session) { session.on_gone(closed.cause); },
      [&closed](auto& peer) { peer.on_gone(closed.cause); });
  drop_leaving();
  sessions_.retiring.keep(closed.connection, connections_.remove(closed.connection));
}

void Engine::on(const TlsChanged& changed) {
  connections_.with(
      changed.connection, [&changed](ClientConnection& session) { session.on_tls(changed); },
      [&changed](auto& peer) { peer.on_tls(changed); });
}

void Engine::on(const JobDone& done) {
  if (logins_.on_job_done(done) || jetstream_.context().time_zones.on_job_done(done) ||
      (operator_mode_ != nullptr && operator_mode_->on_job_done(done))) {
    return;
  }
  const auto found = context_.jobs.find(done.ticket);
  if (found == context_.jobs.end()) {
    return;
  }
  const ConnectionId connection = found->second;
  context_.jobs.erase(found);
  connections_.with_peer(connection, [&done](auto& peer) {
    if constexpr (std::is_same_v<decltype(peer), LeafSession&>) {
      peer.on_signed(done);
    } else if (done.result == job_not_run) {
      peer.close("the server was too busy to check its password", false);
    } else {
      peer.on_job_done(done.accepted);
    }
  });
}

std::optional<std::string> Engine::reload_refusal(const Options& fresh) const {
  return find_exceeded_limit(jetstream_.context(), jetstream_.streams(), fresh);
}

void Engine::on(const OptionsChanged& changed) {
  ensure(changed.options != nullptr, "a reload brings options");
  const std::shared_ptr<const Options> before = context_.options;
  context_.options = changed.options;
  update_accounts();
  accounts_.log_left_imports();
  jetstream_.on_options();
  connections_.for_each_client([this, &before](ClientConnection& session) {
    session.on_options(*before);
    drop_leaving();
  });
  leaf_table_.on_options();
  connections_.for_each_peer([](auto& peer) { peer.on_options(); });
  peer_table_.on_options(*before);
  close_excess_connections(*before, accounts_, connections_);
  member_links_.reconsider();  // `routes` may name other servers now
}

void Engine::on(const ReloadDone& done) {
  desk_.on(done);
  system_.on_reloaded(done);
}

void Engine::on(const LameDuckRequested& /*requested*/) { departure_.enter_lame_duck_mode(); }

void Engine::on(const ShutdownRequested& /*requested*/) { departure_.begin(); }

void Engine::on(const HostResolved& resolved) {
  if (LeafTable::owns(resolved.ticket)) {
    leaf_table_.on_resolved(resolved);
  } else if (peer_table_.dialer().owns(resolved.ticket)) {
    peer_table_.dialer().on_resolved(resolved.ticket, *resolved.found);
    member_links_.reconsider();
  }
}

void Engine::on(const DialFailed& failed) {
  if (LeafTable::owns(failed.ticket)) {
    leaf_table_.on_dial_failed(failed);
  } else if (MemberTable::owns(failed.ticket)) {
    member_table_.on_dial_failed(failed.ticket);
  } else if (peer_table_.dialer().owns(failed.ticket)) {
    peer_table_.dialer().on_dial_failed(failed.ticket, failed.trouble->text);
  }
}

void Engine::on(const ProcessSampled& sampled) { desk_.on(sampled); }
void Engine::on(const SnapshotAsked& asked) { desk_.on(asked); }
void Engine::on(const SnapshotTaken& taken) { desk_.on(taken); }
void Engine::on(const MonitorAsked& asked) { desk_.on(asked); }

std::size_t Engine::gather(ConnectionId connection, std::span<ByteView> views) const {
  std::size_t count = 0;
  connections_.with(
      connection,
      [&count, views](const ClientConnection& session) {
        count = session.may_send() ? session.outbound().gather(views) : 0;
      },
      [&count, views](const auto& peer) {
        count = peer.may_send() ? peer.link().wire.outbound().gather(views) : 0;
      });
  return count;
}

template <class V>
void Engine::visit_context(V& v) const {
  v("now", context_.now);
  v("clients_made", clients_made_);
  v("is_stopping", departure_.is_under_way());
  v("lame_duck", context_.lame_duck);
  v("queue_choice", context_.queue_choice.state());
  v("ping_jitter", context_.ping_jitter.state());
  v("jobs", context_.jobs.size());
  v("jobs_made", context_.jobs_made);
  v("dial_jitter", context_.dial_jitter.state());
  v("mapping_choice", context_.mapping_choice.state());
  v("service_replies", context_.service_replies.state());
  peer_table_.visit(v);
  member_table_.visit(v);
  leaf_table_.visit(v);
  context_.counters.visit(v);
  desk_.visit(v);
  system_.visit(v);
  tracer_->visit(v);
  latency_->visit(v);
  jetstream_.visit(v);
  context_.timers.visit(v);
}

std::uint64_t Engine::digest() const {
  Digest digest;
  DigestVisitor visitor(digest);
  visit_context(visitor);
  for (const auto& [name, account] : accounts_.all()) {
    account->visit(visitor);
  }
  connections_.for_each_client([&visitor](const ClientConnection& each) { each.visit(visitor); });
  connections_.for_each_peer([&visitor](const auto& peer) { peer.visit(visitor); });
  return digest.value();
}

namespace {

template <class Visit>
void describe_part(std::string& text, std::string_view name, const Visit& visit) {
  Digest digest;
  DigestVisitor digests(digest);
  visit(digests);
  text.append(name).append(" ");
  append_number(text, digest.value());
  text.append(" ");
  TextVisitor texts(text);
  visit(texts);
  text.append("\n");
}

}  // namespace

void Engine::describe(std::string& text) const {
  describe_part(text, "engine", [this](auto& v) { visit_context(v); });
  for (const auto& [name, account] : accounts_.all()) {
    describe_part(text, "account[" + name + "]", [&part = account](auto& v) { part->visit(v); });
  }
  connections_.for_each_client([&text](const ClientConnection& session) {
    describe_part(text, "client[" + number_text(session.number().value) + "]",
                  [&session](auto& v) { session.visit(v); });
  });
  connections_.for_each_peer([&text](const auto& peer) {
    describe_part(text, "peer[" + number_text(peer.link().number().value) + "]",
                  [&peer](auto& v) { peer.visit(v); });
  });
}

}  // namespace rubus

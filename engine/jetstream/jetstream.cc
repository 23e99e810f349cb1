#include "engine/jetstream/jetstream.h"

#include <algorithm>

#include "engine/accounts/account_exports.h"
#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/api/audited_client.h"
#include "engine/jetstream/api/direct_get.h"
#include "engine/jetstream/api/redrive.h"
#include "engine/jetstream/api/stray_imports.h"
#include "engine/jetstream/api/stream_lifecycle.h"
#include "engine/jetstream/context/ack_scope.h"
#include "engine/jetstream/context/kept_message.h"
#include "engine/jetstream/host/advisories.h"
#include "engine/jetstream/host/sourcing/stream_sources.h"
#include "engine/jetstream/quarantine.h"
#include "engine/jetstream/readers/status_block.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/links/peer_links.h"
#include "engine/routing/internal_queues.h"
#include "engine/routing/leader_router.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/subject.h"
#include "engine/wire/flow_control.h"

namespace rubus {

namespace {

constexpr std::string_view api_prefix = "$JS.API.";
constexpr std::string_view direct_prefix = "DIRECT.GET.";

bool is_own(const MessageSource& source) {
  return source.client == nullptr && source.peer == nullptr && source.scope != LeaderScope::only;
}

// While the store is closed, the server knows only its memory streams. A new configuration could
// take the name or the subjects of a file stream.
bool needs_store(const ApiCall& call) {
  const std::string_view subject = call.endpoint->subject;
  return call.streams.find(call.name(0)) == nullptr || subject.starts_with("STREAM.CREATE.") ||
         subject.starts_with("STREAM.UPDATE.") || subject.starts_with("STREAM.SNAPSHOT.");
}

// True if no import, client or peer can answer in place of the service that was called.
bool has_one_listener(const Account& account, std::string_view subject) {
  MatchResult match;
  account.index().match(subject, match);
  std::erase_if(match.services, [](const Subscription* each) {
    return each->service->kind == ServiceKind::stand_in;
  });
  return match.services.size() == 1 && match.plain.empty() && match.peers.empty() &&
         match.queues.empty();
}

// The server that has sent an ack over a route may have passed it to an import or leaf node, too.
bool may_confirm_elsewhere(const Account& account, std::string_view subject) {
  if (!subject.starts_with("$JS.ACK.")) {
    return false;
  }
  MatchResult match;
  account.index().match(subject, match);
  const auto is_import = [](const Subscription* each) {
    return each->service->kind == ServiceKind::service_import;
  };
  const auto is_of_leaf = [](const Subscription* each) {
    return each->origin != 0 || peer_kind_of(*each) == ConnectionKind::leaf;
  };
  return std::ranges::any_of(match.services, is_import) ||
         std::ranges::any_of(match.peers, is_of_leaf) ||
         std::ranges::any_of(match.queues, is_cluster_queue, &QueueMatch::name);
}

}  // namespace

JetStream::JetStream(StepContext& step, Accounts& accounts, Delivery& delivery,
                     MemberLinks& members)
    : context_(step, accounts, delivery), members_(members), streams_(context_) {
  context_.own_messages = &own_;
}

JetStream::~JetStream() = default;

void JetStream::stop() {
  with_logs([](auto& logs) { logs.stop(); });
  transfers_.clear();
  requests_.clear();
  stop_listening();
  streams_.clear();
  held_.clear();
}

void JetStream::stop_listening() {
  for (Subscription* const subscription : subscriptions_) {
    subscription->service->account->remove(subscription);
    Subscription::destroy(subscription);
  }
  subscriptions_.clear();
  services_.clear();
  own_.clear();
}

// ---- accounts -----------------------------------------------------------------------------------

// Without accounts of its own a server serves the global one; otherwise those that say so.
void JetStream::set_up_accounts() {
  const Options& options = *context_.step.options;
  const bool has_own =
      options.authorization.operators.is_enabled() ||
      std::any_of(options.accounts.begin(), options.accounts.end(),
                  [&options](const AccountOptions& each) {
                    return each.name != global_account_name && each.name != options.system_account;
                  });
  for (const auto& [name, account] : context_.accounts.all()) {
    AccountStreams& streams = streams_.add_account(*account);
    const AccountOptions* const found = find_account_options(context_.accounts.effective(), name);
    const bool was_enabled = streams.is_enabled;
    streams.is_enabled = !has_own && name == global_account_name;
    if (found != nullptr && found->jetstream.has_value()) {
      streams.is_enabled = !account->is_system();
      streams.limits = *found->jetstream;
      streams.tiers = found->jetstream_tiers;
    }
    if (was_enabled) {
      streams_.report_if_unreachable(streams);
    }
    if (!streams.is_listening) {
      listen(streams);
    }
  }
}

void JetStream::on_options() {
  if (state_ != State::off) {
    set_up_accounts();
  }
}

void JetStream::listen(AccountStreams& streams) {
  streams.is_listening = true;
  const auto hear = [this, &streams](Ear ear, std::string_view subject) {
    services_.push_back(std::make_unique<Service>(
        Service{ServiceKind::jetstream, &streams.account, static_cast<std::uint32_t>(ear)}));
    subscriptions_.push_back(Subscription::create_for_service(services_.back().get(), subject));
    streams.account.insert(subscriptions_.back());
  };
  with_logs([&hear](const auto& logs) {
    for (const std::string_view subject : logs.api_subjects) {
      hear(Ear::api, subject);
    }
  });
  if (const std::string& domain = context_.step.options->jetstream.domain; !domain.empty()) {
    hear(Ear::domain_api, "$JS." + domain + ".API.>");
  }
}

void JetStream::count_interest(const Account& account) const {
  transfers_.count_interest(account);
  for (const auto& [number, home] : streams_.all()) {
    home->count_interest(account);
  }
  for (const Subscription* const each : subscriptions_) {
    if (each->service->account == &account) {
      each->service->account->count_interest(*each);
    }
  }
}

// ---- a step -------------------------------------------------------------------------------------

void JetStream::on_timer(const Timer& timer) {
  if (timer.connection.generation == request_timer) {
    scheduler_.on_timer();
    take_up();
    return;
  }
  if (StreamHost* const home = streams_.find(timer.connection.generation);
      home != nullptr && state_ != State::failed) {
    context_.step.note_activity("timer of stream", home->stream().config().name);
    home->on_timer();
  }
}

void JetStream::end_round() {
  run_index();
  if (!is_running()) {
    return;
  }
  context_.unheard.check_due(context_.step, [](ConsumerHost& host) { host.look_for_listeners(); });
  constexpr std::size_t own_messages_max = 1000;
  for (std::size_t left = std::min(own_.size(), own_messages_max); left > 0; --left) {
    own_.pop().step();
  }
  if (!own_.empty()) {
    go_on();
  }
  if (state_ == State::store_closed) {
    with_logs([](auto& logs) { logs.end_round(); });
    return;
  }
  if (scrub_->wake_at() <= context_.step.now) {
    scrub_->go_on();
  }
  transfers_.end_round();
  context_.has_queued_requests = !own_.empty() || !requests_.empty();
  streams_.release_idle_ids();
  streams_.follow_links();
  if (std::exchange(wants_checkpoints_, false)) {
    with_logs([](auto& logs) { logs.request_checkpoints(); });
  }
  with_logs([](auto& logs) { logs.end_round(); });
  watch_cluster();
  census_.end_round();
}

void JetStream::begin_step() {
  context_.handed_out = 0;
  context_.unread_for = {};
  if (state_ == State::serving) {
    with_logs([](auto& logs) { logs.begin_step(); });
  }
}

void JetStream::end_step() {
  context_.drops.flush_if_due();
  queue_memory_.set(context_.kept_bytes);
  if (state_ == State::serving) {
    with_logs([](auto& logs) { logs.end_step(); });
  }
}

void JetStream::shut_down() {
  if (state_ == State::serving) {
    for (const auto& [number, home] : streams_.all()) {
      home->consumers().shut_down();
    }
    with_logs([](auto& logs) { logs.shut_down(); });
  }
}

void JetStream::refuse_long_gets() {
  for (const auto& [key, refuse] : std::exchange(context_.long_gets, {})) {
    refuse();
  }
}

bool JetStream::hand_over() {
  return state_ == State::serving && with_logs([](auto& logs) { return logs.hand_over_all(); });
}

bool JetStream::awaits_peers() {
  return state_ == State::serving && with_logs([](auto& logs) { return logs.awaits_peers(); });
}

Instant JetStream::wake_at() const {
  if (state_ != State::serving) {
    return context_.drops.wake_at();
  }
  return std::min({scrub_->wake_at(), census_.wake_at(), transfers_.wake_at(),
                   context_.drops.wake_at(),
                   with_logs([](const auto& logs) { return logs.wake_at(); })});
}

// ---- messages -----------------------------------------------------------------------------------

bool JetStream::on_message(const Service& service, const MessageSource& source,
                           const PublishCommand& publish) {
  return service.kind == ServiceKind::stream && !is_own(source)
             ? pass_to_stream(service, source, publish)
             : on_other_message(service, source, publish);
}

bool JetStream::pass_to_stream(const Service& service, const MessageSource& source,
                               const PublishCommand& publish) {
  StreamHost* const home = streams_.find(service.number);
  if (home == nullptr || home->is_ended()) {
    return false;
  }
  PublishCommand marked = publish;
  marked.is_addressed = is_sole_addressee(source.scope, publish.origin);
  home->on_publish(marked);
  return true;
}

[[gnu::noinline]] bool JetStream::on_other_message(const Service& service,
                                                   const MessageSource& source,
                                                   const PublishCommand& publish) {
  std::string sender;
  if (service.kind == ServiceKind::jetstream &&
      static_cast<Ear>(service.number) != Ear::acknowledgement &&
      is_logged_request(publish.subject)) [[unlikely]] {
    sender = context_.delivery.describe_sender(source);
  }
  if (is_own(source)) {
    keep_own(service, publish, std::move(sender), source.scope);
    return true;
  }
  context_.closed_gate.reset();
  if (serve(service, source, publish, sender)) {
    if (context_.closed_gate.has_value()) {
      context_.delivery.pause_if_closed(source, *context_.closed_gate);
    }
    return true;
  }
  // The sender's server saw a subscription with wildcards, so it did not report "no responders".
  const bool owes_status = source.kind == ConnectionKind::route
                               ? !may_confirm_elsewhere(*service.account, publish.subject)
                               : source.kind == ConnectionKind::sibling &&
                                     has_one_listener(*service.account, publish.subject);
  if (owes_status && state_ == State::serving &&
      (static_cast<Ear>(service.number) != Ear::domain_api || source.scope != LeaderScope::any)) {
    context_.post.send(*service.account, publish.reply, {},
                       "NATS/1.0 503\r\nNats-Subject: " + std::string(publish.subject) + "\r\n\r\n",
                       {});
  }
  return false;
}

// What JetStream itself says may be meant for JetStream: a mirror's request, or a message that
// another stream stores. Who says it is in the middle of something, so it is heard later.
void JetStream::keep_own(const Service& service, const PublishCommand& publish, std::string sender,
                         LeaderScope scope) {
  if (!own_.admits()) {
    context_.drops.add(service.account->name(), {},
                       "too many messages from JetStream to its own subjects");
    return;
  }
  KeptMessage kept = KeptMessage::copy_of(context_.step.pool, publish);
  const std::uint64_t bytes = kept.size();
  own_.push({[this, service, message = std::move(kept), from = std::move(sender), scope] {
               MessageSource source = MessageSource::of_engine();
               source.scope = scope;
               return serve(service, source, message.command(), from);
             },
             bytes});
}

bool JetStream::serve(const Service& service, const MessageSource& source,
                      const PublishCommand& publish, std::string_view sender) {
  if (service.kind == ServiceKind::stream) {
    return pass_to_stream(service, source, publish);
  }
  AccountStreams* const streams = streams_.find_account(*service.account);
  ensure(streams != nullptr, "an account that is listened for is known");
  switch (static_cast<Ear>(service.number)) {
    case Ear::api:
      return on_api(*streams, publish.subject.substr(api_prefix.size()), source, publish, sender);
    case Ear::domain_api:
      return on_api(*streams,
                    publish.subject.substr(api_prefix.size() + 1 +
                                           context_.step.options->jetstream.domain.size()),
                    source, publish, sender);
    case Ear::acknowledgement:
      return consumer_messages_.on_ack(*streams, publish);
    case Ear::transfer:
      return transfers_.on_message(streams->account, publish.subject, payload_of(publish),
                                   publish.reply);
    case Ear::flow:
      return consumer_messages_.on_flow_reply(*streams, publish);
  }
  return false;
}

bool JetStream::on_api(AccountStreams& streams, std::string_view subject,
                       const MessageSource& source, const PublishCommand& publish,
                       std::string_view sender) {
  constexpr std::string_view next = "CONSUMER.MSG.NEXT.";
  if (!is_answering_) {
    return false;
  }
  if (is_stray_import(subject, publish.body.substr(0, publish.header_size))) {
    // Across a route or shards, "no responders" would overtake the other import's reply.
    return source.kind == ConnectionKind::route || source.kind == ConnectionKind::sibling;
  }
  ApiCall call(context_, streams_, streams);
  call.body = payload_of(publish);
  call.reply = publish.reply;
  call.sender = sender;
  call.headers = publish.body.substr(0, publish.header_size);
  call.is_from_client = source.kind != ConnectionKind::route;
  call.is_addressed = source.scope != LeaderScope::any;
  const bool is_next = subject.substr(0, next.size()) == next;
  const bool is_direct = subject.substr(0, direct_prefix.size()) == direct_prefix;
  if ((is_next || is_direct) && !call.is_level_served()) {
    context_.post.send(streams.account, publish.reply, {},
                       "NATS/1.0 412 Required Api Level\r\n\r\n", {});
    return true;
  }
  if (is_next) {
    return ConsumerMessages::on_pull(streams, subject.substr(next.size()), publish);
  }
  if (is_direct) {
    return on_direct_get(streams, subject.substr(direct_prefix.size()), publish);
  }
  // The advisories of a backup or restore name the client too.
  if (context_.post.is_heard(streams.account, api_audit_subject) ||
      subject.starts_with("STREAM.SNAPSHOT.") || subject.starts_with("STREAM.RESTORE.")) {
    call.asker = audited_client(call, source);
  }
  if (!find_endpoint(call, subject)) {
    call.refuse_unknown(subject);
  } else if (context_.has_capacity_for_requests() && requests_.empty() &&
             state_ != State::starting) {
    on_request(call);
  } else {
    const auto later = [this, kept = call.keep()] {
      on_request(*kept);
      return true;
    };
    // Without an address, another server may execute it.
    if (!put_off(streams, {later, call.size()}) &&
        (call.is_addressed || !context_.metadata->allows_peers())) {
      call.refuse(api_errors::too_many_requests);
    }
  }
  return true;
}

bool JetStream::on_direct_get(AccountStreams& streams, std::string_view names,
                              const PublishCommand& publish) {
  if (context_.has_capacity_for_requests()) {
    return begin_direct_get(context_, streams, names, payload_of(publish), publish.reply);
  }
  const auto later = [this, &streams, kept = std::string(names),
                      body = std::string(payload_of(publish)), reply = std::string(publish.reply)] {
    if (!begin_direct_get(context_, streams, kept, body, reply)) {
      context_.post.send(streams.account, reply, {}, no_responders_block, {});
    }
    return true;
  };
  if (!put_off(streams, {later, names.size() + publish.body.size() + publish.reply.size()})) {
    context_.post.send(streams.account, publish.reply, {}, no_responders_block, {});
  }
  return true;
}

// Others are to be heard between requests that look at much; and who asks while the logs are still
// being read waits a moment instead of hearing that nobody is there.
bool JetStream::put_off(const AccountStreams& streams, WaitingStep request) {
  go_on();
  if (!requests_.admits()) {
    context_.drops.add(streams.account.name(), {}, "the API request queue is full");
    ++dropped_requests_;
    return false;
  }
  requests_.push(std::move(request));
  return true;
}

void JetStream::take_up() {
  if (!is_running()) {
    return;  // StoreReady comes back to them
  }
  if (dropped_requests_ > 0) {
    advise_api_queue_full(context_, std::exchange(dropped_requests_, 0));
  }
  while (!requests_.empty() && context_.has_capacity_for_requests()) {
    requests_.pop().step();
  }
  if (!requests_.empty() && context_.may_read()) {
    go_on();
  }
}

bool JetStream::find_endpoint(ApiCall& call, std::string_view subject) {
  call.replication = replication_.get();
  call.transfers = &transfers_;
  for (const std::span<const ApiEndpoint> part :
       {lifecycle_endpoints(), with_logs([](const auto& logs) { return logs.summary_endpoints(); }),
        cluster_endpoints(), placement_endpoints(), stream_endpoints(), redrive_endpoints(),
        consumer_endpoints(), transfer_endpoints(), mqtt_endpoints()}) {
    if (std::ranges::any_of(part, [&](const auto& each) { return call.is_for(each, subject); })) {
      return true;
    }
  }
  return false;
}

void JetStream::on_request(ApiCall& call) {
  context_.step.work.charge(100);
  if (state_ == State::store_closed && needs_store(call)) {
    call.refuse(api_errors::cluster_not_available);
  } else {
    call.serve();
  }
}

}  // namespace rubus

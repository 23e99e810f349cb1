#include "engine/jetstream/relay/leader_relay.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/context/round_share.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/readers/status_block.h"
#include "engine/jetstream/relay/leader_choice.h"
#include "engine/jetstream/relay/request_kinds.h"
#include "engine/jetstream/relay/unsent_messages.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/origin_rules.h"
#include "engine/trace/message_trace.h"
#include "engine/trace/trace_headers.h"

namespace rubus {

namespace {

constexpr Duration sweep_interval = seconds(1);
constexpr Duration reconnection_max = seconds(2);  // of a replication connection beside a route
constexpr std::uint64_t work_per_target = 800;     // mostly for its subscriptions
constexpr std::uint64_t work_per_check = 16;
constexpr std::int64_t quorum_check_ns = milliseconds(100).nanoseconds;

}  // namespace

LeaderRelay::LeaderRelay(JetStreamContext& context, const StreamTable& streams,
                         const CatalogueKeeper& catalogue)
    : context_(context), streams_(streams), catalogue_(catalogue) {}

LeaderRelay::~LeaderRelay() = default;

LeaderRelay::Target* LeaderRelay::find(GroupId group) const {
  const auto found = targets_.find(group);
  return found == targets_.end() ? nullptr : found->second.get();
}

LeaderRelay::Target& LeaderRelay::find_or_add(GroupId group) {
  std::unique_ptr<Target>& target = targets_[group];
  if (target == nullptr) {
    target = std::make_unique<Target>(group, context_);
  }
  return *target;
}

// ---- messages -----------------------------------------------------------------------------------

LeaderRelay::Target* LeaderRelay::target_of(const Account& account, const PublishCommand& publish,
                                            const MatchResult& wanted, bool is_request) const {
  bool is_api = false;
  for (const Subscription* const each : wanted.services) {
    // A stream may also store requests. Those reach it by its subscription alone.
    if (each->service->kind == ServiceKind::stand_in) {
      Target* const target = static_cast<const Target::StandIn*>(each->service)->target;
      if (is_request == (each->service == &target->request_stand_in)) {
        return target;
      }
    }
    is_api = is_api || each->service->kind == ServiceKind::jetstream;
  }
  return is_api && !api_operation_of(publish.subject).empty()
             ? target_of_request(account, publish.subject)
             : nullptr;
}

LeaderRelay::Target* LeaderRelay::target_of_request(const Account& account,
                                                    std::string_view subject) const {
  const std::string_view name = stream_of_operation(api_operation_of(subject));
  Target* const meta = find(catalogue_group);
  if (name.empty()) {
    return meta;
  }
  Target* const stream = find(catalogue_.certain().find(account.name(), name));
  const bool is_known = stream != nullptr && stream->stand_in.account != nullptr;
  if (!is_answered_in_json(subject) || (is_known && stream->state != State::unavailable)) {
    return is_known ? stream : nullptr;
  }
  // This server's metadata may be behind. An earlier release passes no request on, so there every
  // server hears it, and the meta leader answers only if there is no such stream.
  const bool is_broadcast = !is_known && meta->state == State::open &&
                            catalogue_.certain().feature_level() < feature::second_hop &&
                            !denies_stream(catalogue_, account, name);
  return is_broadcast ? nullptr : meta;
}

LeaderChoice LeaderRelay::choose(Account& account, const MessageSource& source,
                                 const PublishCommand& publish, const MatchResult& wanted) {
  const bool is_request = is_jetstream_request(publish.subject);
  if (!enters_cluster_here(source)) {
    return is_request ? choose_for_routed(account, source, publish, wanted) : LeaderChoice();
  }
  Target* const target = is_relayed(account, source, publish)
                             ? target_of(account, publish, wanted, is_request)
                             : nullptr;
  if (target == nullptr) {
    return {};
  }
  if (target->state == State::unavailable) {
    return choose_by_interest(source, publish, wanted, target->subjects);
  }
  if (is_suspended_ && target->state == State::open) [[unlikely]] {
    on_serving(*target, target->link, target->tenure);
  }
  if (target->state != State::open && (is_request || !target->continues_batch(publish))) {
    return hold(*target, account, source, publish);
  }
  const LeaderScope scope = scope_for_leader(publish, wanted, is_request, target->acknowledges);
  if (target->link == nullptr) {
    return {LeaderChoice::Kind::local, scope};
  }
  if (!is_wanted_by(*target->link, source, publish.subject, wanted)) {
    return choose_by_interest(source, publish, wanted, target->subjects);
  }
  if (is_request && !track_if_pull(*target, account, publish)) {
    return {LeaderChoice::Kind::held, scope, nullptr, target->held.gate()};
  }
  return {LeaderChoice::Kind::remote, scope, target->link};
}

// A request that another server has sent to this one leaves again at most once.
LeaderChoice LeaderRelay::choose_for_routed(Account& account, const MessageSource& source,
                                            const PublishCommand& publish,
                                            const MatchResult& wanted) {
  const bool is_here = source.scope == LeaderScope::here;
  if (!(is_here || source.scope == LeaderScope::delegated) ||
      !is_relayed(account, source, publish)) {
    return {};
  }
  const bool has_second_hop = (!is_here || catalogue_.leads()) && is_api_request(publish, wanted);
  const Succession succession =
      is_here && (is_suspended_ || !has_second_hop)
          ? find_succession(catalogue_, streams_, account, publish.subject, is_suspended_)
          : Succession();
  Target* const target = succession.group == GroupId() ? nullptr : find(succession.group);
  if (target == nullptr || target->stand_in.account == nullptr) {
    return has_second_hop ? pass_on(account, source, publish) : LeaderChoice();
  }
  target->peers_due_at = context_.step.now + reconnection_max;  // the route returns first
  if (target->state == State::unavailable) {
    target->state = State::waiting;
    begin_waiting(*target);
  } else if (target->state == State::open) {
    on_serving(*target, target->link, target->tenure);
  }
  const LeaderChoice choice =
      target->hold_for_successor(context_.step.pool, account, source, publish, succession.is_copy);
  schedule(*target, context_.step.now);
  return choice;
}

// The sender's server knew no leader of the stream. The request leaves with the scope `only`, so
// the next server does not pass it on.
LeaderChoice LeaderRelay::pass_on(Account& account, const MessageSource& source,
                                  const PublishCommand& publish) {
  Target* const target = target_of_request(account, publish.subject);
  if (target == nullptr || target->state == State::unavailable ||
      (target->group == catalogue_group && catalogue_.leads()) || target->is_led_here()) {
    return {};
  }
  if (target->state == State::open) {
    on_serving(*target, target->link, target->tenure);
  }
  return hold(*target, account, source, publish);
}

LeaderChoice LeaderRelay::leader_of(GroupId group) const {
  const Target* const target = find(group);
  if (target == nullptr || target->state == State::waiting || is_suspended_) {
    return {LeaderChoice::Kind::held};
  }
  if (target->state == State::unavailable) {
    return {};
  }
  return {target->link == nullptr ? LeaderChoice::Kind::local : LeaderChoice::Kind::remote,
          LeaderScope::any, target->link};
}

LeaderChoice LeaderRelay::hold(Target& target, Account& account, const MessageSource& source,
                               const PublishCommand& publish) {
  ensure(target.state == State::waiting || target.state == State::releasing,
         "a held message has a deadline");
  if (target.held.admits()) {
    RewrittenPublish message(publish);
    if (source.trace != nullptr) {
      disable_trace(context_.step.pool, message);
    }
    if (std::optional<BatchPart> part = read_batch_part(publish)) {
      target.held_batches.insert(std::move(part->id));
    } else if (!target.acknowledges && !is_jetstream_request(publish.subject)) {
      message.set_reply({});  // a subscriber may answer, and must not be preceded by a refusal
    }
    target.holds_output =
        publish.origin.kind == OriginKind::output || (target.holds_output && !target.held.empty());
    target.held.push(
        {KeptMessage::copy_of(context_.step.pool, message.command()), &account,
         is_logged_request(publish.subject) ? context_.delivery.describe_sender(source) : ""});
    schedule(target, context_.step.now);
  } else if (expects_answer(publish)) {
    // Clients take any other answer to an ack for a confirmation.
    refusals_.push_back(
        {&account, reply_address_of(publish),
         publish.subject.starts_with("$JS.ACK.") ? "503" : "429 Too Many Requests"});
  } else {
    context_.drops.add(account.name(), target.name, "too many messages wait for a leader");
  }
  return {LeaderChoice::Kind::held, LeaderScope::any, nullptr, target.held.gate()};
}

// Returns false if it has refused the request.
bool LeaderRelay::track_if_pull(const Target& target, Account& account,
                                const PublishCommand& publish) {
  const std::optional<PullText> text = read_pull_text(publish);
  WaitingPull pull;
  if (!text.has_value() || !read_pull_request(text->request, pull.request).empty() ||
      (!text->ack_scope.empty() && text->ack_scope != streams_.find_account(account)->ack_scope)) {
    return true;
  }
  pull.reply = reply_address_of(publish);
  if (!pulls_.has_capacity()) {
    if (publish.subject.starts_with("$JS.ACK.")) {
      return true;  // the acknowledgement counts for more
    }
    refusals_.push_back({&account, std::move(pull.reply), "409 Exceeded MaxWaiting"});
    return false;
  }
  pull.consumer = text->consumer;
  pull.request.priority = has_pull_options(text->request) ? pull.request.priority : no_priority;
  pulls_.add(target.group, account, std::move(pull), true);
  return true;
}

void LeaderRelay::send(const Target& target, const HeldMessage& held) {
  const ReleasedMessage message(held);
  Account& account = *held.account;
  ensure(target.has_leader, "a held message is sent to an announced leader");
  if (target.may_have_gap && refuse_if_object_part(context_.post, account, message.publish)) {
    return;
  }
  const auto forward = [&](const PublishCommand& publish) {
    target.link->set_scope(LeaderScope::only);
    target.link->forward(account, publish, message.source);
  };
  if (target.link == nullptr) {
    if (!context_.delivery.call_leader(message.source, message.publish, message.wanted)) {
      send_no_responders(context_.post, account, message.publish);
    }
  } else if (!is_wanted_by(*target.link, message.source, message.publish.subject, message.wanted)) {
    fail(target, held);
  } else if (is_cancelled_pull(context_.accounts, account, message.publish)) {
    if (message.publish.subject.starts_with("$JS.ACK.")) {  // +NXT still acknowledges
      RewrittenPublish ack(message.publish);
      ack.set_reply({});
      forward(ack.command());
    }
  } else if (track_if_pull(target, account, message.publish)) {
    forward(message.publish);
  }
}

void LeaderRelay::fail(const Target& target, const HeldMessage& held) {
  const ReleasedMessage message(held);
  if (is_answered_in_json(message.publish.subject)) {
    context_.delivery.call_leader(message.source, message.publish, message.wanted);  // refuses
  } else if (expects_answer(message.publish)) {
    send_no_responders(context_.post, *held.account, message.publish);
  } else {
    context_.drops.add(held.account->name(), target.name, "the stream has no leader");
  }
}

// ---- leaders ------------------------------------------------------------------------------------

void LeaderRelay::on_notice(PeerLink* from, const LeaderNotice& notice) {
  if (notice.kind == LeaderNotice::Kind::deleted) {
    // Or a leader on this server would acknowledge messages until it has applied the metadata.
    if (StreamHost* const host = streams_.find(context_.groups->log_of(notice.group))) {
      host->unsubscribe();
    }
  }
  const Catalogue& catalogue = catalogue_.certain();
  if (notice.group != catalogue_group && notice.group.value <= catalogue.applied() &&
      catalogue.find(notice.group) == nullptr) {
    return;
  }
  Target& target = find_or_add(notice.group);
  const bool is_from_leader = target.has_leader && target.link == from;
  switch (notice.kind) {
    case LeaderNotice::Kind::serving:
    case LeaderNotice::Kind::pausing:
      if (!target.has_leader || is_from_leader || notice.tenure > target.tenure) {
        on_serving(target, from, notice.tenure);
        if (notice.kind == LeaderNotice::Kind::pausing) {
          target.holds_all_batches = std::exchange(target.is_paused, true);
          pulls_.forget_sent(target.group);
          begin_waiting(target);
        }
      }
      break;
    case LeaderNotice::Kind::resigned:
      if (is_from_leader) {
        target.lose_leader();
        begin_waiting(target);
      }
      break;
    case LeaderNotice::Kind::deleted:
      target.lose_leader();
      begin_waiting(target);
      target.give_up_at = context_.step.now;
      break;
    case LeaderNotice::Kind::pull:
      if (from == nullptr || notice.tenure != target.replaced) {
        on_returned_pull(target, notice);
      }
      break;
    case LeaderNotice::Kind::paused:
    case LeaderNotice::Kind::probe:
    case LeaderNotice::Kind::probed:
      break;
  }
}

void LeaderRelay::on_serving(Target& target, PeerLink* from, Tenure tenure) {
  if (tenure != target.tenure) {
    pulls_.mark_unsent(target.group);
  } else if (!target.has_leader) {
    pulls_.mark_uncertain(target.group);
  }
  if (target.held.empty()) {
    target.give_up_at = context_.step.now + hold_time_max;
  }
  target.set_leader(from, tenure);
  target.state = State::releasing;
  schedule(target, context_.step.now);
}

void LeaderRelay::on_returned_pull(Target& target, const LeaderNotice& notice) {
  WaitingPull pull{notice.consumer, notice.reply, {}};
  if (target.stand_in.account == nullptr) {
    if (pulls_.has_capacity() && context_.step.memory.admits({Demand::growth})) {
      target.memory.add(sizeof notice + notice.reply.size() + notice.request.size());
      target.early_pulls.push_back(notice);
    }
    return;
  }
  if (!read_pull_request(notice.request, pull.request).empty()) {
    return;
  }
  if (!pulls_.has_capacity()) {
    refusals_.push_back({target.stand_in.account, notice.reply, "409 Leadership Change"});
    return;
  }
  pull.request.priority = has_pull_options(notice.request) ? pull.request.priority : no_priority;
  pulls_.add(target.group, *target.stand_in.account, std::move(pull), false);
  if (target.state == State::open) {
    on_serving(target, target.link, target.tenure);
  }
}

void LeaderRelay::on_leader_unreachable(const PeerLink& route) {
  for (const auto& [group, target] : targets_) {
    if (target->link == &route) {
      target->lose_leader();
      begin_waiting(*target);
    }
  }
}

void LeaderRelay::suspend() {
  is_suspended_ = true;
  for (const auto& [group, target] : targets_) {
    target->give_up_at = context_.step.now + hold_time_max;
  }
}

void LeaderRelay::on_peer_added() {
  for (const auto& [group, target] : targets_) {
    if (target->state == State::unavailable) {
      revived_.insert(revived_.end(), group);
    }
  }
}

void LeaderRelay::revive(GroupId group) {
  if (Target* const target = find(group);
      target != nullptr && target->state == State::unavailable && has_quorum(*target)) {
    target->state = State::waiting;
    begin_waiting(*target);
  }
}

void LeaderRelay::begin_waiting(Target& target) {
  if (target.state == State::unavailable) {
    return;
  }
  if (target.held.empty()) {
    target.give_up_at = context_.step.now + hold_time_max;
  }
  target.state = State::waiting;
  schedule(target, context_.step.now);
}

void LeaderRelay::schedule(Target& target, Instant check_at) {
  checks_.erase({std::exchange(target.check_at, check_at), target.group});
  const bool opens_cheaply = target.subscriptions != nullptr || target.group == catalogue_group;
  if (target.state == State::open || target.state == State::unavailable) {
    ensure(target.held.empty(), "only an active group holds messages");
    active_.erase(target.group);
  } else if (!target.held.empty() || (target.state == State::releasing && opens_cheaply)) {
    active_.insert(target.group);
  } else {
    active_.erase(target.group);
    checks_.emplace(check_at, target.group);
  }
}

// As far as this server can see. Without a quorum no election can end, and waiting is pointless.
bool LeaderRelay::has_quorum(const Target& target) const {
  return is_suspended_ || context_.step.now < context_.serving_since + connecting_max ||
         context_.step.now < target.peers_due_at || reaches_quorum(catalogue_, target.group);
}

bool LeaderRelay::end_round() {
  const bool is_sweep_due = context_.step.now >= sweep_at_;
  if (changed_.empty() && revived_.empty() && active_.empty() && refusals_.empty() &&
      !is_sweep_due && !has_due_check()) [[likely]] {
    return false;
  }
  bool has_published = !refusals_.empty() || !changed_.empty() || (is_sweep_due && !pulls_.empty());
  if (is_sweep_due) {
    sweep_at_ = context_.step.now + sweep_interval;
    changed_.merge(without_account_);
    without_account_.clear();
    pulls_.sweep([this](GroupId group) { return find(group)->has_leader; });
  }
  RoundShare share(context_);
  share.drain(changed_, work_per_target, [this](GroupId group) { follow_assignment(group); });
  share.drain(revived_, work_per_target, [this](GroupId group) { revive(group); });
  for (const GroupId group : std::vector<GroupId>(active_.begin(), active_.end())) {
    has_published = (!is_suspended_ && advance(*find(group))) || has_published;
  }
  while (has_due_check() && share.has_time()) {
    context_.step.work.charge(work_per_check);
    has_published = advance(*find(checks_.begin()->second)) || has_published;
  }
  for (const Refusal& each : std::exchange(refusals_, {})) {
    context_.post.send(*each.account, each.reply, {}, status_block(each.status, {}), {});
  }
  return has_published;
}

// Returns false if the group goes on waiting.
bool LeaderRelay::advance(Target& target) {
  if (target.state == State::releasing) {
    release(target);
  } else if (context_.step.now >= target.give_up_at || !(target.has_leader || has_quorum(target))) {
    give_up(target);
  } else {
    subscribe(target);
  }
  // All groups share these times, and so the steps.
  const Instant next{(context_.step.now.nanoseconds / quorum_check_ns + 1) * quorum_check_ns};
  schedule(target, std::min(next, target.give_up_at));
  return target.state != State::waiting;
}

// Pull requests first: they are older than all that is held.
void LeaderRelay::release(Target& target) {
  subscribe(target);
  for (const WaitingPull& pull : pulls_.take_unsent(target.group)) {
    const ReplyAddress reply = read_reply_address(pull.reply);
    send(target, {{"$JS.API.CONSUMER.MSG.NEXT." + target.name + "." + pull.consumer,
                   std::string(reply.subject),
                   Slice::copy_of(context_.step.pool, pull_request_text(pull.request) + "\r\n"),
                   0,
                   {OriginKind::request, pull.reply.starts_with(restricted_reply_mark)}},
                  target.stand_in.account,
                  {}});
  }
  while (!target.held.empty()) {
    if (const HeldMessage held = target.held.pop(); !target.has_executed(held)) {
      send(target, held);
    }
    answers_due_by_ = context_.step.now + answer_time;
  }
  ensure(target.state == State::releasing, "no notice arrives during a release");
  target.held_batches.clear();
  target.may_have_gap = false;
  target.state = State::open;
}

void LeaderRelay::give_up(Target& target) {
  context_.step.work.charge(work_per_target);
  target.state = State::unavailable;
  target.whole_link = 0;
  target.subscriptions.reset();
  target.held_batches.clear();
  while (!target.held.empty()) {
    if (const HeldMessage held = target.held.pop(); held.executed_in == 0) {
      fail(target, held);
    }
  }
}

bool LeaderRelay::has_waiting_senders() const {
  return context_.step.now < answers_due_by_ ||
         (!pulls_.empty() && !(active_.empty() && checks_.empty())) ||
         std::ranges::any_of(active_, [this](GroupId group) { return !find(group)->held.empty(); });
}

bool LeaderRelay::holds_output(GroupId except) const {
  return std::ranges::any_of(active_, [&](GroupId group) {
    const Target* const target = find(group);
    return group != except && target->holds_output && !target->held.empty();
  });
}

void LeaderRelay::clear() {
  active_.clear();
  checks_.clear();
  targets_.clear();
}

Instant LeaderRelay::wake_at() const {
  const Instant soon = context_.step.now + nanoseconds(1);
  Instant at = changed_.empty() && refusals_.empty() ? Instant::never() : soon;
  if (is_suspended_) {
    return at;
  }
  for (const GroupId group : active_) {
    at = std::min(at, find(group)->state == State::releasing ? soon : find(group)->give_up_at);
  }
  return std::max(checks_.empty() ? at : std::min(at, checks_.begin()->first), soon);
}

// ---- metadata -----------------------------------------------------------------------------------

void LeaderRelay::on_all_assignments() {
  find_or_add(catalogue_group);
  for (const auto& [group, stream] : catalogue_.certain().streams()) {
    changed_.insert(group);
  }
  for (const auto& [group, target] : targets_) {
    changed_.insert(group);
  }
  changed_.erase(catalogue_group);
}

void LeaderRelay::follow_assignment(GroupId group) {
  const CatalogueStream* const stream = catalogue_.certain().find(group);
  if (stream == nullptr) {
    if (Target* const target = find(group);
        target != nullptr && group.value <= catalogue_.certain().applied()) {
      give_up(*target);
      schedule(*target, Instant::never());
      pulls_.forget(group);
      targets_.erase(group);
    }
    return;
  }
  AccountStreams* const streams = streams_.find_account(stream->account);
  if (streams == nullptr) {
    without_account_.insert(group);
  }
  if (streams == nullptr || stream->config.is_restoring) {
    return;
  }
  const bool is_new = find(group) == nullptr;
  Target& target = find_or_add(group);
  target.acknowledges = !stream->config.no_ack;
  if (target.stand_in.account != nullptr && target.subjects == stream->config.subjects) {
    return;
  }
  target.stand_in.account = target.request_stand_in.account = &streams->account;
  target.name = stream->config.name;
  target.subjects = stream->config.subjects;
  if (is_new && has_quorum(target)) {  // its first leader is about to announce itself
    target.state = State::waiting;
    begin_waiting(target);
  }
  // The old subscriptions go last, so that no interest lapses.
  const std::unique_ptr<StreamSubscriptions> before = std::move(target.subscriptions);
  if (target.state != State::unavailable) {
    subscribe(target);
  }
  for (const LeaderNotice& notice : std::exchange(target.early_pulls, {})) {
    on_returned_pull(target, notice);
  }
}

void LeaderRelay::subscribe(Target& target) {
  if (target.subscribe(streams_)) {
    context_.step.work.charge(work_per_target / 2);
  }
}

}  // namespace rubus

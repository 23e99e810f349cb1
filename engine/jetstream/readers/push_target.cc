#include "engine/jetstream/readers/push_target.h"

#include <algorithm>
#include <utility>

#include "engine/accounts/account_imports.h"
#include "engine/jetstream/readers/status_block.h"
#include "engine/links/peer_links.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/audience.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/subject.h"
#include "engine/stream/stream_config_rules.h"
#include "engine/text/quoted.h"

namespace rubus {

// The subjects of an account's streams do not overlap, so at most one stream matches.
const MatchResult& PushTarget::without_own_stream(const MatchResult& all) {
  const auto is_stream = [](const Subscription* each) {
    return each->service->kind == ServiceKind::stream ||
           each->service->kind == ServiceKind::stand_in;
  };
  if (std::ranges::none_of(all.services, is_stream) ||
      !subjects_collide(stream_.config().subjects, {&consumer_.config().deliver_subject, 1})) {
    return all;  // NOLINT(bugprone-return-const-ref-from-parameter): the route's cached result
  }
  if (others_ == nullptr) {
    others_ = std::make_unique<MatchResult>();
  }
  *others_ = all;
  std::erase_if(others_->services, is_stream);
  return *others_;
}

void PushTarget::send_status(std::string_view reply, const std::string& headers) {
  const std::string& subject = consumer_.config().deliver_subject;
  const MatchResult& wanted = subscribers();
  if (&wanted != others_.get()) {
    context_.post.send(account_, subject, reply, headers, {});
    return;
  }
  const Slice bytes = Slice::copy_of(context_.step.pool, headers + "\r\n");
  const MessageView status{{}, subject, bytes.view(), static_cast<std::uint32_t>(headers.size())};
  context_.post.hand_out(account_, wanted, {subject, reply, status, bytes});
}

bool PushTarget::is_bound() {
  const ConsumerConfig& config = consumer_.config();
  if (!config.is_push()) {
    return false;
  }
  if (!is_valid_destination(config.deliver_subject, account_.is_system())) [[unlikely]] {
    if (!std::exchange(has_warned_, true)) {
      context_.step.log(
          LogLevel::warning,
          "Consumer delivers nothing because its deliver subject is reserved: account=" +
              in_quotes(account_.name()) + " stream=" + in_quotes(stream_.config().name) +
              " consumer=" + in_quotes(consumer_.name()) +
              " subject=" + in_quotes(config.deliver_subject));
    }
    return false;
  }
  const MatchResult& match = subscribers();
  // A hub's group can have a plain shadow.
  const auto is_imported_group = [&config](const Subscription* each) {
    return each->kind == SubscriptionKind::shadow && !has_wildcard(each->subject()) &&
           each->shadow->original->queue() == config.deliver_group;
  };
  return has_literal_subscriber(match, config.deliver_group) ||
         (config.deliver_group.empty() ? !match.services.empty()
                                       : std::ranges::any_of(match.plain, is_imported_group));
}

void PushTarget::on_delivered(std::uint64_t bytes) {
  delivered_at_ = context_.step.now;
  follows_lost_leader_ = false;
  if (consumer_.config().flow_control) {
    flow_.sent += bytes;
    const Instant now = context_.step.now;
    flow_.request_at = std::min(flow_.request_at, now + consumer_.config().idle_heartbeat);
    if (flow_.sent > flow_.window / 2 ||
        (acks_by_flow_control() && (consumer_.pending().room() == 0 || now >= flow_.request_at))) {
      request_flow_reply();
    }
  }
  restart_heartbeat();
}

void PushTarget::request_flow_reply() {
  if (!flow_.reply.empty()) {
    return;
  }
  flow_.reply = "$JS.FC." + ack_scope_ + stream_.config().name + "." + consumer_.name() + "." +
                context_.tokens.token(4);
  flow_.requested = flow_.sent;
  flow_.requested_at = context_.step.now;
  flow_.request_at = Instant::never();
  send_status(flow_.reply, status_block("100 FlowControl Request", {}));
}

bool PushTarget::on_flow_reply(std::string_view subject) {
  // A mirror or source has to queue the whole window.
  const std::uint64_t window_max = (consumer_.config().feeds_stream() ? 4U : 32U) << 20U;
  if (flow_.reply.empty() || subject != flow_.reply) {
    return false;
  }
  flow_.reply.clear();
  // A larger window would only lengthen the queue of a slow link, which others share.
  const Duration waited = context_.step.now - flow_.requested_at;
  flow_.quickest_reply = std::min(flow_.quickest_reply, waited);
  if (!acks_by_flow_control() || waited < flow_.quickest_reply + seconds(2)) {
    flow_.window = std::min(flow_.window * 2, window_max);
  }
  flow_.sent -= std::min(flow_.sent, flow_.requested);
  if (!is_window_open()) {
    request_flow_reply();  // no delivery would trigger it
  }
  return true;
}

void PushTarget::restart_heartbeat() {
  const Duration interval = consumer_.config().idle_heartbeat;
  next_heartbeat_ = interval > Duration() ? context_.step.now + interval : Instant::never();
}

bool PushTarget::is_listing() const {
  const ConsumerConfig& config = consumer_.config();
  return config.ack_policy == AckPolicy::none && !config.feeds_stream() && config.rate_limit == 0 &&
         config.replay_policy == ReplayPolicy::instant &&
         config.pause_until.value_or(WallTime()) <= context_.step.wall &&
         (consumer_.left() > 0 || consumer_.unread().is_counting());
}

void PushTarget::take_over(bool has_vouched) {
  follows_lost_leader_ = !has_vouched;
  const std::optional<WallTime>& at = consumer_.delivered().last_active;
  delivered_at_ = at.has_value()
                      ? context_.step.now - std::max(context_.step.wall - *at, Duration())
                      : Instant::never();
}

bool PushTarget::must_vouch() {
  return is_ordered_and_recent() && !follows_lost_leader_ &&
         context_.accounts.links().silent_at() < delivered_at_;
}

// Some clients take a heartbeat as proof that they have everything, and recreate an ordered
// consumer after at most four intervals without one. Others need its sequence. See ADR 121.
bool PushTarget::is_ordered_and_recent() const {
  constexpr std::int64_t withheld_intervals = 5;
  const ConsumerConfig& config = consumer_.config();
  return config.ack_policy == AckPolicy::none && config.max_deliver == 1 && config.flow_control &&
         config.durable_name.empty() && !config.feeds_stream() &&
         delivered_at_ != Instant::never() &&
         (context_.step.now - delivered_at_) / withheld_intervals < config.idle_heartbeat;
}

// True if the leader was lost, or the link went silent and was replaced, after that delivery.
bool PushTarget::may_have_lost_delivery() {
  if (!is_ordered_and_recent()) {
    return false;
  }
  const auto is_newer = [this](const Subscription* each) {
    const Duration link_age = context_.step.wall - each->peer->started();
    return link_age >= Duration() && link_age < context_.step.now - delivered_at_;
  };
  // Not after a restart: a stopping server passes on what it has, and its clients reconnect.
  return follows_lost_leader_ || (context_.accounts.links().silent_at() >= delivered_at_ &&
                                  std::ranges::any_of(subscribers().peers, is_newer));
}

void PushTarget::on_timer() {
  if (context_.step.now < next_heartbeat_) {
    return;
  }
  restart_heartbeat();
  if (!is_bound() || may_have_lost_delivery() || (is_listing() && is_window_open())) {
    return;
  }
  send_status({}, heartbeat_block(consumer_, flow_.reply));
  if (acks_by_flow_control() && consumer_.pending().unacknowledged() > 0) {
    request_flow_reply();
  }
}

}  // namespace rubus

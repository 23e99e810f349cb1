#include "engine/auth/permissions.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/routing/audience.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

// An observer shares no work, so it has the permissions of a plain subscription.
std::string_view permission_queue(std::string_view queue) {
  return is_observer_queue(queue) ? std::string_view() : queue;
}

}  // namespace

bool same_permissions(const std::optional<Permissions>& a, const std::optional<Permissions>& b) {
  if (!a.has_value() || !b.has_value()) {
    return a.has_value() == b.has_value();
  }
  const ResponsePermission left = a->responses.value_or(ResponsePermission());
  const ResponsePermission right = b->responses.value_or(ResponsePermission());
  return a->publish_allow == b->publish_allow && a->publish_deny == b->publish_deny &&
         a->subscribe_allow == b->subscribe_allow && a->subscribe_deny == b->subscribe_deny &&
         a->responses.has_value() == b->responses.has_value() &&
         left.messages_max == right.messages_max && left.time_to_live == right.time_to_live;
}

std::uint64_t permission_bytes(const std::optional<Permissions>& permissions) {
  std::uint64_t bytes = 0;
  if (permissions.has_value()) {
    for (const auto* const list : {&permissions->publish_allow, &permissions->publish_deny,
                                   &permissions->subscribe_allow, &permissions->subscribe_deny}) {
      for (const std::string& entry : *list) {
        bytes += 2 * (entry.size() + 64);
      }
    }
  }
  return bytes;
}

PermissionSet::PermissionSet(const Permissions& permissions, DollarSubjects dollar_subjects,
                             std::unique_ptr<TopicAcl> acl)
    : publishes_only_responses_(permissions.publish_allow.empty() &&
                                permissions.responses.has_value()),
      denies_reserved_only_(
          acl == nullptr && permissions.publish_allow.empty() && !publishes_only_responses_ &&
          std::ranges::all_of(permissions.publish_deny,
                              [](const std::string& pattern) { return pattern.starts_with('$'); })),
      is_mqtt_(dollar_subjects == DollarSubjects::must_be_named),
      acl_(std::move(acl)),
      publish_(permissions.publish_allow, permissions.publish_deny, dollar_subjects),
      subscribe_(permissions.subscribe_allow, permissions.subscribe_deny, dollar_subjects),
      responses_(permissions.responses) {}

bool PermissionSet::lists_permit(std::string_view subject) const {
  if (own_domain_prefix_.empty() || !subject.starts_with(own_domain_prefix_)) {
    return publish_.permits_message(subject, {});
  }
  // $KV and $OBJ subjects under the prefix stand for themselves.
  const std::string_view rest = subject.substr(own_domain_prefix_.size());
  const std::string plain = std::string(rest.starts_with('$') ? "" : "$JS.API.").append(rest);
  return (publish_.permits_message(subject, {}) || publish_.permits_message(plain, {})) &&
         !publish_.denies_message(subject, {}) && !publish_.denies_message(plain, {}) &&
         (acl_ == nullptr || acl_->may_write(plain));
}

bool PermissionSet::may_publish(std::string_view subject) {
  if (denies_reserved_only_ && !subject.starts_with('$')) [[likely]] {
    return true;
  }
  if (const bool* known = verdicts_.find(subject); known != nullptr) {
    return *known;
  }
  const bool allowed = !publishes_only_responses_ && lists_permit(subject) &&
                       (acl_ == nullptr || acl_->may_write(subject));
  if (verdicts_.size() >= cached_verdicts_max) {
    verdicts_.clear();
  }
  verdicts_.insert(std::string(subject), allowed);
  return allowed;
}

bool PermissionSet::is_expired(const Reply& reply, Instant now) const {
  return responses_->time_to_live.nanoseconds >= 0 &&
         now - reply.remembered > responses_->time_to_live;
}

bool PermissionSet::may_respond(std::string_view subject, Instant now) {
  if (!responses_.has_value()) {
    return false;
  }
  const auto found = replies_.find(subject);
  if (found == replies_.end()) {
    return false;
  }
  Reply& reply = found->second;
  const bool used_up = responses_->messages_max >= 0 && reply.used >= responses_->messages_max;
  if (used_up || is_expired(reply, now)) {
    forget_reply(found);
    return false;
  }
  if (++reply.used == responses_->messages_max) {
    forget_reply(found);
  }
  return true;
}

bool PermissionSet::may_subscribe(std::string_view subject, std::string_view queue) const {
  return subscribe_.permits_subscription(subject, permission_queue(queue));
}

bool PermissionSet::may_receive(std::string_view subject, std::string_view queue) const {
  queue = permission_queue(queue);
  // As a subscription to this one subject, so that a wide filter gets around no queue entry.
  const bool is_listed = is_mqtt_ && !queue.empty()
                             ? subscribe_.permits_subscription(subject, queue)
                             : subscribe_.permits_message(subject, queue);
  return is_listed && (acl_ == nullptr || acl_->may_read(subject));
}

bool PermissionSet::accepts_interest(std::string_view subject, std::string_view queue) {
  return permission_queue(queue).empty() || !publish_.has_queue_entries()
             ? may_publish(subject)
             : publish_.permits_subscription(subject, queue);
}

bool PermissionSet::may_forward(std::string_view subject, std::string_view queue) {
  return permission_queue(queue).empty() || !publish_.has_queue_entries()
             ? may_publish(subject)
             : publish_.permits_message(subject, queue);
}

bool PermissionSet::needs_filter(std::string_view subject, std::string_view queue) const {
  return acl_ != nullptr || (is_mqtt_ && !may_subscribe(subject, queue)) ||
         (has_wildcard(subject) && subscribe_.denies_part_of(subject, permission_queue(queue)));
}

bool PermissionSet::is_delivery_denied(std::string_view subject, std::string_view queue) const {
  return is_mqtt_ ? !may_receive(subject, queue)
                  : subscribe_.denies_message(subject, permission_queue(queue));
}

void PermissionSet::remember_reply(std::string_view reply, Instant now, MemoryBudget& memory,
                                   bool is_restricted) {
  if (!responses_.has_value() || may_publish(reply) ||
      (acl_ != nullptr && !acl_->may_write(reply))) {
    return;
  }
  if (reply_memory_ == nullptr) {
    reply_memory_ = std::make_unique<MemoryCharge>(memory, MemoryUse::replies);
  }
  const bool is_full = is_reply_table_full(memory);
  if (is_full || ++added_since_pruning_ > expiry_interval) {
    // A full table loses a quarter, so that the cost is spread.
    const std::size_t kept = is_full ? replies_.size() * 3 / 4 : replies_.size();
    added_since_pruning_ = 0;
    forget_expired_replies(now);
    if (replies_.size() > kept) {
      forget_oldest_replies(replies_.size() - kept);
    }
  }
  const auto [place, is_new] = replies_.try_emplace(std::string(reply), Reply{now, 0, false});
  place->second = {now, 0, is_restricted || place->second.is_restricted};
  if (is_new) {
    reply_memory_->add(reply_overhead + reply.size());
  }
}

std::unique_ptr<PermissionSet> PermissionSet::replace(std::unique_ptr<PermissionSet> before,
                                                      std::unique_ptr<PermissionSet> after) {
  if (before != nullptr && after != nullptr && after->responses_.has_value() &&
      after->acl_ == nullptr) {
    after->replies_ = std::move(before->replies_);
    after->reply_memory_ = std::move(before->reply_memory_);
  }
  return after;
}

bool PermissionSet::is_reply_restricted(std::string_view subject) const {
  const auto found = replies_.find(subject);
  return found == replies_.end() || found->second.is_restricted;
}

bool PermissionSet::is_reply_table_full(const MemoryBudget& memory) const {
  const std::uint64_t bytes = reply_memory_->bytes();
  // A table cannot shrink another, so large ones may grow only into the first quarter of the share.
  constexpr std::size_t large_table = 4096;
  return replies_.size() >= replies_max ||
         (replies_.size() >= large_table &&
          !memory.admits_reply(3 * memory.used(MemoryUse::replies))) ||
         (bytes > reply_bytes_min && !memory.admits_reply(bytes));
}

PermissionSet::Replies::iterator PermissionSet::forget_reply(Replies::iterator reply) {
  reply_memory_->set(reply_memory_->bytes() - reply_overhead - reply->first.size());
  return replies_.erase(reply);
}

void PermissionSet::forget_expired_replies(Instant now) {
  ensure(replies_.empty() || responses_.has_value(), "only allow_responses remembers replies");
  for (auto at = replies_.begin(); at != replies_.end();) {
    const bool used_up =
        responses_->messages_max >= 0 && at->second.used >= responses_->messages_max;
    at = used_up || is_expired(at->second, now) ? forget_reply(at) : std::next(at);
  }
}

// Of the answered or the unanswered requests, whichever are more. Answered ones stay until they
// expire if several responses are allowed, and must not displace a slow request.
void PermissionSet::forget_oldest_replies(std::size_t count) {
  const auto is_answered = [](const auto& each) { return each.second.used > 0; };
  const bool are_answered =
      2 * std::ranges::count_if(replies_, is_answered) >= std::ssize(replies_);
  std::vector<Instant> times;
  for (const auto& each : replies_) {
    if (is_answered(each) == are_answered) {
      times.push_back(each.second.remembered);
    }
  }
  count = std::min(count, times.size());
  const auto last = times.begin() + static_cast<std::ptrdiff_t>(count - 1);
  std::nth_element(times.begin(), last, times.end());
  for (auto at = replies_.begin(); at != replies_.end() && count > 0;) {
    const bool leaves = is_answered(*at) == are_answered && at->second.remembered <= *last;
    count -= leaves ? 1 : 0;
    at = leaves ? forget_reply(at) : std::next(at);
  }
}

}  // namespace rubus

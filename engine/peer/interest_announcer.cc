#include "engine/peer/interest_announcer.h"

#include <tuple>

#include "engine/peer/peer_link.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

constexpr std::uint64_t work_per_announced_account = 8;
constexpr std::uint64_t work_per_announcement = 24;

std::uint32_t weight_told(std::uint64_t weight) {
  constexpr std::uint64_t told_max = 999'999'999;  // nine digits are what a peer reads
  return static_cast<std::uint32_t>(weight < told_max ? weight : told_max);
}

// On nats-server and 0.2.0, only a plain subscription without wildcards binds a push consumer. Such
// a hub is told of both. Only the server that it chooses for the group runs imports and mappings.
std::uint64_t interest_only_in_group(const Interest& interest, std::string_view subject,
                                     const LinkRole& hub) {
  return hub.reads_paths || has_wildcard(subject) ? shared_interest(interest) : 0;
}

}  // namespace

// ---- what the peer can see ----------------------------------------------------------------------

bool InterestAnnouncer::is_told_as_group(std::string_view queue) const {
  return queue.empty() && !link_.cluster_queue.empty();
}

bool InterestAnnouncer::tells_origins() const {
  return link_.kind() != ConnectionKind::leaf && link_.form.leaf_origin;
}

std::uint64_t InterestAnnouncer::visible(const Interest& interest, const LeafInterest& own,
                                         std::string_view subject, std::string_view queue) const {
  const bool is_first_shard = context_.step.options->shard.index == 0;
  const bool knows_no_origins = link_.kind() != ConnectionKind::leaf && !link_.form.leaf_origin;
  return visible_interest(interest, own, link_.role, is_first_shard) +
         (knows_no_origins ? interest.leafs.direct : 0) -
         (is_told_as_group(queue) ? interest_only_in_group(interest, subject, link_.role) : 0);
}

bool InterestAnnouncer::has_only_observers(const Interest& interest,
                                           std::uint64_t visible_count) const {
  const Observers& observers = interest.observers;
  if (observers.empty() || !link_.form.message_origins || link_.kind() == ConnectionKind::leaf) {
    return false;
  }
  const std::uint64_t routed = context_.step.options->shard.index == 0 ? observers.routes : 0;
  return visible_count ==
         observers.local + (link_.kind() == ConnectionKind::route ? observers.siblings : routed);
}

// Nothing without a name: those leaf nodes are strangers to each other.
LeafInterest InterestAnnouncer::own_interest(const InterestByOrigin* origins) const {
  if (link_.role.origin == 0 || origins == nullptr) {
    return {};
  }
  const auto found = origins->find(link_.role.origin);
  return found == origins->end() ? LeafInterest() : found->second;
}

std::uint64_t InterestAnnouncer::visible_origin(const LeafInterest& interest) const {
  if (link_.kind() == ConnectionKind::route) {
    return interest.direct;
  }
  const bool is_first_shard = context_.step.options->shard.index == 0;
  return is_first_shard ? interest.direct + interest.hub + interest.routed : 0;
}

// ---- the whole interest -------------------------------------------------------------------------

// The PONG of another shard promises that it knows all earlier subscriptions.
void InterestAnnouncer::begin() {
  next_.emplace();
  WorkBudget unlimited;
  run(link_.is_sibling() ? unlimited : context_.step.work);
}

void InterestAnnouncer::cancel() {
  next_.reset();
  job_.cancel();
}

bool InterestAnnouncer::is_ahead(const Account& of, std::string_view subject,
                                 std::string_view queue) const {
  using Key = std::tuple<std::string_view, std::string_view, std::string_view>;
  return next_.has_value() &&
         Key(of.name(), subject, queue) >= Key(next_->account, next_->subject, next_->queue);
}

void InterestAnnouncer::run(WorkBudget& work) {
  const bool is_leaf = link_.kind() == ConnectionKind::leaf;
  const auto& all = context_.accounts.all();
  for (auto at = all.lower_bound(is_leaf ? link_.account->name() : next_->account);
       at != all.end() && (!is_leaf || at->second.get() == link_.account); ++at) {
    if (at->first != next_->account) {
      next_ = {at->first, {}, {}};
    }
    if (!announce(*at->second, work)) {
      context_.step.note_activity("interest for a new peer");
      job_.schedule();
      return;
    }
    work.charge(work_per_announced_account);
  }
  next_.reset();
}

bool InterestAnnouncer::announce(const Account& of, WorkBudget& work) {
  const auto announce_next = [&](std::string_view subject, std::string_view queue,
                                 const Interest& interest, const InterestByOrigin& origins) {
    if (work.is_spent()) {
      next_->subject = subject;
      next_->queue = queue;
      return false;
    }
    work.charge(work_per_announcement * (1 + origins.size()));
    announce(of, subject, queue, interest, origins);
    return true;
  };
  return of.interest() == nullptr ||
         of.interest()->for_each_from(next_->subject, next_->queue, announce_next);
}

void InterestAnnouncer::announce(const Account& of, std::string_view subject,
                                 std::string_view queue, const Interest& interest,
                                 const InterestByOrigin& origins) {
  if (is_told_as_group(queue) && shared_interest(interest) != 0 &&
      link_.may_tell(subject, link_.cluster_queue)) {
    link_.send_interest({{}, of.name(), subject, link_.cluster_queue, 1}, true);
  }
  if (!link_.may_tell(subject, queue)) {
    return;
  }
  if (const std::uint64_t weight = visible(interest, own_interest(&origins), subject, queue);
      weight != 0) {
    const bool are_observers = has_only_observers(interest, weight);
    link_.send_interest({{}, of.name(), subject, queue, are_observers ? 0 : weight_told(weight)},
                        true);
  }
  if (!tells_origins()) {
    return;
  }
  for (const auto& [from, each] : origins) {
    if (const std::uint64_t weight = visible_origin(each); weight != 0) {
      link_.send_interest(
          {context_.links.origin_name(from), of.name(), subject, queue, weight_told(weight)}, true);
    }
  }
}

// ---- changes ------------------------------------------------------------------------------------

void InterestAnnouncer::on_change(Account& of, const InterestChange& change) {
  if ((link_.kind() == ConnectionKind::leaf && &of != link_.account) ||
      is_ahead(of, change.subject, change.queue)) {
    return;
  }
  const bool is_queue = !change.queue.empty();
  const auto tell_change = [&](std::uint64_t before, std::uint64_t after, OriginNumber from) {
    const bool were_observers =
        from == 0 && before != 0 && has_only_observers(change.before, before);
    const bool are_observers = from == 0 && after != 0 && has_only_observers(change.after, after);
    const bool is_news = is_queue
                             ? before != after
                             : (before == 0) != (after == 0) || were_observers != are_observers;
    if (!is_news || !link_.may_tell(change.subject, change.queue)) {
      return;
    }
    if (after == 0) {
      context_.step.reached.mark(Reached::last_member_gone);
    } else if (before != 0 && is_queue) {
      context_.step.reached.mark(Reached::queue_weight_changed);
    }
    link_.send_interest({context_.links.origin_name(from), of.name(), change.subject, change.queue,
                         are_observers ? 0 : weight_told(after)},
                        after != 0);
  };
  const bool is_own = link_.role.origin != 0 && link_.role.origin == change.origin;
  const LeafInterest own = is_own ? change.origin_after : own_interest(change.origins);
  tell_change(
      visible(change.before, is_own ? change.origin_before : own, change.subject, change.queue),
      visible(change.after, own, change.subject, change.queue), 0);
  if (const bool is_shared = shared_interest(change.after) != 0;
      is_told_as_group(change.queue) && is_shared != (shared_interest(change.before) != 0) &&
      link_.may_tell(change.subject, link_.cluster_queue)) {
    link_.send_interest({{}, of.name(), change.subject, link_.cluster_queue, 1}, is_shared);
  }
  if (change.origin != 0 && tells_origins()) {
    tell_change(visible_origin(change.origin_before), visible_origin(change.origin_after),
                change.origin);
  }
}

void InterestAnnouncer::on_mappings(const SubjectMappings& before) {
  const Account& of = *link_.account;
  const auto revise = [&](std::string_view subject, std::string_view queue,
                          const Interest& interest, const InterestByOrigin& origins) {
    if (is_ahead(of, subject, queue)) {
      return false;
    }
    if (queue.empty() || queue == link_.cluster_queue) {
      return true;
    }
    const bool was_diverted = before.diverts(subject);
    const std::uint64_t weight = visible(interest, own_interest(&origins), subject, queue);
    if (weight != 0 && was_diverted != of.mappings.diverts(subject) &&
        link_.is_permitted(subject, queue)) {
      link_.send_interest({{}, of.name(), subject, queue, weight_told(weight)}, was_diverted);
    }
    return true;
  };
  of.interest()->for_each_from({}, {}, revise);
}

}  // namespace rubus

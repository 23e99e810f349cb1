#include "engine/session/retiring_subscriptions.h"

#include <algorithm>
#include <utility>

#include "engine/accounts/account_imports.h"
#include "engine/base/ensure.h"
#include "engine/links/peer_links.h"
#include "engine/routing/reserved_subjects.h"
#include "engine/routing/subscription_record.h"

namespace rubus {

namespace {

constexpr std::uint64_t work_per_subscription = 100;  // to remove it, and to tell the peers
constexpr std::uint64_t work_per_list_node = 2;
constexpr std::uint64_t work_per_listing = 8;

// A peer would go on choosing this server for the group, or find a loop where there is none.
bool misleads_peers(const Subscription& subscription) {
  return subscription.is_queue() || subscription.subject().starts_with(loop_subject_prefix);
}

}  // namespace

void RetiringSubscriptions::add(Owner owner) {
  // A few cost no more than the rest of a close.
  const std::uint64_t affordable =
      std::max<std::uint64_t>(step_.work.left(), step_.options->work_per_step / 50);
  const std::uint64_t work = owner.count * work_per_subscription;
  if (work <= affordable && !owner.copied_for.has_value()) {
    step_.work.charge(work);
    while (!owner.list->empty()) {
      owner.remove_first();
    }
    return;
  }
  hide(owner.account);
  const ConnectionId connection = owner.connection;
  Subscription* const first = owner.list->first();
  const bool is_short = owner.count <= copied_at_once_max && !owner.copied_for.has_value();
  const auto [added, is_new] =
      retiring_.emplace(connection, Retiring{std::move(owner), nullptr, first});
  ensure(is_new, "a connection closes once");
  if (is_short) {  // its queue groups would lose messages while it waits behind a long list
    WorkBudget unlimited;
    withdraw(added->second, unlimited);
    step_.work.charge(unlimited.used());
    to_remove_.push_back(connection);
  } else {
    to_withdraw_.push_back(connection);
  }
  job_.schedule();
}

// Stream imports put shadows into other accounts.
void RetiringSubscriptions::hide(Account* account) {
  if (account != nullptr && (account->imports() == nullptr || !account->imports()->has_streams())) {
    account->hide(is_of_closed_connection);
    return;
  }
  for (const auto& [name, each] : accounts_.all()) {
    each->hide(is_of_closed_connection);
  }
}

void RetiringSubscriptions::keep(ConnectionId connection, std::shared_ptr<void> session) {
  if (const auto found = retiring_.find(connection);
      found != retiring_.end() && session != nullptr) {
    found->second.session = std::move(session);
  }
}

void RetiringSubscriptions::finish() {
  if (!retiring_.empty()) {
    job_.cancel();
    WorkBudget unlimited;
    run(unlimited);
  }
}

void RetiringSubscriptions::make_room() {
  WorkBudget work;
  work.renew(2 * work_per_subscription);  // an MQTT filter can be two subscriptions
  withdraw_oldest(work);
  if (!to_remove_.empty()) {
    remove_one(work);
  }
  step_.work.charge(work.used());
}

void RetiringSubscriptions::withdraw_oldest(WorkBudget& work) {
  while (!to_withdraw_.empty() && withdraw(retiring_.find(to_withdraw_.front())->second, work)) {
    to_remove_.push_back(to_withdraw_.front());
    to_withdraw_.pop_front();
  }
}

void RetiringSubscriptions::remove_one(WorkBudget& work) {
  const auto oldest = retiring_.find(to_remove_.front());
  const Owner& owner = oldest->second.owner;
  work.charge(work_per_subscription);
  if (!owner.list->empty()) {
    owner.remove_first();
  }
  if (owner.list->empty()) {
    to_remove_.pop_front();
    retiring_.erase(oldest);
  }
}

void RetiringSubscriptions::run(WorkBudget& work) {
  withdraw_oldest(work);
  while (!to_remove_.empty() && !work.is_spent()) {
    remove_one(work);
  }
  if (!retiring_.empty()) {
    step_.note_activity("subscriptions of closed connections");
    job_.schedule();
    return;
  }
  for (const auto& [name, account] : accounts_.all()) {
    account->hide(nullptr);
  }
}

bool RetiringSubscriptions::withdraw(Retiring& retiring, WorkBudget& work) {
  Owner& owner = retiring.owner;
  for (Subscription*& at = retiring.unvisited; at != nullptr; at = at->owner_next) {
    if (work.is_spent()) {
      return false;
    }
    work.charge(work_per_list_node);
    if (owner.copied_for.has_value()) {
      work.charge(work_per_listing);
      copy(owner, *at);
    }
    if (misleads_peers(*at)) {
      work.charge(work_per_subscription);
      (owner.account != nullptr ? owner.account : accounts_.find(at->sid()))
          ->set_concealed(*at, true);
    }
  }
  if (owner.copied_for.has_value()) {
    on_copied(*owner.copied_for, std::exchange(copies_, {}));
    copy_memory_.set(0);
  }
  return true;
}

// Gives up a list that is too large to be kept.
void RetiringSubscriptions::copy(Owner& owner, const Subscription& subscription) {
  SubscriptionRecord record = record_of(subscription);
  const std::uint64_t bytes_max = std::min<std::uint64_t>(
      closed_subscriptions_bytes_max, step_.memory.limit() / closed_clients_divisor);
  copy_memory_.add(record.bytes());
  if (std::max<std::uint64_t>(copy_memory_.bytes(), owner.count * sizeof record) > bytes_max) {
    owner.copied_for.reset();
    std::vector<SubscriptionRecord>().swap(copies_);
    copy_memory_.set(0);
    return;
  }
  copies_.reserve(owner.count);
  copies_.push_back(std::move(record));
}

}  // namespace rubus

// RetiringSubscriptions: removes the subscriptions of closed connections of every kind, in slices
// if they are many. See ADR 151.
//
// Until a subscription is removed, no match returns it and its session stays alive. A first pass
// over a list withdraws the queue groups from the peers, and a second one removes everything.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "engine/accounts/accounts.h"
#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/seam/shard_snapshot.h"
#include "engine/step_context.h"

namespace rubus {

struct SubscriptionOwner {
  ConnectionId connection;
  Account* account = nullptr;  // null: each subscription names its own in place of a sid
  OwnedSubscriptions* list = nullptr;
  std::size_t count = 0;
  std::function<void()> remove_first;           // may remove others with it
  std::optional<ClientNumber> copied_for = {};  // on_copied gets the list
};

class RetiringSubscriptions {
 public:
  // A closing connection copies up to this many for /connz?state=closed. A longer list follows
  // later.
  static constexpr std::size_t copied_at_once_max = 128;

  using Owner = SubscriptionOwner;

  RetiringSubscriptions(StepContext& step, Accounts& accounts) : step_(step), accounts_(accounts) {}

  // Not during a fan-out.
  void add(Owner owner);
  // Takes the session of a connection that is gone, and destroys it once it has no subscription.
  void keep(ConnectionId connection, std::shared_ptr<void> session);
  // Call before adding a subscription, and not during a fan-out. It retires one, because slices
  // alone fall behind many connections that subscribe and close.
  void make_room();
  // Removes all that are left, in this step.
  void finish();
  bool empty() const { return retiring_.empty(); }

  std::function<void(ClientNumber, std::vector<SubscriptionRecord>)> on_copied;

 private:
  struct Retiring {
    Owner owner;
    std::shared_ptr<void> session;
    Subscription* unvisited = nullptr;  // by the first pass
  };

  void hide(Account* account);
  void run(WorkBudget& work);
  void withdraw_oldest(WorkBudget& work);
  void remove_one(WorkBudget& work);
  // Returns false if the work ran out first.
  bool withdraw(Retiring& retiring, WorkBudget& work);
  void copy(Owner& owner, const Subscription& subscription);

  StepContext& step_;
  Accounts& accounts_;
  SortedMap<ConnectionId, Retiring> retiring_;
  SlimDeque<ConnectionId> to_withdraw_;     // before or in their first pass, oldest first
  std::vector<SubscriptionRecord> copies_;  // of the first of these
  SlimDeque<ConnectionId> to_remove_;       // all others, oldest first
  MemoryCharge copy_memory_{step_.memory, MemoryUse::clients};
  SliceQueue::Job job_{step_.slices, [this] { run(step_.work); }};
};

}  // namespace rubus

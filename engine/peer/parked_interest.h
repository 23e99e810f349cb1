// ParkedInterest: a route's subscriptions in accounts that this server does not have yet. They take
// effect when the account arrives, so the route need not reconnect to repeat them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <tuple>

#include "engine/accounts/accounts.h"
#include "engine/peer/peer_command.h"

namespace rubus {

class ParkedInterest {
 public:
  explicit ParkedInterest(MemoryBudget& budget)
      : budget_(budget), memory_(budget, MemoryUse::clients) {}

  // False: the table is full.
  bool add(const PeerInterest& interest);
  void remove(const PeerInterest& interest);
  // Removes the entries of every account that exists now, and passes them to `apply`.
  void release(const Accounts& accounts, const std::function<void(const PeerInterest&)>& apply);

 private:
  using Key = std::tuple<std::string, std::string, std::string>;  // origin, subject, queue

  const MemoryBudget& budget_;
  SortedMap<std::string, SortedMap<Key, std::uint32_t>> weights_;  // by account
  MemoryCharge memory_;
};

}  // namespace rubus

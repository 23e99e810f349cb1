// UnboundConsumers: the push consumers that wait for a subscriber.
//
// They are checked only after their account has gained a subscription, and the less often the more
// of them there are, so that the checks take a small share of the time.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "engine/accounts/account.h"
#include "engine/base/sorted.h"
#include "engine/step_context.h"

namespace rubus {

class ConsumerHost;

class UnboundConsumers {
 public:
  using Key = std::pair<std::uint32_t, std::uint32_t>;  // the numbers of stream and consumer

  void add(const Account& account, Key key, ConsumerHost& consumer) {
    accounts_.try_emplace(account.name(), Waiting{&account, account.inserts(), {}, {}})
        .first->second.consumers.emplace(key, &consumer);
  }
  void remove(const Account& account, Key key) {
    const auto found = accounts_.find(account.name());
    found->second.consumers.erase(key);
    if (found->second.consumers.empty()) {
      accounts_.erase(found);
    }
  }

  // Calls `check(consumer)`, which must neither add nor remove one.
  template <class Check>
  void check_due(StepContext& step, const Check& check) {
    constexpr std::size_t checks_per_millisecond = 100;
    for (auto& [name, waiting] : accounts_) {
      if (waiting.seen_inserts == waiting.account->inserts()) {
        continue;
      }
      if (step.now < waiting.next_check) {
        continue;  // the timer below is armed
      }
      waiting.seen_inserts = waiting.account->inserts();
      if (const std::size_t pause = waiting.consumers.size() / checks_per_millisecond; pause > 0) {
        waiting.next_check = step.now + milliseconds(static_cast<std::int64_t>(pause));
        step.timers.arm({waiting.next_check, {no_connection_slot, 0}, TimerKind::jetstream});
      }
      for (const auto& [key, consumer] : waiting.consumers) {
        check(*consumer);
      }
    }
  }

 private:
  struct Waiting {
    const Account* account;
    std::uint64_t seen_inserts;
    Instant next_check;
    SortedMap<Key, ConsumerHost*> consumers;
  };

  SortedMap<std::string, Waiting> accounts_;
};

}  // namespace rubus

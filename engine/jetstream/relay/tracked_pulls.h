// TrackedPulls: the pull requests of this server's clients that wait at a leader on another server,
// or for the next leader, and what is left of each.
//
// The leader reports nothing: this class counts the deliveries and statuses that pass on their way
// to the client. Where several requests share an inbox, it cannot tell which of them the leader
// served, but their sum is right. See ADR 79.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/accounts/route.h"
#include "engine/base/sorted.h"
#include "engine/consumer/pull_request.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class TrackedPulls {
 public:
  explicit TrackedPulls(JetStreamContext& context) : context_(context) {}

  bool empty() const { return pulls_.empty(); }
  bool has_capacity() const;
  // `pull.request.expires` counts from now. Without `is_sent` it waits for take_unsent().
  void add(GroupId group, Account& account, WaitingPull pull, bool is_sent);
  void on_answer(const Account& account, const PublishCommand& publish);

  // The leader will return what is left of the requests that it has.
  void forget_sent(GroupId group);
  // The leader has gone without returning them.
  void mark_unsent(GroupId group);
  // The same leader is back on a new route, and may not have them. Those that stay silent time out.
  void mark_uncertain(GroupId group);
  void forget(GroupId group);
  // Removes the unsent requests, oldest first. Answers those that have expired, and sends a
  // heartbeat for the others, because the next leader starts the interval again.
  std::vector<WaitingPull> take_unsent(GroupId group);
  // Ends the requests that have expired or lost their requester.
  void sweep(const std::function<bool(GroupId)>& has_leader);
  // The server stops. Ends the requests that no leader has.
  void shut_down(const std::function<bool(GroupId)>& has_leader);

 private:
  struct Pull {
    GroupId group;
    Account* account = nullptr;
    WaitingPull waiting;
    std::int64_t messages_left = 0;
    std::int64_t bytes_left = 0;
    Instant expires;
    Instant answer_due = Instant::never();  // see mark_uncertain()
    bool is_sent = false;

    bool is_used_up() const {
      return messages_left <= 0 || (waiting.request.max_bytes > 0 && bytes_left <= 0);
    }
    std::uint64_t memory_bytes() const;
  };
  // The numbers in both keys rise with the time of arrival.
  using Pulls = SortedMap<std::pair<GroupId, std::uint64_t>, std::unique_ptr<Pull>>;
  using InboxKey = std::pair<std::string, std::uint64_t>;
  struct Found {
    std::uint64_t number = 0;
    Pull* pull = nullptr;
  };

  const InboxKey& key_of(const Account& account, std::string_view reply, std::uint64_t number);
  Pulls::iterator erase(Pulls::iterator place);
  void erase(const Found& found) { erase(pulls_.find({found.pull->group, found.number})); }
  template <class Predicate>
  void erase_in_group(GroupId group, const Predicate& is_erased);
  void on_delivery(const PublishCommand& publish);
  void on_status(std::string_view headers);
  void send_timeout(const Pull& pull) { send_remainder(pull, "408 Request Timeout"); }
  void send_remainder(const Pull& pull, std::string_view status);
  bool has_requester(const Pull& pull);

  JetStreamContext& context_;
  Pulls pulls_;
  SortedMap<InboxKey, Pull*> by_inbox_;  // account and subject
  std::uint64_t last_number_ = 0;
  MemoryCharge memory_{context_.step.memory, MemoryUse::replies};
  InboxKey key_;              // reused
  std::vector<Found> found_;  // reused: the oldest sent requests on the inbox of an answer
};

}  // namespace rubus

// PullQueue: the pull requests that wait at a consumer, and which of them gets the next message.
//
// Requests take turns, one message each, as far as the priority policy allows. A client that does
// not read is passed over. Only the leader has this state, including the pin.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/accounts/route.h"
#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/consumer/consumer.h"
#include "engine/consumer/pull_request.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class PullQueue {
 public:
  struct Pull {
    Pull(MemoryCharge& all_pulls, std::string_view reply_subject)
        : charge(all_pulls), reply(reply_subject) {
      charge.add(memory_bytes());
    }
    ~Pull() { charge.set(charge.bytes() - memory_bytes()); }
    Pull(const Pull&) = delete;
    Pull& operator=(const Pull&) = delete;
    std::uint64_t memory_bytes() const { return sizeof(Pull) + 128 + 2 * reply.size(); }

    MemoryCharge& charge;
    const std::string reply;
    PullRequest request;
    std::int64_t messages_left = 1;
    std::int64_t bytes_left = 0;
    Instant expires = Instant::never();
    Instant next_heartbeat = Instant::never();
    Route route;
    Focus focus = Focus::any;  // of its requester's subscription; wider ones only look on
    // The last result of requester(), and the SubjectIndex::changes() for which it holds.
    const MatchResult* present = nullptr;
    std::uint64_t present_at = 0;
  };
  // What the next leader needs to end a request.
  struct Inbox {
    std::string reply;
    Focus focus = Focus::any;

    friend auto operator<=>(const Inbox&, const Inbox&) = default;
  };
  // The client that gets all messages under `priority_policy: pinned_client`.
  struct Pin {
    std::string id;  // empty: none
    std::string group;
    WallTime since;
    Instant renewed;
  };

  PullQueue(JetStreamContext& context, Account& account, const Consumer& consumer)
      : context_(context), account_(account), consumer_(consumer) {}

  bool empty() const { return pulls_.empty(); }
  std::size_t size() const { return pulls_.size(); }
  // The requests whose inbox has its subscriber. The others stay until their turn comes, because
  // their clients may be reconnecting.
  std::size_t count_present();
  bool has_present();
  // Messages that are requested by clients that read.
  std::uint64_t demand();
  const MatchResult& subscribers(Pull& pull) {
    return is_known_present(pull) ? *pull.present : pull.route.find(account_, pull.reply);
  }

  // Queues the request and returns true, or answers it with a status.
  bool add(std::string_view body, std::string_view reply);
  void on_configured();

  enum class Readiness : std::uint8_t { none, congested, ready };
  Readiness readiness();
  // Selects the request for a message of `bytes`, and ends those that come first but cannot take
  // it. Null if there is none.
  Pull* select(std::int64_t bytes);
  // The selected request has received the message.
  void on_delivered(std::int64_t bytes);

  const Pin& pin() const { return pin_; }
  // Pins the client of `pull` if none is pinned. True if it did.
  bool pin_if_needed(Pull& pull);
  void unpin() { pin_ = {}; }
  Instant pin_expires() const;
  // The pinned client's next request may be waiting on its way here.
  void postpone_unpinning(Instant until) { keeps_pin_until_ = until; }
  // For the next leader.
  void write_pin(PackWriter& writer) const;
  void read_pin(PackReader& reader);

  Instant next_due() const { return std::min(next_due_, pin_expires()); }
  Instant next_status_due() const { return next_due_; }
  // Sends timeouts and heartbeats.
  void on_timer();
  // The consumer has no more messages.
  void end_no_wait_requests();
  // Moves what is left of each request to `taken`, for the next leader.
  void take_all(std::vector<WaitingPull>& taken, bool keeps_pin);
  void end_all(std::string_view status, bool with_remainder);

  // For EndlessPulls. True if such a request has arrived since the last call, and any still waits.
  bool take_new_endless() { return std::exchange(has_new_endless_, false) && !empty(); }
  std::vector<Inbox> list_endless() const;
  // Ends a request that waited at an earlier leader. False while its client is absent.
  bool end_missing(const Inbox& inbox);

 private:
  bool is_known_present(const Pull& pull) const {
    return pull.present != nullptr && pull.present_at == account_.index().changes();
  }
  // Null while the requester is absent.
  const MatchResult* requester(Pull& pull) {
    return is_known_present(pull) ? pull.present : find_requester(pull);
  }
  const MatchResult* find_requester(Pull& pull);
  using Pulls = SlimDeque<std::unique_ptr<Pull>>;

  Pull& selected() { return selected_ == 0 ? *pulls_.front() : *pulls_[selected_]; }
  bool is_prioritized() const {
    return consumer_.config().priority_policy == PriorityPolicy::prioritized;
  }
  std::string_view no_wait_refusal(const PullRequest& request);
  bool is_at_limit() const;
  bool has_memory_for(const Pull& pull) const;
  // Answers the request if it cannot wait.
  bool admit(const Pull& pull);
  bool is_eligible(const PullRequest& request) const;
  Readiness readiness_of(Pull& pull);
  // For a congested request: the highest priority number that may be served in its place.
  std::int64_t priority_limit(const Pull& pull);
  void enqueue(std::unique_ptr<Pull> pull);
  std::unique_ptr<Pull> take(std::size_t place);
  void send_status(std::string_view reply, std::string_view status, std::string_view more = {});
  void finish(const Pull& pull, std::string_view status);

  JetStreamContext& context_;
  Account& account_;
  const Consumer& consumer_;
  Pulls pulls_;
  std::size_t selected_ = 0;
  bool has_no_wait_ = false;  // false: no request has no_wait
  bool has_new_endless_ = false;
  Instant next_due_ = Instant::never();  // no timeout or heartbeat is earlier
  Pin pin_;
  Instant keeps_pin_until_;
  SortedMap<std::int64_t, Instant> congested_since_;  // by priority, until its next delivery
};

}  // namespace rubus

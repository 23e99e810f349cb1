// ResolverChannel: how the account resolver reaches the system account and the shell.
//
// Handlers run during a fan-out, so messages wait for flush(). Queued messages and jobs in progress
// have their own bounds, so that a flood of logins cannot delay a revocation.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/accounts/accounts.h"
#include "engine/routing/inbox_service.h"
#include "engine/routing/reply_address.h"

namespace rubus {

class ResolverChannel {
 public:
  struct Message {
    std::string_view subject;
    std::string_view reply;
    std::string_view payload;
  };
  using OnMessage = std::function<void(const Message&)>;
  using OnJobDone = std::function<void(const JobDone&)>;

  explicit ResolverChannel(Accounts& accounts) : step(accounts.step), accounts_(accounts) {}
  ~ResolverChannel();
  ResolverChannel(const ResolverChannel&) = delete;
  ResolverChannel& operator=(const ResolverChannel&) = delete;

  // A reply subject that only this shard uses.
  std::string inbox(std::string_view purpose) const;
  // The handler does not receive this channel's own messages.
  void subscribe(std::string_view subject, OnMessage on_message);
  void count_interest(Account& account) const;
  // Everything that subscribes to `subject`.
  MatchResult listeners(std::string_view subject) const;
  void request(std::string_view subject, std::string_view reply, std::string_view payload) {
    enqueue(OriginKind::request, subject, reply, payload);
  }
  // `address` is the reply of a Message.
  void respond(std::string_view address, std::string_view payload) {
    const ReplyAddress to = read_reply_address(address);
    enqueue(to.origin, to.subject, {}, payload);
  }
  bool has_queued() const { return !queued_.empty(); }
  void flush();

  // If too much is in progress, the job fails at once.
  void submit(JobKind kind, std::string_view input, OnJobDone on_done);
  // False: the job was not submitted here.
  bool on_job_done(const JobDone& done);

  StepContext& step;

 private:
  struct Queued {
    std::string subject;
    std::string reply;
    Slice body;
    OriginKind origin;
  };

  Account* system_account() const;
  void enqueue(OriginKind origin, std::string_view subject, std::string_view reply,
               std::string_view payload);

  Accounts& accounts_;
  std::vector<std::unique_ptr<InboxService>> services_;
  std::vector<Subscription*> subscriptions_;
  std::deque<Queued> queued_;
  std::uint64_t queued_bytes_ = 0;
  bool is_flushing_ = false;
  SortedMap<JobTicket, std::pair<std::uint64_t, OnJobDone>> jobs_;  // with the bytes charged
  MemoryCharge job_memory_{step.memory, MemoryUse::queues};
};

}  // namespace rubus

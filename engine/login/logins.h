// Logins: what the logins of one shard share. It routes job results, account lookups, account
// changes and expiry to the Login concerned, and bounds the jobs in progress.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/login/callouts.h"
#include "engine/resolver/account_directory.h"
#include "engine/step_context.h"

namespace rubus {

class Login;

class Logins {
 public:
  Logins(Accounts& accounts, AccountDirectory& claims)
      : step(accounts.step), directory(claims), callouts(accounts) {}
  Logins(const Logins&) = delete;
  Logins& operator=(const Logins&) = delete;

  // See listener_rules(). The pointer changes with each reload.
  std::shared_ptr<const Options> rules(ConnectionType type, std::uint32_t mqtt_listener);

  // False: the job was not a login's.
  bool on_job_done(const JobDone& done);
  void on_lookup_finished(const std::string& account);
  void on_account_changed(const std::string& account);
  // Once a step: deferred logins, callout timeouts and expiry. False: nothing was due.
  bool on_time();
  // For the next expiry of a user, an account or an activation.
  Instant wake_at() const;

  StepContext& step;
  AccountDirectory& directory;
  Callouts callouts;

 private:
  friend class Login;
  using ByAccount = SortedSet<std::pair<std::string, ConnectionId>>;

  using HashAndSecret = std::pair<std::string, std::string>;
  struct RunningJob {
    std::uint64_t bytes = 0;
    std::optional<HashAndSecret> reviewed = std::nullopt;  // such a job never admits a connection
  };

  // False: too many are in progress.
  bool submit(Job job, ConnectionId connection);
  // The same for an admitted connection after a reload. Equal checks share one job.
  bool review(Job job, ConnectionId connection);
  void finish_review(const HashAndSecret& reviewed, const JobDone& done);
  // A step advances only a few JWT logins, so that a burst does not delay established clients.
  bool take_turn();
  // The login continues with on_job_done() in a later step. False: too many wait.
  bool defer(ConnectionId connection);
  void resume(ConnectionId connection, bool accepted);
  void notify(const ByAccount& index, const std::string& account, void (Login::*handler)());

  std::shared_ptr<const Options> rules_source_;
  SortedMap<std::pair<ConnectionType, std::uint32_t>, std::shared_ptr<const Options>> rules_;
  SortedMap<ConnectionId, Login*> tracked_;  // pending, reviewed by a job, or admitted by a JWT
  ByAccount awaiting_account_;
  ByAccount admitted_;
  std::deque<std::pair<ConnectionId, bool>> deferred_;  // job results first, then new logins
  std::uint64_t turn_step_ = 0;
  std::uint32_t turns_taken_ = 0;  // in that step
  SortedSet<std::pair<WallTime, ConnectionId>> expiring_;
  SortedMap<JobTicket, RunningJob> jobs_;  // a job may outlive its connection
  SortedMap<HashAndSecret, std::vector<ConnectionId>> reviews_;
  MemoryCharge job_memory_{step.memory, MemoryUse::queues};
};

}  // namespace rubus

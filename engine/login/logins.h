// Logins: what the logins of one shard share. It routes job results, account lookups, account
// changes and expiry to the Login concerned, and bounds the jobs in progress.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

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
  const std::shared_ptr<const Options>& rules(ConnectionType type);

  // False: the job was not a login's.
  bool on_job_done(const JobDone& done);
  void on_lookup_finished(const std::string& account);
  void on_account_changed(const std::string& account);
  // False: no login has expired and no callout was due.
  bool close_expired();
  // For the next expiry of a user, an account or an activation.
  Instant wake_at() const;

  StepContext& step;
  AccountDirectory& directory;
  Callouts callouts;

 private:
  friend class Login;
  using ByAccount = SortedSet<std::pair<std::string, ConnectionId>>;

  // False: too many are in progress.
  bool submit(Job job, ConnectionId connection);
  void notify(const ByAccount& index, const std::string& account, void (Login::*handler)());

  std::shared_ptr<const Options> rules_source_;
  std::array<std::shared_ptr<const Options>, 7> rules_;
  SortedMap<ConnectionId, Login*> tracked_;  // pending, or admitted by a JWT
  ByAccount awaiting_account_;
  ByAccount admitted_;
  SortedSet<std::pair<WallTime, ConnectionId>> expiring_;
  SortedMap<JobTicket, std::uint64_t> job_bytes_;  // a job may outlive its connection
  MemoryCharge job_memory_{step.memory, MemoryUse::queues};
};

}  // namespace rubus

// OperatorMode: runs the account resolver's parts in one shard. It exists only in operator mode.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/login/logins.h"
#include "engine/resolver/account_lookups.h"
#include "engine/resolver/resolver_sync.h"
#include "engine/system/claims_service.h"
#include "engine/system/remote_connections.h"

namespace rubus {

class OperatorMode {
 public:
  OperatorMode(Accounts& accounts, Logins& logins, const PeerLinks& links);

  bool on_job_done(const JobDone& done) { return channel_.on_job_done(done); }
  void on_accounts_changed();
  void count_interest(Account& account) const { channel_.count_interest(account); }
  // Once a step.
  void on_time();
  // After each input, outside any fan-out.
  void settle();
  bool is_settled() const {
    return !directory_.has_new_requests() && !lookups_.has_news() && !channel_.has_queued();
  }
  Instant wake_at() const;

 private:
  void request_configured_accounts();
  void refresh_if_due();

  StepContext& step_;
  const Accounts& accounts_;
  Logins& logins_;
  AccountDirectory& directory_;
  ResolverChannel channel_;
  AccountLookups lookups_{channel_, directory_};
  std::optional<ClaimsService> claims_;      // on shard 0
  std::optional<ResolverSync> sync_;         // on shard 0 of a full resolver
  std::optional<RemoteConnections> remote_;  // on shard 0 in a cluster
  Instant next_poll_ = Instant::never();
  Instant last_refresh_;
  Instant next_retry_;
  std::uint64_t newest_resolver_link_ = 0;
};

}  // namespace rubus

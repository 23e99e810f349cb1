#include "engine/operator_mode.h"

#include <algorithm>

#include "engine/peer/peer_link.h"

namespace rubus {

namespace {

constexpr Duration resolver_poll_interval = milliseconds(250);
constexpr Duration lookup_retry_interval = seconds(10);

}  // namespace

OperatorMode::OperatorMode(Accounts& accounts, Logins& logins, const PeerLinks& links)
    : step_(accounts.step),
      accounts_(accounts),
      logins_(logins),
      directory_(logins.directory),
      channel_(accounts),
      last_refresh_(step_.now) {
  accounts.directory = &directory_;
  if (step_.options->shard.index != 0) {
    return;
  }
  const ResolverKind kind = step_.options->authorization.operators.resolver;
  // Any server may have to answer an account's JetStream requests. A cache need not hold the rest.
  if (kind == ResolverKind::full || step_.options->jetstream.enabled) {
    accounts.on_unknown = [&directory = directory_](std::string_view name) {
      directory.request(std::string(name));
    };
  }
  claims_.emplace(channel_, directory_);
  if (kind == ResolverKind::full) {
    sync_.emplace(channel_, directory_);
  }
  if (step_.options->cluster.enabled) {
    remote_.emplace(channel_, accounts, links);
  }
  next_poll_ = step_.now;
}

void OperatorMode::on_accounts_changed() {
  lookups_.on_directory_changed();
  if (remote_.has_value()) {
    remote_->watch_limited_accounts(directory_);
  }
}

void OperatorMode::on_time() {
  if (sync_.has_value()) {
    sync_->on_time();
  }
  if (next_poll_ > step_.now) {
    return;
  }
  next_poll_ = step_.now + resolver_poll_interval;
  if (remote_.has_value()) {
    remote_->follow_routes();
  }
  if (step_.options->authorization.operators.resolver == ResolverKind::memory) {
    return;
  }
  refresh_if_due();
  if (next_retry_ <= step_.now) {
    next_retry_ = step_.now + lookup_retry_interval;
    request_configured_accounts();
    directory_.request_missing_exporters();
  }
}

void OperatorMode::request_configured_accounts() {
  const Options& options = *step_.options;
  directory_.request(options.system_account);
  if (!sync_.has_value()) {
    for (const auto& [name, account] : accounts_.all()) {
      directory_.request(name);  // it may have streams here
    }
  }
  for (const LeafRemote& remote : options.leaf.remotes) {
    directory_.request(remote.account);
  }
  for (const LeafUser& user : options.leaf.users) {
    directory_.request(user.account);
  }
}

// A new link to a full resolver means that this server may have missed pushes.
void OperatorMode::refresh_if_due() {
  const std::uint64_t known = newest_resolver_link_;
  const MatchResult resolvers = channel_.listeners("$SYS.REQ.ACCOUNT.A.CLAIMS.LOOKUP");
  for (const Subscription* const each : resolvers.peers) {
    newest_resolver_link_ = std::max(newest_resolver_link_, each->peer->number().value);
  }
  const Duration interval = step_.options->authorization.operators.refresh_interval;
  if (newest_resolver_link_ == known &&
      (interval <= Duration() || step_.now - last_refresh_ < interval)) {
    return;
  }
  last_refresh_ = next_retry_ = step_.now;
  if (sync_.has_value()) {
    sync_->request();
    return;
  }
  for (const auto& [key, entry] : directory_.entries()) {
    lookups_.start(key);
  }
}

void OperatorMode::settle() {
  for (const std::string& key : directory_.take_new_requests()) {
    lookups_.start(key);
  }
  if (lookups_.has_news()) {
    for (const std::string& key : lookups_.take_finished()) {
      logins_.on_lookup_finished(key);
    }
  }
  channel_.flush();
}

Instant OperatorMode::wake_at() const {
  return std::min(
      {next_poll_, lookups_.wake_at(), sync_.has_value() ? sync_->wake_at() : Instant::never()});
}

}  // namespace rubus

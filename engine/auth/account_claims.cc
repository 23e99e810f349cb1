#include "engine/auth/account_claims.h"

#include <algorithm>

#include "engine/auth/nkey.h"
#include "engine/auth/sharing_claims.h"
#include "engine/base/text_number.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

AccountJetstream read_jetstream_claim(const ClaimObject& limits) {
  const auto positive = [&limits](std::string_view key) {
    const std::int64_t value = limits.integer(key);
    return value > 0 ? value : -1;
  };
  AccountJetstream read;
  read.max_memory = limits.integer("mem_storage");
  read.max_file = limits.integer("disk_storage");
  read.max_streams = positive("streams");
  read.max_consumers = positive("consumer");
  read.max_ack_pending = positive("max_ack_pending");
  read.memory_max_stream_bytes = positive("mem_max_stream_bytes");
  read.disk_max_stream_bytes = positive("disk_max_stream_bytes");
  read.max_bytes_required = limits.boolean("max_bytes_required");
  return read;
}

bool grants_storage(const AccountJetstream& limits) {
  return limits.max_memory != 0 || limits.max_file != 0;
}

void read_limit_claims(const ClaimObject& limits, AccountClaims& account) {
  AccountOptions& options = account.options;
  options.limits = {limits.integer("conn"), limits.integer("subs"), limits.integer("payload"),
                    limits.integer("leaf")};
  account.disallows_bearer = limits.boolean("disallow_bearer");
  const ClaimObject tiers = limits.object("tiered_limits");
  for (const auto& [name, json] : tiers.members()) {
    const std::uint32_t replicas =
        name.starts_with('R') ? parse_size(name.substr(1)).value_or(0) : 0;
    limits.require(replicas > 0, "a JetStream tier must be named R1, R3 or alike, not", name);
    options.jetstream_tiers.push_back({replicas, read_jetstream_claim(tiers.as_object(json))});
  }
  if (std::ranges::any_of(options.jetstream_tiers, grants_storage, &JetstreamTier::limits)) {
    options.jetstream.emplace();
  } else if (const AccountJetstream all = read_jetstream_claim(limits);
             tiers.members().empty() && grants_storage(all)) {
    options.jetstream = all;
  }
}

void read_signing_keys(const ClaimObject& nats, AccountClaims& account) {
  for (const std::string_view element : nats.array("signing_keys")) {
    std::string key;
    std::shared_ptr<const SigningScope> scope;
    if (element.starts_with('{')) {
      const ClaimObject entry = nats.as_object(element);
      entry.require(entry.text("kind") == "user_scope", "unknown signing key scope");
      key = entry.text("key");
      scope = std::make_shared<const SigningScope>(SigningScope{
          read_user_rights(entry.object("template"), -1), std::string(entry.raw("template"))});
    } else {
      key = nats.as_text(element, "signing_keys");
    }
    nats.require(decode_nkey(NkeyKind::account, key).has_value(), "invalid account signing key",
                 key);
    account.signing_keys[key] = std::move(scope);
  }
}

void read_mapping_claims(const ClaimObject& mappings, AccountOptions& options) {
  mappings.require(mappings.members().size() <= account_entries_max,
                   "the account has more than 1024 mappings");
  for (const auto& [source, destinations] : mappings.members()) {
    MappingOptions& mapping = options.mappings.emplace_back();
    mapping.source = source;
    for (const std::string_view element : mappings.as_array(destinations, "mappings")) {
      const ClaimObject entry = mappings.as_object(element);
      const std::int64_t weight = entry.integer("weight");
      entry.require(weight >= 0 && weight <= 100, "invalid weight in mapping", source);
      mapping.destinations.push_back({entry.text("subject"),
                                      static_cast<std::uint32_t>(weight == 0 ? 100 : weight),
                                      entry.text("cluster")});
    }
  }
}

void read_trace_claim(const ClaimObject& trace, AccountOptions& options) {
  const std::int64_t sampling = trace.integer("sampling");
  options.trace_destination = trace.text("dest");
  options.trace_sampling = static_cast<std::uint32_t>(sampling == 0 ? 100 : sampling);
  trace.require(sampling >= 0 && sampling <= 100 && is_valid_literal(options.trace_destination),
                "invalid trace destination or sampling");
}

std::optional<CalloutOptions> read_callout_claim(const ClaimObject& claim) {
  CalloutOptions callout;
  callout.auth_users = claim.texts("auth_users");
  callout.allowed_accounts = claim.texts("allowed_accounts");
  callout.xkey = claim.text("xkey");
  for (const std::string& user : callout.auth_users) {
    claim.require(decode_user_nkey(user).has_value(), "invalid key in auth_users", user);
  }
  for (const std::string& account : callout.allowed_accounts) {
    claim.require(!callout.auth_users.empty(), "allowed_accounts requires auth_users");
    claim.require(account == "*" ? callout.allowed_accounts.size() == 1
                                 : decode_nkey(NkeyKind::account, account).has_value(),
                  "invalid entry in allowed_accounts", account);
  }
  claim.require(callout.xkey.empty() || decode_nkey(NkeyKind::curve, callout.xkey).has_value(),
                "invalid xkey");
  return callout.auth_users.empty() ? std::nullopt : std::optional(std::move(callout));
}

}  // namespace

bool Revocations::covers(const StandardClaims& claims) const {
  const auto is_listed = [&](std::string_view key) {
    const auto found = issued_until.find(key);
    return found != issued_until.end() && found->second >= claims.issued_at;
  };
  return is_listed("*") || is_listed(claims.subject);
}

std::optional<AccountClaims> read_account_claims(const Jwt& jwt, std::vector<Job>& checks,
                                                 std::string& error) {
  const ClaimObject nats(jwt.nats, error);
  nats.require(jwt.type == "account", "not account claim");
  nats.require(decode_nkey(NkeyKind::account, jwt.claims.subject).has_value(),
               "the subject is not an account key");
  AccountClaims account;
  static_cast<StandardClaims&>(account) = jwt.claims;
  account.options.name = account.subject;
  read_limit_claims(nats.object("limits"), account);
  read_export_claims(nats, account);
  read_import_claims(nats, account, checks);
  read_signing_keys(nats, account);
  read_mapping_claims(nats.object("mappings"), account.options);
  if (nats.has("trace")) {
    read_trace_claim(nats.object("trace"), account.options);
  }
  account.options.callout = read_callout_claim(nats.object("authorization"));
  account.revocations = read_revocations(nats);
  account.default_permissions = read_claim_permissions(nats.object("default_permissions"));
  validate_claim_permissions(nats, account.default_permissions);
  const std::string traffic = nats.text("cluster_traffic");
  nats.require(traffic.empty() || traffic == "system" || traffic == "owner",
               "unknown cluster traffic option", traffic);
  return error.empty() ? std::optional(std::move(account)) : std::nullopt;
}

}  // namespace rubus

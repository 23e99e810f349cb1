#include "engine/auth/sharing_claims.h"

#include <algorithm>

#include "engine/auth/nkey.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

// Counted from 1; empty past the end.
std::string_view nth_subject_token(std::string_view subject, std::int64_t position) {
  TokenCursor cursor(subject);
  std::string_view token;
  for (; position > 0; --position) {
    if (!cursor.next(token)) {
      return {};
    }
  }
  return token;
}

bool read_is_service(const ClaimObject& entry, std::string_view key) {
  const std::string type = entry.text(key);
  entry.require(type == "service" || type == "stream", "invalid export or import type", type);
  return type == "service";
}

std::string read_claim_subject(const ClaimObject& entry, std::string_view key) {
  std::string subject = entry.text(key);
  entry.require(is_valid_subject(subject), "invalid subject", subject);
  return subject;
}

std::vector<std::string_view> read_limited_list(const ClaimObject& nats, const std::string& key) {
  std::vector<std::string_view> entries = nats.array(key);
  const std::int64_t limit = nats.object("limits").integer(key);
  nats.require(limit == -1 || std::ssize(entries) <= limit,
               "the account contains more " + key + " than allowed by the operator");
  nats.require(entries.size() <= account_entries_max, "the account has more than 1024 " + key);
  if (nats.has_failed()) {
    entries.clear();
  }
  return entries;
}

ServiceExport read_service_export_claim(const ClaimObject& entry, const ExportClaim& claim) {
  ServiceExport service;
  service.subject = claim.subject;
  service.account_token_position = claim.account_token_position;
  const std::string type = entry.text("response_type");
  if (type == "Stream") {
    service.response_type = ResponseType::stream;
  } else if (type == "Chunked") {
    service.response_type = ResponseType::chunked;
  } else {
    entry.require(type.empty() || type == "Singleton", "invalid response type for service", type);
  }
  const std::int64_t threshold = entry.integer("response_threshold");
  entry.require(threshold >= 0, "negative response threshold is invalid");
  if (threshold > 0) {
    service.response_threshold = nanoseconds(threshold);
  }
  service.allows_trace = entry.boolean("allow_trace");
  if (entry.has("service_latency")) {
    const ClaimObject latency = entry.object("service_latency");
    const std::int64_t sampling =
        latency.raw("sampling") == R"("headers")" ? 0 : latency.integer("sampling");
    service.latency_subject = latency.text("results");
    service.latency_sampling = static_cast<std::uint32_t>(sampling);
    entry.require(sampling >= 0 && sampling <= 100 && is_valid_literal(service.latency_subject),
                  "invalid service_latency in export", claim.subject);
  }
  return service;
}

std::optional<StandardClaims> read_activation(const ClaimObject& entry, std::string_view importer,
                                              std::string_view subject, std::vector<Job>& checks) {
  const std::string token = entry.text("token");
  if (token.empty()) {
    return std::nullopt;
  }
  std::string error;
  const std::optional<Jwt> jwt = decode_jwt(token, error);
  if (!jwt.has_value() || jwt->type != "activation") {
    entry.require(false, "invalid activation token in import", subject);
    return std::nullopt;
  }
  const ClaimObject nats = entry.as_object(jwt->nats);
  entry.require(jwt->claims.account() == entry.text("account"),
                "the activation token is from another account in import", subject);
  entry.require(jwt->claims.subject == importer,
                "the activation token is for another account in import", subject);
  entry.require(
      read_is_service(nats, jwt->version == 1 ? "type" : "kind") == read_is_service(entry, "type"),
      "the activation token has another type in import", subject);
  const std::string activated = read_claim_subject(nats, "subject");
  entry.require(!entry.has_failed() && is_subset(subject, activated),
                "the activation token does not cover import", subject);
  checks.push_back(jwt->signature_check);
  return jwt->claims;
}

// The older field `to` is a prefix for a stream, and the exporter's subject for a service.
void read_import_claim(const ClaimObject& entry, AccountClaims& account, std::vector<Job>& checks) {
  const std::string exporter = entry.text("account");
  const std::string subject = read_claim_subject(entry, "subject");
  const std::string local = entry.text("local_subject");
  const std::string to = entry.text("to");
  entry.require(decode_nkey(NkeyKind::account, exporter).has_value(),
                "invalid account key in import", subject);
  entry.require(local.empty() || to.empty(), "both local_subject and to in import", subject);
  entry.require(local.empty() || is_valid_subject(local), "invalid subject", local);
  if (read_is_service(entry, "type")) {
    ServiceImport& import = account.options.service_imports.emplace_back();
    import.account = exporter;
    import.subject = to.empty() ? subject : read_claim_subject(entry, "to");
    import.to = to.empty() ? local : subject;
    entry.require(!entry.boolean("allow_trace"), "allow_trace in service import", subject);
    import.share = entry.boolean("share");
    account.service_activations.push_back(
        read_activation(entry, account.subject, import.subject, checks));
    return;
  }
  entry.require(!entry.boolean("share"), "share is only valid for services, not", subject);
  StreamImport& import = account.options.stream_imports.emplace_back();
  import.account = exporter;
  import.subject = subject;
  import.allows_trace = entry.boolean("allow_trace");
  import.to = to.empty() ? local : to + (to.ends_with('.') ? "" : ".") + subject;
  account.stream_activations.push_back(read_activation(entry, account.subject, subject, checks));
}

}  // namespace

Revocations read_revocations(const ClaimObject& owner) {
  Revocations revocations;
  const ClaimObject listed = owner.object("revocations");
  for (const auto& [key, time] : listed.members()) {
    revocations.issued_until[key] = listed.as_integer(time, "revocations");
  }
  return revocations;
}

void read_export_claims(const ClaimObject& nats, AccountClaims& account) {
  const ClaimObject limits = nats.object("limits");
  const bool allows_wildcards = limits.boolean("wildcards") || limits.integer("exports") == -1;
  for (const std::string_view element : read_limited_list(nats, "exports")) {
    const ClaimObject entry = nats.as_object(element);
    const std::int64_t position = entry.integer("account_token_position");
    ExportClaim claim{read_is_service(entry, "type"), read_claim_subject(entry, "subject"),
                      entry.boolean("token_req"), static_cast<std::uint32_t>(position),
                      read_revocations(entry)};
    entry.require(position == 0 || nth_subject_token(claim.subject, position) == "*",
                  "account_token_position must name a * in", claim.subject);
    entry.require(allows_wildcards || !has_wildcard(claim.subject),
                  "the account contains wildcard exports that are not allowed by the operator");
    if (entry.has_failed()) {
      return;
    }
    for (const ExportClaim& other : account.exports) {
      entry.require(
          other.is_service != claim.is_service ||
              !(is_subset(other.subject, claim.subject) || is_subset(claim.subject, other.subject)),
          "another export overlaps", claim.subject);
    }
    if (claim.is_service) {
      account.options.service_exports.push_back(read_service_export_claim(entry, claim));
    } else {
      entry.require(entry.text("response_type").empty() &&
                        entry.integer("response_threshold") == 0 && !entry.has("service_latency") &&
                        !entry.boolean("allow_trace"),
                    "service settings in stream export", claim.subject);
      StreamExport& stream = account.options.stream_exports.emplace_back();
      stream.subject = claim.subject;
      stream.account_token_position = claim.account_token_position;
    }
    account.exports.push_back(std::move(claim));
  }
}

void read_import_claims(const ClaimObject& nats, AccountClaims& account, std::vector<Job>& checks) {
  for (const std::string_view element : read_limited_list(nats, "imports")) {
    read_import_claim(nats.as_object(element), account, checks);
  }
}

bool is_import_authorized(const AccountClaims& exporter, std::string_view importer, bool is_service,
                          std::string_view subject, const std::optional<StandardClaims>& activation,
                          WallTime now) {
  const auto authorizes = [&](const ExportClaim& exported) {
    if (exported.is_service != is_service || !is_subset(subject, exported.subject)) {
      return false;
    }
    if (exported.account_token_position > 0) {
      return nth_subject_token(subject, exported.account_token_position) == importer;
    }
    return !exported.requires_token || (activation.has_value() && activation->is_valid_at(now) &&
                                        !exported.revocations.covers(*activation) &&
                                        (activation->issuer == exporter.subject ||
                                         exporter.signing_keys.contains(activation->issuer)));
  };
  return exporter.is_valid_at(now) && std::ranges::any_of(exporter.exports, authorizes);
}

}  // namespace rubus

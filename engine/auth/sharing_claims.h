// The exports and imports of an account JWT, with their activation tokens.
#pragma once

#include <vector>

#include "engine/auth/account_claims.h"

namespace rubus {

Revocations read_revocations(const ClaimObject& owner);
void read_export_claims(const ClaimObject& nats, AccountClaims& account);
void read_import_claims(const ClaimObject& nats, AccountClaims& account, std::vector<Job>& checks);

// Whether `exporter` lets the account `importer` import `subject` at this time.
bool is_import_authorized(const AccountClaims& exporter, std::string_view importer, bool is_service,
                          std::string_view subject, const std::optional<StandardClaims>& activation,
                          WallTime now);

}  // namespace rubus

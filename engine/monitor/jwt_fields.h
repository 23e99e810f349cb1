// What monitoring documents and system events show of operator mode.
#pragma once

#include <string_view>

#include "engine/accounts/accounts.h"
#include "engine/text/json_writer.h"

namespace rubus {

// The account's name in its JWT; otherwise `key` itself.
std::string_view account_name_tag(const Accounts& accounts, std::string_view key);
bool is_account_expired(const Accounts& accounts, std::string_view key);

// The terms that only the account's JWT has: `token_req` and `revoked_activations`.
void write_export_claim(JsonWriter& json, const Accounts& accounts, std::string_view key,
                        bool is_service, std::string_view subject);

// Both write `name_tag`, and the other fields if there is a JWT.
void write_account_jwt(JsonWriter& json, const Accounts& accounts, std::string_view key);
void write_user_jwt(JsonWriter& json, const ConnectionRecord& connection, std::string_view account);

void write_trusted_operators(JsonWriter& json, const OperatorOptions& operators);

}  // namespace rubus

#include "io/config/directives/config_callout.h"

#include <algorithm>

#include "engine/auth/nkey.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

void read_callout_key(std::string& key, const Field& field, NkeyKind kind,
                      const std::string& expected) {
  field.into(key);
  if (!decode_nkey(kind, key)) {
    field.error("Expected callout " + expected + ", got " + go_quote(key));
  }
}

void read_callout_list(std::vector<std::string>& names, const Field& field,
                       const std::string& what) {
  if (field.value.kind != ConfigKind::array) {
    return field.error("Expected " + what + " field to be an array, got " +
                       std::string(go_type_name(field.value.kind)));
  }
  for (const ConfigValue& item : field.value.items) {
    if (item.kind != ConfigKind::text) {
      field.report.wrong_type(item, ConfigKind::text);
    }
    names.push_back(item.text);
  }
}

constexpr Directive<CalloutOptions> callout_table[] = {
    {"issuer",
     [](CalloutOptions& callout, const Field& field) {
       read_callout_key(callout.issuer, field, NkeyKind::account,
                        "user to be a valid public account nkey");
     }},
    {"account acc",
     [](CalloutOptions& callout, const Field& field) { field.into(callout.account); }},
    {"auth_users users",
     [](CalloutOptions& callout, const Field& field) {
       read_callout_list(callout.auth_users, field, "auth_users");
     }},
    {"xkey key",
     [](CalloutOptions& callout, const Field& field) {
       read_callout_key(callout.xkey, field, NkeyKind::curve, "xkey to be a valid public xkey");
     }},
    {"allowed_accounts",
     [](CalloutOptions& callout, const Field& field) {
       read_callout_list(callout.allowed_accounts, field, "allowed accounts");
     }},
};

}  // namespace

CalloutOptions read_callout(const Field& field) {
  CalloutOptions callout;
  if (!expect_map(field, "Expected authorization callout to be a map/struct")) {
    return callout;
  }
  read_map(callout_table, callout, field.value, field.report, field.source,
           {"Unknown field ", " parsing authorization callout"});
  if (callout.issuer.empty()) {
    field.error("Authorization callouts require an issuer to be specified");
  } else if (callout.auth_users.empty()) {
    field.error("Authorization callouts require authorized users to be specified");
  }
  return callout;
}

void check_callout_names(const Options& options, ConfigReport& report) {
  const std::optional<CalloutOptions>& callout = options.authorization.callout;
  if (!callout.has_value()) {
    return;
  }
  const auto is_known = [&options](const std::string& name) {
    return std::ranges::count(options.accounts, name, &AccountOptions::name) > 0;
  };
  for (const std::string& name : callout->allowed_accounts) {
    if (!is_known(name)) {
      report.error_without_place("auth_callout allowed account " + go_quote(name) +
                                 " not found in configured accounts");
    }
  }
  const std::string& own = callout->account;
  if (!own.empty() && own != "$G" && own != options.system_account && !is_known(own)) {
    report.error_without_place("Authorization callout account " + go_quote(own) + " not valid");
  }
  if (options.authorization.ignores_unknown_credentials) {
    report.error_without_place("ignore_unknown_credentials cannot be combined with auth_callout");
  }
}

}  // namespace rubus::io

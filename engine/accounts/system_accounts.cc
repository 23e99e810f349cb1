#include "engine/accounts/system_accounts.h"

#include <algorithm>

#include "engine/accounts/account.h"

namespace rubus {

namespace {

void add_account(std::vector<AccountOptions>& accounts, std::string_view name) {
  const auto place = std::lower_bound(
      accounts.begin(), accounts.end(), name,
      [](const AccountOptions& account, std::string_view wanted) { return account.name < wanted; });
  if (place == accounts.end() || place->name != name) {
    accounts.emplace(place)->name = name;
  }
}

void add_exports(AccountOptions& system) {
  const auto add = [&system](std::string_view subject, ResponseType type) {
    ServiceExport& added = system.service_exports.emplace_back();
    added.subject = subject;
    added.response_type = type;
  };
  add("$SYS.REQ.ACCOUNT.*.CONNZ", ResponseType::stream);
  add("$SYS.REQ.ACCOUNT.*.STATZ", ResponseType::stream);
  add("$SYS.DEBUG.SUBSCRIBERS", ResponseType::singleton);
  add("$SYS.REQ.USER.*.INFO", ResponseType::singleton);
}

void add_imports(AccountOptions& account, const std::string& system_account) {
  for (const AutomaticImport& automatic : automatic_imports(account.name, false)) {
    const bool is_taken =
        std::any_of(account.service_imports.begin(), account.service_imports.end(),
                    [&automatic](const ServiceImport& import) {
                      return (import.to.empty() ? import.subject : import.to) == automatic.local;
                    });
    if (!is_taken) {
      account.service_imports.push_back(
          {system_account, automatic.subject, std::string(automatic.local), automatic.share});
    }
  }
}

}  // namespace

std::vector<AutomaticImport> automatic_imports(std::string_view account, bool is_system) {
  const std::string name(account);
  std::vector<AutomaticImport> imports;
  imports.push_back({"$SYS.REQ.USER." + name + ".INFO", "$SYS.REQ.USER.INFO", true});
  if (!is_system) {
    const std::string own = "$SYS.REQ.ACCOUNT." + name;
    imports.push_back({own + ".CONNZ", "$SYS.REQ.ACCOUNT.PING.CONNZ", false});
    imports.push_back({own + ".CONNZ", "$SYS.REQ.SERVER.PING.CONNZ", false});
    imports.push_back({own + ".STATZ", "$SYS.REQ.ACCOUNT.PING.STATZ", false});
  }
  return imports;
}

void add_system_services(AccountOptions& account, const std::string& system_account) {
  if (account.name == system_account) {
    add_exports(account);
  } else if (!system_account.empty()) {
    add_imports(account, system_account);
  }
}

std::vector<AccountOptions> with_system_services(const Options& options) {
  std::vector<AccountOptions> accounts = options.accounts;
  std::ranges::sort(accounts, {}, &AccountOptions::name);
  add_account(accounts, global_account_name);
  if (options.system_account.empty()) {
    return accounts;
  }
  add_account(accounts, options.system_account);
  for (AccountOptions& account : accounts) {
    add_system_services(account, options.system_account);
  }
  return accounts;
}

}  // namespace rubus

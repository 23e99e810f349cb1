// with_system_services(): the configured accounts, with what each of them has without being asked:
// imports from the system account, and what that account exports for them.
//
// An import of the configuration under the same name here goes first. Pure.
// Source: monitoring.md, "$SYS requests"; /accountz of a running nats-server.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/seam/options.h"

namespace rubus {

// Sorted by name; the global and the system account are among them.
std::vector<AccountOptions> with_system_services(const Options& options);
void add_system_services(AccountOptions& account, const std::string& system_account);

// An import that every account has without being asked: what is imported, and as what.
struct AutomaticImport {
  std::string subject;     // in the system account
  std::string_view local;  // in the importing account
  bool share = false;
};

// Of the account of this name; the system account has only the first.
std::vector<AutomaticImport> automatic_imports(std::string_view account, bool is_system);

}  // namespace rubus

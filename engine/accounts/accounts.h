// Accounts: all subject spaces of a shard by name, and what the configuration says of them.
//
// They come with the configuration, and with peers that speak of others; none leaves before a
// restart. An account whose imports did not change by a reload (nor the exports they name) keeps
// its services and shadows as they are, so that nobody else notices; answers to what is not
// imported any more are forgotten.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/accounts/account.h"
#include "engine/accounts/import_check.h"
#include "engine/base/sorted.h"
#include "engine/seam/options.h"
#include "engine/step_context.h"

namespace rubus {

class AccountDirectory;
class Delivery;
class PeerLinks;

class Accounts {
 public:
  using Table = SortedMap<std::string, std::unique_ptr<Account>>;

  Accounts(StepContext& context, PeerLinks& peer_links, Delivery& hands)
      : step(context), delivery(hands), links_(peer_links) {}
  Accounts(const Accounts&) = delete;
  Accounts& operator=(const Accounts&) = delete;

  const Table& all() const { return table_; }
  const PeerLinks& links() const { return links_; }
  // The one of this name; made if there is none.
  Account& make(std::string_view name);
  // Null: there is none. No name means the global account.
  Account* find(std::string_view name) const;

  // The options in force make accounts and change them. Returns those whose imports changed: what
  // is subscribed in them is to get new shadows.
  std::vector<Account*> set_up();
  // The same for a few accounts of operator mode, sorted by name. A reload leaves them as they are.
  std::vector<Account*> update(std::vector<AccountOptions> changes);
  // With what every account has without being asked; sorted by name.
  const std::vector<AccountOptions>& effective() const { return effective_; }
  // The reader refuses a configuration with imports that cannot be; what comes by another way is
  // left out, and shard 0 says so. Within a step.
  void log_left_imports() const;

  // From now on there can be peers, and accounts count interest. Returns those that begin to, with
  // what their imports and owed answers want counted; their sessions' wishes are not.
  std::vector<Account*> join();
  bool is_joined() const { return is_joined_; }

  // Of the timer that all accounts share.
  void forget_late_answers() const;

  StepContext& step;
  Delivery& delivery;
  const AccountDirectory* directory = nullptr;  // in operator mode, for monitoring
  // Called with the name of an account that a route or a stream uses but this shard lacks.
  std::function<void(std::string_view)> on_unknown = [](std::string_view /*name*/) {};

 private:
  std::vector<ImportProblem> check(const std::vector<AccountOptions>& accounts);
  void set_up(Account& account, const std::vector<AccountOptions>& checked,
              const std::vector<ImportProblem>& problems, std::vector<Account*>& changed);
  void forget_answers(const Account& importer) const;

  PeerLinks& links_;
  Table table_;
  bool is_joined_ = false;
  std::vector<AccountOptions> effective_;
  std::vector<std::string> problems_;  // of imports that were left out, and why
};

}  // namespace rubus

#include "engine/connections/account_updates.h"

#include <algorithm>

#include "engine/accounts/account_imports.h"
#include "engine/connections/connection_limits.h"

namespace rubus {

void renew_shadows(const std::vector<Account*>& changed, const Connections& connections,
                   const PeerLinks& links) {
  const auto renew = [&changed](const Account* account, Subscription* first) {
    if (first == nullptr ||
        !std::ranges::binary_search(changed, account->name(), {}, &Account::name)) {
      return;
    }
    for (Subscription* at = first; at != nullptr; at = at->owner_next) {
      account->imports()->renew_shadows(*at);
    }
  };
  connections.for_each_client([&renew](ClientConnection& client) {
    renew(client.account(), client.is_closing() ? nullptr : client.first_subscription());
  });
  for (PeerLink* const link : links.all()) {
    if (link->kind() == ConnectionKind::leaf) {
      renew(link->account, link->first_subscription());
    }
  }
}

void apply_account_changes(const SessionContext& context, const Connections& connections) {
  std::vector<AccountOptions> changes = context.logins->directory.take_changes();
  SortedSet<std::string> names;
  for (const AccountOptions& change : changes) {
    names.insert(change.name);
  }
  renew_shadows(context.accounts.update(std::move(changes)), connections, context.links);
  context.accounts.log_left_imports();
  for (const std::string& name : names) {
    context.logins->on_account_changed(name);
  }
  const auto is_changed = [&names](const Account* account) {
    return account != nullptr && names.contains(account->name());
  };
  connections.for_each_client([&](ClientConnection& client) {
    if (is_changed(client.account())) {
      client.on_options(*context.step.options);
    }
  });
  connections.for_each_peer([&](auto& peer) {
    if (is_changed(peer.link().account)) {
      peer.on_options();
    }
  });
  close_excess_connections(*context.step.options, context.accounts, connections);
}

}  // namespace rubus

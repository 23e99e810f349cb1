// RemoteConnections: counts an account's clients and leaf nodes on the other servers of the
// cluster, from their CONNS events, because the limits of an account JWT apply to the whole
// cluster. Only accounts with such a limit are watched, and only servers with a route count.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "engine/links/peer_links.h"
#include "engine/resolver/account_directory.h"
#include "engine/resolver/resolver_channel.h"

namespace rubus {

class RemoteConnections {
 public:
  RemoteConnections(ResolverChannel& channel, Accounts& accounts, const PeerLinks& links);

  void watch_limited_accounts(const AccountDirectory& directory);
  // Forgets the servers that left and asks those that joined.
  void follow_routes();

 private:
  using Counts = SortedMap<std::string, std::pair<std::uint64_t, std::uint64_t>>;  // by server ID

  void ask(const std::string& account);
  void on_event(std::string_view json);
  void apply(const std::string& account, const Counts& counts) const;

  ResolverChannel& channel_;
  Accounts& accounts_;
  const PeerLinks& links_;
  SortedSet<std::string> servers_;
  SortedMap<std::string, Counts> watched_;
  std::uint32_t questions_ = 0;  // since follow_routes()
};

}  // namespace rubus

#include "engine/system/remote_connections.h"

#include <algorithm>

#include "engine/peer/peer_link.h"

namespace rubus {

RemoteConnections::RemoteConnections(ResolverChannel& channel, Accounts& accounts,
                                     const PeerLinks& links)
    : channel_(channel), accounts_(accounts), links_(links) {
  channel.subscribe(channel.inbox("conns"),
                    [this](const ResolverChannel::Message& reply) { on_event(reply.payload); });
}

void RemoteConnections::watch_limited_accounts(const AccountDirectory& directory) {
  for (const auto& [key, entry] : directory.entries()) {
    const AccountLimits& limits = entry->claims.options.limits;
    if ((limits.connections_max > 0 || limits.leafnodes_max > 0) &&
        watched_.try_emplace(key).second) {
      channel_.subscribe(
          "$SYS.ACCOUNT." + key + ".SERVER.CONNS",
          [this](const ResolverChannel::Message& event) { on_event(event.payload); });
      ask(key);
    }
  }
}

// A server queues few system requests. The other accounts wait for its next event, at most 30 s.
void RemoteConnections::ask(const std::string& account) {
  constexpr std::uint32_t questions_max = 16;
  if (!servers_.empty() && questions_++ < questions_max) {
    channel_.request("$SYS.REQ.ACCOUNT." + account + ".CONNS", channel_.inbox("conns"), {});
  }
}

void RemoteConnections::follow_routes() {
  questions_ = 0;
  SortedSet<std::string> connected;
  for (const PeerLink* const link : links_.all()) {
    if (link->kind() == ConnectionKind::route) {
      connected.insert(link->remote_id);
    }
  }
  if (connected == servers_) {
    return;
  }
  servers_ = std::move(connected);
  for (auto& [account, counts] : watched_) {
    absl::erase_if(counts, [this](const auto& each) { return !servers_.contains(each.first); });
    apply(account, counts);
    ask(account);
  }
}

void RemoteConnections::on_event(std::string_view json) {
  std::string error;
  const ClaimObject event(json, error);
  const auto count = [&event](std::string_view key) {
    return static_cast<std::uint64_t>(std::clamp<std::int64_t>(event.integer(key), 0, INT32_MAX));
  };
  const std::string server = event.object("server").text("id");
  const auto account = watched_.find(event.text("acc"));
  if (account != watched_.end() && servers_.contains(server)) {
    account->second[server] = {count("conns"), count("leafnodes")};
    apply(account->first, account->second);
  }
}

void RemoteConnections::apply(const std::string& account, const Counts& counts) const {
  Account& counted = accounts_.make(account);
  counted.remote_connections = counted.remote_leafnodes = 0;
  for (const auto& [server, count] : counts) {
    counted.remote_connections += count.first;
    counted.remote_leafnodes += count.second;
  }
  counted.tell_connections();
}

}  // namespace rubus

#include "engine/connections/connection_limits.h"

#include <algorithm>

namespace rubus {

namespace {

using ShardCounts = SortedMap<std::uint32_t, std::uint64_t>;

// Deals `limit` places to the shards in turn. The result is the same whether or not other shards
// have already closed their excess.
std::uint64_t places_of_shard(std::uint32_t own, const ShardCounts& counts, std::int64_t limit) {
  std::uint64_t places = 0;
  for (std::uint64_t round = 0; limit > 0 && round < counts.find(own)->second; ++round) {
    for (const auto& [shard, count] : counts) {
      if (count > round && limit > 0) {
        --limit;
        places += shard == own ? 1 : 0;
      }
    }
  }
  return places;
}

template <class Session>
void sort_newest_first(std::vector<Session*>& sessions) {
  std::sort(sessions.begin(), sessions.end(), [](const Session* a, const Session* b) {
    return a->number().value > b->number().value;
  });
}

void close_excess_account_clients(std::uint32_t shard,
                                  const std::vector<ClientConnection*>& clients) {
  SortedMap<std::string, std::uint64_t> places;
  for (ClientConnection* const client : clients) {
    const Account* const account = client->account();
    if (account == nullptr || account->limits.connections_max < 0) {
      continue;
    }
    const auto [entry, is_new] = places.try_emplace(account->name());
    if (is_new) {
      ShardCounts counts = account->connections_elsewhere();
      counts[shard] = account->connections;
      entry->second = places_of_shard(shard, counts, account->limits.connections_max);
    }
    if (account->connections > entry->second) {
      client->close_with_error("maximum account active connections exceeded",
                               CloseReason::maximum_account_connections);
    }
  }
}

void close_excess_server_clients(const Accounts& accounts,
                                 const std::vector<ClientConnection*>& clients) {
  const StepContext& step = accounts.step;
  const std::uint32_t own = step.options->shard.index;
  ShardCounts counts;
  for (const auto& [name, account] : accounts.all()) {
    for (const auto& [shard, count] : account->connections_elsewhere()) {
      counts[shard] += count;
    }
  }
  counts[own] = step.counters.connections;
  const std::uint64_t places = places_of_shard(own, counts, step.options->limits.max_connections);
  for (ClientConnection* const client : clients) {
    if (step.counters.connections > places && !client->is_closing()) {
      client->close_with_error("maximum connections exceeded", CloseReason::maximum_connections);
    }
  }
}

void close_excess_leaf_nodes(const Connections& connections) {
  std::vector<LeafSession*> accepted;
  connections.for_each_peer([&](auto& peer) {
    if constexpr (std::is_same_v<std::decay_t<decltype(peer)>, LeafSession>) {
      if (peer.is_joined() && !peer.is_dialed()) {
        accepted.push_back(&peer);
      }
    }
  });
  sort_newest_first(accepted);
  for (LeafSession* const leaf : accepted) {
    const Account& account = *leaf->link().account;
    const std::int64_t limit = account.limits.leafnodes_max;
    if (limit >= 0 && account.leafnodes > static_cast<std::uint64_t>(limit)) {
      leaf->refuse_over_account_limit();
    }
  }
}

}  // namespace

void close_excess_connections(const Options& before, const Accounts& accounts,
                              const Connections& connections) {
  const Options& options = *accounts.step.options;
  std::vector<ClientConnection*> clients;
  connections.for_each_client([&clients](ClientConnection& client) {
    if (!client.is_closing()) {
      clients.push_back(&client);
    }
  });
  sort_newest_first(clients);
  close_excess_account_clients(options.shard.index, clients);
  if (options.limits.max_connections < before.limits.max_connections) {
    close_excess_server_clients(accounts, clients);
  }
  close_excess_leaf_nodes(connections);
}

}  // namespace rubus

#include "engine/monitor/connz_order.h"

#include <algorithm>
#include <array>
#include <utility>

#include "engine/routing/subscription_record.h"

namespace rubus {

namespace {

constexpr std::array<std::pair<std::string_view, ConnectionOrder>, 15> order_names = {{
    {"", ConnectionOrder::cid},
    {"cid", ConnectionOrder::cid},
    {"start", ConnectionOrder::start},
    {"subs", ConnectionOrder::subs},
    {"pending", ConnectionOrder::pending},
    {"msgs_to", ConnectionOrder::msgs_to},
    {"msgs_from", ConnectionOrder::msgs_from},
    {"bytes_to", ConnectionOrder::bytes_to},
    {"bytes_from", ConnectionOrder::bytes_from},
    {"last", ConnectionOrder::last},
    {"idle", ConnectionOrder::idle},
    {"uptime", ConnectionOrder::uptime},
    {"stop", ConnectionOrder::stop},
    {"reason", ConnectionOrder::reason},
    {"rtt", ConnectionOrder::rtt},
}};

// Values of ConnectionPlace::list.
constexpr std::size_t client_list = 0;
constexpr std::size_t leaf_list = 1;
constexpr std::size_t closed_list = 2;
constexpr std::size_t first_remote_list = 3;

bool is_closed_list(std::size_t list) { return list >= closed_list && list % 2 == 0; }

const std::vector<ConnectionRecord>& remote_list(const MonitorFacts& facts, std::size_t list) {
  const ShardSnapshot& shard = *facts.others[(list - first_remote_list) / 2];
  return is_closed_list(list) ? shard.closed : shard.open;
}

// Closed connections are counted from the start of the server.
std::uint64_t first_closed_index(const MonitorFacts& facts) {
  return facts.closed.total() - facts.closed.records().size();
}

std::optional<ListedConnection> connection_at(const MonitorFacts& facts, std::size_t list,
                                              std::uint64_t index) {
  if (list == client_list) {
    const ClientConnection* const session = facts.sessions[index].get();
    if (session == nullptr || session->is_closing()) {
      return std::nullopt;
    }
    return ListedConnection{session, nullptr, session->number()};
  }
  if (list == closed_list && index < first_closed_index(facts)) {
    return std::nullopt;
  }
  const ConnectionRecord& record = list == leaf_list ? facts.peers.leafs[index].connection
                                   : list == closed_list
                                       ? facts.closed.records()[index - first_closed_index(facts)]
                                       : remote_list(facts, list)[index];
  return ListedConnection{nullptr, &record, record.number};
}

std::int64_t downwards(std::uint64_t count) { return -static_cast<std::int64_t>(count); }

ConnectionKey key_of(const ConnectionRecord& record, ConnectionOrder order, WallTime now) {
  const bool is_closed = record.stop.nanoseconds != 0;
  switch (order) {
    case ConnectionOrder::cid:
      return {};
    case ConnectionOrder::start:
      return {record.start.nanoseconds, {}};
    case ConnectionOrder::subs:
      return {downwards(record.subscriptions), {}};
    case ConnectionOrder::pending:
      return {downwards(record.pending_bytes), {}};
    case ConnectionOrder::msgs_to:
      return {downwards(record.traffic.out_messages), {}};
    case ConnectionOrder::msgs_from:
      return {downwards(record.traffic.in_messages), {}};
    case ConnectionOrder::bytes_to:
      return {downwards(record.traffic.out_bytes), {}};
    case ConnectionOrder::bytes_from:
      return {downwards(record.traffic.in_bytes), {}};
    case ConnectionOrder::last:
      return {-record.last_activity.nanoseconds, {}};
    case ConnectionOrder::idle:
      return {record.last_activity.nanoseconds, {}};
    case ConnectionOrder::uptime:
      return {((is_closed ? record.stop : now) - record.start).nanoseconds, {}};
    case ConnectionOrder::stop:
      return {-record.stop.nanoseconds, {}};
    case ConnectionOrder::reason:
      return {0, close_reason_text(record.reason)};
    case ConnectionOrder::rtt:
      return {-record.round_trip.nanoseconds, {}};
  }
  return {};
}

}  // namespace

std::optional<ConnectionOrder> parse_connection_order(std::string_view text) {
  for (const auto& [name, order] : order_names) {
    if (name == text) {
      return order;
    }
  }
  return std::nullopt;
}

std::optional<ListedConnection> find_connection(const MonitorFacts& facts,
                                                const ConnectionPlace& place) {
  const std::optional<ListedConnection> found = connection_at(facts, place.list, place.index);
  return found.has_value() && found->number == place.number ? found : std::nullopt;
}

std::optional<ConnectionPlace> ConnectionScan::next(const MonitorFacts& facts) {
  for (; list_ < first_remote_list + 2 * facts.others.size(); ++list_, index_ = 0) {
    if (!(is_closed_list(list_) ? lists_closed_ : lists_open_)) {
      continue;
    }
    const std::uint64_t end = list_ == client_list   ? facts.sessions.size()
                              : list_ == leaf_list   ? facts.peers.leafs.size()
                              : list_ == closed_list ? closed_end_
                                                     : remote_list(facts, list_).size();
    index_ = std::max(index_, list_ == closed_list ? first_closed_index(facts) : 0);
    for (; index_ < end; ++index_) {
      if (const std::optional<ListedConnection> found = connection_at(facts, list_, index_)) {
        return ConnectionPlace{list_, index_++, found->number};
      }
    }
  }
  return std::nullopt;
}

ConnectionKey connection_key(const ListedConnection& connection, ConnectionOrder order,
                             WallTime now) {
  if (order == ConnectionOrder::cid) {
    return {};
  }
  return connection.record != nullptr ? key_of(*connection.record, order, now)
                                      : key_of(connection.session->record(), order, now);
}

void SortedConnections::add(const ConnectionKey& key, const ConnectionPlace& place) {
  entries_.insert(Entry{key.number, key.text, place.number.value, place.list, place.index});
  if (entries_.size() > size_max_) {
    entries_.erase(std::prev(entries_.end()));
  }
}

ConnectionPlace SortedConnections::first() const {
  const auto& [key, text, number, list, index] = *entries_.begin();
  return {list, index, ClientNumber{number}};
}

SubscriptionWalk::SubscriptionWalk(const ListedConnection& connection) {
  if (connection.session != nullptr) {
    const OwnedSubscriptions& owned = connection.session->owned_subscriptions();
    owned.set_bookmark(owned.first());
  }
}

std::optional<SubscriptionRecord> SubscriptionWalk::next(const ListedConnection& connection) {
  if (connection.record != nullptr) {
    const std::vector<SubscriptionRecord>& all = connection.record->subscription_records;
    return index_ < all.size() ? std::optional(all[index_++]) : std::nullopt;
  }
  const OwnedSubscriptions& owned = connection.session->owned_subscriptions();
  const Subscription* const subscription = owned.bookmark();
  if (subscription == nullptr) {
    return std::nullopt;
  }
  owned.set_bookmark(subscription->owner_next);
  return record_of(*subscription);
}

}  // namespace rubus

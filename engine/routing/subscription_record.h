// record_subscriptions(): the wishes of one owner as values, for documents and closed connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/routing/subscription.h"
#include "engine/seam/shard_snapshot.h"

namespace rubus {

SubscriptionRecord record_of(const Subscription& subscription);
// Copies the list that begins at `first`, in the order of SUB.
std::vector<SubscriptionRecord> record_subscriptions(const Subscription* first);
// As far as there is room; with `test` only those that want this subject.
std::vector<SubscriptionRecord> record_subscriptions(const Subscription* first,
                                                     std::string_view test, SubscriptionRoom& room);

// What is kept of closed connections, in all: some 100,000 subscriptions of the usual length.
constexpr std::size_t closed_subscriptions_bytes_max = std::size_t{16} << 20U;

// The records of closed connections take at most this fraction of the memory budget.
constexpr std::uint64_t closed_clients_divisor = 32;

// The same for a connection that ends: none if they are more than may be kept.
std::vector<SubscriptionRecord> record_last_subscriptions(const Subscription* first);

std::size_t bytes_of(const std::vector<SubscriptionRecord>& records);

}  // namespace rubus

// ClosedClients: the last connections that ended, for /connz?state=closed. A bounded ring.
//
// The subscriptions a connection had are kept with it, but only closed_subscriptions_bytes_max of
// them in all: past that the oldest records lose their lists, never their counts. (nats-server
// keeps them all; ten thousand connections of ten thousand subscriptions each would fill any
// memory.)
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/seam/shard_snapshot.h"

namespace rubus {

class ClosedClients {
 public:
  void add(ConnectionRecord record, std::size_t kept_max,
           std::uint64_t bytes_max = ~std::uint64_t{0});
  // Gives a record the list that was copied after its close, unless it has been passed over.
  void set_list(ClientNumber client, std::vector<SubscriptionRecord> list, std::uint64_t bytes_max);
  std::uint64_t bytes() const { return record_bytes_ + bytes_kept_; }
  const std::deque<ConnectionRecord>& records() const { return records_; }
  std::uint64_t total() const { return total_; }

 private:
  void strip_oldest(std::uint64_t bytes_max);
  void strip(ConnectionRecord& record);

  std::deque<ConnectionRecord> records_;
  std::uint64_t total_ = 0;
  std::size_t bytes_kept_ = 0;
  std::uint64_t record_bytes_ = 0;  // without their subscriptions
  std::size_t stripped_ = 0;        // so many records at the front have no list any more
};

}  // namespace rubus

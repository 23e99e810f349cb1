// LiveDelivery: what a connection does with the messages that a fan-out offers it.
//
// Overlapping filters yield one copy, with the highest QoS and every subscription identifier. A
// connection with several filters therefore collects the offers and sends when the fan-out ends.
// Wildcards match only what was published: no stream deliveries, and no replies to others (ADR 88).
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/delivery.h"
#include "engine/mqtt/filter_set.h"

namespace rubus::mqtt {

class LiveDelivery {
 public:
  LiveDelivery(Session& session, Delivery& delivery) : session_(session), delivery_(delivery) {}

  // False if the subscription does not take the message, or only watches a request go by.
  bool offer(Subscription& subscription, const PublishCommand& publish, bool is_own);
  void finish();

 private:
  // An import's renamed message is gone before the fan-out ends, so this owns what it refers to.
  struct Collected {
    PublishCommand publish;
    std::string subject;
    std::string reply;
    Slice source;
    FilterOptions options;
    std::vector<std::uint32_t> identifiers;
  };

  bool is_for_others(const Filter& filter, const PublishCommand& publish) const;
  void collect(const FilterOptions& options, const PublishCommand& publish);
  bool send(const PublishCommand& publish, const FilterOptions& options,
            std::span<const std::uint32_t> identifiers);

  Session& session_;
  Delivery& delivery_;
  std::unique_ptr<Collected> collected_;  // kept for its buffers
  bool is_collecting_ = false;
};

}  // namespace rubus::mqtt

#include "engine/connections/connections.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

void Connections::ensure_free(std::size_t slot) const {
  ensure((slot >= clients_.size() || clients_[slot] == nullptr) &&
             (slot >= peers_.size() || peers_[slot].index() == 0),
         "a slot is used by one connection at a time");
}

void Connections::add(OwnedClient session) {
  const std::size_t slot = session->id().slot;
  ensure_free(slot);
  if (slot >= clients_.size()) {
    clients_.resize(slot + 1);
  }
  clients_[slot] = std::move(session);
  ++open_;
  ++clients_open_;
}

std::shared_ptr<void> Connections::remove(ConnectionId connection) {
  if (find_client(connection) != nullptr) {
    --open_;
    --clients_open_;
    return std::move(clients_[connection.slot]);
  }
  if (!with_peer(connection, [](const auto& /*peer*/) {})) {
    return nullptr;
  }
  Seat& seat = peers_[connection.slot];
  open_ -= std::holds_alternative<std::unique_ptr<SiblingSession>>(seat) ? 0 : 1;
  return std::make_shared<Seat>(std::exchange(seat, {}));
}

ClientConnection* Connections::find_client(std::uint64_t number) const {
  const auto found = std::find_if(clients_.begin(), clients_.end(), [number](const auto& each) {
    return each != nullptr && !each->is_closing() && each->number().value == number;
  });
  return found == clients_.end() ? nullptr : found->get();
}

LeafSession* Connections::find_leaf(std::uint64_t number) const {
  for (const Seat& seat : peers_) {
    if (const auto* leaf = std::get_if<std::unique_ptr<LeafSession>>(&seat);
        leaf != nullptr && (*leaf)->is_joined() && (*leaf)->number().value == number) {
      return leaf->get();
    }
  }
  return nullptr;
}

std::vector<LeafRecord> Connections::leaf_records(SubscriptionRoom* room) const {
  std::vector<LeafRecord> records;
  for (const Seat& seat : peers_) {
    if (const auto* leaf = std::get_if<std::unique_ptr<LeafSession>>(&seat);
        leaf != nullptr && (*leaf)->is_joined()) {
      records.push_back((*leaf)->record(room));
    }
  }
  return records;
}

}  // namespace rubus

// Connections: every connection of a shard by its slot, whatever is spoken on it.
//
// Owns the sessions of clients and peers and finds them by id; a late event for a slot that was
// given away finds nobody. Decides nothing. Clients have a table of their own, because they are
// looked for with each input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <type_traits>
#include <variant>
#include <vector>

#include "engine/base/ids.h"
#include "engine/peer/leaf_session.h"
#include "engine/peer/peer_records.h"
#include "engine/peer/route_session.h"
#include "engine/peer/sibling_session.h"
#include "engine/session/client_connection.h"

namespace rubus {

using SessionSlots = std::span<const OwnedClient>;

class Connections {
 public:
  // Null: the slot is another's, or a peer's.
  ClientConnection* find_client(ConnectionId connection) const {
    const std::size_t slot = connection.slot;
    return slot < clients_.size() && clients_[slot] != nullptr && clients_[slot]->id() == connection
               ? clients_[slot].get()
               : nullptr;
  }
  // A leaf connection that joined; null: none has this number.
  LeafSession* find_leaf(std::uint64_t number) const;
  // Of clients that are not closing; null: none has this number.
  ClientConnection* find_client(std::uint64_t number) const;

  // Calls `use` with the session of a peer's connection; false if there is none.
  template <class Use>
  bool with_peer(ConnectionId connection, const Use& use) const {
    return connection.slot < peers_.size() && std::visit(
                                                  [connection, &use](const auto& seat) {
                                                    if constexpr (is_taken<decltype(seat)>) {
                                                      if (seat->id() == connection) {
                                                        use(*seat);
                                                        return true;
                                                      }
                                                    }
                                                    return false;
                                                  },
                                                  peers_[connection.slot]);
  }
  // `client` or `peer` with the session; nobody if the connection has gone.
  template <class UseClient, class UsePeer>
  void with(ConnectionId connection, const UseClient& client, const UsePeer& peer) const {
    if (ClientConnection* const found = find_client(connection); found != nullptr) [[likely]] {
      client(*found);
    } else {
      with_peer(connection, peer);
    }
  }
  template <class Use>
  void for_each_client(const Use& use) const {
    for (const OwnedClient& session : clients_) {
      if (session != nullptr) {
        use(*session);
      }
    }
  }
  template <class Use>
  void for_each_peer(const Use& use) const {
    for (const Seat& each : peers_) {
      std::visit(
          [&use](const auto& seat) {
            if constexpr (is_taken<decltype(seat)>) {
              use(*seat);
            }
          },
          each);
    }
  }

  // A slot is used by one connection at a time.
  void add(OwnedClient session);
  template <class Session>
  void add(std::unique_ptr<Session> session) {
    const std::size_t slot = session->id().slot;
    ensure_free(slot);
    if (slot >= peers_.size()) {
      peers_.resize(slot + 1);
    }
    open_ += std::is_same_v<Session, SiblingSession> ? 0 : 1;
    peers_[slot] = std::move(session);
  }
  // Returns the session, if there was one.
  std::shared_ptr<void> remove(ConnectionId connection);

  // Sockets not yet reported closed, but for siblings; and the clients among them.
  std::size_t open() const { return open_; }
  std::size_t clients_open() const { return clients_open_; }
  // By slot; null where there is none.
  SessionSlots clients() const { return clients_; }
  // What the documents show of leaf nodes; `room` null: without subscriptions.
  std::vector<LeafRecord> leaf_records(SubscriptionRoom* room) const;

 private:
  // The alternatives offer the same functions.
  using Seat = std::variant<std::monostate, std::unique_ptr<RouteSession>,
                            std::unique_ptr<LeafSession>, std::unique_ptr<SiblingSession>>;
  template <class SeatReference>
  static constexpr bool is_taken = !std::is_same_v<std::decay_t<SeatReference>, std::monostate>;

  void ensure_free(std::size_t slot) const;

  std::vector<OwnedClient> clients_;
  std::vector<Seat> peers_;
  std::size_t open_ = 0;
  std::size_t clients_open_ = 0;
};

}  // namespace rubus

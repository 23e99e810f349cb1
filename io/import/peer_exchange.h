// PeerExchange: the stream RUBUS_IMPORT, in which the importers of one cluster publish their
// inventories and record finished streams. It outlives them, so each can restart at any time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "io/import/import_client.h"
#include "io/import/inventory.h"

namespace rubus::io {

inline constexpr char import_stream_name[] = "RUBUS_IMPORT";

class PeerExchange {
 public:
  // Creates the stream if needed.
  PeerExchange(ImportClient& client, std::uint64_t peers, std::uint64_t replicas);

  // The fingerprint of the store that `peer` has announced.
  std::optional<std::string> announced_store(const std::string& peer);
  void announce(const std::string& peer, const std::string& store, const Inventory& inventory);
  // Waits for all peers.
  std::map<std::string, Inventory> inventories();

  bool is_imported(const std::string& stream) { return get("imported." + stream).has_value(); }
  void mark_imported(const std::string& stream) { put("imported." + stream, {}); }

 private:
  void put(const std::string& key, std::string_view value);
  std::optional<std::string> get(const std::string& key);
  Inventory inventory_of(const std::string& peer);

  ImportClient& client_;
  const std::uint64_t peers_;
};

}  // namespace rubus::io

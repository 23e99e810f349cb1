#include "io/import/peer_exchange.h"

#include <utility>

#include "engine/stream/api_error.h"
#include "io/client/json_view.h"
#include "io/import/import_error.h"

namespace rubus::io {

namespace {

std::string key_subject(const std::string& key) { return "$RUBUS.IMPORT." + key; }

std::string exchange_api(const std::string& operation) {
  return "$JS.API.STREAM." + operation + "." + import_stream_name;
}

// An empty part ends an inventory.
std::string part_key(const std::string& peer, std::size_t offset) {
  return "inventory." + peer + "." + std::to_string(offset);
}

}  // namespace

PeerExchange::PeerExchange(ImportClient& client, std::uint64_t peers, std::uint64_t replicas)
    : client_(client), peers_(peers) {
  boost::json::object config = {
      {"name", import_stream_name},
      {"description", "Progress of rubus import. Delete it when no importer will run again."},
      {"subjects", boost::json::array(1, boost::json::value(key_subject(">")))},
      {"max_msgs_per_subject", 1},
      {"num_replicas", replicas}};
  client_.retry([&] {
    if (client_.request(exchange_api("INFO"), {}, api_errors::stream_not_found.error_code).error ==
        0) {
      return;
    }
    // Reserves space only if the account demands it: the imported streams may need all there is.
    constexpr int max_bytes_required = 10113;
    if (client_.request(exchange_api("CREATE"), serialize(config), max_bytes_required).error != 0) {
      config["max_bytes"] = 16 << 20;
      config["discard"] = "new";
      client_.request(exchange_api("CREATE"), serialize(config));
    }
  });
}

void PeerExchange::put(const std::string& key, std::string_view value) {
  client_.retry([&] { client_.request(key_subject(key), value); });
}

std::optional<std::string> PeerExchange::get(const std::string& key) {
  constexpr int no_message_found = 10037;
  const std::string query = serialize(boost::json::object{{"last_by_subj", key_subject(key)}});
  StreamAnswer answer;
  client_.retry(
      [&] { answer = client_.request(exchange_api("MSG.GET"), query, no_message_found); });
  if (answer.error != 0) {
    return std::nullopt;
  }
  return stored_message(object_of(answer.value, "message")).body;
}

std::optional<std::string> PeerExchange::announced_store(const std::string& peer) {
  return get("peer." + peer);
}

void PeerExchange::announce(const std::string& peer, const std::string& store,
                            const Inventory& inventory) {
  const std::string bytes = encode_inventory(inventory);
  const std::size_t size = client_.chunk_size();
  for (std::size_t offset = 0; offset < bytes.size(); offset += size) {
    put(part_key(peer, offset), std::string_view(bytes).substr(offset, size));
  }
  put(part_key(peer, bytes.size()), {});
  put("peer." + peer, store);
}

Inventory PeerExchange::inventory_of(const std::string& peer) {
  std::string bytes;
  std::size_t offset = 0;
  do {
    offset = bytes.size();
    bytes.append(get(part_key(peer, offset)).value_or(""));
  } while (bytes.size() > offset);
  std::optional<Inventory> inventory = decode_inventory(bytes);
  if (!inventory.has_value()) {
    throw ImportError("the inventory of " + peer + " is unreadable; delete the stream " +
                      import_stream_name + " and run all importers again");
  }
  return std::move(*inventory);
}

std::map<std::string, Inventory> PeerExchange::inventories() {
  const std::string query =
      serialize(boost::json::object{{"subjects_filter", key_subject("peer.*")}});
  boost::json::object subjects;
  client_.retry([&] {
    const StreamAnswer info = client_.request(exchange_api("INFO"), query);
    subjects = object_of(object_of(info.value, "state"), "subjects");
    if (subjects.size() < peers_) {
      throw TransientImportError(std::to_string(subjects.size()) + " of " + std::to_string(peers_) +
                                 " importers have read their stores");
    }
  });
  if (subjects.size() > peers_) {
    throw ImportError(std::to_string(subjects.size()) + " importers are registered in the stream " +
                      import_stream_name + ", more than --peers; each must keep its --name");
  }
  std::map<std::string, Inventory> by_peer;
  for (const auto& subject : subjects) {
    const std::string peer(subject.key().substr(subject.key().rfind('.') + 1));
    by_peer[peer] = inventory_of(peer);
  }
  return by_peer;
}

}  // namespace rubus::io

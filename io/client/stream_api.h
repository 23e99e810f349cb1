// StreamApi: requests to JetStream's API, their errors in words.
#pragma once

#include <boost/json.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "io/client/server_connection.h"

namespace rubus::io {

struct StreamAnswer {
  std::string problem;      // empty: none
  bool is_missing = false;  // the problem is that there is no such thing, or nobody answers
  int error = 0;            // JetStream's own number of the problem, if it told one
  std::string text;         // JSON, as it came
  boost::json::object value;
};

class StreamApi {
 public:
  explicit StreamApi(ServerConnection& server) : server_(server) {}

  // `endpoint`: "STREAM.INFO.ORDERS".
  StreamAnswer ask(std::string_view endpoint, std::string_view body);
  // What came of a question that was published by itself; nothing: no answer in time.
  StreamAnswer read(std::optional<ClientMessage> message) const;
  // All pages of a list, each element of the array `key`; `problem` of the last answer.
  StreamAnswer list(std::string_view endpoint, std::string_view key,
                    const std::function<void(const boost::json::object&)>& visit);

 private:
  ServerConnection& server_;
};

// As JetStream tells one that it keeps: bytes in base64.
ClientMessage stored_message(const boost::json::object& message);

// Replicated durability needs three or five replicas, so any other number gets fsync.
void set_replicas(boost::json::object& config, std::uint64_t replicas);

// Usable as a part of the API's subjects: not empty, without dots, blanks and wildcards.
bool is_asset_name(std::string_view name);

}  // namespace rubus::io

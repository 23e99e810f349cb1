// Requester: a client that sends one request at a time and repeats it, through another node after a
// timeout, until its handler accepts a response.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "sim/world/load_connection.h"

namespace rubus::sim {

class Requester {
 public:
  struct Request {
    std::string subject;
    std::string payload;  // also the message id, unless the subject belongs to the API
    std::function<bool(const Frame&)> accept;
  };

  // Connects to the `count` nodes from `first` on.
  Requester(Stage& stage, Nodes& nodes, const std::string& name, std::size_t first,
            std::size_t count)
      : stage_(stage),
        nodes_(nodes),
        inbox_("_INBOX." + name + "."),
        first_(first),
        count_(count),
        turn_(name.size()) {}

  void add(Request request) { requests_.push_back(std::move(request)); }
  bool is_idle() const { return requests_.empty(); }
  std::string describe() const;
  void poll();
  void close();

 private:
  void on_response(const Frame& frame);

  Stage& stage_;
  Nodes& nodes_;
  const std::string inbox_;
  const std::size_t first_;
  const std::size_t count_;
  std::size_t turn_;
  std::optional<LoadConnection> connection_;
  std::deque<Request> requests_;
  std::uint64_t sent_ = 0;
  std::string reply_;  // empty: no response is awaited
  std::string last_response_;
  Instant send_at_;
};

}  // namespace rubus::sim

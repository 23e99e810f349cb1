// LoadConnection: a minimal client connection for workloads. It keeps no history, so it can carry
// millions of messages, and it never reconnects. It uses the link of the scenario's first client.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "sim/client/server_frames.h"
#include "sim/world/node.h"
#include "sim/world/stage.h"

namespace rubus::sim {

Wire& connect_workload(Stage& stage, Node& node, ConnectionKind kind);

class LoadConnection {
 public:
  // Subscribes to `subject`, or to two with a comma between. `name` identifies it in violations.
  // A `user` logs in with its name as the password.
  LoadConnection(Stage& stage, Node& node, std::string name, std::string_view subject,
                 const std::string& user = {});

  // `queue` may be empty. The subscription leaves with the next flush().
  void subscribe(std::string_view subject, std::string_view queue);
  // Buffers a message until the next flush(). `reply` may be empty.
  void publish(std::string_view subject, std::string_view reply, std::string_view payload);
  void publish_with_id(std::string_view subject, std::string_view reply, std::string_view id,
                       std::string_view payload);
  // `lines` each end with CRLF.
  void publish_with_headers(std::string_view subject, std::string_view reply,
                            std::string_view lines, std::string_view payload);
  // From now on, an error or a disconnect is no violation.
  void allow_disconnect() { may_disconnect_ = true; }
  bool is_open() const { return wire_.ends[0].has_socket; }
  bool has_input() const {
    return is_open() && (wire_.to(0).has_arrived() || wire_.to(0).is_at_end());
  }
  // Whether the socket would accept more than is buffered.
  bool has_capacity() const { return unsent_.size() < wire_.from(0).space(); }
  void flush();
  // Reads all that has arrived. An error or a disconnect is a violation.
  void read(const std::function<void(const Frame&)>& on_message);
  // Whether the server has read every byte.
  bool is_drained() const;
  void close();
  void fail(const std::string& what);

  const Wire& wire() const { return wire_; }

 private:
  Stage& stage_;
  Wire& wire_;
  std::string name_;
  std::string unsent_;
  ServerFrames frames_;
  std::uint64_t last_sid_ = 2;
  bool may_disconnect_ = false;
};

}  // namespace rubus::sim

// The persistent sessions of a SessionTable, as a backup stores them (ADR 93): their subscriptions
// and queues, without connections, wills or their clients' unfinished publishes.
#pragma once

#include <functional>

#include "engine/mqtt_state/session_table.h"

namespace rubus::mqtt_state {

// Empty if the table has no persistent session. With `keeps_exchanges`, a session that receives at
// QoS 2 keeps its packet ids and the stages of its deliveries. Release 0.2.0 cannot load that.
std::string save_sessions(const SessionTable& table, bool keeps_exchanges);

// Adds saved sessions to a table, piece by piece. The input is untrusted and must outlive this.
class SessionLoader {
 public:
  using HasMessage = std::function<bool(std::uint64_t sequence)>;

  // The expiry interval of every session starts at `now_milliseconds`.
  SessionLoader(std::string_view saved, std::uint64_t now_milliseconds)
      : decoder_(saved), now_milliseconds_(now_milliseconds) {}

  // Returns the changes that it has applied. No queue item refers to a missing message.
  std::string load_piece(SessionTable& table, const HasMessage& has_message);
  bool is_complete() const { return is_complete_; }
  bool has_failed() const { return has_failed_; }

 private:
  bool load_record(SessionTable& table, const HasMessage& has_message, std::string& changes);

  Decoder decoder_;
  const std::uint64_t now_milliseconds_;
  SessionNumber session_ = 0;   // that the next records belong to
  bool has_exchanges_ = false;  // that session
  std::uint64_t records_ = 0;
  bool is_complete_ = false;
  bool has_failed_ = false;
};

}  // namespace rubus::mqtt_state

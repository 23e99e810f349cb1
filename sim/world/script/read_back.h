// ReadBack: reads every acknowledged message of one stream at the end of a script.
//
// A consumer scans the stream, which costs few disk reads. Each message that the scan did not
// confirm is then requested by its sequence, and only that response can prove a loss. A request is
// repeated after an error, a reconnect or a growing silence, so a slow disk is not overloaded.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/scenario/script.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {

std::string script_payload(const ScriptLoad& load, std::uint64_t message);

class ReadBack {
 public:
  struct Ack {
    std::uint64_t message = 0;
    std::uint64_t sequence = 0;
    std::int64_t at = 0;
    bool is_confirmed = false;
  };
  struct Outcome {
    std::uint64_t confirmed = 0;
    std::uint64_t lost = 0;  // missing, or replaced by another message
    std::int64_t first_lost_at = 0;
    std::string last_error = "no response";
  };

  // The scan is abandoned after `scan_patience` without a delivery.
  ReadBack(const Stage& stage, const ScriptLoad& load, std::vector<Ack> acks,
           Duration scan_patience);

  // Sends the requests that are due. The connection must be subscribed to "_INBOX.STREAM.>".
  void poll(LoadConnection& connection);
  void on_response(const Frame& frame);

  bool is_done() const { return outcome_.confirmed + outcome_.lost == acks_.size(); }
  const Outcome& outcome() const { return outcome_; }

 private:
  enum class Phase : std::uint8_t { creating, scanning, getting };

  void enter(Phase phase);
  void note_progress();
  std::string inbox() const;
  void send(LoadConnection& connection, std::size_t request);
  void on_delivery(const Frame& frame);
  bool on_stored_message(const Ack& ack, const Frame& frame);

  const Stage& stage_;
  const ScriptLoad& load_;
  const Duration scan_patience_;
  std::vector<Ack> acks_;  // by sequence
  Phase phase_ = Phase::creating;
  // When to send each open request; never while its response is awaited. A get has the index of
  // its ack.
  std::map<std::size_t, Instant> requests_;
  std::size_t next_get_ = 0;
  std::int64_t pull_left_ = 0;
  WireNumber wire_ = 0;
  Instant progress_at_;
  Instant repeat_at_;
  Outcome outcome_;
};

}  // namespace rubus::sim

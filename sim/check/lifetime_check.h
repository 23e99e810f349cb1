// LifetimeCheck: what must expire does, and nothing else changes (scenario/lifetime_swarm.h).
//
// It measures in the world's own time, so wrong wall clocks do not mislead it:
// - a stream with max_age is empty soon after its last publish;
// - no message expires early while one process leads its stream;
// - a message id is neither a duplicate nor the cause of a refusal after the window;
// - a restart of a standalone server does not change the number of messages;
// - a steady trickle costs each disk about one flush per message;
// - the feature level rises exactly when no node runs the old release, which stops from then on.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/check/check.h"
#include "sim/scenario/scenario.h"

namespace rubus::sim {

class LifetimeCheck : public Check {
 public:
  explicit LifetimeCheck(const Scenario& scenario)
      : knobs_(scenario.knobs), nodes_(scenario.nodes.size()) {}

  void on_node_started(std::uint32_t node, const Address& for_clients) override;
  void on_step(std::uint32_t node, const ShardStep& step) override;
  void on_said(const Wire& wire, const ClientOperation& what, Instant now) override;
  void on_read(const Wire& wire, const Frame& frame, Instant now) override;
  void judge(Instant now) override;

 private:
  struct NodeState {
    std::uint32_t starts = 0;
    bool is_old = false;
    bool has_stopped = false;
    std::optional<Instant> started;
    std::int64_t clock_offset = 0;
    std::uint64_t flushes = 0;  // during the trickle
  };
  struct StreamState {
    Duration max_age;
    Duration window;
    Instant published;                   // the last attempt
    Instant stored;                      // the last acknowledgement
    std::map<std::string, Instant> ids;  // when each was last acknowledged as new
    std::vector<Instant> sent;           // the publishes that were acknowledged as new
    std::optional<std::int64_t> messages;
    std::uint64_t counted_at = 0;  // `changes_` when `messages` was asked for

    std::map<std::string, Instant> ids_sent;  // when the publishes of `ids` were sent
  };
  struct Request {
    std::string stream;
    std::string id;
    bool is_info = false;
    Instant at;
    std::uint64_t changes = 0;
  };

  bool has_old_node() const;
  // Whether `length` and some slack passed undisturbed between `since` and the request.
  bool is_overdue(const Request& request, Instant since, Duration length) const;
  void read_log(NodeState& node, const std::string& line, Instant now);
  void check_info(const Request& request, const Frame& frame, Instant now);
  void check_publish(const Request& request, const Frame& frame, Instant now);
  void check_trickle(Duration gap);

  Knobs knobs_;
  std::vector<NodeState> nodes_;
  std::map<std::string, StreamState> streams_;
  std::map<std::string, Request> requests_;  // by inbox
  std::uint64_t changes_ = 0;                // operations that may have changed a stream
  std::uint64_t trickle_ = 0;                // consecutive publishes at a sensor's pace
  Instant disturbed_;                        // the last start, election or clock jump
  Instant led_since_;                        // the last start, election or new feature level
  bool is_level_raised_ = false;
};

}  // namespace rubus::sim

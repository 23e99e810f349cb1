// Broadcast: sends live copies to all gateways in the order in which they commit (ADR 86).
//
// Invariant: before a publisher is acknowledged, every gateway that needs its message has received
// it, or the log marks that gateway as lagging. A lagging gateway is told on its next channel.
// The live copies of a batch that is logged stay in the log until then, for the next leader.
#pragma once

#include "engine/jetstream/mqtt/coordinator/channel.h"

namespace rubus::mqtt_state {

class Broadcast {
 public:
  struct Copy {
    LiveMessage live;
    bool is_for_all = false;
    std::string unstored_subject;  // empty, or for an Unstored notice
  };

  Broadcast(StateLog& log, Bus& bus, const Channels& channels);

  // `is_for_all`: also for the gateways that have asked for less; see Listen.
  bool has_audience(bool is_for_all) const;
  void add(Copy copy) { added_.push_back(std::move(copy)); }
  // Emits what was added as one round. Call before the entry ends.
  void flush();
  Watermark watermark() const { return {position_, log_.host.stream().messages().end()}; }
  // What outcomes for this channel must wait for; 0: nothing.
  std::uint64_t round_to_await(const Channel& channel) const;
  bool may_send(const Channel& channel) const;
  void send_ready(Channel& channel) const {
    while (may_send(channel)) {
      channel.send_next();
    }
  }

  void on_opened(Channel& channel);
  void on_closed(const Channel& channel);
  // At the start of a term nothing may be published until the gateways have found this server.
  bool awaits_gateways() const { return is_starting_; }
  // Marks and clears lagging gateways, and drops settled messages from the log. Ends the entry.
  void run();
  Instant wake_at() const;

 private:
  struct LoggedRound {
    std::uint64_t round = 0;
    std::uint64_t position = 0;  // of its last message
  };

  // The last round that all gateways but this one have received, or are excused from.
  std::uint64_t settled_round(const Channel* except) const;
  bool has_missed(GatewayId gateway) const;
  void end_start();
  void mark(GatewayId gateway, bool is_lagging);

  StateLog& log_;
  Bus& bus_;
  const Channels& channels_;
  std::vector<Copy> added_;
  std::uint64_t round_ = 1;  // the first one has what earlier leaders logged
  std::uint64_t position_ = 0;
  SlimDeque<LoggedRound> logged_;
  Barrier marks_;  // of the last gateway that was marked as lagging
  bool has_new_marks_ = false;
  bool is_starting_;
  Instant start_deadline_;
};

}  // namespace rubus::mqtt_state

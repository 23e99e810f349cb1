// StartupGate: holds the publishes of a single server's clients until its streams listen again.
//
// Client libraries reconnect at once and send what they have buffered. Which subjects belong to
// streams is unknown until the store has been read, so all publishes wait, at `startup_gate`.
// A member of a larger cluster holds only JetStream requests, until it follows a meta leader.
// Shard 0 opens the gate and tells the other shards, behind its streams' interest. See ADR 81.
#pragma once

#include <cstdint>
#include <string>

#include "engine/base/sorted.h"
#include "engine/connections/connections.h"
#include "engine/jetstream/jetstream.h"
#include "engine/resolver/account_directory.h"
#include "engine/step_context.h"

namespace rubus {

class StartupGate {
 public:
  StartupGate(StepContext& step, JetStream& jetstream, Connections& connections,
              AccountDirectory& directory)
      : step_(step), jetstream_(jetstream), connections_(connections), directory_(directory) {}

  // In the first step.
  void begin();
  void end_round();
  Instant wake_at() const { return next_pass_at_ > step_.now ? next_pass_at_ : Instant::never(); }
  // For a shard whose link opens after the gate did.
  void on_sibling_opened() { tell_siblings(); }

 private:
  bool are_streams_starting() const;
  // False once the accounts of the streams are resolved, or cannot be.
  bool is_being_resolved(const std::string& account) const;
  bool continue_lookups();
  void tell_siblings();

  StepContext& step_;
  JetStream& jetstream_;
  Connections& connections_;
  AccountDirectory& directory_;
  SortedSet<std::string> awaited_;  // the open lookups of this pass
  std::size_t missing_ = SIZE_MAX;  // unresolved accounts before this pass
  bool was_idle_ = false;           // the pass before this one resolved no account
  Instant next_pass_at_;
  enum class State : std::uint8_t { unused, closed, open } state_ = State::unused;  // on shard 0
};

}  // namespace rubus

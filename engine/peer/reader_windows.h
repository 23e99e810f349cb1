// ReaderWindows: paces the server's own output to readers behind a link. See ADR 100.
//
// The sender counts what it sends to each subscription of the peer, and asks at intervals whether
// the readers there keep up. The peer answers at once and keeps no state. A consumer or a batched
// get waits while a window is unconfirmed, and its polling repeats the question. The peer counts
// what it passes on in the same way, so the pace holds over any number of links.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/routing/crossing_rules.h"
#include "engine/step_context.h"
#include "engine/wire/publish_command.h"
#include "engine/wire/wire.h"

namespace rubus {

class ReaderWindows {
 public:
  // The sender's name for a subscription of the peer. The answer repeats it.
  struct Address {
    std::string_view subject;
    std::string_view queue;
    OriginNumber origin = 0;
  };

  ReaderWindows(StepContext& step, Wire& wire, const LinkRole& role)
      : step_(step), wire_(wire), role_(role) {}

  void count(Subscription& remote, std::size_t bytes);
  bool is_full(Subscription& remote);
  void on_answer(Subscription& remote, const PublishCommand& message);

  static bool is_control(const PublishCommand& message);
  static bool is_probe(const PublishCommand& message);
  static std::optional<Address> address_in(const PublishCommand& message);
  void answer(std::string_view account, const PublishCommand& question, bool is_keeping_up);

 private:
  std::uint32_t window_bytes() const;
  void probe(Subscription& remote);

  StepContext& step_;
  Wire& wire_;
  const LinkRole& role_;
  Instant next_retry_;  // after a refusal, so that questions do not chase their answers
};

}  // namespace rubus

// PublishWindows: credit-based flow control for messages that a route carries to a stream leader.
//
// After each 128 KiB for a stream's subject the sender puts a probe on the route. The leader
// returns it as credit once the stream has admitted the messages before it. With a full window of
// probes unanswered the sender pauses the publishers, so the route itself never backs up. Probes
// and credits are route messages on reserved subjects, and no subscriber receives them. ADR 28.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/accounts/account.h"
#include "engine/base/sorted.h"
#include "engine/wire/flow_control.h"
#include "engine/wire/publish_command.h"
#include "engine/wire/wire.h"

namespace rubus {

class PublishWindows {
 public:
  PublishWindows(StepContext& step, Wire& wire, const std::string& remote_id)
      : step_(step), wire_(wire), remote_id_(remote_id) {}

  // Counts a message for a subscription of the peer. Returns the gate at which its publisher waits.
  std::optional<GateId> count(Subscription& remote, const PublishCommand& publish) {
    const std::uint64_t units =
        remote.forwarded_units + 1U +
        (publish.total_size + publish.subject.size() + publish.reply.size()) / unit_bytes;
    if (units < probe_units) [[likely]] {
      remote.forwarded_units = static_cast<std::uint16_t>(units);
      return std::nullopt;
    }
    return probe(remote, units);
  }
  void forget(const Subscription& remote);

  static bool is_control(std::string_view subject) { return subject.starts_with("$NRG.FLOW."); }
  void on_control(const Account& account, const PublishCommand& message);

 private:
  // A message counts as one unit more than its size: small ones cost CPU time, not bytes.
  static constexpr std::uint64_t unit_bytes = 256;
  static constexpr std::uint64_t probe_units = 512;
  static constexpr std::uint64_t window_units = 8 * probe_units;

  struct Window {
    GateId gate = 0;
    bool is_stream = false;
    Instant check_at;  // when is_stream is looked up again
    std::uint64_t unanswered_units = 0;
    // Added to the subscription's count while the window is full, so that every message gets here.
    std::uint64_t padding_units = 0;
  };

  std::optional<GateId> probe(Subscription& remote, std::uint64_t units);

  StepContext& step_;
  Wire& wire_;
  const std::string& remote_id_;
  SortedMap<std::string, Window> windows_;  // by "account subject"
};

}  // namespace rubus

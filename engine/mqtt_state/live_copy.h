// The live copy of a message that has passed the coordinator.
//
// Its last header, Nmqtt-Stored, tells the receivers that get the message by another path to skip
// this copy. The value is bound to the cluster, account and subject, so it has no effect once an
// import or a leaf node has carried the message elsewhere. A client or leaf node may send a copy
// back, so the server cancels the mark of every message that comes from one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/accounts/account.h"
#include "engine/delivery.h"
#include "engine/mqtt_state/session_link.h"
#include "engine/wire/rewritten_publish.h"

namespace rubus::mqtt_state {

struct StoredFor {
  bool sessions = false;
  bool stream = false;
  bool is_ordered = false;      // MQTT subscribers get it from the coordinator (ADR 86)
  bool is_provisional = false;  // retained, but not stored yet (ADR 87)
};

// Equal on all servers that share their MQTT state.
std::uint64_t cluster_scope(const StepContext& step);

StoredFor read_stored_mark(const StepContext& step, const Account& account,
                           const PublishCommand& publish);

// Whether the last header is a mark that has not been cancelled.
bool has_stored_mark(const PublishCommand& publish);
void cancel_stored_mark(BlockPool& pool, RewrittenPublish& message);

// False for a message that would break the framing of the NATS protocol.
bool is_well_formed(const mqtt::StateMessage& message);

// Borrows the subject and the reply of the message.
class LiveCopy {
 public:
  LiveCopy(StepContext& step, Account& account, const mqtt::StateMessage& message,
           StoredFor stored);
  LiveCopy(const LiveCopy&) = delete;
  LiveCopy& operator=(const LiveCopy&) = delete;

  const PublishCommand& command() const { return command_; }
  const MatchResult& receivers() const;
  // As a message of that client, or of the server if it is null.
  void fan_out(Delivery& delivery, const MatchResult& wanted, mqtt::SessionClient* client) const;
  void fan_out(Delivery& delivery, mqtt::SessionClient* client = nullptr) const {
    fan_out(delivery, receivers(), client);
  }

 private:
  Account& account_;
  PublishCommand command_;
  std::string tail_;
  Slice body_;
};

}  // namespace rubus::mqtt_state

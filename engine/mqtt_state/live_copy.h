// The live copy of a message that has passed the coordinator.
//
// Its last header, Nmqtt-Stored, tells the receivers that get the message by a durable path to skip
// this copy. The value is bound to the cluster, account and subject, so it has no effect once an
// import, a leaf node or a client has carried the message elsewhere.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/accounts/account.h"
#include "engine/delivery.h"
#include "engine/mqtt_state/session_link.h"

namespace rubus::mqtt_state {

struct StoredFor {
  bool sessions = false;
  bool stream = false;
};

// Equal on all servers that share their MQTT state.
std::uint64_t cluster_scope(const StepContext& step);

StoredFor read_stored_mark(const StepContext& step, const Account& account,
                           const PublishCommand& publish);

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
  void fan_out(Delivery& delivery) const;

 private:
  Account& account_;
  PublishCommand command_;
  std::string tail_;
  Slice body_;
};

}  // namespace rubus::mqtt_state

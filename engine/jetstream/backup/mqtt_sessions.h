// The MQTT sessions in a backup of an account's state stream. They are the archive's attachment.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/jetstream/host/stream_host.h"

namespace rubus {

namespace mqtt_state {
class SessionLoader;
}

// Empty for other streams.
std::string saved_mqtt_sessions(const JetStreamContext& context, const StreamHost& host);

// Runs after the messages are stored and before the stream serves, when its coordinator would
// delete the queued messages that no session refers to.
class MqttSessionRestore {
 public:
  MqttSessionRestore();
  ~MqttSessionRestore();

  bool is_pending(const StreamHost& host, std::string_view saved) const;
  // Writes one log entry. `saved` must be the same in every call.
  std::optional<ApiError> load_piece(JetStreamContext& context, StreamHost& host,
                                     std::string_view saved);

 private:
  std::unique_ptr<mqtt_state::SessionLoader> loader_;
};

}  // namespace rubus

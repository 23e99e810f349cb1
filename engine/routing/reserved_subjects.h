// Subjects that no client may use, whatever its permissions say.
#pragma once

#include <string_view>

namespace rubus {

// A leaf connection that is told of its own such subject is part of a loop.
inline constexpr std::string_view loop_subject_prefix = "$LDS.";

[[gnu::always_inline]] inline bool is_reserved_reply(std::string_view reply) {
  if (reply.size() < 4 || (reply[3] != '.' && reply[3] != '_')) [[likely]] {
    return false;
  }
  return reply.starts_with("_R_.") || reply.starts_with("$JS.") || reply.starts_with("_GR_.") ||
         reply.starts_with("$GR.");
}

inline bool is_reserved_subject(std::string_view subject, bool is_system_account) {
  if (subject.empty() || (subject[0] != '$' && subject[0] != '_')) {
    return false;
  }
  return subject.starts_with("_GR_.") || subject.starts_with("$GR.") ||
         (subject.starts_with("$NRG.") && !is_system_account);
}

// Closed to MQTT clients, as in nats-server.
inline bool is_mqtt_internal(std::string_view subject) { return subject.starts_with("$MQTT."); }

}  // namespace rubus

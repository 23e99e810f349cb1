// MqttOptions: the protocol settings of the `mqtt {}` block. Each field is named after its key.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/time.h"

namespace rubus {

enum class AclAccess : std::uint8_t { deny, read, write, readwrite };

// A `topic` or `pattern` line of Mosquitto's ACL file.
struct AclRule {
  std::string user;  // empty: anonymous clients, or a pattern
  std::string filter;
  AclAccess access = AclAccess::deny;
};

struct PasswordEntry {
  std::string user;
  std::string hash;
};

enum class CertificateName : std::uint8_t { none, common_name, subject };

// The access settings of one listener, with the meaning that they have in Mosquitto.
struct MosquittoAccess {
  bool is_enabled = false;  // one of them is configured
  bool has_password_file = false;
  bool has_acl_file = false;
  bool allows_anonymous = false;
  CertificateName certificate_name = CertificateName::none;
  std::string account;                   // empty: $G
  std::vector<PasswordEntry> passwords;  // sorted by user, each once
  std::vector<AclRule> rules;            // sorted by user, and then those that deny first
  std::vector<AclRule> patterns;         // those that deny first
};

struct MqttOptions {
  Duration max_keepalive;                      // 0: no maximum
  std::int64_t max_topic_alias = 64;           // per connection and direction; 0 to 65,535
  std::int64_t max_ack_pending = 1024;         // unacknowledged deliveries per client; 1 to 65,535
  std::int64_t stream_replicas = 0;            // 0: one per server, at most three
  std::int64_t max_queued_messages = 100'000;  // per session
  std::int64_t max_queued_bytes = 67'108'864;  // per session
  std::int64_t max_retained_messages = 100'000;  // per account
  bool discards_new = false;                     // `discard: new`: a full queue refuses publishers
  Duration abandoned_session_expiry{};           // 0: never
  Duration sys_interval = seconds(10);           // 0: no $SYS/broker topics
  bool acknowledge_from_memory = false;          // while the state cannot commit
};

}  // namespace rubus

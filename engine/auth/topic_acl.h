// TopicAcl: what Mosquitto's ACL file allows one client. See ADR 91.
//
// The first of these that matches a topic decides: a `topic deny` of the user, another `topic` rule
// of the user that grants the access, a `pattern deny`, another `pattern` that grants it. Without a
// match the topic is denied. A leading wildcard matches no topic that begins with '$'.
// The inboxes of NATS clients can be read only by a rule that names them without %u or %c.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/seam/mqtt_options.h"

namespace rubus {

struct AclClient {
  std::string_view user;                      // empty: anonymous
  std::optional<std::string_view> client_id;  // none: patterns with %c do not apply
  bool is_mqtt_only = true;                   // the subjects of the NATS APIs are closed to it
};

class TopicAcl {
 public:
  TopicAcl(const MosquittoAccess& access, const AclClient& client);

  bool may_read(std::string_view subject) const;
  bool may_write(std::string_view subject) const;
  // True if the user may write whatever its client id is.
  bool may_user_write(std::string_view subject) const;
  std::uint64_t memory_bytes() const;

 private:
  struct Entry {
    std::string subject;
    AclAccess access = AclAccess::deny;
    bool has_client_id = false;
    bool names_inbox = false;
  };

  void add(std::string_view filter, const AclRule& rule, bool has_client_id);
  void add_patterns(const std::vector<AclRule>& patterns, const AclClient& client);
  bool grants(std::string_view subject, AclAccess wanted, bool uses_client_id) const;

  bool allows_all_;
  bool is_mqtt_only_;
  std::vector<Entry> entries_;  // in the order in which they decide
};

}  // namespace rubus

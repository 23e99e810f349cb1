// The permissions of an MQTT client: those of its user, narrowed by the ACL file of its listener.
#pragma once

#include <memory>
#include <string_view>

#include "engine/auth/permissions.h"
#include "engine/seam/input.h"

namespace rubus::mqtt {

struct ClientIdentity {
  const User* user = nullptr;
  std::string_view claimed_name;
  std::string_view client_id;
  const TlsFacts* tls = nullptr;
};

// Null if the client may do everything.
std::unique_ptr<PermissionSet> client_permissions(const Options& options,
                                                  const MosquittoAccess& access,
                                                  const ClientIdentity& client);

}  // namespace rubus::mqtt

#include "engine/mqtt/client_permissions.h"

#include "engine/auth/mosquitto_users.h"
#include "engine/routing/origin_rules.h"

namespace rubus::mqtt {

std::unique_ptr<PermissionSet> client_permissions(const Options& options,
                                                  const MosquittoAccess& access,
                                                  const ClientIdentity& client) {
  const User* const user = client.user;
  if (user == nullptr || (!access.is_enabled && !user->permissions.has_value())) {
    return nullptr;
  }
  std::unique_ptr<TopicAcl> acl;
  if (access.is_enabled) {
    acl = std::make_unique<TopicAcl>(
        access,
        AclClient{acl_user_name(access, *user, client.claimed_name, client.tls), client.client_id,
                  user->name == mosquitto_guest || is_in_password_file(access, user->name)});
  }
  auto permissions = std::make_unique<PermissionSet>(user->permissions.value_or(Permissions()),
                                                     DollarSubjects::must_be_named, std::move(acl));
  permissions->set_own_domain(own_domain_prefix(options));
  return permissions;
}

}  // namespace rubus::mqtt

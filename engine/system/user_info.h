// What a user may do: the answer to $SYS.REQ.USER.INFO.
#pragma once

#include <string>

#include "engine/session/client_connection.h"

namespace rubus {

// {user, account, account_name, permissions}
std::string user_info_text(const ClientConnection& session, WallTime now);

}  // namespace rubus

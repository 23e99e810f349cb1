// Templates in the permissions of a scoped signing key: {{name()}}, {{subject()}}, {{tag(k)}} and
// their account- forms. An entry is repeated for each value of its tags.
#pragma once

#include <string>

#include "engine/auth/jwt.h"
#include "engine/seam/options.h"

namespace rubus {

// An entry that yields no valid subject is dropped from an allow list, and is an error in a deny
// list. An allow list that becomes empty denies everything. False: `error` is set.
bool expand_permission_templates(Permissions& permissions, const StandardClaims& user,
                                 const StandardClaims& account, std::string& error);

}  // namespace rubus

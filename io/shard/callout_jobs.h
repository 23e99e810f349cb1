// The cryptography of an auth callout. In both jobs `hash` is the service's curve key, or empty
// without encryption.
#pragma once

#include "engine/seam/output.h"
#include "io/process/server_secrets.h"

namespace rubus::io {

// `secret` comes from begin_callout_request(). The result is the one-time user key, a space and
// the request's payload.
JobDone sign_callout_request(const ServerSecrets& secrets, const Job& job);

// `secret` is the response's payload. The result is its JWT, accepted only if both it and the user
// JWT inside are signed by the issuers that they name.
JobDone verify_callout_response(const ServerSecrets& secrets, const Job& job);

}  // namespace rubus::io

// The URL resolver's request: GET URL/KEY. It blocks the calling thread and follows no redirect.
#pragma once

#include <memory>
#include <string>

#include "engine/seam/input.h"
#include "io/socket/tls_context.h"

namespace rubus::io {

// `tls` is null for http. The result is the unverified JWT, or the error.
JobDone fetch_account_jwt(const RemoteUrl& url, const std::shared_ptr<const TlsContext>& tls,
                          const std::string& key, Instant deadline);

}  // namespace rubus::io

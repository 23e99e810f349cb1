// An import of `$JS.API.>` under a prefix also matches what other imports under that prefix are
// for, such as `PREFIX.$KV.>`. Such a message is no request, and an error would compete with its
// reply.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "engine/accounts/request_info.h"

namespace rubus {

// `operation` is the subject behind "$JS.API.".
inline bool is_stray_import(std::string_view operation, std::string_view headers) {
  constexpr auto families = std::to_array<std::string_view>(
      {"CONSUMER", "DIRECT", "STREAM", "INFO", "ACCOUNT", "META", "SERVER"});
  return !headers.empty() &&
         std::ranges::count(families, operation.substr(0, operation.find('.'))) == 0 &&
         mentions_request_info(headers);
}

}  // namespace rubus

// The return path of a trace is a service response that no export authorized. Its deadline is
// therefore never extended, and it opens no path back.
#pragma once

#include <string_view>

namespace rubus {

// As ResponseTerms::exported. No export has this name, because it is not a valid subject.
constexpr std::string_view trace_response_name = "message trace";

}  // namespace rubus

// The subject of a certificate, as tools print it and as people write it (RFC 4514).
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rubus {

// Sorted "type=value" texts, with the type in lower case and without spaces around the separators.
// Escapes stay as they are written. Empty if `name` is no distinguished name.
std::vector<std::string> name_attributes(std::string_view name);

}  // namespace rubus

// The subject of a certificate, as tools print it and as people write it (RFC 4514).
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace rubus {

// Sorted "type=value" texts, with the type in lower case and without spaces around the separators.
// Only escaped bytes outside ASCII are decoded. Empty if `name` is no distinguished name.
std::vector<std::string> name_attributes(std::string_view name);

// The attributes by which nats-server looks for a certificate's user, best match first: all, then
// those of Go's short form with the domain components, then without them.
std::vector<std::vector<std::string>> user_name_candidates(std::string_view subject);

}  // namespace rubus

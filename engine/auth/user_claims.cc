#include "engine/auth/user_claims.h"

#include <algorithm>
#include <array>

#include "engine/auth/nkey.h"
#include "engine/base/text_number.h"
#include "engine/routing/subject.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

// "15:04:05"
std::int64_t read_time_of_day(const ClaimObject& window, std::string_view key) {
  std::string text = window.text(key);
  if (text.size() == 7) {
    text.insert(text.begin(), '0');
  }
  bool is_valid = text.size() == 8 && text[2] == ':' && text[5] == ':';
  std::int64_t total = 0;
  for (std::size_t at = 0; is_valid && at < text.size(); at += 3) {
    const std::uint32_t part = parse_size(text.substr(at, 2)).value_or(99);
    is_valid = part < (at == 0 ? 24U : 60U);
    total = total * 60 + part;
  }
  window.require(is_valid, "invalid time in a time range", text);
  return total;
}

// An array, or in version 1 a list with commas.
std::vector<NetworkRange> read_source_ranges(const ClaimObject& object) {
  std::vector<std::string> entries;
  if (object.raw("src").starts_with('"')) {
    entries.emplace_back();
    for (const char character : object.text("src")) {
      if (character == ',') {
        entries.emplace_back();
      } else if (character != ' ') {
        entries.back().push_back(character);
      }
    }
    std::erase(entries, "");
  } else {
    entries = object.texts("src");
  }
  std::vector<NetworkRange> ranges;
  for (const std::string& entry : entries) {
    const std::optional<NetworkRange> range = NetworkRange::parse(entry);
    object.require(range.has_value(), "invalid cidr in user src limits", entry);
    ranges.push_back(range.value_or(NetworkRange()));
  }
  return ranges;
}

// Unknown names allow nothing.
std::optional<std::uint8_t> read_allowed_types(const ClaimObject& object) {
  constexpr std::array<std::string_view, 7> names = {
      "standard", "websocket", "leafnode", "leafnode_ws", "mqtt", "mqtt_ws", "in_process"};
  const std::vector<std::string> listed = object.texts("allowed_connection_types");
  unsigned types = 0;
  for (const std::string& name : listed) {
    for (unsigned type = 0; type < names.size(); ++type) {
      types |= equals_ignoring_case(name, names[type]) ? 1U << type : 0;
    }
  }
  return listed.empty() ? std::nullopt : std::optional(static_cast<std::uint8_t>(types));
}

}  // namespace

bool is_valid_permission(std::string_view entry, bool may_name_queue) {
  const std::size_t space = may_name_queue ? entry.find(' ') : std::string_view::npos;
  return is_valid_subject(entry.substr(0, space)) &&
         (space == std::string_view::npos || is_valid_subject(entry.substr(space + 1)));
}

std::optional<Permissions> read_claim_permissions(const ClaimObject& object) {
  const ClaimObject publish = object.object("pub");
  const ClaimObject subscribe = object.object("sub");
  Permissions read{publish.texts("allow"), publish.texts("deny"), subscribe.texts("allow"),
                   subscribe.texts("deny"), std::nullopt};
  if (object.has("resp")) {
    const ClaimObject response = object.object("resp");
    ResponsePermission& responses = read.responses.emplace();
    if (const std::int64_t most = response.integer("max"); most != 0) {
      responses.messages_max = most;
    }
    if (const std::int64_t time_to_live = response.integer("ttl"); time_to_live != 0) {
      responses.time_to_live = nanoseconds(time_to_live);
    }
  } else if (read.publish_allow.empty() && read.publish_deny.empty() &&
             read.subscribe_allow.empty() && read.subscribe_deny.empty()) {
    return std::nullopt;
  }
  return read;
}

void validate_claim_permissions(const ClaimObject& object,
                                const std::optional<Permissions>& permissions) {
  const auto validate = [&object](const std::vector<std::string>& entries, bool may_name_queue) {
    for (const std::string& entry : entries) {
      object.require(is_valid_permission(entry, may_name_queue), "invalid permission", entry);
    }
  };
  if (permissions.has_value()) {
    validate(permissions->publish_allow, false);
    validate(permissions->publish_deny, false);
    validate(permissions->subscribe_allow, true);
    validate(permissions->subscribe_deny, true);
  }
}

UserRights read_user_rights(const ClaimObject& object, std::int64_t absent_limit) {
  UserRights rights;
  rights.permissions = read_claim_permissions(object);
  rights.subscriptions_max = object.integer("subs", absent_limit);
  rights.payload_max = object.integer("payload", absent_limit);
  rights.sources = read_source_ranges(object);
  for (const std::string_view element : object.array("times")) {
    const ClaimObject window = object.as_object(element);
    rights.windows.push_back({read_time_of_day(window, "start"), read_time_of_day(window, "end")});
  }
  const std::string location = object.text("times_location");
  rights.zone = location == "Local" ? std::string() : location;
  rights.connection_types = read_allowed_types(object);
  rights.is_bearer = object.boolean("bearer_token");
  rights.requires_proxy = object.boolean("proxy_required");
  rights.is_empty = object.integer("data") == 0 && !rights.permissions.has_value() &&
                    rights.subscriptions_max == 0 && rights.payload_max == 0 &&
                    rights.sources.empty() && rights.windows.empty() && location.empty() &&
                    !rights.connection_types.has_value() && !rights.is_bearer &&
                    !rights.requires_proxy;
  return rights;
}

std::optional<UserClaims> read_user_claims(const Jwt& jwt, std::string& error) {
  const ClaimObject nats(jwt.nats, error);
  nats.require(jwt.type == "user", "not user claim");
  nats.require(jwt.claims.issuer.starts_with('A'), "the issuer is not an account key");
  nats.require(decode_user_nkey(jwt.claims.subject).has_value(), "the subject is not a user key");
  UserClaims user{jwt.claims, read_user_rights(nats, jwt.version == 1 ? -1 : 0)};
  validate_claim_permissions(nats, user.rights.permissions);
  return error.empty() ? std::optional(std::move(user)) : std::nullopt;
}

}  // namespace rubus

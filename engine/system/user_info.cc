#include "engine/system/user_info.h"

#include "engine/text/json_writer.h"

namespace rubus {

namespace {

void write_side(JsonWriter& json, std::string_view key, const std::vector<std::string>& allow,
                const std::vector<std::string>& deny) {
  if (allow.empty() && deny.empty()) {
    json.literal(key, "null");
    return;
  }
  json.begin_object(key);
  json.texts_if_any("allow", allow);
  json.texts_if_any("deny", deny);
  json.end_object();
}

}  // namespace

std::string user_info_text(const ClientConnection& session, WallTime now) {
  const ConnectionRecord record = session.record();
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("user", record.user);
  json.text("account", record.account);
  json.text_if_set("account_name",
                   record.jwt != nullptr ? record.jwt->account_name : record.account);
  if (record.jwt != nullptr) {
    json.text_if_set("user_name", record.jwt->user_name);
    json.number_if_set("expires",
                       record.jwt->expires > now ? (record.jwt->expires - now).nanoseconds : 0);
  }
  const User* const user = session.user();
  if (user != nullptr && user->permissions.has_value()) {
    const Permissions& permissions = *user->permissions;
    json.begin_object("permissions");
    write_side(json, "publish", permissions.publish_allow, permissions.publish_deny);
    write_side(json, "subscribe", permissions.subscribe_allow, permissions.subscribe_deny);
    if (permissions.responses.has_value()) {
      json.begin_object("responses");
      json.number("max", permissions.responses->messages_max);
      json.number("ttl", permissions.responses->time_to_live.nanoseconds);
      json.end_object();
    }
    json.end_object();
  }
  json.end_object();
  return text;
}

}  // namespace rubus

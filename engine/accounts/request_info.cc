#include "engine/accounts/request_info.h"

#include "engine/base/json_reader.h"
#include "engine/stream/publish_headers.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

namespace rubus {

std::string RequestInfo::json() const {
  std::string text;
  JsonWriter writer(text, JsonStyle::compact);
  writer.begin_object({});
  if (start.nanoseconds != 0) {
    writer.text("start", go_time_text(start));
  }
  writer.text_if_set("host", host);
  writer.number_if_set("id", id);
  writer.text_if_set("acc", account);
  writer.text_if_set("svc", service);
  writer.text_if_set("user", user);
  writer.text_if_set("name", name);
  writer.text_if_set("lang", lang);
  writer.text_if_set("ver", version);
  writer.number_if_set("rtt", static_cast<std::uint64_t>(round_trip.nanoseconds));
  writer.text_if_set("server", server);
  writer.text_if_set("cluster", cluster);
  writer.text_if_set("kind", kind);
  writer.text_if_set("client_type", client_type);
  writer.text_if_set("reply", reply);
  writer.end_object();
  return text;
}

std::string imported_fast_batch_reply(const PublishCommand& publish) {
  const std::string_view headers = publish.body.substr(0, publish.header_size);
  if (!publish.reply.starts_with("_R_.") ||
      headers.find(fast_batch_suffix) == std::string_view::npos) {
    return {};
  }
  JsonReader reader(header_value(headers, request_info_header));
  std::string key;
  std::string reply;
  for (bool is_read = reader.begin_object(); is_read && reader.next_member(key);) {
    is_read = key == "reply" ? reader.read_string(reply) : reader.skip_value();
  }
  return reply.ends_with(fast_batch_suffix) ? reply : std::string();
}

}  // namespace rubus

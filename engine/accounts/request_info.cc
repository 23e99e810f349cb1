#include "engine/accounts/request_info.h"

#include <algorithm>
#include <array>

#include "engine/routing/origin_rules.h"
#include "engine/text/go_text.h"
#include "engine/text/json_members.h"
#include "engine/text/json_writer.h"
#include "engine/wire/header_edit.h"
#include "engine/wire/header_read.h"

namespace rubus {

namespace {

constexpr std::string_view request_info_lower = "nats-request-info";

bool is_request_info_line(std::string_view line) {
  std::string_view name = line.substr(0, line.find(':'));
  name.remove_prefix(std::min(name.size(), name.find_first_not_of(" \t\v\f")));
  return equals_ignoring_case(name.substr(0, name.find_first_of(" \t\v\f")), request_info_lower);
}

}  // namespace

// Every publish with headers pays for this, so it looks for the rarest letter first.
bool mentions_request_info(std::string_view headers) {
  constexpr std::size_t offset = request_info_lower.find('q');
  for (const char letter : {'q', 'Q'}) {
    for (std::size_t at = headers.find(letter, offset); at != std::string_view::npos;
         at = headers.find(letter, at + 1)) {
      if (equals_ignoring_case(headers.substr(at - offset, request_info_lower.size()),
                               request_info_lower)) {
        return true;
      }
    }
  }
  return false;
}

std::string without_request_info(std::string_view headers) {
  constexpr std::string_view line_end = "\r\n";
  std::string block;
  while (!headers.empty()) {
    std::string line(headers.substr(0, headers.find(line_end)));
    headers.remove_prefix(std::min(headers.size(), line.size() + line_end.size()));
    std::ranges::replace_if(
        line, [](char byte) { return byte == '\r' || byte == '\n'; }, ' ');
    if (!line.empty() && !is_request_info_line(line)) {
      block.append(line).append(line_end);
    }
  }
  return block.empty() || block == "NATS/1.0\r\n" ? std::string() : block.append(line_end);
}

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

RequestInfo read_request_info(std::string_view headers) {
  RequestInfo info;
  std::string start;
  std::int64_t id = 0;
  const std::array<JsonField, 15> fields = {{{"start", &start},
                                             {"host", &info.host},
                                             {"id", &id},
                                             {"acc", &info.account},
                                             {"svc", &info.service},
                                             {"user", &info.user},
                                             {"name", &info.name},
                                             {"lang", &info.lang},
                                             {"ver", &info.version},
                                             {"rtt", &info.round_trip.nanoseconds},
                                             {"server", &info.server},
                                             {"cluster", &info.cluster},
                                             {"kind", &info.kind},
                                             {"client_type", &info.client_type},
                                             {"reply", &info.reply}}};
  // The account comes before the client's own texts, and must be known even if those are invalid.
  read_json_fields(header_value(headers, request_info_header), fields);
  if (!start.empty() && !go_parse_time(start, info.start).empty()) {
    info.start = {};
  }
  info.id = static_cast<std::uint64_t>(std::max<std::int64_t>(id, 0));
  info.round_trip.nanoseconds = std::max<std::int64_t>(info.round_trip.nanoseconds, 0);
  return info;
}

bool names_api_client(const PublishCommand& publish) {
  return publish.has_headers && !api_operation_of(publish.subject).empty() &&
         !read_request_info(publish.body.substr(0, publish.header_size)).account.empty();
}

std::string with_anonymous_request_info(std::string_view headers) {
  const std::string others = without_request_info(headers);
  RequestInfo anonymous;
  anonymous.reply = read_request_info(headers).reply;
  std::string block = set_header(others, request_info_header, anonymous.json());
  // Escaping can make a reply subject six times as long, and a leaf node would close its link.
  return block.size() <= headers.size() ? block : set_header(others, request_info_header, "{}");
}

std::string imported_fast_batch_reply(const PublishCommand& publish) {
  const std::string_view headers = publish.body.substr(0, publish.header_size);
  if (!publish.reply.starts_with("_R_.") ||
      headers.find(fast_batch_suffix) == std::string_view::npos) {
    return {};
  }
  const std::string reply = read_request_info(headers).reply;
  return reply.ends_with(fast_batch_suffix) ? reply : std::string();
}

}  // namespace rubus

#include "io/client/stream_api.h"

#include <utility>

#include "engine/auth/nkey.h"
#include "engine/routing/subject.h"
#include "engine/text/go_text.h"
#include "io/client/json_view.h"

namespace rubus::io {

StreamAnswer StreamApi::ask(std::string_view endpoint, std::string_view body) {
  return read(server_.ask("$JS.API." + std::string(endpoint), body));
}

StreamAnswer StreamApi::read(std::optional<ClientMessage> message) const {
  StreamAnswer answer;
  if (!server_.is_well()) {
    answer.problem = server_.trouble();
    return answer;
  }
  answer.is_missing = !message || message->status() != 0;
  if (answer.is_missing) {
    answer.problem = message ? "JetStream is not enabled for this server or account"
                             : "JetStream request timed out";
    return answer;
  }
  answer.text = std::move(message->body);
  std::optional<boost::json::object> value = object_in(answer.text);
  if (!value) {
    answer.problem = "the JetStream response is not valid JSON";
    return answer;
  }
  answer.value = std::move(*value);
  const boost::json::object& error = object_of(answer.value, "error");
  if (!error.empty()) {
    answer.error = static_cast<int>(number_of(error, "err_code"));
    answer.is_missing = number_of(error, "code") == 404;
    answer.problem =
        visible_text(string_of(error, "description")) + " (" + std::to_string(answer.error) + ")";
  }
  return answer;
}

StreamAnswer StreamApi::list(std::string_view endpoint, std::string_view key,
                             const std::function<void(const boost::json::object&)>& visit) {
  std::uint64_t seen = 0;
  boost::json::array missing;  // of all pages: offline, but counted in the offsets
  while (true) {
    StreamAnswer page = ask(endpoint, R"({"offset":)" + std::to_string(seen) + "}");
    const std::uint64_t before = seen;
    each_object(page.value, key, [&](const boost::json::object& element) {
      ++seen;
      visit(element);
    });
    if (const auto* const names = page.value.if_contains("missing");
        names != nullptr && names->is_array()) {
      seen += names->get_array().size();
      missing.insert(missing.end(), names->get_array().begin(), names->get_array().end());
    }
    if (seen == before || seen >= number_of(page.value, "total")) {
      page.value["missing"] = std::move(missing);
      return page;
    }
  }
}

ClientMessage stored_message(const boost::json::object& message) {
  ClientMessage found;
  found.subject = string_of(message, "subject");
  found.headers = decode_base64(string_of(message, "hdrs")).value_or("");
  found.body = decode_base64(string_of(message, "data")).value_or("");
  return found;
}

void set_replicas(boost::json::object& config, std::uint64_t replicas) {
  constexpr std::string_view durability = "rubus.durability";
  config["num_replicas"] = replicas;
  if (replicas != 3 && replicas != 5 && object_of(config, "metadata").contains(durability)) {
    config["metadata"].as_object()[durability] = "fsync";
  }
}

bool is_asset_name(std::string_view name) {
  return is_valid_literal(name) && name.find_first_of(".*>/\\") == std::string_view::npos;
}

}  // namespace rubus::io

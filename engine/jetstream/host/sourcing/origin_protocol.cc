#include "engine/jetstream/host/sourcing/origin_protocol.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "engine/consumer/ack.h"
#include "engine/delivery/stored_subject.h"
#include "engine/jetstream/context/short_hash.h"
#include "engine/stream/publish_headers.h"
#include "engine/text/go_json.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"
#include "engine/wire/header_edit.h"

namespace rubus {

namespace {

std::vector<std::string> filters_of(const SourceConfig& source) {
  std::vector<std::string> filters{source.filter};
  for (const TransformConfig& transform : source.transforms) {
    filters.push_back(transform.source);
  }
  std::erase(filters, "");
  return filters;
}

void write_start(JsonWriter& json, const SourceConfig& source, std::uint64_t copied) {
  if (copied > 0 || source.start_sequence > 0) {
    json.text("deliver_policy", "by_start_sequence");
    json.number("opt_start_seq", std::max(copied + 1, source.start_sequence));
  } else if (source.start_time.has_value()) {
    json.text("deliver_policy", "by_start_time");
    json.text("opt_start_time", go_time_text(*source.start_time));
  } else {
    json.text("deliver_policy", "all");
  }
}

// Leaves room for the sequences that follow.
bool is_copyable_sequence(std::uint64_t sequence) { return sequence < 2 * chosen_sequence_max; }

std::vector<SourcePosition> read_earlier_origins(std::string_view text) {
  constexpr std::size_t origins_max = 16;
  std::vector<SourcePosition> origins;
  while (!text.empty() && origins.size() < origins_max) {
    const std::string_view item = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), item.size() + 1));
    const std::size_t colon = item.find(':');
    if (colon == std::string_view::npos || !is_valid_identity(item.substr(0, colon))) {
      break;
    }
    origins.push_back({{},
                       parse_unsigned(item.substr(colon + 1)).value_or(0),
                       std::string(item.substr(0, colon))});
  }
  return origins;
}

std::uint64_t sequence_after(std::string_view mark, std::string_view text) {
  const std::size_t at = text.find(mark);
  const std::uint64_t sequence =
      at == std::string_view::npos ? 0 : parse_unsigned(text.substr(at + mark.size())).value_or(0);
  return is_copyable_sequence(sequence) ? sequence : 0;
}

}  // namespace

std::string with_earlier_origin(std::string_view earlier, const SourcePosition& latest) {
  std::string text = latest.identity + ":" + number_text(latest.sequence) + ",";
  for (const SourcePosition& each : read_earlier_origins(earlier)) {
    if (each.identity != latest.identity) {
      text.append(each.identity).append(":").append(number_text(each.sequence)).append(",");
    }
  }
  return text;
}

std::uint64_t find_copied_earlier(std::string_view earlier, const SourcePositions& notes) {
  std::uint64_t copied = 0;
  for (const SourcePosition& each : read_earlier_origins(earlier)) {
    const std::uint64_t shared = notes.find(std::string(ancestor_note) + each.identity).sequence;
    copied = std::max(copied, std::min(each.sequence, shared));
  }
  return copied;
}

std::uint64_t find_copied_from(std::string_view earlier, std::string_view identity) {
  const auto origins = read_earlier_origins(earlier);
  const auto found = std::ranges::find(origins, identity, &SourcePosition::identity);
  return found == origins.end() ? 0 : found->sequence;
}

std::string stream_identity_text(WallTime created) { return short_hash(go_time_text(created)); }

bool is_valid_identity(std::string_view identity) {
  return identity.size() <= 64 && identity.find_first_not_of(token_letters) == std::string::npos;
}

std::string origin_api_subject(const SourceConfig& source, std::string_view operation) {
  std::string subject = source.api_prefix.empty() ? "$JS.API" : source.api_prefix;
  return subject.append(".CONSUMER.").append(operation).append(".").append(source.name);
}

OriginRequest consumer_request(const SourceConfig& source, const OriginConsumer& consumer,
                               const SourcePosition& position) {
  OriginRequest request;
  if (!consumer.is_legacy) {
    request.headers =
        set_header(set_header({}, "Nats-Required-Api-Level", "4"), wants_identity_header, "1");
  }
  if (source.has_consumer) {
    request.subject = origin_api_subject(source, "RESET") + "." + source.consumer;
    return request;
  }
  if (!position.identity.empty()) {
    request.headers = set_header(request.headers, stream_identity_header, position.identity);
    if (!consumer.is_for_mirror) {
      request.headers =
          set_header(request.headers, copied_sequence_header, number_text(position.sequence));
    }
    // A backup can hold any text there.
    if (!consumer.earlier_origins.empty() &&
        consumer.earlier_origins.find_first_of("\r\n") == std::string::npos) {
      request.headers =
          set_header(request.headers, earlier_origins_header, consumer.earlier_origins);
    }
  }
  request.subject = origin_api_subject(source, "CREATE");
  JsonWriter json(request.body, JsonStyle::compact);
  json.begin_object({});
  json.text("stream_name", source.name);
  json.begin_object("config");
  json.text("name", consumer.name);
  json.text("deliver_subject", consumer.deliver_subject);
  write_start(json, source, position.sequence);
  if (const std::vector<std::string> filters = filters_of(source); filters.size() == 1) {
    // In the subject too, where an export or a permission can restrict it.
    request.subject.append(".").append(consumer.name).append(".").append(filters.front());
    json.text("filter_subject", filters.front());
  } else {
    json.texts_if_any("filter_subjects", filters);
  }
  json.text("ack_policy", "none");
  json.number("max_deliver", std::uint64_t{1});
  json.number("idle_heartbeat", seconds(1).nanoseconds);
  json.number("inactive_threshold", seconds(10).nanoseconds);
  json.truth("flow_control", true);
  json.truth("direct", true);
  json.truth_if_set("sourcing", !consumer.is_legacy);
  json.begin_object("metadata");
  for (const auto& [key, value] : consumer.metadata) {
    json.text_if_set(key, value);
  }
  json.end_object();
  json.end_object();
  json.end_object();
  return request;
}

// An origin that knows no API levels refuses the body.
OriginRequest probe_request(std::string subject) {
  return {std::move(subject), set_header({}, "Nats-Required-Api-Level", "1000000"), "{}"};
}

std::optional<OriginResponse> read_origin_response(std::string_view headers,
                                                   std::string_view body) {
  OriginResponse response;
  response.identity = header_value(headers, stream_identity_header);
  ApiError error;
  bool has_error = false;
  std::string ack_policy;
  std::uint64_t deliveries = 0;
  const GoField error_fields[] = {
      {"code", &error.code}, {"err_code", &error.error_code}, {"description", &error.description}};
  const GoField config_fields[] = {{"ack_policy", &ack_policy},
                                   {"idle_heartbeat", &response.heartbeat}};
  const GoField delivered_fields[] = {{"consumer_seq", &deliveries},
                                      {"stream_seq", &response.skipped}};
  const GoObject error_object{"ApiError", error_fields, &has_error};
  const GoObject config{"ConsumerConfig", config_fields};
  const GoObject delivered{"SequenceInfo", delivered_fields};
  const GoField fields[] = {{"error", &error_object},
                            {"config", &config},
                            {"delivered", &delivered},
                            {"num_pending", &response.pending},
                            {"stream_identity", &response.identity}};
  if (!read_go_json(body, false, {"Response", fields}).empty() ||
      (!has_error && ack_policy.empty()) || !is_copyable_sequence(response.skipped) ||
      !is_valid_identity(response.identity)) {
    return std::nullopt;
  }
  response.restored = sequence_after(restored_origin_mark, error.description);
  response.copied_earlier = sequence_after(copied_earlier_mark, error.description);
  response.heartbeat = std::clamp(response.heartbeat, seconds(1), seconds(3600));
  if (has_error) {
    error.description.resize(std::min<std::size_t>(error.description.size(), 512));
    response.error = std::move(error);
  }
  response.acks_by_flow_control = ack_policy == "flow_control";
  response.skipped = deliveries == 0 ? response.skipped : 0;
  return response;
}

std::optional<OriginDelivery> read_origin_delivery(const PublishCommand& publish) {
  constexpr std::uint64_t time_max = std::uint64_t{1} << 62U;
  const std::size_t mark = stored_subject_mark(publish.reply);
  const std::optional<AckSubject> ack = read_ack_subject(publish.reply.substr(0, mark));
  if (!ack.has_value() || !ack->sequence.has_value() || !is_copyable_sequence(*ack->sequence)) {
    return std::nullopt;
  }
  const std::uint64_t time = std::min(parse_unsigned(ack->time).value_or(0), time_max);
  return OriginDelivery{
      mark == std::string_view::npos ? publish.subject : publish.reply.substr(mark + 1),
      *ack->sequence,
      ack->consumer_sequence,
      {static_cast<std::int64_t>(time)},
      parse_unsigned(ack->pending).value_or(0)};
}

void append_copied_headers(std::string& block, std::string_view headers, bool keeps_source) {
  block.append("NATS/1.0\r\n");
  for (bool is_first = true; !headers.empty(); is_first = false) {
    const std::string_view line = headers.substr(0, headers.find("\r\n"));
    headers.remove_prefix(std::min(headers.size(), line.size() + 2));
    if (!is_first && !line.empty() && !line.starts_with("Nats-Expected-") &&
        !line.starts_with("Nats-Batch-") &&
        (keeps_source || !line.starts_with("Nats-Stream-Source:"))) {
      block.append(line).append("\r\n");
    }
  }
}

}  // namespace rubus

#include "engine/accounts/latency_sample.h"

#include <algorithm>
#include <array>

#include "engine/base/json_reader.h"
#include "engine/text/go_text.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

std::string_view latency_description(LatencyStatus status) {
  switch (status) {
    case LatencyStatus::ok:
      break;
    case LatencyStatus::no_reply_subject:
      return "Bad Request";
    case LatencyStatus::requester_gone:
      return "Request Timeout";
    case LatencyStatus::no_responders:
      return "Service Unavailable";
    case LatencyStatus::timed_out:
      return "Service Timeout";
  }
  return {};
}

std::string_view raw_report_member(std::string_view object, std::string_view name) {
  JsonReader reader(object);
  std::string key;
  std::string_view value;
  for (bool is_open = reader.begin_object(); is_open && reader.next_member(key);) {
    is_open = reader.read_raw(value);
    if (is_open && key == name) {
      return value;
    }
  }
  return {};
}

}  // namespace

std::uint64_t LatencySample::memory_bytes() const {
  std::uint64_t bytes = 384 + exporter.size() + results_subject.size() + importer.size() +
                        importer_reply.size() + requester.size() +
                        (responder.has_value() ? responder->client.size() : 0);
  for (const auto& [name, values] : trace_context) {
    for (const std::string& value : values) {
      bytes += 96 + name.size() + value.size();
    }
  }
  return bytes;
}

void LatencySample::write(JsonWriter& json, LatencyStatus status) const {
  json.number("status", static_cast<std::uint64_t>(status));
  json.text_if_set("description", latency_description(status));
  json.literal("requestor", requester);
  const bool is_ok = status == LatencyStatus::ok;
  const Duration waited = is_ok ? elapsed.value_or(Duration{}) : Duration{};
  Duration service = waited;
  Duration system;
  if (is_ok && responder.has_value()) {
    json.literal("responder", responder->client);
    service = std::clamp(responder->service, Duration{}, waited);
    system = std::max(
        Duration{waited.nanoseconds - service.nanoseconds - responder->round_trip.nanoseconds},
        Duration{});
  }
  write_header_map(json, trace_context);
  json.text("start",
            go_time_text(WallTime{wall_start.nanoseconds - requester_round_trip.nanoseconds}));
  json.number("service", service.nanoseconds);
  json.number("system", system.nanoseconds);
  json.number("total", (is_ok ? waited + requester_round_trip : waited).nanoseconds);
}

std::string ResponderReport::json() const {
  std::string text;
  JsonWriter writer(text, JsonStyle::compact);
  writer.begin_object({});
  writer.text("account", account);
  writer.text("req_id", reply);
  writer.begin_object("m2");
  writer.number("status", static_cast<std::uint64_t>(LatencyStatus::ok));
  writer.literal("responder", timing.client);
  writer.number("service", timing.service.nanoseconds);
  writer.end_object();
  writer.end_object();
  return text;
}

std::optional<ResponderReport> ResponderReport::parse(std::string_view text) {
  constexpr std::size_t size_max = std::size_t{64} << 10U;
  if (text.size() > size_max) {
    return std::nullopt;
  }
  ResponderReport report;
  const std::string_view measured = raw_report_member(text, "m2");
  report.timing.client = raw_report_member(measured, "responder");
  const std::array<JsonField, 2> outer = {
      {{"account", &report.account}, {"req_id", &report.reply}}};
  const std::array<JsonField, 1> service = {{{"service", &report.timing.service.nanoseconds}}};
  const std::array<JsonField, 1> client = {{{"rtt", &report.timing.round_trip.nanoseconds}}};
  if (!read_json_fields(text, outer) || !read_json_fields(measured, service) ||
      !read_json_fields(report.timing.client, client) || report.timing.round_trip < Duration{}) {
    return std::nullopt;
  }
  return report;
}

}  // namespace rubus

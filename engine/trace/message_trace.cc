#include "engine/trace/message_trace.h"

#include <array>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

void write_trace_endpoint(JsonWriter& json, const TraceEndpoint& endpoint) {
  // The numbers of nats-server.
  const std::uint64_t kind = endpoint.kind == ConnectionKind::route  ? 1
                             : endpoint.kind == ConnectionKind::leaf ? 4
                                                                     : 0;
  json.number("kind", kind);
  json.number("cid", endpoint.number);
  json.text_if_set("name", endpoint.name);
}

std::string traced_request_json(const PublishCommand& publish, std::string_view header_prefix,
                                const std::string& hop) {
  HeaderMap headers = read_header_map(header_block_of(publish), header_prefix);
  if (!hop.empty()) {
    headers[std::string(trace_hop_header)] = {hop};  // tools link reports by it
  }
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write_header_map(json, headers);
  json.number("msgsize", std::uint64_t{publish.total_size});
  json.end_object();
  return text;
}

}  // namespace

MessageTrace::MessageTrace(const StepContext& step, std::uint64_t number,
                           std::string ingress_account, TraceEndpoint from,
                           const PublishCommand& publish, const TraceHeaders& headers)
    : destination(headers.destination),
      step_(step),
      start_(step.wall),
      id_(static_cast<std::int64_t>(number)),
      account_(std::move(ingress_account)),
      hop_(from.kind == ConnectionKind::client ? std::string_view() : headers.hop),
      is_trace_only_(headers.is_trace_only),
      from_(std::move(from)),
      subject_(publish.subject),
      request_(traced_request_json(publish, {}, hop_)) {
  if (request_.size() > report_size_max() / 4) {
    request_ = traced_request_json(publish, "Nats-Trace-", hop_);
  }
}

MessageTrace::MessageTrace(const StepContext& step, std::string_view handoff)
    : step_(step), start_(step.wall) {
  const std::array<JsonField, 6> members = {{{"trace", &id_},
                                             {"account", &account_},
                                             {"destination", &destination},
                                             {"hop", &hop_},
                                             {"hop_offset", &hop_offset_},
                                             {"only", &is_trace_only_}}};
  const bool is_read = read_json_fields(handoff, members);
  ensure(is_read, "a shard hands off a trace as JSON");
}

std::size_t MessageTrace::report_size_max() const {
  constexpr std::int64_t most = std::int64_t{1} << 20U;
  const std::int64_t payload = step_.options->limits.max_payload;
  return static_cast<std::size_t>(payload < 0 ? most : std::min(payload, most));
}

std::size_t MessageTrace::memory_bytes() const {
  return 512 + destination.size() + hop_.size() + from_.name.size() + subject_.size() +
         request_.size() + events_.size();
}

void MessageTrace::append_events(std::string_view events) {
  if (events_.size() + events.size() > report_size_max() / 2) {
    is_truncated_ = true;
  } else if (!events.empty()) {
    events_.append(events_.empty() ? "" : ",").append(events);
  }
}

template <class Write>
void MessageTrace::add_event(std::string_view type, const Write& write) {
  if (is_truncated_) {
    return;
  }
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("type", type);
  json.text("ts", go_time_text(step_.wall));
  write(json);
  json.end_object();
  append_events(text);
}

void MessageTrace::add_mapping(std::string_view to) {
  add_event("sm", [&](JsonWriter& json) { json.text("to", to); });
}

void MessageTrace::add_stream_export(std::string_view importer, std::string_view to) {
  add_event("se", [&](JsonWriter& json) {
    json.text("acc", importer);
    json.text("to", to);
  });
}

void MessageTrace::add_service_import(std::string_view exporter, std::string_view from,
                                      std::string_view to) {
  add_event("si", [&](JsonWriter& json) {
    json.text("acc", exporter);
    json.text("from", from);
    json.text("to", to);
  });
}

void MessageTrace::add_stream(std::string_view stream, std::string_view subject,
                              bool lacks_interest, std::string_view error) {
  add_event("js", [&](JsonWriter& json) {
    json.text("stream", stream);
    if (error.empty()) {
      json.text("subject", subject);
      json.truth_if_set("nointerest", lacks_interest);
    }
    json.text_if_set("error", error);
  });
}

void MessageTrace::add_egress(const TraceEndpoint& to, const TraceEgress& egress) {
  add_event("eg", [&](JsonWriter& json) {
    write_trace_endpoint(json, to);
    json.text_if_set("hop", egress.hop);
    if (egress.account != account_) {
      json.text_if_set("acc", egress.account);
    }
    json.text_if_set("sub", egress.subscription);
    json.text_if_set("queue", egress.queue);
    json.text_if_set("error", egress.error);
  });
}

std::string MessageTrace::next_hop() {
  std::string hop = hop_.empty() ? std::string() : hop_ + ".";
  append_number(hop, hop_offset_ + ++hops_);
  return hop;
}

std::string MessageTrace::hand_off() {
  // Imports can send one message to shard 0 several times; each gets its own range of hops.
  constexpr std::int64_t hops_per_handoff = 100'000;
  std::string text;
  JsonMembers json(text);
  json.number("trace", id_);
  json.text("account", account_);
  json.text("destination", destination);
  json.text("hop", hop_);
  json.number("hop_offset", handoffs_++ * hops_per_handoff);
  json.truth("only", is_trace_only_);
  json.end();
  return text;
}

std::string MessageTrace::result() const {
  ensure(handoffs_ == 0, "a trace crosses between shards once");
  std::string text;
  JsonMembers json(text);
  json.number("traced", id_);
  json.number("hops", hops_);
  json.truth("truncated", is_truncated_);
  json.text("events", events_);
  json.end();
  return text;
}

std::uint64_t MessageTrace::id_of_result(std::string_view json) {
  std::int64_t number = 0;
  const std::array<JsonField, 1> members = {{{"traced", &number}}};
  return read_json_fields(json, members) ? static_cast<std::uint64_t>(number) : 0;
}

void MessageTrace::merge(std::string_view shard_result) {
  std::int64_t hops = 0;
  bool is_truncated = false;
  std::string events;
  const std::array<JsonField, 3> members = {
      {{"hops", &hops}, {"truncated", &is_truncated}, {"events", &events}}};
  const bool is_read = read_json_fields(shard_result, members);
  ensure(is_read && awaits_shards(), "a shard returns one result per handoff");
  ++merged_;
  hops_ += hops;
  is_truncated_ |= is_truncated;
  append_events(events);
}

void MessageTrace::write_report(JsonWriter& json) const {
  json.literal("request", request_);
  json.number_if_set("hops", hops_);
  json.begin_array("events");
  json.begin_object({});
  json.text("type", "in");
  json.text("ts", go_time_text(start_));
  write_trace_endpoint(json, from_);
  json.text("acc", account_);
  json.text("subj", subject_);
  if (is_truncated_ || awaits_shards()) {
    json.text("error", "Trace is incomplete because it has too many events");
  } else {
    json.text_if_set("error", ingress_error_);
  }
  json.end_object();
  if (!events_.empty()) {
    json.literal({}, events_);
  }
  json.end_array();
}

}  // namespace rubus

#include "engine/client/message_trace.h"

#include "engine/routing/subject.h"
#include "engine/stream/publish_headers.h"
#include "engine/text/go_text.h"
#include "engine/text/json_members.h"
#include "engine/text/json_writer.h"
#include "engine/wire/message_line.h"

namespace rubus {

namespace {

std::string_view published_header(const PublishCommand& publish, std::string_view name) {
  return header_value(publish.body.substr(0, publish.header_size), name);
}

std::string trace_refusal_json(const StepContext& step, const ConnectionRecord& client,
                               const PublishCommand& traced) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.begin_object("server");
  json.text("name", step.options->identity.server_name);
  json.text("id", step.options->identity.server_id);
  json.text_if_set("cluster", step.cluster_name);
  json.text("ver", step.options->identity.version);
  json.end_object();
  json.begin_object("request");
  json.number("msgsize", std::uint64_t{traced.total_size});
  json.end_object();
  json.begin_array("events");
  json.begin_object({});
  json.text("type", "in");
  json.text("ts", go_time_text(step.wall));
  json.number("kind", std::uint64_t{0});  // a client
  json.number("cid", client.number.value);
  json.text_if_set("name", client.name);
  json.text("acc", client.account);
  json.text("subj", traced.subject);
  json.text("error", "message tracing (Nats-Trace-Dest) is not supported by this version of Rubus");
  json.end_object();
  json.end_array();
  json.end_object();
  return text;
}

}  // namespace

bool is_trace_only(const PublishCommand& publish) {
  const std::string_view value = published_header(publish, "Nats-Trace-Only");
  return value == "1" || equals_ignoring_case(value, "true") || equals_ignoring_case(value, "on");
}

std::string_view trace_destination(const PublishCommand& publish) {
  const std::string_view destination = published_header(publish, "Nats-Trace-Dest");
  constexpr std::size_t size_max = 4096;  // must fit a peer's control line
  return destination.size() <= size_max && is_valid_literal(destination) ? destination
                                                                         : std::string_view();
}

bool is_read_from_stream(const PublishCommand& publish) {
  return publish.reply.starts_with("$JS.ACK.") || !published_header(publish, "Nats-Stream").empty();
}

void publish_trace_refusal(SessionContext& context, Account& account,
                           const ConnectionRecord& client, const PublishCommand& traced) {
  const Slice body =
      Slice::copy_of(context.step.pool, trace_refusal_json(context.step, client, traced) + "\r\n");
  PublishCommand event;
  event.subject = trace_destination(traced);
  event.body = body.view();
  event.source = &body;
  event.total_size = static_cast<std::uint32_t>(event.body.size() - 2);
  std::string line_tail;
  write_line_tail(line_tail, event);
  MatchResult receivers;
  account.index().match(event.subject, receivers);
  context.delivery.fan_out(account, MessageSource::of_engine(), event, receivers);
}

}  // namespace rubus

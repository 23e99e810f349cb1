#include "engine/accounts/service_latency.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/delivery.h"

namespace rubus {

namespace {

constexpr std::string_view responder_report_prefix = "$SYS.LATENCY.M2.";
// No report comes from behind a leaf node or from an older release.
constexpr Duration responder_report_timeout = seconds(2);
constexpr Duration remote_request_lifetime = seconds(120);

std::string latency_key(std::string_view account, std::string_view reply) {
  return std::string(reply).append(" ").append(account);
}

}  // namespace

std::string ServiceLatency::shard_name() const {
  return step_.options->identity.node_hash + number_text(step_.options->shard.index);
}

void ServiceLatency::listen_for_reports() {
  const std::string& name = step_.options->system_account;
  if (reports_ != nullptr || name.empty()) {
    return;
  }
  if (Account* const system = accounts_.find(name); system != nullptr && system->is_joined()) {
    reports_ = std::make_unique<InternalInbox>(
        *system, std::string(responder_report_prefix) + shard_name(),
        [this](const PublishCommand& message) { return on_report(message); });
  }
}

void ServiceLatency::on_request(const Request& request, RewrittenPublish& message) {
  HeaderMap context;
  if (sampling_.below(100) >= request.exported.latency_sampling) {
    context = sampled_trace_context(message.headers());
    if (context.empty()) {
      return;
    }
  }
  auto sample = std::make_unique<LatencySample>();
  sample->exporter = request.exporter.name();
  sample->results_subject = request.exported.latency_subject;
  sample->importer = request.importer.name();
  sample->importer_reply = request.importer_reply;
  sample->requester = request.requester.json();
  sample->requester_round_trip = request.requester.round_trip;
  sample->trace_context = std::move(context);
  sample->wall_start = step_.wall;
  sample->start = step_.now;
  sample->deadline = step_.now + request.exported.response_threshold;
  const std::string_view reply = message.command().reply;
  if (reply.empty()) {
    publish(*sample, LatencyStatus::no_reply_subject);
  } else if (reply.starts_with("_R_.") && std::ranges::count(reply, '.') == 2) {
    listen_for_reports();
    message.set_reply(std::string(reply) + "." + shard_name() + ".T");
    advance(latency_key(request.exporter.name(), message.command().reply), std::move(sample));
  }
}

void ServiceLatency::on_no_responders(const Account& exporter, std::string_view reply) {
  if (const auto sample = samples_.take(latency_key(exporter.name(), reply))) {
    publish(*sample, LatencyStatus::no_responders);
  }
}

void ServiceLatency::on_response(const Account& exporter, const MessageSource& source,
                                 std::string_view reply, bool is_delivered) {
  const std::string key = latency_key(exporter.name(), reply);
  std::unique_ptr<LatencySample> sample = samples_.take(key);
  if (sample == nullptr) {
    return;
  }
  if (!sample->elapsed.has_value()) {
    if (!is_delivered) {
      publish(*sample, LatencyStatus::requester_gone);
      return;
    }
    sample->elapsed = step_.now - sample->start;
    sample->deadline = step_.now + responder_report_timeout;
    if (source.kind != ConnectionKind::route && source.kind != ConnectionKind::sibling) {
      sample->responder = time_responder(exporter, source, sample->start);
    }
  }
  advance(key, std::move(sample));
}

bool ServiceLatency::on_report(const PublishCommand& message) {
  std::optional<ResponderReport> report =
      ResponderReport::parse(message.body.substr(message.header_size));
  if (!report.has_value()) {
    return false;
  }
  const std::string key = latency_key(report->account, report->reply);
  if (std::unique_ptr<LatencySample> sample = samples_.take(key)) {
    sample->responder = std::move(report->timing);
    advance(key, std::move(sample));
  }
  return true;
}

void ServiceLatency::advance(const std::string& key, std::unique_ptr<LatencySample> sample) {
  if (sample->elapsed.has_value() && sample->responder.has_value()) {
    publish(*sample, LatencyStatus::ok);
    return;
  }
  const Instant deadline = sample->deadline;
  const std::uint64_t bytes = sample->memory_bytes();
  samples_.put(key, std::move(sample), deadline, bytes);
  while (samples_.bytes() > bytes_max()) {
    samples_.take_expired(Instant::never());
    note_discarded();
  }
}

ResponderTiming ServiceLatency::time_responder(const Account& account, const MessageSource& source,
                                               Instant since) const {
  RequestInfo responder;
  responder.account = account.name();
  // A responder behind another import belongs to a third account, which shares nothing.
  if (source.via == nullptr) {
    accounts_.delivery.tell_server(source, responder);
    accounts_.delivery.tell_asker(source, true, responder);
  }
  return {responder.json(), responder.round_trip,
          std::max(step_.now - (since + responder.round_trip), Duration{})};
}

void ServiceLatency::on_remote_request(const Account& account, std::string_view reply,
                                       const MatchResult& wanted) {
  const auto is_remote = [](const QueueMatch& queue) { return queue.members.empty(); };
  if (wanted.plain.empty() && std::ranges::all_of(wanted.queues, is_remote)) {
    return;
  }
  arrivals_.put(latency_key(account.name(), reply), std::make_unique<Instant>(step_.now),
                step_.now + remote_request_lifetime, 0);
  while (arrivals_.bytes() > bytes_max()) {
    arrivals_.take_expired(Instant::never());
  }
}

void ServiceLatency::on_remote_response(const Account& account, const MessageSource& source,
                                        std::string_view reply) {
  const std::unique_ptr<Instant> arrival = arrivals_.take(latency_key(account.name(), reply));
  const std::string& system = step_.options->system_account;
  if (arrival == nullptr || source.client == nullptr || system.empty()) {
    return;
  }
  const ResponderReport report{account.name(), std::string(reply),
                               time_responder(account, source, *arrival)};
  reply.remove_suffix(2);
  enqueue({system, std::string(responder_report_prefix).append(reply.substr(reply.rfind('.') + 1)),
           report.json()});
}

void ServiceLatency::expire() {
  while (arrivals_.take_expired(step_.now) != nullptr) {
  }
  while (const std::unique_ptr<LatencySample> sample = samples_.take_expired(step_.now)) {
    MatchResult requesters;
    if (const Account* const importer = accounts_.find(sample->importer)) {
      importer->index().match(sample->importer_reply, requesters);
    }
    const LatencyStatus failure =
        requesters.empty() ? LatencyStatus::requester_gone : LatencyStatus::timed_out;
    publish(*sample, sample->elapsed.has_value() ? LatencyStatus::ok : failure);
  }
}

void ServiceLatency::publish(const LatencySample& sample, LatencyStatus status) {
  ++metrics_;
  std::string id(22, ' ');
  for (char& letter : id) {
    letter = token_letters[sampling_.below(token_letters.size())];
  }
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("type", "io.nats.server.metric.v1.service_latency");
  json.text("id", id);
  json.text("timestamp", go_time_text(step_.wall));
  sample.write(json, status);
  json.end_object();
  enqueue({sample.exporter, sample.results_subject, std::move(text)});
}

void ServiceLatency::enqueue(Outgoing message) {
  if (outbox_memory_.bytes() > bytes_max()) {
    note_discarded();
    return;
  }
  outbox_memory_.add(128 + message.subject.size() + message.payload.size());
  outbox_due_ = step_.now + nanoseconds(1);
  outbox_.push_back(std::move(message));
}

void ServiceLatency::note_discarded() {
  if (step_.now >= next_warning_) {
    next_warning_ = step_.now + seconds(60);
    step_.log(LogLevel::warning, "Service latency samples discarded: too many are pending");
  }
}

void ServiceLatency::flush() {
  if (outbox_.empty()) {
    return;
  }
  for (const Outgoing& message : std::exchange(outbox_, {})) {
    if (Account* const account = accounts_.find(message.account)) {
      accounts_.delivery.publish_internal(*account, OriginKind::event, message.subject,
                                          message.payload);
    }
  }
  // A results subject can itself be a measured service. Metrics about metrics would never end.
  outbox_.clear();
  outbox_memory_.set(0);
}

}  // namespace rubus

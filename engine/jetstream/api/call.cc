#include "engine/jetstream/api/call.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/jetstream/api/offline_stream.h"
#include "engine/jetstream/api/unserved_streams.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/context/advisory.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/routing/subject.h"
#include "engine/stream/publish_headers.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

// An answer about a consumer has its number of pending messages.
bool waits_for_count(const ApiCall& call, const ConsumerSet& consumers) {
  if (!consumers.is_counting() || !call.endpoint->subject.starts_with("CONSUMER.")) {
    return false;
  }
  const Consumer* const named = call.endpoint->subject.find("*.*") == std::string_view::npos
                                    ? nullptr
                                    : consumers.find(call.name(1));
  return call.endpoint->subject.starts_with("CONSUMER.LIST.") ||
         (named != nullptr && named->unread().is_counting());
}

bool is_about_consumers(const ApiCall& call) {
  const std::string_view subject = call.endpoint->subject;
  return subject.starts_with("CONSUMER.") && !subject.starts_with("CONSUMER.LEADER.");
}

// Of a request that is no query. Large messages alone cause no refusal: they have their own window.
bool has_too_many_changes(const ApiCall& call) {
  constexpr std::uint64_t metadata_changes_max = 8192;
  constexpr std::uint64_t few_changes = 64;
  const MetaGroup& metadata = *call.context.metadata;
  const std::string_view subject = call.endpoint->subject;
  const bool is_update = subject.starts_with("STREAM.UPDATE.");
  if (!metadata.commits_at_once() && (is_update || subject.starts_with("STREAM.CREATE."))) {
    return metadata.leads() &&
           metadata.latest().applied() >= metadata.certain().applied() + metadata_changes_max;
  }
  const bool adds_entry = is_update || is_about_consumers(call) ||
                          subject.starts_with("STREAM.PURGE.") ||
                          subject.starts_with("STREAM.MSG.DELETE.");
  StreamHost* const host = adds_entry ? call.streams.find(call.name(0)) : nullptr;
  if (host == nullptr || !host->leads() || host->log().is_settled()) {
    return false;
  }
  const std::uint64_t messages = host->stream().last_sequence() - host->committed();
  return host->log().last() - host->log().durable() >= messages + few_changes &&
         host->replica().uncommitted_bytes() >= call.context.step.memory.cap(shares::backlog);
}

// Changes of consumers can fill a stream's window on their own. Later ones then wait behind the
// queued publishes, and no request about a consumer passes one that waits.
bool yields_to_publishes(StreamHost& host, bool is_change) {
  const PublishAdmission& admission = host.admission();
  if (!admission.has_queued() || host.replica().is_running_waiters()) {
    return false;
  }
  return admission.marked_requests() > 0 ||
         (is_change && host.committed() == host.stream().last_sequence() &&
          !host.log().is_settled() && !admission.has_capacity());
}

// For a request that waits in the stream. An operator's answer goes to another account.
std::function<void()> refusal_at_deletion(std::shared_ptr<ApiCall> kept, StreamHost& home) {
  return [call = std::move(kept), &home] {
    if (&call->streams == &home.streams()) {
      call->be_about(home);
    }
    call->refuse(api_errors::stream_not_found);
  };
}

}  // namespace

bool ApiCall::is_for(const ApiEndpoint& candidate, std::string_view subject) {
  if (candidate.is_for_operators && !streams.account.is_system()) {
    return false;
  }
  TokenCursor wanted(candidate.subject);
  TokenCursor tokens(subject);
  std::string_view token;
  std::size_t named = 0;
  for (std::string_view word; wanted.next(word);) {
    if (word == ">") {
      break;
    }
    if (!tokens.next(token) || (word != "*" && word != token)) {
      return false;
    }
    if (word == "*") {
      names[named++] = token;
    }
  }
  const std::string_view read = token.data() == nullptr ? std::string_view() : token;
  rest = subject.substr(static_cast<std::size_t>(read.data() + read.size() - subject.data()));
  const bool takes_rest = candidate.subject.back() == '>';
  if (rest.empty() == takes_rest) {
    return false;
  }
  rest.remove_prefix(takes_rest ? 1 : 0);
  endpoint = &candidate;
  subject_.assign("$JS.API.").append(subject);
  return true;
}

bool ApiCall::is_level_served() const {
  const std::string_view level =
      headers.empty() ? std::string_view() : header_value(headers, "Nats-Required-Api-Level");
  return level.empty() || parse_unsigned(level).value_or(~std::uint64_t{0}) <=
                              std::uint64_t{JetStreamContext::api_level};
}

RequestOrigin ApiCall::origin() const {
  if (asker.server.empty() && resumed_client_.empty()) {
    return {};
  }
  return {
      {}, subject_, std::string(body), resumed_client_.empty() ? asker.json() : resumed_client_};
}

void ApiCall::resume(const ApiEndpoint& original, std::string_view inbox,
                     const RequestOrigin& from) {
  endpoint = &original;
  reply = inbox;
  subject_ = from.subject;
  body = from.body;
  resumed_client_ = from.client;
}

// A request counts where it is answered, so that the cluster's sum has it once.
void ApiCall::tell_audit(std::string_view answer) {
  ++streams.requests;
  const RequestOrigin from = origin();
  if (from.empty()) {
    return;
  }
  publish_advisory(context, streams.account, "API", "api_audit", [&](JsonWriter& json) {
    json.text("server", context.step.options->identity.server_name);
    json.literal("client", from.client);
    json.text("subject", from.subject);
    json.text_if_set("request", from.body);
    json.text("response", answer);
  });
}

bool ApiCall::is_query() const {
  return std::ranges::any_of(std::array{"INFO", "NAMES", "LIST", "GET"}, [this](const char* word) {
    return endpoint->subject.find(word) != std::string_view::npos;
  });
}

bool ApiCall::answers_for_cluster() const {
  return is_addressed || context.metadata->leads() ||
         (context.metadata->leader() == MemberId() && is_from_client && is_query());
}

MetaGroup* ApiCall::find_metadata() {
  if (context.metadata->leads()) {
    return context.metadata;
  }
  if (answers_for_cluster()) {
    refuse(api_errors::cluster_not_available);
  }
  return nullptr;
}

void ApiCall::serve() {
  const bool is_allowed = streams.is_enabled || endpoint->is_for_operators;
  if (!is_allowed || !is_level_served()) {
    if (answers_for_cluster()) {
      refuse(is_allowed ? api_errors::api_level_required : api_errors::not_enabled_for_account);
    }
  } else if (endpoint->needs_cluster && !context.metadata->allows_peers()) {
    refuse(api_errors::cluster_required);
  } else if (!is_query() && has_too_many_changes(*this)) {
    refuse(api_errors::too_many_requests);
  } else if (!refuses_pending_transfer()) {
    context.step.note_activity("request", subject_);
    endpoint->handle(*this);
  }
}

// Backups and restores check their feature levels in several places, each time for good.
bool ApiCall::refuses_pending_transfer() {
  const bool is_restore = endpoint->subject.starts_with("STREAM.RESTORE.");
  if (!is_restore && !endpoint->subject.starts_with("STREAM.SNAPSHOT.")) {
    return false;
  }
  const std::optional<ApiError> pending =
      check_level_pending(context, name(0) == mqtt_state::state_stream_name ? feature::mqtt_sessions
                                                                            : feature::backups);
  if (pending.has_value() && (is_restore ? find_metadata() != nullptr : find_stream() != nullptr)) {
    refuse(*pending);
  }
  return pending.has_value();
}

void ApiCall::refuse_unknown(std::string_view subject) {
  static constexpr ApiEndpoint unknown{">", "system", ""};
  endpoint = &unknown;
  if (!answers_for_cluster()) {
    return;
  }
  subject_.assign("$JS.API.").append(subject);
  ApiError error = api_errors::bad_request;
  error.description = "request " + subject_ + " is not supported";
  if (!streams.account.is_system() &&
      (subject.starts_with("SERVER.") || subject.starts_with("META.") ||
       subject.starts_with("ACCOUNT."))) {
    error.description += " outside the system account";
  }
  refuse(error);
}

std::string ApiCall::type_text() const {
  return std::string("io.nats.jetstream.api.v1.").append(endpoint->type).append("_response");
}

void ApiCall::say(StreamHost* home, std::string_view text) {
  constexpr std::size_t bytes_per_work = 16;
  context.step.work.charge(text.size() / bytes_per_work);
  if (text.size() > JsonWriter::bytes_max) {
    refuse(api_errors::insufficient_resources);
    return;
  }
  if (home == nullptr) {
    context.post.send(streams.account, reply, text);
  } else {
    home->replica().answer(reply, text);
  }
  tell_audit(text);
}

void ApiCall::log_removal(std::string_view event, std::string_view detail) const {
  context.step.log(LogLevel::info, std::string(event) +
                                       ": account=" + in_quotes(streams.account.name()) +
                                       " stream=" + in_quotes(name(0)) + std::string(detail) + " " +
                                       std::string(sender));
}

void ApiCall::refuse(const ApiError& error) {
  ++streams.refusals;
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("type", type_text());
  write(json, error);
  text.append(endpoint->on_error);
  json.end_object();
  if (home_ != nullptr) {
    home_->replica().answer(reply, text);
  } else {
    context.post.send(streams.account, reply, text);
  }
  tell_audit(text);
}

StreamHost* ApiCall::find_stream() {
  StreamHost* const home = streams.find(name(0));
  if (home != nullptr && home->leads()) {
    be_about(*home);
    if (home->stream().config().is_restoring) {
      refuse(api_errors::stream_not_found);
      return nullptr;
    }
    if (home->must_requests_wait() || !home->admits_requests() ||
        waits_for_count(*this, home->state().consumers()) ||
        (is_about_consumers(*this) && yields_to_publishes(*home, !is_query()))) {
      retry_later(*home);
      return nullptr;
    }
    return home;
  }
  if (find_oversized() != nullptr) {
    refuse_oversized();
    return nullptr;
  }
  // "Not found" would mean that the stream was deleted.
  if (home == nullptr && refuses(check_unserved(*this, name(0)))) {
    return nullptr;
  }
  // Whoever leads the catalogue knows which streams there are.
  const MetaGroup& metadata = *context.metadata;
  const GroupId group = metadata.latest().find(streams.account.name(), name(0));
  if (group == GroupId() && !is_addressed &&
      metadata.certain().find(streams.account.name(), name(0)) != GroupId()) {
    return nullptr;  // until its deletion commits, the stream's leader executes the request
  }
  const CatalogueStream* const committed = metadata.certain().find(group);
  const bool is_missing =
      group == GroupId() ||
      (is_addressed && (committed == nullptr || committed->config.is_restoring));
  const bool seems_leaderless = (metadata.leads() && is_offline(context, group)) ||
                                (is_from_client && home != nullptr && !home->log().has_leader());
  if (is_missing && (metadata.leads() || (is_addressed && metadata.leader() != MemberId()))) {
    refuse(metadata.expects_streams() ? api_errors::cluster_not_available
                                      : api_errors::stream_not_found);
  } else if (is_addressed && endpoint->type == "consumer_create") {
    // At "stream is offline", nats.go ends a watcher or an ordered consumer for good.
    refuse(no_leader_error(context, group, api_errors::cluster_not_available));
  } else if (is_addressed || (seems_leaderless && is_query())) {
    refuse(no_leader_error(context, group));
  }
  return nullptr;
}

const OversizedStream* ApiCall::find_oversized() const {
  const OversizedStream* const stream = table.find_oversized(streams, name(0));
  return stream != nullptr && stream->host->log().may_append() && streams.find(name(0)) == nullptr
             ? stream
             : nullptr;
}

void ApiCall::refuse_oversized() {
  refuse(api_errors::stream_offline.with(
      "its subjects do not fit the memory budget; raise the memory limit, delete the stream, or "
      "purge it without 'filter', 'seq' and 'keep'"));
}

std::shared_ptr<ApiCall> ApiCall::keep() const {
  auto kept = std::make_shared<ApiCall>(*this);
  const std::array views = {&kept->names[0], &kept->names[1], &kept->rest,  &kept->headers,
                            &kept->body,     &kept->reply,    &kept->sender};
  kept->texts_.clear();
  kept->texts_.reserve(views.size());
  for (std::string_view* const view : views) {
    *view = kept->texts_.emplace_back(*view);
  }
  kept->home_ = nullptr;
  return kept;
}

void ApiCall::retry_later(StreamHost& home) {
  if (!home.admits_requests()) {
    home_ = nullptr;
    refuse(api_errors::too_many_requests);
    return;
  }
  // Publishes pass the requests that wait for an overdue expiry, but never a removal.
  const bool is_removal = endpoint->subject.starts_with("STREAM.PURGE") ||
                          endpoint->subject.starts_with("STREAM.MSG.DELETE");
  const PublishAdmission::Hold hold = is_removal && home.replica().has_overdue_messages()
                                          ? home.admission().hold_later_publishes()
                                          : nullptr;
  const std::shared_ptr<ApiCall> call = keep();
  const auto retry = [call, hold] {
    call->serve();
    return true;
  };
  home.wait_for_index({retry, size(), refusal_at_deletion(call, home)});
}

void ApiCall::continue_with(StreamHost& home, Step step) {
  if (home.is_busy() || !step(*this, home)) {
    const std::shared_ptr<ApiCall> call = keep();
    const auto later = [call, &home, next = std::move(step)] {
      call->be_about(home);
      return next(*call, home);
    };
    home.wait_for_index({later, size(), refusal_at_deletion(call, home)});
  }
}

void ApiCall::after_trim(StreamHost& home, const Trim& trim,
                         std::function<void(ApiCall&, StreamHost&, std::uint64_t)> then) {
  const std::shared_ptr<ApiCall> call = keep();
  const auto done = [call, &home, next = std::move(then)](std::uint64_t removed) {
    next(*call, home, removed);
  };
  home.replica().after_trim(trim, done, size(), refusal_at_deletion(call, home));
}

void ApiCall::retry_after_trim(StreamHost& home, const Trim& trim) {
  if (!home.replica().admits_trim_waiters()) {
    refuse(api_errors::too_many_requests);
    return;
  }
  after_trim(home, trim,
             [](ApiCall& call, StreamHost& /*home*/, std::uint64_t /*removed*/) { call.serve(); });
}

ConsumerHost* ApiCall::find_consumer(StreamHost& home) {
  ConsumerHost* const host = home.find_consumer(name(1));
  if (host == nullptr) {
    refuse(api_errors::consumer_not_found);
  }
  return host;
}

}  // namespace rubus

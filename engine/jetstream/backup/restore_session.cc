#include "engine/jetstream/backup/restore_session.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/api/asset_info.h"
#include "engine/jetstream/backup/backup_errors.h"
#include "engine/jetstream/catalogue/meta_group.h"

namespace rubus {

namespace {

constexpr std::uint64_t first_chunk_bytes_max = std::uint64_t{256} << 10U;
constexpr Duration restore_stall_timeout = seconds(60);
constexpr std::size_t usual_backlog = std::size_t{512} << 10U;
constexpr std::size_t backlog_max = std::size_t{5} << 20U;  // more than the largest S2 frame

template <class Write>
std::string restore_result(const Write& write_members) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("type", "io.nats.jetstream.api.v1.stream_create_response");
  write_members(json);
  json.end_object();
  return text;
}

// Also true during a leadership transfer, which can still fail.
bool is_led_here(const StreamHost* host) {
  return host != nullptr && !host->is_ended() && host->log().is_leader();
}

}  // namespace

RestoreSession::RestoreSession(const ApiCall& request, const StreamHost& host,
                               const archive::StreamState& expected)
    : Transfer(request.context, host, "RESTORE", "", request.origin().client),
      stage_(Stage::loading),
      loader_(std::in_place, request, expected),
      chunk_bytes_(std::min(expected.bytes, first_chunk_bytes_max)),
      has_client_(true),
      active_at_(now()) {
  log(LogLevel::info, "Restore started", "messages=" + number_text(expected.messages));
  advise("RESTORE_CREATE", "restore_create", [](JsonWriter& /*json*/) {});
}

RestoreSession::RestoreSession(JetStreamContext& shared, const StreamHost& host,
                               std::string_view cause)
    : Transfer(shared, host, "RESTORE", "", {}) {
  log(LogLevel::warning, "Restore abandoned", cause);
}

void RestoreSession::on_message(std::string_view /*chunk_subject*/, std::string_view payload,
                                std::string_view reply) {
  if (stage_ == Stage::activating || (stage_ == Stage::loading && loader_->has_all_input())) {
    context().post.send(account(), reply, restore_result([](JsonWriter& json) {
                          write(json,
                                api_errors::restore_failed.with("the archive has already ended"));
                        }));
    return;
  }
  if (stage_ == Stage::deleting) {
    reply_ = reply;
    return;
  }
  if (!reply_.empty()) {
    acknowledge_chunk();  // the client does not wait
  }
  reply_ = reply;
  active_at_ = now();
  bytes_ += payload.size();
  chunk_bytes_ = std::max<std::uint64_t>(chunk_bytes_, payload.size());
  if (reply.empty() || loader_->unread_input() > backlog_max) {
    fail(api_errors::restore_failed.with("each chunk must wait for the reply to the previous one"));
  } else {
    loader_->feed(payload);
  }
}

Instant RestoreSession::advance(StreamHost* host) {
  if (stage_ == Stage::loading) {
    return load(host);
  }
  return stage_ == Stage::activating ? activate(host) : clean_up(host);
}

Instant RestoreSession::load(StreamHost* host) {
  if (!is_led_here(host)) {
    fail(api_errors::cluster_not_available, "the stream was deleted or lost its leader");
    return next_step();
  }
  // A chunk that expands greatly can take longer to store than the client waits.
  const std::size_t backlog = now() - active_at_ > seconds(1) ? backlog_max : usual_backlog;
  if (!reply_.empty() && !loader_->has_all_input() &&
      (loader_->needs_input() || loader_->unread_input() < backlog)) {
    acknowledge_chunk();
  }
  if (acknowledged_at_ == now()) {
    return next_step();  // the client sends the next chunk while this one is stored
  }
  const std::uint64_t work = context().step.work.used();
  loader_->load(*host);
  charge_memory(loader_->memory_bytes());
  const bool has_advanced = context().step.work.used() != work;
  if (has_advanced && loader_->has_all_input()) {
    active_at_ = now();
  }
  if (loader_->error().has_value()) {
    fail(*loader_->error());
  } else if (loader_->is_complete() && host->log().is_settled()) {
    loaded_index_ = host->log().last();
    omitted_consumers_ = loader_->omitted_consumers();
    leave_loading(Stage::activating);
  } else if (context().step.memory.is_exceeded() && loader_->memory_bytes() > backlog_max) {
    fail(api_errors::insufficient_resources);
  } else if (reply_.empty() && now() - active_at_ > chunk_timeout(chunk_bytes_)) {
    fail(api_errors::restore_failed.with("the client stopped sending data"));
  } else if (!reply_.empty() && now() - active_at_ > restore_stall_timeout) {
    fail(api_errors::cluster_not_available, "the stream cannot be written");
  } else if (has_work_left() && !(has_advanced && !reply_.empty())) {
    return next_poll();
  }
  return next_step();
}

void RestoreSession::acknowledge_chunk() {
  context().post.send(account(), std::exchange(reply_, {}), {});
  active_at_ = acknowledged_at_ = now();
}

// The data is committed, so the request stays valid if another server becomes the leader.
Instant RestoreSession::activate(StreamHost* host) {
  const bool is_gone = host == nullptr || host->is_ended();
  const bool is_hidden = is_gone || host->stream().config().is_restoring;
  if (is_gone || (is_hidden && now() - active_at_ > restore_stall_timeout)) {
    fail(api_errors::cluster_not_available, "the meta group did not confirm it");
    return next_step();
  }
  if (is_hidden) {
    return submit_outcome(*host);
  }
  if (context().metadata->commits_at_once() && host->log().durable() <= loaded_index_) {
    return next_poll();
  }
  context().post.send(
      account(), reply_, restore_result([&](JsonWriter& json) {
        if (omitted_consumers_.empty()) {
          write_stream_info(json, context(), *host, {});
        } else {  // clients show nothing but an error
          write(json, api_errors::restore_failed.with(std::string(api_errors::restored_without) +
                                                      omitted_consumers_));
        }
      }));
  log(LogLevel::info, "Restore completed",
      "messages=" + number_text(host->stream().messages().messages()) +
          " consumers=" + number_text(host->consumers().size()));
  host->advisories().stream_action("create");
  for (const auto& [name, consumer] : host->consumers()) {
    host->advisories().consumer_action(consumer->state(), "create");
  }
  advise_completion();
  return Instant::never();
}

// The client hears of the failure once the stream is gone, unless that takes long.
Instant RestoreSession::clean_up(const StreamHost* host) {
  const bool must_delete = is_led_here(host) && host->stream().config().is_restoring;
  const bool is_deleting = must_delete || (host != nullptr && host->is_ended());
  if (!reply_.empty() && (!is_deleting || now() - active_at_ > seconds(2))) {
    context().post.send(account(), std::exchange(reply_, {}),
                        restore_result([this](JsonWriter& json) { write(json, error_); }));
    has_client_ = false;
  }
  if (must_delete) {
    return submit_outcome(*host);
  }
  return has_client_ && now() - active_at_ < chunk_timeout(chunk_bytes_) ? next_poll()
                                                                         : Instant::never();
}

void RestoreSession::fail(ApiError error, std::string_view cause) {
  error_ = std::move(error);
  log(LogLevel::warning, "Restore abandoned", cause.empty() ? error_.description : cause);
  leave_loading(Stage::deleting);
  advise_completion();
}

void RestoreSession::leave_loading(Stage next) {
  stage_ = next;
  active_at_ = now();
  loader_.reset();
  charge_memory(0);
}

// The first outcome that the meta group commits counts.
Instant RestoreSession::submit_outcome(const StreamHost& host) {
  if (now() < submit_at_) {
    return next_poll();
  }
  submit_at_ = now() + milliseconds(500);
  MetaGroup& metadata = *context().metadata;
  const GroupId group =
      metadata.assignment_of(host.log().group_id(), account().name(), host.stream().config().name);
  metadata.submit(RestoreEnded{group, stage_ == Stage::activating});
  return next_step();
}

void RestoreSession::advise_completion() const {
  advise("RESTORE_COMPLETE", "restore_complete", [this](JsonWriter& json) {
    write_start_and_end(json);
    json.number("bytes", bytes_);
  });
}

}  // namespace rubus

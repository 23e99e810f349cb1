#include "engine/jetstream/mqtt/stream_intake.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/mqtt_state/live_copy.h"
#include "engine/wire/header_edit.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration remembered_for = seconds(30);

// Returns the error, an empty string, or nothing if the message has to wait for a removal.
std::optional<std::string> store_message(StreamHost& host, const Publish& publish,
                                         FeatureLevel level) {
  const StateMessage& message = publish.message;
  if (!is_well_formed(message)) {
    return "invalid message";
  }
  std::string body(message.headers);
  if (message.qos == 2 && header_value(body, "Nats-Msg-Id").empty()) {
    body = set_header(body, level >= feature::mqtt_ids ? mqtt_id_header : "Nats-Msg-Id",
                      "mqtt-" + number_text(publish.token));
  }
  PublishCommand command;
  command.subject = message.subject;
  command.header_size = static_cast<std::uint32_t>(body.size());
  command.body = body.append(message.payload).append("\r\n");
  if (!host.stream().trims().empty() && host.replica().waits_for_removal(command)) {
    return std::nullopt;
  }
  const MessageView view{host.writer().stamp(), host.admission().stored_subject(message.subject),
                         command.body, command.header_size};
  if (!StreamIntake::supports(view.headers())) {
    return "batches and schedules cannot be published over MQTT above QoS 0";
  }
  PublishHeaders headers = read_publish_headers(view.headers());
  headers.is_mqtt_id = false;  // this may be a retry
  const PublishAdmission::Result result = host.admission().store(view, headers, nullptr);
  return result.kind == PublishVerdict::Kind::refuse ? result.error.description : std::string();
}

}  // namespace

bool StreamIntake::supports(std::string_view headers) {
  return header_value(headers, "Nats-Batch-Id").empty() &&
         header_value(headers, "Nats-Schedule").empty();
}

void StreamIntake::on_request(std::string_view account, const StoreRequest& request) {
  const AccountStreams* const streams = streams_.find_account(account);
  StreamHost* const host = streams == nullptr ? nullptr : streams->find(request.stream);
  if (host == nullptr) {
    answer_if_deleted(account, request);
    return;
  }
  if (!host->leads()) {
    return;
  }
  store_waiting();
  const Key key(host->number(), request.gateway);
  std::unique_ptr<Batch>& batch = batches_[key];
  if (batch == nullptr || request.batch > batch->number) {
    std::erase(waiting_, key);
    unanswered_.erase(key);
    batch = std::make_unique<Batch>();
    batch->number = request.batch;
    batch->own_mark = context_.own_messages->taken() + context_.own_messages->size();
    mark_queue(*host, *batch);
    if (!is_ready(*host, *batch) || !store(*host, key, request.messages)) {
      batch->messages = Slice::copy_of(context_.step.pool, request.messages);
      waiting_.push_back(key);
    }
  } else if (std::ranges::count(waiting_, key) == 0) {
    unanswered_.insert(key);
  }
  batch->seen_at = context_.step.now;
}

bool StreamIntake::needs_queue_mark(const Batch& batch) const {
  return !batch.queue_mark.has_value() && context_.own_messages->taken() >= batch.own_mark;
}

void StreamIntake::mark_queue(StreamHost& host, Batch& batch) const {
  if (needs_queue_mark(batch)) {
    batch.queue_mark = host.admission().queue_end();
  }
}

bool StreamIntake::is_ready(StreamHost& host, const Batch& batch) {
  return host.serves() && host.log().has_room() && !host.is_busy() &&
         host.stream().counters().unloaded().empty() && batch.queue_mark.has_value() &&
         host.admission().has_reached(*batch.queue_mark) &&
         (batch.awaited_trim == nullptr || batch.awaited_trim->is_done);
}

bool StreamIntake::ends_waiting(const Key& key) const {
  StreamHost* const host = streams_.find(key.first);
  return host == nullptr || !host->leads() || is_ready(*host, *batches_.find(key)->second);
}

void StreamIntake::store_waiting() {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    StreamHost* const host = streams_.find(at->first);
    if (host != nullptr) {
      mark_queue(*host, *batches_[*at]);
    }
    const bool leads = host != nullptr && host->leads();
    if (!ends_waiting(*at) || (leads && !store(*host, *at, batches_[*at]->messages.view()))) {
      ++at;
      continue;
    }
    if (leads) {
      batches_[*at]->messages = {};
    } else {
      batches_.erase(*at);
    }
    at = waiting_.erase(at);
  }
}

bool StreamIntake::store(StreamHost& host, const Key& key, std::string_view messages) {
  Batch& batch = *batches_[key];
  Decoder decoder(messages);
  SortedSet<std::uint16_t> refused;  // clients that will repeat their messages from there on
  // The gateway sends the rest again.
  for (Publish publish; host.log().has_room() && !host.is_busy() && decoder.next(publish);) {
    std::optional<std::string> error = refused.contains(publish.packet_id)
                                           ? "an earlier message was refused"
                                           : store_message(host, publish, feature_level(context_));
    if (!error.has_value() && batch.errors.empty()) {
      batch.awaited_trim = host.stream().trims().back().outcome;
      return false;
    }
    if (!error.has_value()) {
      break;
    }
    batch.errors.push_back(*std::move(error));
    if (publish.packet_id != 0 && !batch.errors.back().empty()) {
      refused.insert(publish.packet_id);
    }
  }
  host.replica().flush_lazy_entries();
  batch.index = host.log().last();
  unanswered_.insert(key);
  return true;
}

// A deleted stream no longer takes the messages, so their publishers need not wait for it.
void StreamIntake::answer_if_deleted(std::string_view account, const StoreRequest& request) {
  const MetaGroup& metadata = *context_.metadata;
  if (metadata.certain().applied() < request.metadata_index ||
      metadata.certain().find(account, request.stream) != GroupId()) {
    return;
  }
  StoreReply reply{request.stream, request.batch, {}};
  Decoder messages(request.messages);
  for (Publish publish; messages.next(publish);) {
    reply.errors.emplace_back();
  }
  bus_.send(bus_.gateway_address(request.gateway), {account, std::move(reply)});
}

// A replica whose uncommitted entries are overwritten gets a new StreamHost.
bool StreamIntake::is_settled(const Key& key) const {
  const StreamHost* const host = streams_.find(key.first);
  return host == nullptr || host->log().durable() >= batches_.find(key)->second->index;
}

bool StreamIntake::has_work() const {
  return std::ranges::any_of(waiting_,
                             [this](const Key& key) {
                               return ends_waiting(key) ||
                                      needs_queue_mark(*batches_.find(key)->second);
                             }) ||
         std::ranges::any_of(unanswered_, [this](const Key& key) { return is_settled(key); });
}

void StreamIntake::run() {
  store_waiting();
  for (auto at = unanswered_.begin(); at != unanswered_.end();) {
    if (!is_settled(*at)) {
      ++at;
      continue;
    }
    if (const StreamHost* const host = streams_.find(at->first)) {
      const Batch& batch = *batches_[*at];
      bus_.send(bus_.gateway_address(at->second),
                {host->account().name(),
                 StoreReply{host->stream().config().name, batch.number, batch.errors}});
    }
    at = unanswered_.erase(at);
  }
  if (const Instant now = context_.step.now; now >= sweep_at_) {
    sweep_at_ = now + remembered_for;
    erase_if(batches_, [&](const auto& each) {
      return now >= each.second->seen_at + remembered_for && !unanswered_.contains(each.first) &&
             std::ranges::count(waiting_, each.first) == 0;
    });
  }
}

}  // namespace rubus::mqtt_state

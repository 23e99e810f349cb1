#include "engine/system/system_outbox.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/delivery.h"
#include "engine/monitor/snapshot.h"
#include "engine/routing/reply_address.h"
#include "engine/system/server_json.h"
#include "engine/wire/rewritten_publish.h"

namespace rubus {

namespace {

void write_error(JsonWriter& json, int code, std::string_view description) {
  json.begin_object("error");
  json.number("code", std::int64_t{code});
  json.text("description", description);
  json.end_object();
}

}  // namespace

void SystemOutbox::open(std::string account_name) {
  account_name_ = std::move(account_name);
  is_open_ = true;
}

void SystemOutbox::publish_first(const std::function<void()>& publish_events) {
  std::vector<Waiting> later = std::exchange(waiting_, {});
  publish_events();
  std::move(later.begin(), later.end(), std::back_inserter(waiting_));
}

bool SystemOutbox::is_wanted(std::string_view subject) const {
  if (!is_open_) {
    return false;
  }
  MatchResult wanted;
  accounts_.find(account_name_)->index().match(subject, wanted);
  const auto is_import = [](const Subscription* each) {
    return each->service->kind == ServiceKind::service_import;
  };
  return !wanted.plain.empty() || !wanted.queues.empty() || !wanted.peers.empty() ||
         std::ranges::any_of(wanted.services, is_import);
}

void SystemOutbox::publish(std::string subject, std::string payload) {
  if (!subject.empty()) {
    waiting_.push_back({std::move(subject), OriginKind::event, std::move(payload)});
  }
}

void SystemOutbox::answer(const SystemRequest& request, std::string payload) {
  if (const ReplyAddress to = read_reply_address(request.reply); !to.subject.empty()) {
    waiting_.push_back({std::string(to.subject), to.origin, std::move(payload)});
  }
}

void SystemOutbox::flush() {
  const std::vector<Waiting> waiting = std::exchange(waiting_, {});
  for (const Waiting& each : waiting) {
    const std::size_t size = each.payload.size();
    Block* const block = context_.pool.take(size + 2);
    std::copy(each.payload.begin(), each.payload.end(), block->bytes());
    std::copy_n("\r\n", 2, block->bytes() + size);
    const Slice bytes = Slice::adopt(block, 0, size + 2);
    // nats-server leaves the place of the reply subject empty, but not its blank; it is gone
    // once the answer has come through an import.
    const std::string tail =
        (came_through_import(each.subject) ? "" : " ") + number_text(size) + "\r\n";
    PublishCommand command;
    command.subject = each.subject;
    command.origin.kind = each.origin;
    command.total_size = static_cast<std::uint32_t>(size);
    command.line_tail = tail;
    command.body = bytes.view();
    command.source = &bytes;
    RewrittenPublish message(command);
    delivery_.republish(*accounts_.find(account_name_), MessageSource::of_engine(), message);
  }
}

std::string SystemOutbox::envelope(std::string_view key, std::string_view value) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write_server(json, "server", context_, ++sequence_);
  if (value.size() > document_bytes_max) {
    json.literal(key, "null");
    write_error(json, 500, too_large_text);
  } else if (!key.empty()) {
    json.literal(key, value);
  }
  json.end_object();
  return text;
}

std::string SystemOutbox::refusal(int code, std::string_view description, bool with_data) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write_server(json, "server", context_, ++sequence_);
  if (with_data) {
    json.literal("data", "null");
  }
  write_error(json, code, description);
  json.end_object();
  return text;
}

}  // namespace rubus

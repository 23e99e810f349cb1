#include "engine/jetstream/host/publish_replies.h"

#include "engine/accounts/request_info.h"
#include "engine/base/json_reader.h"
#include "engine/base/scratch_text.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/host/fast_batches.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/jetstream/readers/status_block.h"
#include "engine/routing/origin_rules.h"
#include "engine/text/json_writer.h"
#include "engine/wire/header_read.h"

namespace rubus {

namespace {

constexpr std::string_view not_leading = "this server no longer leads the stream";

// Not the server's own output, a request that a stream records, or a part of an object.
bool is_client_message(const PublishCommand& publish) {
  return publish.origin.kind == OriginKind::request && !publish.reply.empty() &&
         (!publish.subject.starts_with('$') ||
          !(publish.subject.starts_with("$O.") || is_jetstream_request(publish.subject)));
}

}  // namespace

bool may_be_repeated(const PublishCommand& publish) {
  return is_client_message(publish) && !FastBatches::is_for(publish.reply) &&
         (!publish.has_headers ||
          (imported_fast_batch_reply(publish).empty() &&
           header_value(publish.body.substr(0, publish.header_size), "Nats-Batch-Id").empty()));
}

PublishReplies::PublishReplies(JetStreamContext& context, StreamReplica& host)
    : context_(context), host_(host) {}

void PublishReplies::answer(std::string_view reply, std::string_view text, bool needs_disk) {
  // While the stream moves it has followers, and another leader may truncate its log.
  if (host_.stream().config().is_async && !host_.log().has_followers() && !needs_disk) {
    context_.post.send(host_.account(), reply, text);
  } else {
    host_.answer(reply, text);
  }
}

void PublishReplies::confirm(std::string_view reply, std::uint64_t sequence, std::string_view more,
                             bool needs_disk) {
  if (reply.empty()) {
    return;
  }
  if (ack_prefix_size_ == 0) {
    write_ack_prefix();
  }
  char* const text =
      scratch_of(ack_text_, ack_prefix_size_ + number_text_size_max + more.size() + 1);
  char* const end = put_text(sequences_.write(text + ack_prefix_size_, sequence), more);
  answer(reply, text_between(text, put_text(end, "}")), needs_disk);
}

// Neither the name nor the domain can change.
[[gnu::noinline]] void PublishReplies::write_ack_prefix() {
  append_json_string(ack_text_.assign("{\"stream\":"), host_.stream().config().name);
  if (const std::string& domain = context_.step.options->jetstream.domain; !domain.empty()) {
    append_json_string(ack_text_.append(",\"domain\":"), domain);
  }
  ack_prefix_size_ = ack_text_.append(",\"seq\":").size();
}

void PublishReplies::confirm_batch(std::string_view reply, std::uint64_t sequence,
                                   std::string_view id, std::uint64_t count, bool began_trim) {
  std::string more = ",\"batch\":";
  append_json_string(more, id);
  more.append(",\"count\":");
  append_number(more, count);
  if (began_trim && !host_.stream().trims().empty()) {
    const auto done = [this, to = std::string(reply), sequence, more](std::uint64_t) {
      confirm(to, sequence, more);
    };
    host_.after_trim(host_.stream().trims().back(), done, reply.size() + more.size());
  } else {
    confirm(reply, sequence, more);
  }
}

void PublishReplies::refuse(std::string_view reply, const ApiError& error) {
  host_.objects().on_refusal(error);
  if (reply.empty()) {
    context_.drops.add(host_.account().name(), host_.stream().config().name, error.description);
    return;
  }
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write(json, error);
  json.text("stream", host_.stream().config().name);
  json.number("seq", std::uint64_t{0});
  json.end_object();
  if (error.error_code == api_errors::too_many_requests.error_code) {
    // An overload is reported without waiting for a commit.
    context_.post.send(host_.account(), reply, {}, "NATS/1.0 429 Too Many Requests\r\n\r\n", text);
    return;
  }
  if (error.error_code == api_errors::insufficient_resources.error_code &&
      host_.log().is_out_of_space()) {
    // Earlier entries may not commit for a long time, and this answer does not depend on them.
    context_.post.send(host_.account(), reply, text);
    return;
  }
  if (error.error_code == api_errors::batch_id_unknown.error_code &&
      !host_.stream().trims().empty()) {
    // The batch may have ended. Its client would take this for the outcome; see confirm_batch().
    if (host_.admits_trim_waiters()) {
      const auto done = [this, to = std::string(reply), text](std::uint64_t) { answer(to, text); };
      host_.after_trim(host_.stream().trims().back(), done, reply.size() + text.size());
    } else {
      context_.drops.add(host_.account().name(), host_.stream().config().name, error.description);
    }
    return;
  }
  answer(reply, text);
}

void PublishReplies::refuse_all(WaitQueue<KeptMessage>& queue, const ApiError& error) {
  while (!queue.empty()) {
    refuse(queue.pop().reply, error);
  }
}

void PublishReplies::dismiss_all(WaitQueue<KeptMessage>& queue) {
  std::size_t dropped = 0;
  while (!queue.empty()) {
    const KeptMessage message = queue.pop();
    if (message.is_addressed && !host_.stream().config().no_ack &&
        may_be_repeated(message.command())) {
      context_.post.send(host_.account(), message.reply, {}, no_responders_block, {});
    } else {
      ++dropped;
    }
  }
  context_.drops.add(host_.account().name(), host_.stream().config().name, not_leading, dropped);
}

void PublishReplies::drop_all(WaitQueue<KeptMessage>& queue) {
  context_.drops.add(host_.account().name(), host_.stream().config().name, not_leading,
                     queue.size());
  queue.clear();
}

PublishReplies::Position PublishReplies::position() const {
  // The stream's own index leaves out Raft's entries.
  const StreamLog& log = host_.log();
  return {log.may_fail_over() ? log.group().log().last().index : log.last(),
          host_.replies().size()};
}

void PublishReplies::allow_refusal(const PublishCommand& publish, Position before) {
  if (publish.is_addressed && host_.replies().size() == before.replies + 1 &&
      !host_.stream().config().no_ack && is_client_message(publish)) {
    host_.replies().allow_refusal(before.index);
  }
}

}  // namespace rubus

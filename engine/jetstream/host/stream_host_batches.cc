// Messages that come in batches.
#include "engine/base/text_number.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

std::string gap_text(std::uint64_t expected, std::uint64_t sequence) {
  std::string text = R"({"type":"gap","last_seq":)";
  append_number(text, expected);
  text.append(",\"seq\":");
  append_number(text, sequence);
  return text.append("}");
}

std::string refusal_text(std::uint64_t sequence, const ApiError& error) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("type", "err");
  json.number("seq", sequence);
  write(json, error);
  json.end_object();
  return text;
}

}  // namespace

void StreamHost::confirm_batch(std::string_view reply, std::uint64_t sequence, std::string_view id,
                               std::uint64_t count) {
  std::string more = ",\"batch\":\"";
  more.append(id).append("\",\"count\":");
  append_number(more, count);
  confirm(reply, sequence, more);
}

// ---- all or none --------------------------------------------------------------------------------

void StreamHost::publish_atomic(const MessageView& message, const PublishHeaders& headers,
                                std::string_view reply) {
  if (const std::optional<ApiError> error = atomic_batches_.add(message, headers)) {
    refuse(reply, *error);
    return;
  }
  wake_at(context_.step.now + context_.step.options->jetstream.limits.max_batch_timeout);
  if (headers.batch_commit.empty()) {
    context_.post.send(account(), reply, {});
    return;
  }
  std::deque<BatchMember> members = atomic_batches_.take(headers.batch_id);
  std::uint64_t size = 0;
  std::size_t id_bytes = 0;
  for (BatchMember& member : members) {
    member.view.time = stream_.stamp(context_.step.wall);
    size += stream_.size_of(member.view);
    id_bytes += DuplicateWindow::cost_of(member.headers.message_id);
  }
  std::optional<ApiError> error = stream_.judge_batch(members);
  if (!error.has_value() && !id_quota_.admits(id_bytes, message.time)) {
    error = api_errors::too_many_requests;
  }
  if (!error.has_value() && !has_memory_for(members.front().view)) {
    error = api_errors::insufficient_resources;
  }
  if (!error.has_value()) {
    error = judge_account(size);
  }
  if (error.has_value()) {
    refuse(reply, *error);
  } else {
    confirm_batch(reply, write_batch(members), headers.batch_id, members.size());
  }
}

// Either all of them are in the log after a restart, or none. They were judged.
std::uint64_t StreamHost::write_batch(const std::deque<BatchMember>& members) {
  append(EntryKind::batch, [&members](PackWriter& writer) { writer.number(members.size()); });
  std::uint64_t last = 0;
  for (const BatchMember& member : members) {
    last = write_message(member.view, member.headers, nullptr);
  }
  return last;
}

// ---- a word now and then ------------------------------------------------------------------------

void StreamHost::publish_fast(const MessageView& message, const PublishHeaders& headers,
                              const Slice* source, std::string_view reply) {
  using Operation = FastBatches::Operation;
  const FastBatches::Request request = FastBatches::read(reply);
  ApiError error;
  FastBatches::Batch* const batch = fast_batches_.find(request, error);
  if (batch == nullptr) {
    refuse(reply, error);
    return;
  }
  wake_at(batch->until);
  const bool is_new = batch->expected == 1;
  if (request.operation == Operation::ping || (is_new && request.operation == Operation::start)) {
    answer(reply, FastBatches::word(*batch));
  }
  if (request.operation == Operation::ping) {
    return;
  }
  const auto end = [&](std::uint64_t count) {
    confirm_batch(reply, batch->last, request.batch, count);
    fast_batches_.end(request.batch);
  };
  const auto ends_by = [&](std::string_view trouble, std::uint64_t count) {
    answer(reply, trouble);
    if (!request.goes_on) {
      end(count);
    }
    return !request.goes_on;
  };
  if (request.sequence != batch->expected &&
      ends_by(gap_text(batch->expected, request.sequence), batch->expected - 1)) {
    return;
  }
  batch->expected = request.sequence + 1;
  if (request.operation == Operation::end) {
    end(request.sequence - 1);
    return;
  }
  const Put put = store(message, headers, source);
  if (put.kind != PublishVerdict::Kind::refuse) {
    batch->last = put.sequence;
  } else if (ends_by(refusal_text(request.sequence, put.error), request.sequence - 1)) {
    return;
  }
  if (request.operation == Operation::commit) {
    end(request.sequence);
  } else if (const std::string word = fast_batches_.word_after(request, *batch); !word.empty()) {
    answer(reply, word);
  }
}

}  // namespace rubus

#include "engine/jetstream/host/publish_admission.h"

#include <algorithm>
#include <utility>

#include "engine/accounts/request_info.h"
#include "engine/base/json_reader.h"
#include "engine/consumer/dead_letter_headers.h"
#include "engine/jetstream/context/account_room.h"
#include "engine/jetstream/context/moved_message.h"
#include "engine/jetstream/host/message_growth.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/routing/audience.h"
#include "engine/text/json_writer.h"
#include "engine/wire/header_edit.h"

namespace rubus {

namespace {

constexpr std::string_view header_start = "NATS/1.0\r\n";
// What one stream may have uncommitted. Enough to fill a flush, and little enough that a throttled
// follower gets through it between two heartbeats.
constexpr std::uint64_t uncommitted_entries_max = 4096;
constexpr std::uint64_t uncommitted_window_max = std::uint64_t{6} << 20U;
// A stream gets this much however busy the other streams are.
constexpr std::uint64_t uncommitted_window_min = std::uint64_t{16} << 10U;
constexpr std::uint64_t large_batch_bytes = std::uint64_t{256} << 10U;
constexpr Duration queue_retry = milliseconds(10);

}  // namespace

PublishAdmission::PublishAdmission(JetStreamContext& context, StreamReplica& host,
                                   MessageIdQuota& id_quota)
    : context_(context),
      host_(host),
      stream_(host.stream()),
      id_quota_(id_quota),
      queue_(context, host.number()),
      // A store discards its own writes that do not fit. Only a follower has to take another's.
      window_(host.log().may_fail_over() ? context.step.options->jetstream.max_file_bytes : -1),
      atomic_batches_(context, stream_.config(), host.advisories()),
      fast_batches_(context, stream_.config()),
      replies_(context, host) {}

void PublishAdmission::on_publish(const PublishCommand& publish) {
  if (publish.origin.kind == OriginKind::output &&
      publish.reply.starts_with(dead_letter_reply_prefix)) [[unlikely]] {
    on_dead_letter(publish);
  } else if (queue_.empty() && accepts_publishes() && !is_held() && load_index_for(publish)) {
    process(publish);
  } else {
    enqueue(publish);
  }
}

[[gnu::noinline]] void PublishAdmission::on_dead_letter(const PublishCommand& publish) {
  const std::string address = confirmation_mark + std::string(publish.reply);
  PublishCommand letter = publish;
  letter.reply = address;
  on_publish(letter);
}

// The conditions of an atomic batch apply at its commit.
[[gnu::noinline]] bool PublishAdmission::search_for_conditions(const PublishCommand& publish) {
  const std::string_view headers = publish.body.substr(0, publish.header_size);
  const std::string_view batch =
      stream_.config().allow_atomic && !FastBatches::is_for(publish.reply)
          ? header_value(headers, "Nats-Batch-Id")
          : std::string_view();
  if (!batch.empty() && header_value(headers, "Nats-Batch-Commit").empty()) {
    return true;
  }
  if (!batch.empty() && !atomic_batches_.check_conditions(batch, stream_)) {
    queue_.note_progress();
    return false;
  }
  return stream_.find_last_sequence_on(
      header_value(headers, "Nats-Expected-Last-Subject-Sequence-Subject"));
}

// The subject and size are those of the publish. If the stream changes them and then lacks a page,
// it refuses the message or applies it later.
[[gnu::always_inline]] inline bool PublishAdmission::load_index_for(const PublishCommand& publish) {
  if (host_.waits_for_removal(publish) ||
      (publish.header_size > 0 && !search_for_conditions(publish))) {
    return false;
  }
  if (stream_.messages().pages().is_all_loaded()) {
    return true;
  }
  const MessageView message{{}, stored_subject(publish.subject), publish.body, publish.header_size};
  return stream_.load_for(message, {});
}

[[gnu::always_inline]] inline bool PublishAdmission::accepts_publishes() const {
  return !stream_.config().is_restoring && stream_.counters().unloaded().empty() &&
         host_.accepts_publishes() && !context_.step.work.is_spent() && !is_congested();
}

bool PublishAdmission::is_open() const { return host_.is_writable() && accepts_publishes(); }

bool PublishAdmission::has_capacity() const {
  return host_.is_writable() && !context_.step.work.is_spent() && !is_congested();
}

// True only while a commit is outstanding, which drains the queue again.
[[gnu::always_inline]] inline bool PublishAdmission::is_congested() const {
  const StreamLog& log = host_.log();
  if (log.is_settled() || log.may_stall_for_space()) {
    return false;  // without space, messages are refused and need not wait
  }
  const std::uint64_t limit = context_.step.memory.cap(shares::window, uncommitted_window_max);
  const std::uint64_t window = log.is_in_memory() ? limit : window_.bytes(limit);
  const std::uint64_t bytes = host_.uncommitted_bytes();
  return log.last() - log.durable() >= uncommitted_entries_max || bytes >= window ||
         (context_.waiting_bytes >= window && bytes >= uncommitted_window_min) || !log.has_room();
}

[[gnu::noinline]] void PublishAdmission::enqueue(const PublishCommand& publish) {
  if (!queue_.admits()) {
    replies_.refuse(publish.reply, api_errors::too_many_requests);
    if (host_.log().trails_quorum() && !context_.step.memory.is_exceeded()) {
      host_.log().request_transfer();  // this server's disk is what holds the stream up
    }
    return;
  }
  queue_.push(KeptMessage::copy_of(context_.step.pool, publish));
  if (!host_.serves()) {
    host_.wake_at(context_.step.now + queue_retry);
  } else if (!is_congested() && !host_.state().wants_index_pages()) {
    host_.go_on();
  }
}

bool PublishAdmission::waits_for_index() const {
  return is_held() || (!queue_.empty() && !stream_.messages().pages().is_all_loaded() && is_open());
}

PublishAdmission::Hold PublishAdmission::hold_later_publishes() {
  std::erase_if(holds_, [](const Hold::weak_type& each) { return each.expired(); });
  // A request that has waited already has reached its position.
  Hold hold = std::make_shared<const std::uint64_t>(
      queue_.taken() + (host_.is_running_waiters() ? 0 : queue_.size()));
  holds_.emplace_back(hold);
  return hold;
}

PublishAdmission::Hold PublishAdmission::begin_removal() {
  std::erase_if(removals_, [](const Hold::weak_type& each) { return each.expired(); });
  Hold hold = hold_later_publishes();
  const auto position = [](const Hold::weak_type& each) { return *each.lock(); };
  removals_.emplace(std::ranges::upper_bound(removals_, *hold, {}, position), hold);
  return hold;
}

bool PublishAdmission::is_next_removal(const Hold& hold) const {
  const auto first =
      std::ranges::find_if(removals_, [](const Hold::weak_type& each) { return !each.expired(); });
  ensure(first != removals_.end(), "a removal is listed until it ends");
  return first->lock() == hold;
}

[[gnu::always_inline]] inline bool PublishAdmission::is_held() const {
  return !holds_.empty() && std::ranges::any_of(holds_, [this](const Hold::weak_type& each) {
    const Hold hold = each.lock();
    return hold != nullptr && has_reached(*hold);
  });
}

std::uint64_t PublishAdmission::mark_queue() {
  const std::uint64_t mark = queue_end();
  if (!queue_.empty()) {
    marks_.push_back(mark);
  }
  return mark;
}

void PublishAdmission::drain_queue() {
  window_.observe(context_.flushes, context_.flushes_took, host_.stream().config().is_restoring);
  for (;;) {
    if (!marks_.empty() && has_reached(marks_.front())) [[unlikely]] {
      while (!marks_.empty() && has_reached(marks_.front())) {
        marks_.pop_front();
      }
      host_.run_waiters();
    }
    if (queue_.empty() || !accepts_publishes() || is_held() ||
        !load_index_for(queue_.front().command())) {
      break;
    }
    process(queue_.pop().command());
  }
  if (!queue_.empty() && !is_congested() && stream_.counters().unloaded().empty() &&
      !host_.state().wants_index_pages() && !host_.waits_for_removal(queue_.front().command())) {
    host_.go_on();
  }
}

void PublishAdmission::on_timer() {
  if (host_.serves()) {
    drain_queue();
    host_.wake_at(std::min(atomic_batches_.look(), fast_batches_.look()));
  } else if (!queue_.empty()) {
    host_.wake_at(context_.step.now + queue_retry);
  }
}

void PublishAdmission::on_leadership_lost() {
  atomic_batches_.clear();
  fast_batches_.clear();
  // Storing them later could duplicate them, or reorder them without their client's knowledge.
  replies_.dismiss_all(queue_);
}

std::string_view PublishAdmission::transformed(std::string_view subject) {
  const std::string_view rewritten =
      rewriter_.rewrite(*stream_.config().subject_transform, subject, context_.tokens);
  return rewritten.empty() ? subject : rewritten;
}

void PublishAdmission::process(const PublishCommand& publish) {
  const MessageView message{host_.writer().stamp(), stored_subject(publish.subject), publish.body,
                            publish.header_size};
  if (message.header_size > 0 || message.subject.starts_with("$O.")) {  // for the ObjectGuard
    process_with_headers(publish, message);
  } else if (FastBatches::is_for(publish.reply)) {
    publish_fast(FastBatches::read(publish.reply), message, no_publish_headers, publish.source,
                 publish.reply);
  } else {
    publish_single(publish, message, no_publish_headers, publish.source);
  }
}

[[gnu::noinline]] void PublishAdmission::process_with_headers(const PublishCommand& publish,
                                                              MessageView message) {
  const Slice* source = publish.source;
  std::string plain;
  if (message.header_size > 0 && !message.headers().starts_with(header_start)) {
    // A status line is not stored.
    const std::size_t line_end = std::min(message.headers().find("\r\n"), message.headers().size());
    plain.append(header_start.substr(0, header_start.size() - 2))
        .append(message.body.substr(line_end));
    message.header_size -= static_cast<std::uint32_t>(message.body.size() - plain.size());
    message.body = plain;
    source = nullptr;
  }
  const auto set_headers = [&](std::string block) {
    const auto header_size = static_cast<std::uint32_t>(block.size());
    plain = std::move(block.append(message.body.substr(message.header_size)));
    message.header_size = header_size;
    message.body = plain;
    source = nullptr;
  };
  const std::string imported =
      message.header_size == 0 ? std::string() : imported_fast_batch_reply(publish);
  if (!imported.empty()) {
    set_headers(remove_header(message.headers(), request_info_header));
  }
  if (stream_.config().allow_schedules &&
      !header_value(message.headers(), "Nats-Schedule").empty() &&
      header_value(message.headers(), "Nats-Rollup").empty()) {
    // A schedule replaces the earlier one on its subject.
    set_headers(replace_header(message.headers(), "Nats-Rollup", "sub"));
  }
  const PublishHeaders headers =
      message.header_size == 0 ? PublishHeaders() : read_publish_headers(message.headers());
  if (!imported.empty() || FastBatches::is_for(publish.reply)) {
    publish_fast(FastBatches::read(imported.empty() ? publish.reply : imported), message, headers,
                 source, publish.reply);
  } else if (!headers.batch_id.empty()) {
    publish_atomic(message, headers, stream_.config().no_ack ? std::string_view() : publish.reply);
  } else if (const std::optional<ApiError> error = host_.objects().check_publish(message)) {
    replies_.refuse(publish.reply, *error);
  } else {
    publish_single(publish, message, headers, source);
  }
}

[[gnu::always_inline]] inline void PublishAdmission::publish_single(const PublishCommand& publish,
                                                                    const MessageView& message,
                                                                    const PublishHeaders& headers,
                                                                    const Slice* source) {
  const std::string_view reply = stream_.config().no_ack ? std::string_view() : publish.reply;
  const bool is_letter = reply.starts_with(confirmation_mark);
  if (const auto error = is_letter ? check_dead_letter(host_, message) : std::nullopt) {
    replies_.refuse(reply, *error);
    return;
  }
  const bool is_copy = publish.origin.kind == OriginKind::output && is_republished(publish);
  const std::size_t trims = stream_.trims().size();
  const PublishReplies::Position before = replies_.position();
  const Result result = is_counter()
                            ? store_increment(message, headers)
                            : validate_and_store(message, headers, source, is_letter || is_copy);
  const bool needs_disk =
      (stream_.config().durability == Durability::replicated || stream_.config().is_async) &&
      (is_letter || dead_letter_hops(message.headers()) > 0);
  if (needs_disk) {
    host_.writer().require_disks();  // the reply lets another stream drop its copy
  }
  const bool may_repeat_rollup = trims > 0 && result.kind == PublishVerdict::Kind::duplicate &&
                                 !headers.rollup.empty() && host_.admits_trim_waiters();
  answer_single(reply, result, stream_.trims().size() > trims || may_repeat_rollup, needs_disk);
  replies_.allow_refusal(publish, before);
}

// A large rollup, or its retry, is confirmed when the earlier messages are gone.
[[gnu::always_inline]] inline void PublishAdmission::answer_single(std::string_view reply,
                                                                   const Result& result,
                                                                   bool began_trim,
                                                                   bool needs_disk) {
  const std::string_view more = result.kind == PublishVerdict::Kind::duplicate
                                    ? std::string_view(",\"duplicate\": true")
                                    : std::string_view();
  if (result.kind == PublishVerdict::Kind::refuse) {
    replies_.refuse(reply, result.error);
  } else if (began_trim) {
    const auto done = [this, to = std::string(reply), last = result.sequence, more](std::uint64_t) {
      replies_.confirm(to, last, more);
    };
    host_.after_trim(stream_.trims().back(), done, reply.size());
  } else if (!result.counter_value.empty()) {
    replies_.confirm(reply, result.sequence, R"(,"val":")" + result.counter_value + "\"");
  } else {
    replies_.confirm(reply, result.sequence, more, needs_disk);
  }
}

PublishAdmission::Result PublishAdmission::store(const MessageView& message,
                                                 const PublishHeaders& headers, const Slice* source,
                                                 bool is_dead_letter) {
  return is_counter() ? store_increment(message, headers)
                      : validate_and_store(message, headers, source, is_dead_letter);
}

[[gnu::noinline]] PublishAdmission::Result PublishAdmission::store_increment(
    const MessageView& message, const PublishHeaders& headers) {
  Counter counter = stream_.counters().current(stream_.messages(), message.subject);
  MessageView counted = message;
  std::string body;
  if (std::optional<ApiError> error = add_to_counter(counter, counted, false, body)) {
    return {PublishVerdict::Kind::refuse, 0, std::move(*error)};
  }
  Result result = validate_and_store(counted, headers, nullptr);
  if (result.kind == PublishVerdict::Kind::store) {
    result.counter_value = std::move(counter.value);
  }
  return result;
}

PublishVerdict PublishAdmission::judge(const MessageView& message, const PublishHeaders& headers,
                                       bool is_dead_letter) const {
  if (auto error = check_schedule_zone(stream_, message, headers, context_.time_zones.names())) {
    return {PublishVerdict::Kind::refuse, 0, std::move(*error)};
  }
  return is_dead_letter ? judge_moved(stream_, message, headers) : stream_.judge(message, headers);
}

[[gnu::always_inline]] inline PublishAdmission::Result PublishAdmission::validate_and_store(
    const MessageView& message, const PublishHeaders& headers, const Slice* source,
    bool is_dead_letter) {
  if (stream_.may_refuse(message)) {
    if (PublishVerdict verdict = judge(message, headers, is_dead_letter);
        verdict.kind != PublishVerdict::Kind::store) {
      return {verdict.kind, verdict.duplicate_of, std::move(verdict.error)};
    }
  }
  const std::size_t id_bytes =
      headers.message_id.empty() ? 0 : DuplicateWindow::cost_of(headers.message_id);
  if (std::optional<ApiError> error = check_message(message, headers, id_bytes)) {
    return {PublishVerdict::Kind::refuse, 0, std::move(*error)};
  }
  const std::uint64_t sequence = host_.writer().store(message, headers, source);
  if (!headers.rollup.empty()) {
    host_.writer().complete_rollup(sequence, message.subject, headers.rollup);
  }
  if (!headers.scheduler.empty()) {
    host_.writer().remove_if_unneeded(sequence);
  }
  return {PublishVerdict::Kind::store, sequence, {}};
}

std::optional<ApiError> PublishAdmission::check_resources(const MessageView& first,
                                                          std::uint64_t bytes,
                                                          std::size_t id_bytes) {
  if (id_bytes > 0 && !id_quota_.admits(host_.log(), id_bytes, first.time)) {
    return api_errors::too_many_requests;
  }
  if ((!context_.growth.is_ample() && !reserve_memory(first)) || host_.log().is_out_of_space()) {
    return api_errors::insufficient_resources;
  }
  if (!host_.log().has_room()) {
    return api_errors::too_many_requests;
  }
  bytes = growth_of(stream_.config(), stream_.bytes(), bytes);
  return judge_room(context_, host_.streams(), stream_.config(), bytes);
}

std::optional<ApiError> PublishAdmission::check_message(const MessageView& message,
                                                        const PublishHeaders& headers,
                                                        std::size_t id_bytes) {
  std::optional<ApiError> error = check_resources(message, stream_.size_of(message), id_bytes);
  if (error == api_errors::account_resources_exceeded &&
      host_.writer().discards(message, headers)) {
    error.reset();
  }
  return error;
}

bool PublishAdmission::has_storage_for(std::uint64_t bytes) const {
  return !host_.log().is_out_of_space() &&
         !judge_room(context_, host_.streams(), stream_.config(), bytes).has_value();
}

bool PublishAdmission::reserve_memory(const MessageView& message) {
  return reserve_for_message(context_, stream_, host_.log(), message);
}

void PublishAdmission::publish_atomic(const MessageView& message, const PublishHeaders& headers,
                                      std::string_view reply) {
  if (const std::optional<ApiError> error = stream_.check_seal_and_size(message)) {
    replies_.refuse(reply, *error);
    return;
  }
  if (const std::optional<ApiError> error = atomic_batches_.add(message, headers)) {
    replies_.refuse(reply, *error);
    return;
  }
  host_.wake_at(context_.step.now + context_.step.options->jetstream.limits.max_batch_timeout);
  if (headers.batch_commit.empty()) {
    context_.post.send(host_.account(), reply, {});
    return;
  }
  std::deque<BatchMember> members = atomic_batches_.take(headers.batch_id);
  if (const auto error = stream_.config().allow_counters
                             ? add_to_counters(context_.step.memory, stream_, members)
                             : std::nullopt) {
    replies_.refuse(reply, *error);
    return;
  }
  std::uint64_t size = 0;
  std::size_t id_bytes = 0;
  std::int64_t place = 0;
  for (BatchMember& member : members) {
    if (const auto error = check_schedule_zone(stream_, member.view, member.headers,
                                               context_.time_zones.names())) {
      replies_.refuse(reply, *error);
      return;
    }
    member.view.time = stream_.next_time(context_.step.wall, place++);
    size += stream_.size_of(member.view);
    id_bytes += DuplicateWindow::cost_of(member.headers.message_id);
  }
  std::optional<ApiError> error = stream_.judge_batch(members);
  if (!error.has_value()) {
    error = check_resources(members.front().view, size, id_bytes);
  }
  // A large batch can exceed the budget of a follower that is ample now.
  if (!error.has_value() && (!context_.growth.is_ample() || size > large_batch_bytes) &&
      !reserve_for_batch(context_, stream_, host_.log(), members)) {
    error = api_errors::insufficient_resources;
  }
  if (error.has_value()) {
    replies_.refuse(reply, *error);
    return;
  }
  const std::size_t trims = stream_.trims().size();
  const std::uint64_t last = host_.writer().store_batch(members);
  for (std::size_t at = 0; at < members.size(); ++at) {
    if (!members[at].headers.scheduler.empty()) {
      host_.writer().remove_if_unneeded(last - members.size() + 1 + at);
    }
  }
  replies_.confirm_batch(reply, last, headers.batch_id, members.size(),
                         stream_.trims().size() > trims);
}

void PublishAdmission::publish_fast(const FastBatches::Request& request, const MessageView& message,
                                    const PublishHeaders& headers, const Slice* source,
                                    std::string_view reply) {
  using Operation = FastBatches::Operation;
  ApiError error;
  FastBatches::Batch* const batch = fast_batches_.find(request, error);
  if (batch == nullptr) {
    replies_.refuse(reply, stream_.check_seal_and_size(message).value_or(error));
    return;
  }
  host_.wake_at(batch->until);
  const bool is_new = batch->expected == 1;
  if (is_new && request.operation == Operation::start) {
    replies_.answer(reply, FastBatches::word(*batch));
  }
  const auto end = [&](std::uint64_t count) {
    replies_.confirm_batch(reply, batch->last, request.batch, count, batch->began_trim);
    fast_batches_.end(request.batch);
  };
  const auto ends_by = [&](std::string_view report, std::uint64_t count) {
    replies_.answer(reply, report);
    if (!request.goes_on) {
      end(count);
    }
    return !request.goes_on;
  };
  if (request.operation == Operation::ping) {
    // A ping carries the sequence of the last message sent, so it reveals lost messages.
    if (request.sequence >= batch->expected) {
      if (ends_by(FastBatches::gap(batch->expected, request.sequence + 1), batch->expected - 1)) {
        return;
      }
      batch->expected = request.sequence + 1;
      fast_batches_.word_after(request, *batch);
    }
    replies_.answer(reply, FastBatches::word(*batch));
    return;
  }
  if (request.sequence != batch->expected) {  // as in nats-server, the size comes before the gap
    if (const std::optional<ApiError> refusal = stream_.check_seal_and_size(message)) {
      replies_.refuse(reply, *refusal);
      return;
    }
  }
  if (request.sequence < batch->expected) {  // ends the batch in either gap mode
    replies_.answer(reply, FastBatches::gap(batch->expected, request.sequence));
    end(batch->expected - 1);
    return;
  }
  if (request.sequence > batch->expected &&
      ends_by(FastBatches::gap(batch->expected, request.sequence), batch->expected - 1)) {
    return;
  }
  batch->expected = request.sequence + 1;
  if (request.operation == Operation::end) {
    end(request.sequence - 1);
    return;
  }
  std::optional<PublishHeaders> marked;  // only a message with an ID can be a retry
  if (!headers.message_id.empty()) {
    marked.emplace(headers).is_in_fast_batch = true;
  }
  const std::size_t trims = stream_.trims().size();
  const Result result = store(message, marked ? *marked : headers, source);
  batch->began_trim = batch->began_trim || stream_.trims().size() > trims;
  answer_fast(request, *batch, result, is_new, reply);
}

void PublishAdmission::answer_fast(const FastBatches::Request& request, FastBatches::Batch& batch,
                                   const Result& result, bool is_first, std::string_view reply) {
  using Operation = FastBatches::Operation;
  const auto end = [&](std::uint64_t count) {
    replies_.confirm_batch(reply, batch.last, request.batch, count, batch.began_trim);
    fast_batches_.end(request.batch);
  };
  if (result.kind == PublishVerdict::Kind::refuse) {
    if (is_first && !request.goes_on) {  // answered like an ordinary publish
      replies_.refuse(reply, result.error);
      fast_batches_.end(request.batch);
      return;
    }
    replies_.answer(reply, FastBatches::refusal(request.sequence, result.error));
    if (!request.goes_on || request.operation == Operation::commit) {
      end(request.sequence - 1);
    }
    return;
  }
  const bool is_duplicate = result.kind == PublishVerdict::Kind::duplicate;
  if (!is_duplicate) {
    batch.last = result.sequence;
  }
  if (request.operation != Operation::commit || is_duplicate) {
    if (const std::string ack = fast_batches_.word_after(request, batch); !ack.empty()) {
      replies_.answer(reply, ack);
    }
  }
  if (request.operation != Operation::commit) {
    return;
  }
  if (is_duplicate && is_first && !request.goes_on) {  // answered like an ordinary publish
    std::string more = R"(,"duplicate": true,"batch":)";
    append_json_string(more, request.batch);
    replies_.confirm(reply, result.sequence, more.append(R"(,"count":1)"));
    fast_batches_.end(request.batch);
    return;
  }
  end(request.sequence);
}

}  // namespace rubus

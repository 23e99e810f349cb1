#include "engine/jetstream/host/atomic_batches.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/stream/stream.h"
#include "engine/wire/header_edit.h"

namespace rubus {

namespace {

constexpr std::size_t id_size_max = 64;
constexpr std::size_t displaced_max = 64;

std::size_t cost_of(const BatchMember& member) {
  return sizeof(BatchMember) + member.subject.size() + member.body.size();
}

std::string_view abandonment_reason(const ApiError& error) {
  if (error.error_code == api_errors::api_level_required.error_code) {
    return "unsupported";
  }
  return error.error_code == api_errors::atomic_too_large.error_code ||
                 error.error_code == api_errors::atomic_too_many.error_code
             ? "large"
             : "incomplete";
}

}  // namespace

std::optional<ApiError> AtomicBatches::admit(const PublishHeaders& headers, std::uint64_t sequence,
                                             std::uint64_t bytes) const {
  const JetstreamLimits& limits = context_.step.options->jetstream.limits;
  const auto found = batches_.find(headers.batch_id);
  const std::size_t before = found == batches_.end() ? 0 : found->second->members.size();
  if (!config_.allow_atomic) {
    return api_errors::atomic_disabled;
  }
  if (headers.batch_id.size() > id_size_max) {
    return api_errors::atomic_id_invalid;
  }
  const std::string_view level = headers.required_api_level;
  if (!level.empty() && parse_unsigned(level).value_or(~std::uint64_t{0}) >
                            std::uint64_t{JetStreamContext::api_level}) {
    return api_errors::api_level_required;
  }
  if (!parse_unsigned(headers.batch_sequence).has_value()) {
    return api_errors::atomic_sequence_missing;
  }
  const std::string_view commit = headers.batch_commit;
  if (!commit.empty() && commit != "1" && commit != "eob") {
    return api_errors::atomic_commit_invalid;
  }
  // Small batches have a reserve, so that one large batch does not stop all others.
  const std::uint64_t share = context_.step.memory.cap(shares::backlog, bytes_max);
  const std::uint64_t own_bytes = before == 0 ? 0 : found->second->bytes;
  const bool is_small = bytes + own_bytes <= share / 32;
  const bool is_heavy = context_.kept_bytes > share + (is_small ? share / 4 : 0);
  const std::uint64_t size = commit == "eob" && sequence > 0 ? sequence - 1 : sequence;
  if (size > static_cast<std::uint64_t>(limits.max_batch_size)) {
    return api_errors::atomic_too_large.with(
        number_text(static_cast<std::uint64_t>(limits.max_batch_size)));
  }
  if (own_bytes > share) {
    return api_errors::atomic_too_large.with(number_text(share) + " bytes");
  }
  if (sequence != before + 1 || (sequence == 1 && commit == "eob")) {
    return api_errors::atomic_incomplete;
  }
  const bool is_full =
      batches_.size() >= static_cast<std::size_t>(limits.max_batch_inflight_per_stream) ||
      context_.batches >= static_cast<std::uint64_t>(limits.max_batch_inflight_total);
  // A batch that would fit alone gets an error that its client can retry.
  return is_heavy || (before == 0 && is_full) ? std::optional<ApiError>(api_errors::atomic_too_many)
                                              : std::nullopt;
}

std::optional<ApiError> AtomicBatches::add(const MessageView& message,
                                           const PublishHeaders& headers) {
  const std::uint64_t sequence = parse_unsigned(headers.batch_sequence).value_or(0);
  if (const auto displaced = std::ranges::find(displaced_, headers.batch_id);
      displaced != displaced_.end()) {
    if (sequence == 1 || !headers.batch_commit.empty()) {
      displaced_.erase(displaced);
    }
    if (sequence != 1) {
      return api_errors::atomic_too_many;
    }
  }
  auto found = batches_.find(headers.batch_id);
  if (std::optional<ApiError> error =
          admit(headers, sequence, message.subject.size() + message.body.size())) {
    if (found != batches_.end()) {
      if (error == api_errors::atomic_too_many && headers.batch_commit.empty()) {
        if (displaced_.size() == displaced_max) {
          displaced_.erase(displaced_.begin());
        }
        displaced_.push_back(found->first);
      }
      drop(found, abandonment_reason(*error));
    } else if (sequence == 1 && error->error_code == api_errors::atomic_incomplete.error_code) {
      advisories_.batch_abandoned(headers.batch_id, "incomplete");
    }
    return error;
  }
  if (found == batches_.end()) {
    found = batches_.emplace(std::string(headers.batch_id), std::make_unique<Batch>()).first;
    ++context_.batches;
  }
  Batch& batch = *found->second;
  batch.until = context_.step.now + context_.step.options->jetstream.limits.max_batch_timeout;
  if (headers.batch_commit == "eob") {
    end_with_last(batch);
  } else {
    batch.members.emplace_back(message, std::string(message.body), message.header_size);
    batch.bytes += cost_of(batch.members.back());
    context_.kept_bytes += cost_of(batch.members.back());
  }
  return std::nullopt;
}

// The end came by itself and is no message: the last one before it bears the commit.
void AtomicBatches::end_with_last(Batch& batch) {
  const BatchMember& last = batch.members.back();
  const std::string subject = last.subject;
  const std::string block = set_header(last.view.headers(), "Nats-Batch-Commit", "1");
  std::string body = block;
  body.append(last.view.body.substr(last.view.header_size));
  context_.kept_bytes += body.size() - last.body.size();
  const auto met_condition = last.met_condition;
  batch.members.pop_back();
  batch.members.emplace_back(MessageView{{}, subject, {}, 0}, std::move(body),
                             static_cast<std::uint32_t>(block.size()));
  batch.members.back().met_condition = met_condition;
}

bool AtomicBatches::check_conditions(std::string_view id, const Stream& stream) {
  const auto found = batches_.find(id);
  if (found == batches_.end()) {
    return true;
  }
  Batch& batch = *found->second;
  batch.until = context_.step.now + context_.step.options->jetstream.limits.max_batch_timeout;
  for (BatchMember& member : batch.members) {
    stream.renew_condition(member);  // sources and schedules do not wait for the batch
  }
  for (; batch.checked < batch.members.size(); ++batch.checked) {
    BatchMember& member = batch.members[batch.checked];
    const std::string_view pattern = member.headers.expected_last_subject_sequence_subject;
    if (!stream.find_last_sequence_on(pattern)) {
      return false;
    }
    if (has_wildcard(pattern) && !stream.check_condition(member)) {
      break;  // the batch will be refused
    }
  }
  return true;
}

std::deque<BatchMember> AtomicBatches::take(std::string_view id) {
  const auto found = batches_.find(id);
  let_go(*found->second);
  std::deque<BatchMember> members = std::move(found->second->members);
  batches_.erase(found);
  return members;
}

AtomicBatches::Batches::iterator AtomicBatches::drop(Batches::iterator batch,
                                                     std::string_view reason) {
  advisories_.batch_abandoned(batch->first, reason);
  let_go(*batch->second);
  return batches_.erase(batch);
}

// What it held is free again.
void AtomicBatches::let_go(const Batch& batch) {
  for (const BatchMember& member : batch.members) {
    context_.kept_bytes -= cost_of(member);
  }
  --context_.batches;
}

void AtomicBatches::clear() {
  displaced_ = std::vector<std::string>();
  for (const auto& [id, batch] : std::exchange(batches_, {})) {
    let_go(*batch);
  }
}

Instant AtomicBatches::look() {
  Instant next = Instant::never();
  for (auto at = batches_.begin(); at != batches_.end();) {
    if (at->second->until <= context_.step.now) {
      at = drop(at, "timeout");
    } else {
      next = std::min(next, at->second->until);
      ++at;
    }
  }
  return next;
}

std::optional<ApiError> add_to_counters(const MemoryBudget& memory, const Stream& stream,
                                        std::deque<BatchMember>& members) {
  const std::uint64_t share = memory.cap(shares::backlog, AtomicBatches::bytes_max);
  std::uint64_t bytes = 0;
  SortedMap<std::string_view, Counter> counters;
  std::deque<BatchMember> counted;
  for (const BatchMember& member : members) {
    const auto [counter, is_new] = counters.try_emplace(member.view.subject);
    if (is_new) {
      counter->second = stream.counters().current(stream.messages(), member.subject);
    }
    MessageView message = member.view;
    std::string body;
    if (std::optional<ApiError> error = add_to_counter(counter->second, message, false, body)) {
      return error;
    }
    if (bytes > share) {
      return api_errors::atomic_too_large.with(number_text(share) + " bytes");
    }
    bytes += body.size() + (is_new ? counter->second.memory_bytes() : 0);
    counted.emplace_back(member.view, std::move(body), message.header_size);
  }
  members.swap(counted);
  return std::nullopt;
}

}  // namespace rubus

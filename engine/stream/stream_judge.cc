// Whether a message may enter, in the order in which nats-server looks at it.
#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/stream/stream.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

constexpr std::size_t header_bytes_max = 65'535;

bool equals_ignoring_case(std::string_view text, std::string_view lower) {
  return text.size() == lower.size() && std::equal(text.begin(), text.end(), lower.begin(),
                                                   [](char a, char b) { return (a | 0x20) == b; });
}

PublishVerdict refuse(ApiError error) {
  return {PublishVerdict::Kind::refuse, 0, std::move(error)};
}

// What a stream that refuses new messages rather than to lose old ones would have then.
std::optional<ApiError> judge_total(const StreamConfig& config, std::uint64_t messages,
                                    std::uint64_t bytes) {
  if (config.discard != Discard::new_messages) {
    return std::nullopt;
  }
  if (config.max_messages > 0 && messages > static_cast<std::uint64_t>(config.max_messages)) {
    return api_errors::store_failed.with("maximum messages exceeded");
  }
  if (config.max_bytes > 0 && bytes > static_cast<std::uint64_t>(config.max_bytes)) {
    return api_errors::store_failed.with("maximum bytes exceeded");
  }
  return std::nullopt;
}

// Conditions and rollups refer to the stream before the batch, so earlier members rule them out.
std::optional<ApiError> check_against_earlier_members(
    const BatchMember& member, const SortedMap<std::string_view, std::uint64_t>& subjects,
    bool allows_rollup) {
  const PublishHeaders& headers = member.headers;
  const std::string_view other = headers.expected_last_subject_sequence_subject;
  if (!headers.expected_last_subject_sequence.empty() &&
      subjects.contains(other.empty() ? std::string_view(member.subject) : other)) {
    return api_errors::wrong_last_sequence_unnamed;
  }
  if (allows_rollup && equals_ignoring_case(headers.rollup, "sub") &&
      subjects.contains(member.subject)) {
    return api_errors::rollup_failed.with("batch rollup sub invalid");
  }
  if (allows_rollup && equals_ignoring_case(headers.rollup, "all") && !subjects.empty()) {
    return api_errors::rollup_failed.with("batch rollup all invalid");
  }
  return std::nullopt;
}

}  // namespace

std::string Stream::headers_with_raised_ttl(const MessageView& message,
                                            const PublishHeaders& headers) const {
  // In whole seconds, like every TTL. Otherwise the raised one would have to be raised again.
  const std::int64_t whole = config_.delete_marker_ttl.nanoseconds / seconds(1).nanoseconds;
  const Duration least = seconds(whole);
  if (least == Duration{} || config_.max_messages_per_subject == 1 ||
      headers.time_to_live.empty() ||
      read_time_to_live(headers.time_to_live).value_or(least) >= least) {
    return {};
  }
  return replace_header(message.headers(), "Nats-TTL",
                        number_text(static_cast<std::uint64_t>(whole)));
}

std::uint64_t Stream::size_when_stored(const MessageView& message,
                                       const PublishHeaders& headers) const {
  const std::size_t raised = headers_with_raised_ttl(message, headers).size();
  return size_of(message) + raised - (raised == 0 ? 0 : message.header_size);
}

std::optional<ApiError> Stream::check_seal_and_size(const MessageView& message) const {
  if (config_.is_sealed) {
    return api_errors::stream_sealed;
  }
  if (is_too_large(message)) {
    return api_errors::message_too_large;
  }
  if (message.header_size > header_bytes_max) {
    return api_errors::header_too_large;
  }
  return std::nullopt;
}

PublishVerdict Stream::judge(const MessageView& message, const PublishHeaders& headers) const {
  if (std::optional<ApiError> error = check_seal_and_size(message)) {
    return refuse(std::move(*error));
  }
  if (message.header_size > 0) {
    std::optional<ApiError> error = judge_expectations(message, headers);
    // A retry fails its own condition. In nats-server, only replicated streams and fast batches
    // call it a duplicate.
    const bool may_be_retry =
        !error.has_value() || ((config_.replicas > 1 || headers.is_in_fast_batch) &&
                               error->error_code == api_errors::wrong_last_sequence.error_code);
    if (may_be_retry && !headers.checked_id().empty() && config_.duplicate_window.nanoseconds > 0) {
      const std::uint64_t earlier =
          duplicates_.find(headers.message_id, message.time, config_.duplicate_window);
      if (earlier != 0) {
        return {PublishVerdict::Kind::duplicate, earlier, {}};
      }
    }
    if (error.has_value()) {
      return refuse(std::move(*error));
    }
  }
  if (std::optional<ApiError> error = judge_form(headers)) {
    return refuse(std::move(*error));
  }
  if (std::optional<ApiError> error = judge_room(message, headers)) {
    return refuse(std::move(*error));
  }
  return {};
}

std::optional<ApiError> Stream::judge_batch(const std::deque<BatchMember>& members) const {
  SortedSet<std::string_view> ids;
  SortedMap<std::string_view, std::uint64_t> subjects;        // with how many members each has
  SortedMap<std::string_view, const PublishHeaders*> latest;  // by subject
  std::uint64_t last = last_sequence();
  std::uint64_t bytes = bytes_;
  for (const BatchMember& member : members) {
    PublishHeaders headers = member.headers;
    if (!headers.expected_last_message_id.empty()) {
      return api_errors::atomic_header_unsupported.with("Nats-Expected-Last-Msg-Id");
    }
    if (const std::string_view id = headers.checked_id(); !id.empty()) {
      const WallTime now = member.view.time;
      if (!ids.insert(id).second || duplicates_.find(id, now, config_.duplicate_window) != 0) {
        return api_errors::atomic_duplicate;
      }
    }
    // Sequences are expected of what was there before the batch.
    const bool is_first = last == last_sequence();
    if (!is_first && !headers.expected_last_sequence.empty()) {
      return parse_unsigned(headers.expected_last_sequence) == last
                 ? ApiError(api_errors::wrong_last_sequence_unnamed)
                 : api_errors::wrong_last_sequence.with(number_text(last));
    }
    if (auto error = check_against_earlier_members(member, subjects, config_.allow_rollup)) {
      return error;
    }
    if (const auto earlier = latest.find(headers.scheduler); earlier != latest.end()) {
      if (auto error = check_cancellation_of(*earlier->second, member.view, headers)) {
        return error;
      }
      headers.scheduler = headers.schedule_next = {};
    }
    if (config_.allow_schedules) {
      latest[member.subject] = &member.headers;
    }
    if (member.met_condition.has_value() && still_holds(*member.met_condition)) {
      headers.expected_last_subject_sequence = headers.expected_last_subject_sequence_subject = {};
    }
    headers.message_id = {};
    PublishVerdict verdict = judge(member.view, headers);
    const bool is_refused = verdict.kind == PublishVerdict::Kind::refuse;
    bytes += size_when_stored(member.view, headers);
    ++last;
    if (!is_refused || verdict.error.error_code == api_errors::store_failed.error_code) {
      if (auto error = judge_total(config_, messages_.messages() + last - last_sequence(), bytes)) {
        return error;
      }
    }
    if (is_refused) {
      return std::move(verdict.error);
    }
    if (const std::uint64_t before = subjects[member.subject]++;
        before > 0 && config_.discard_new_per_subject) {
      const StreamSubject* const subject = messages_.subjects().find(member.subject);
      const std::uint64_t count = before + (subject == nullptr ? 0 : subject->messages);
      if (count >= static_cast<std::uint64_t>(config_.max_messages_per_subject)) {
        return api_errors::store_failed.with("maximum messages per subject exceeded");
      }
    }
  }
  return std::nullopt;
}

bool Stream::find_last_sequence_on(std::string_view pattern) const {
  constexpr std::size_t walked_subjects_max = 2048;
  if (!has_wildcard(pattern)) {
    return true;
  }
  const std::vector patterns{std::string(pattern)};
  const SubjectTable& subjects = messages_.subjects();
  if (trims_.find_purge_of_last(subjects, patterns, false) == nullptr) {
    return MessageFilter(messages_, patterns).last().has_value();
  }
  // The verdict then walks the matching subjects at once.
  const auto go_on = [](const StreamSubject& /*subject*/) { return true; };
  return subjects.for_each_matching(pattern, go_on, walked_subjects_max + 1) <= walked_subjects_max;
}

bool Stream::check_condition(BatchMember& member) const {
  const PublishHeaders& headers = member.headers;
  const std::uint64_t actual = last_sequence_on(headers.expected_last_subject_sequence_subject);
  if (parse_unsigned(headers.expected_last_subject_sequence) != actual) {
    return false;
  }
  member.met_condition = {actual, last_sequence()};
  return true;
}

void Stream::renew_condition(BatchMember& member) const {
  if (!member.met_condition.has_value()) {
    return;
  }
  const std::string_view pattern = member.headers.expected_last_subject_sequence_subject;
  for (std::uint64_t& end = member.met_condition->stream_end; end < last_sequence(); ++end) {
    if (messages_.has(end + 1) &&
        (!messages_.is_loaded(end + 1) ||
         subject_matches(pattern, messages_.subject_of(end + 1).name()))) {
      return;
    }
  }
}

bool Stream::still_holds(const BatchMember::MetCondition& condition) const {
  return condition.stream_end == last_sequence() && trims_.empty() &&
         (condition.sequence == 0 || messages_.has(condition.sequence));
}

std::uint64_t Stream::last_sequence_on(std::string_view pattern) const {
  if (!has_wildcard(pattern)) {
    // Not by a walk: any number of other subjects may begin with the same text.
    const StreamSubject* const subject = messages_.subjects().find(pattern);
    return subject == nullptr || trims_.empties(*subject) ? 0 : subject->last;
  }
  if (const std::vector patterns{std::string(pattern)};
      trims_.find_purge_of_last(messages_.subjects(), patterns, false) == nullptr) {
    // PublishAdmission has waited for this search, so it usually finds a finished result.
    return MessageFilter(messages_, patterns).last(SearchPace::at_once).value_or(0);
  }
  std::uint64_t last = 0;
  messages_.subjects().for_each_matching(pattern, [&](const StreamSubject& subject) {
    last = trims_.empties(subject) ? last : std::max(last, subject.last);
    return true;
  });
  return last;
}

std::optional<ApiError> Stream::judge_expectations(const MessageView& message,
                                                   const PublishHeaders& headers) const {
  if (!headers.increment.empty() && !config_.allow_counters) {
    return api_errors::counters_disabled;
  }
  if (!headers.stream_source.empty() && !config_.sources.empty()) {
    // It would move the position of a source.
    return ApiErrorKind{400, 10227, "message stream source header is not allowed"};
  }
  if (!headers.expected_stream.empty() && headers.expected_stream != config_.name) {
    return api_errors::expected_stream_differs;
  }
  if (!headers.time_to_live.empty() && !config_.allow_message_ttl) {
    return api_errors::message_ttl_disabled;
  }
  if (!headers.time_to_live.empty() && !read_time_to_live(headers.time_to_live).has_value()) {
    return api_errors::message_ttl_invalid;
  }
  const auto differs = [](std::string_view expected, std::uint64_t actual) {
    return parse_unsigned(expected) != actual;
  };
  if (!headers.expected_last_subject_sequence.empty()) {
    const std::string_view pattern = headers.expected_last_subject_sequence_subject;
    const std::uint64_t actual = last_sequence_on(pattern.empty() ? message.subject : pattern);
    if (differs(headers.expected_last_subject_sequence, actual)) {
      return api_errors::wrong_last_sequence.with(number_text(actual));
    }
  } else if (!headers.expected_last_subject_sequence_subject.empty()) {
    return api_errors::last_subject_sequence_invalid;
  }
  if (!headers.expected_last_sequence.empty() &&
      differs(headers.expected_last_sequence, last_sequence())) {
    return api_errors::wrong_last_sequence.with(number_text(last_sequence()));
  }
  return check_schedule(*this, message, headers);
}

std::optional<ApiError> Stream::judge_form(const PublishHeaders& headers) const {
  if (!headers.expected_last_message_id.empty() &&
      headers.expected_last_message_id != last_message_id_) {
    return api_errors::wrong_last_message_id.with(last_message_id_);
  }
  if (!headers.rollup.empty()) {
    if (!config_.allow_rollup || config_.deny_purge) {
      return api_errors::rollup_failed.with("rollup not permitted");
    }
    if (!equals_ignoring_case(headers.rollup, "sub") &&
        !equals_ignoring_case(headers.rollup, "all")) {
      return api_errors::rollup_failed.with("rollup value invalid: " + in_quotes(headers.rollup));
    }
  }
  return std::nullopt;
}

// Of a stream that refuses new messages rather than to lose old ones.
std::optional<ApiError> Stream::judge_room(const MessageView& message,
                                           const PublishHeaders& headers) const {
  if (config_.discard != Discard::new_messages) {
    return std::nullopt;
  }
  const std::uint64_t size = size_when_stored(message, headers);
  const std::uint64_t bytes = bytes_ + size;
  if (config_.max_messages_per_subject > 0) {
    const StreamSubject* const subject = messages_.subjects().find(message.subject);
    if (subject != nullptr &&
        subject->messages >= static_cast<std::uint64_t>(config_.max_messages_per_subject)) {
      if (config_.discard_new_per_subject && headers.rollup.empty()) {
        return api_errors::store_failed.with("maximum messages per subject exceeded");
      }
      // It takes the place of the oldest on its subject.
      if (!load_for(message, headers)) {
        return api_errors::too_many_requests;  // for a caller that cannot wait for the page
      }
      const bool grows = size > messages_.size_bound(messages_.first_of(*subject));
      return judge_total(config_, 0, grows ? bytes : 0);
    }
  }
  return judge_total(config_, messages_.messages() + 1, bytes);
}

}  // namespace rubus

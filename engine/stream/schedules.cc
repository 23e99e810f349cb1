#include "engine/stream/schedules.h"

#include <algorithm>

#include "engine/routing/subject.h"
#include "engine/stream/stream.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::string_view zone_header = "Nats-Schedule-Time-Zone";
constexpr std::string_view ttl_header = "Nats-Schedule-TTL";
constexpr std::string_view rollup_header = "Nats-Schedule-Rollup";
constexpr std::string_view purge = "purge";

constexpr ApiErrorKind invalid_pattern{400, 10189, "message schedules pattern is invalid"};
constexpr ApiErrorKind invalid_target{400, 10190, "message schedules target is invalid"};
constexpr ApiErrorKind invalid_ttl{400, 10191, "message schedules invalid per-message TTL"};
constexpr ApiErrorKind invalid_rollup{400, 10192, "message schedules invalid rollup"};
constexpr ApiErrorKind invalid_source{400, 10203, "message schedules source is invalid"};
constexpr ApiErrorKind invalid_scheduler{400, 10212, "message schedules invalid scheduler"};
constexpr ApiErrorKind invalid_zone{400, 10223, "message schedules time zone is invalid"};

std::optional<ApiError> check_new_schedule(const StreamConfig& config, const MessageView& message,
                                           const PublishHeaders& headers) {
  const auto header = [&](std::string_view name) { return header_value(message.headers(), name); };
  const auto is_other_subject = [&](std::string_view subject) {
    return subject != message.subject && is_valid_literal(subject);
  };
  const auto is_in_stream = [&](std::string_view subject) {
    return std::any_of(config.subjects.begin(), config.subjects.end(),
                       [&](const std::string& each) { return subject_matches(each, subject); });
  };
  if (!config.allow_schedules) {
    return api_errors::schedules_disabled;
  }
  if (!first_occurrence(message, {}).has_value()) {
    return invalid_pattern;
  }
  const std::string_view ttl = header(ttl_header);
  if (!ttl.empty() && !read_time_to_live(ttl).has_value()) {
    return invalid_ttl;
  }
  if (!header(rollup_header).empty() && header(rollup_header) != "sub") {
    return invalid_rollup;
  }
  if (!ttl.empty() && !config.allow_message_ttl) {
    return api_errors::message_ttl_disabled;
  }
  const std::string_view target = header("Nats-Schedule-Target");
  const std::string_view source = header("Nats-Schedule-Source");
  if (!is_other_subject(target)) {
    return invalid_target;
  }
  if (!source.empty() && (source == target || !is_other_subject(source))) {
    return invalid_source;
  }
  if (!is_in_stream(target)) {
    return invalid_target;
  }
  if (!source.empty() && !is_in_stream(source)) {
    return invalid_source;
  }
  return headers.rollup == "sub" ? std::nullopt : std::optional<ApiError>(invalid_rollup);
}

bool is_inherited(std::string_view line) {
  const std::initializer_list<std::string_view> dropped = {
      "Nats-Schedule", "Nats-Expected-", "Nats-Batch-",
      "Nats-Msg-Id:",  "Nats-TTL:",      "Nats-Rollup:"};
  return std::none_of(dropped.begin(), dropped.end(),
                      [line](std::string_view prefix) { return line.starts_with(prefix); });
}

}  // namespace

std::string_view schedule_zone(const MessageView& schedule) {
  return header_value(schedule.headers(), zone_header);
}

std::optional<SchedulePattern> schedule_pattern(const MessageView& message) {
  return SchedulePattern::parse(header_value(message.headers(), "Nats-Schedule"),
                                !schedule_zone(message).empty());
}

std::optional<WallTime> first_occurrence(const MessageView& schedule, const TimeZone& zone) {
  const std::optional<SchedulePattern> pattern = schedule_pattern(schedule);
  return pattern.has_value() ? pattern->next(schedule.time, zone) : std::nullopt;
}

std::optional<ApiError> check_schedule_zone(const Stream& stream, const MessageView& message,
                                            const PublishHeaders& headers, std::string_view zones) {
  if (headers.schedule.empty() || !stream.config().allow_schedules) {
    return std::nullopt;
  }
  const std::string_view zone = schedule_zone(message);
  return zone.empty() || is_listed_time_zone(zones, zone) ? std::nullopt
                                                          : std::optional<ApiError>(invalid_zone);
}

std::optional<ApiError> check_schedule(const Stream& stream, const MessageView& message,
                                       const PublishHeaders& headers) {
  if (!headers.schedule.empty()) {
    if (std::optional<ApiError> error = check_new_schedule(stream.config(), message, headers)) {
      return error;
    }
  }
  if (headers.scheduler.empty() && headers.schedule_next.empty()) {
    return std::nullopt;
  }
  // A client may use these two only to cancel a schedule.
  if (headers.schedule_next != purge || headers.scheduler == message.subject ||
      !is_valid_literal(headers.scheduler)) {
    return invalid_scheduler;
  }
  if (!stream.config().allow_schedules) {
    return api_errors::schedules_disabled;
  }
  const StreamSubject* const subject = stream.messages().subjects().find(headers.scheduler);
  if (subject != nullptr && !stream.schedules().due(subject->last).has_value()) {
    return invalid_scheduler;
  }
  return std::nullopt;
}

std::optional<ApiError> check_cancellation_of(const PublishHeaders& earlier,
                                              const MessageView& message,
                                              const PublishHeaders& headers) {
  if (earlier.schedule.empty() || headers.schedule_next != purge ||
      headers.scheduler == message.subject) {
    return invalid_scheduler;
  }
  return std::nullopt;
}

std::string scheduled_headers(const MessageView& schedule, const MessageView& content, WallTime due,
                              WallTime now, const TimeZone& zone) {
  std::string block = "NATS/1.0\r\n";
  std::string_view rest = content.headers();
  for (auto end = rest.find("\r\n"); end != std::string_view::npos; end = rest.find("\r\n")) {
    rest.remove_prefix(end + 2);
    const std::string_view line = rest.substr(0, rest.find("\r\n"));
    if (!line.empty() && is_inherited(line)) {
      block.append(line).append("\r\n");
    }
  }
  std::optional<WallTime> next;
  if (const auto pattern = schedule_pattern(schedule); pattern.has_value() && pattern->repeats()) {
    next = pattern->next(due, zone);
    if (next.has_value() && *next <= now) {
      next = pattern->next(now, zone);  // missed occurrences are not made up for
    }
  }
  const auto add = [&block](std::string_view name, std::string_view value) {
    if (!value.empty()) {
      block.append(name).append(": ").append(value).append("\r\n");
    }
  };
  add("Nats-Scheduler", schedule.subject);
  add("Nats-Schedule-Next", next.has_value() ? go_time_text(*next) : std::string(purge));
  add("Nats-TTL", header_value(schedule.headers(), ttl_header));
  add("Nats-Rollup", header_value(schedule.headers(), rollup_header));
  return block.append("\r\n");
}

std::optional<WallTime> ScheduleTable::due(std::uint64_t sequence) const {
  const auto found = due_.find(sequence);
  return found == due_.end() ? std::nullopt : std::optional(found->second);
}

void ScheduleTable::set(std::uint64_t sequence, WallTime time) {
  erase(sequence);
  time = std::max(time, WallTime());
  due_.emplace(sequence, time);
  queue_.emplace(time, sequence);
  blocks_->note_change(sequence);
}

void ScheduleTable::erase(std::uint64_t sequence) {
  if (const auto found = due_.find(sequence); found != due_.end()) {
    queue_.erase(std::pair(found->second, sequence));
    due_.erase(found);
    blocks_->note_change(sequence);
  }
}

const StreamSubject* ScheduleTable::on_stored(const MessageTable& messages,
                                              const StreamSubject& subject,
                                              const MessageView& message,
                                              const PublishHeaders& headers) {
  if (!headers.schedule.empty()) {
    if (const std::optional<WallTime> time = first_occurrence(message, {})) {
      set(subject.last, schedule_zone(message).empty() ? *time : message.time);
    }
  } else {
    erase(messages.first_of(subject));  // any other message on its subject stops a schedule
  }
  const StreamSubject* const origin =
      headers.scheduler.empty() ? nullptr : messages.subjects().find(headers.scheduler);
  if (origin == nullptr) {
    return nullptr;
  }
  if (headers.schedule_next == purge) {
    erase(origin->last);  // a restore removes no message
    return origin;
  }
  WallTime next;
  if (due_.contains(origin->last) && go_parse_time(headers.schedule_next, next).empty()) {
    set(origin->last, next);
  }
  return nullptr;
}

void ScheduleTable::write(PackWriter& writer, std::uint64_t first, std::uint64_t end) const {
  const TableRange times(due_, first, end);
  writer.number(times.size());
  for (const auto& [sequence, time] : times) {
    writer.number(sequence);
    writer.signed_number(time.nanoseconds);
  }
}

void ScheduleTable::read(PackReader& reader) {
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    const std::uint64_t sequence = reader.number();
    set(sequence, {reader.signed_number()});
  }
}

}  // namespace rubus

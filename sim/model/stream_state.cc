#include "sim/model/stream_state.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"
#include "sim/model/naive_subject.h"

namespace rubus::sim {

namespace {

bool is_full(std::uint64_t count, std::int64_t most) {
  return most > 0 && count >= static_cast<std::uint64_t>(most);
}

}  // namespace

std::string StreamState::apply(const StreamOperation& operation) {
  using Kind = StreamOperation::Kind;
  if (operation.kind == Kind::create) {
    if (exists_) {
      return operation.config == config_ ? "created" : "refused 10058 stream name already in use";
    }
    create(operation.config);
    return "created";
  }
  if (!exists_) {
    return operation.kind == Kind::publish ? "nobody listens" : "refused 10059 stream not found";
  }
  switch (operation.kind) {
    case Kind::create:
      break;
    case Kind::clock_jump:
      if (!has_id_after(operation.at - operation.jump + seconds(1))) {
        shift_ids(operation.jump, operation.at);
      }
      break;
    case Kind::remove:
      *this = StreamState();
      return "success";
    case Kind::publish:
      return publish(operation);
    case Kind::purge:
      return "purged " + number_text(purge(operation));
    case Kind::erase:
      if (messages_.erase(operation.sequence) > 0) {
        return "success";
      }
      if (!messages_.empty() && operation.sequence > messages_.begin()->first &&
          operation.sequence <= last_) {
        return "refused 10043 sequence " + number_text(operation.sequence) + " not found";
      }
      return operation.sequence > last_ ? "refused 10057 stream store EOF"
                                        : "refused 10057 no message found";
    case Kind::info: {
      const std::uint64_t first = messages_.empty() ? last_ + 1 : messages_.begin()->first;
      return number_text(std::uint64_t{messages_.size()}) + " messages, " +
             number_text(last_ == 0 ? 0 : first) + " to " + number_text(last_);
    }
  }
  return "";
}

void StreamState::create(std::string_view config) {
  constexpr std::int64_t usual_window = 120'000'000'000;
  exists_ = true;
  config_ = config;
  messages_max_ = json_number(config, "max_msgs", -1);
  on_subject_max_ = json_number(config, "max_msgs_per_subject", -1);
  refuses_new_ = json_member(config, "discard") == "new";
  refuses_new_on_subject_ = json_member(config, "discard_new_per_subject") == "true";
  window_ = nanoseconds(json_number(config, "duplicate_window", usual_window));
}

std::uint64_t StreamState::count_on(std::string_view subject) const {
  return static_cast<std::uint64_t>(
      std::count_if(messages_.begin(), messages_.end(),
                    [subject](const auto& each) { return each.second.subject == subject; }));
}

std::uint64_t StreamState::last_on(std::string_view subject) const {
  std::uint64_t last = 0;
  for (const auto& [sequence, message] : messages_) {
    last = message.subject == subject ? sequence : last;
  }
  return last;
}

void StreamState::drop_oldest_on(std::string_view subject) {
  messages_.erase(std::find_if(messages_.begin(), messages_.end(), [subject](const auto& each) {
    return each.second.subject == subject;
  }));
}

// A stream that refuses new messages still takes one that replaces another of its subject.
std::string StreamState::judge_room(const StreamOperation& operation) const {
  const bool replaces = is_full(count_on(operation.subject), on_subject_max_);
  if (refuses_new_ && replaces && refuses_new_on_subject_ && !operation.rolls_up) {
    return "refused 10077 maximum messages per subject exceeded";
  }
  if (refuses_new_ && is_full(messages_.size() - (replaces ? 1 : 0), messages_max_)) {
    return "refused 10077 maximum messages exceeded";
  }
  return "";
}

bool StreamState::has_id_after(WallTime time) const {
  return std::ranges::any_of(ids_, [time](const auto& each) { return each.second.at > time; });
}

void StreamState::shift_ids(Duration shift, WallTime limit) {
  for (auto& [id, known] : ids_) {
    known.at = std::min(known.at + shift, limit);
  }
}

void StreamState::follow_clock(const StreamOperation& operation) {
  if (operation.kind != StreamOperation::Kind::publish) {
    return;
  }
  const bool is_ahead = operation.at + seconds(1) < last_time_;
  last_time_ = is_ahead ? operation.at : last_time_;
  if (is_ahead || has_id_after(operation.at + seconds(1))) {
    shift_ids({}, operation.at);
  }
}

std::string StreamState::publish(const StreamOperation& operation) {
  follow_clock(operation);
  const WallTime now = std::max(operation.at, last_time_);
  const auto known = ids_.find(operation.id);
  const bool is_duplicate =
      !operation.id.empty() && known != ids_.end() && now - known->second.at < window_;
  if (const std::uint64_t last = last_on(operation.subject);
      operation.expected.has_value() && *operation.expected != last &&
      !(is_duplicate && json_number(config_, "num_replicas", 1) > 1)) {
    return "refused 10071 wrong last sequence: " + number_text(last);
  }
  if (is_duplicate) {
    return "duplicate " + number_text(known->second.sequence);
  }
  if (std::string refusal = judge_room(operation); !refusal.empty()) {
    return refusal;
  }
  messages_[++last_] = {operation.subject, operation.mark};
  last_time_ = now;
  std::erase_if(ids_, [&](const auto& each) { return now - each.second.at >= window_; });
  if (!operation.id.empty()) {
    ids_[operation.id] = {last_, now};
  }
  while (operation.rolls_up && count_on(operation.subject) > 1) {
    drop_oldest_on(operation.subject);
  }
  while (on_subject_max_ > 0 &&
         count_on(operation.subject) > static_cast<std::uint64_t>(on_subject_max_)) {
    drop_oldest_on(operation.subject);
  }
  while (messages_max_ > 0 && messages_.size() > static_cast<std::uint64_t>(messages_max_)) {
    messages_.erase(messages_.begin());
  }
  return "stored " + number_text(last_);
}

std::uint64_t StreamState::purge(const StreamOperation& operation) {
  std::vector<std::uint64_t> chosen;
  for (const auto& [sequence, message] : messages_) {
    if (operation.subject.empty() || is_match(operation.subject, message.subject)) {
      chosen.push_back(sequence);
    }
  }
  chosen.resize(chosen.size() - std::min<std::size_t>(chosen.size(), operation.keep));
  if (operation.sequence != 0) {
    std::erase_if(chosen, [&](std::uint64_t each) { return each >= operation.sequence; });
  }
  for (const std::uint64_t sequence : chosen) {
    messages_.erase(sequence);
  }
  // A stream can be moved beyond its end.
  if (operation.subject.empty() && messages_.empty() && operation.sequence > last_ + 1) {
    last_ = operation.sequence - 1;
  }
  return chosen.size();
}

}  // namespace rubus::sim

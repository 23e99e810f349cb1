#include "sim/check/stream_set_check.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/client/speech.h"
#include "sim/client/stream_words.h"
#include "sim/model/naive_subject.h"

namespace rubus::sim {

namespace {

constexpr std::string_view create = "STREAM.CREATE.";
constexpr std::string_view info = "$JS.API.STREAM.INFO.";

// Requests and limits that take messages away.
bool takes_away(const ScenarioStep& step, std::string_view stream) {
  const std::string_view name = step.subject;
  if (step.kind == StepKind::store) {
    return step.rolls_up;
  }
  if (step.kind != StepKind::api || !name.ends_with("." + std::string(stream))) {
    return false;
  }
  return name.starts_with("STREAM.PURGE.") || name.starts_with("STREAM.DELETE.") ||
         name.starts_with("STREAM.MSG.DELETE.") || !json_member(step.body, "max_msgs").empty() ||
         !json_member(step.body, "max_msgs_per_subject").empty() ||
         !json_member(step.body, "duplicate_window").empty() ||
         json_member(step.body, "retention") == "workqueue";
}

}  // namespace

StreamSetCheck::StreamSetCheck(const Scenario& scenario) : has_others_(scenario.nodes.size() > 2) {
  const auto is_any = [&scenario](const auto& is_so) {
    return std::any_of(scenario.steps.begin(), scenario.steps.end(), is_so);
  };
  // Whose clock jumps may forget an id early: a message that was said twice is stored twice then.
  if (is_any([](const ScenarioStep& step) { return !step.message_id.empty(); }) &&
      is_any([](const ScenarioStep& step) {
        return step.kind == StepKind::fault && step.fault.kind == FaultKind::clock;
      })) {
    return;
  }
  for (const ScenarioStep& step : scenario.steps) {
    if (step.kind != StepKind::api || !step.subject.starts_with(create)) {
      continue;
    }
    if (json_member(step.body, "persist_mode") == "async") {
      continue;  // a crash may lose acknowledged messages; see StreamFeatureCheck
    }
    const std::string name = step.subject.substr(create.size());
    if (!is_any([&name](const ScenarioStep& each) {
          return each.subject == "STREAM.DELETE." + name;
        })) {
      const std::string_view subjects = json_member(step.body, "subjects");
      const std::size_t begin = subjects.find('"') + 1;
      patterns_[std::string(subjects.substr(begin, subjects.find('"', begin) - begin))] = name;
      streams_[name].keeps_all =
          !is_any([&name](const ScenarioStep& each) { return takes_away(each, name); });
    }
  }
}

void StreamSetCheck::violate(const std::string& stream, const std::string& what) {
  violations.push_back("stream " + stream + ": " + what);
}

StreamSetCheck::Stream* StreamSetCheck::stream_of(std::string_view subject) {
  for (const auto& [pattern, name] : patterns_) {
    if (is_match(pattern, subject)) {
      return &streams_[name];
    }
  }
  return nullptr;
}

// Nobody can promise anything then. Answers that are still under way count no more.
void StreamSetCheck::on_wiped(std::uint32_t /*node*/) {
  if (std::exchange(has_others_, false)) {
    return;
  }
  for (auto& [name, stream] : streams_) {
    stream.said.clear();
    stream.asked.clear();
    stream.newest = 0;
    for (auto& [mark, attempt] : stream.attempts) {
      attempt.sequence = 0;
      attempt.behind = 0;
    }
  }
}

void StreamSetCheck::ask(const ClientOperation& what) {
  const auto found = streams_.find(what.step.subject.substr(info.size()));
  if (found != streams_.end()) {
    found->second.asked[what.step.reply] = found->second.newest;
  }
}

// A leader that others have replaced without its knowing must not answer from what it has.
void StreamSetCheck::tell_state(Stream& stream, const Frame& frame) {
  const auto asked = stream.asked.find(frame.subject);
  if (asked == stream.asked.end()) {
    return;
  }
  const std::string_view state = json_member(frame.payload(), "state");
  const auto last = static_cast<std::uint64_t>(json_number(state, "last_seq"));
  if (!state.empty() && last < asked->second) {
    violations.push_back("a stream is said to end with " + number_text(last) + ", but " +
                         number_text(asked->second) + " was acknowledged before that was asked");
  }
  stream.asked.erase(asked);
}

void StreamSetCheck::on_said(const Wire& /*wire*/, const ClientOperation& what, Instant /*now*/) {
  if (what.step.kind == StepKind::publish && what.step.subject.starts_with(info)) {
    return ask(what);
  }
  Stream* const stream =
      what.step.kind == StepKind::publish ? stream_of(what.step.subject) : nullptr;
  if (stream == nullptr) {
    return;
  }
  const std::string mark(mark_of(what.payload));
  stream->said[what.step.reply] = mark;
  stream->attempts.try_emplace(
      mark, Attempt{std::string(header_value(what.header, "Nats-Msg-Id")), stream->newest});
}

void StreamSetCheck::on_read(const Wire& wire, const Frame& frame, Instant /*now*/) {
  if (frame.kind != FrameKind::message) {
    return;
  }
  if (const std::optional<Delivery> given = read_delivery(frame.reply)) {
    const auto found = streams_.find(given->stream);
    if (found != streams_.end() && given->consumer.starts_with(reader_prefix)) {
      found->second.read[wire.ends[0].who].emplace_back(given->sequence,
                                                        std::string(mark_of(frame.payload())));
    }
    return;
  }
  for (auto& [name, stream] : streams_) {
    tell_state(stream, frame);
    if (const auto said = stream.said.find(frame.subject); said != stream.said.end()) {
      acknowledge(stream, said->second, frame.payload());
      stream.said.erase(said);
    }
  }
}

void StreamSetCheck::acknowledge(Stream& stream, const std::string& mark,
                                 std::string_view payload) {
  const std::uint64_t sequence = static_cast<std::uint64_t>(json_number(payload, "seq"));
  if (sequence == 0) {
    return;  // refused, or nobody was there
  }
  Attempt& attempt = stream.attempts.at(mark);
  const bool is_duplicate = json_member(payload, "duplicate") == "true";
  if (stream.keeps_all && attempt.sequence != 0 && attempt.sequence != sequence) {
    violations.push_back(mark + " was acknowledged as " + number_text(attempt.sequence) +
                         " and as " + number_text(sequence));
  } else if (!is_duplicate && sequence <= attempt.behind) {
    violations.push_back(mark + " is " + number_text(sequence) + ", but " +
                         number_text(attempt.behind) + " was acknowledged before it was published");
  }
  attempt.is_duplicate = attempt.is_duplicate || is_duplicate;
  attempt.sequence = sequence;
  stream.newest = std::max(stream.newest, sequence);
}

void StreamSetCheck::judge(Instant /*now*/) {
  for (const auto& [name, stream] : streams_) {
    for (const auto& [client, messages] : stream.read) {
      if (stream.keeps_all) {
        judge_reader(name, stream, client);
      }
    }
  }
}

void StreamSetCheck::judge_reader(const std::string& name, const Stream& stream,
                                  std::uint32_t client) {
  const auto& read = stream.read.at(client);
  const std::string who = "client " + number_text(std::uint64_t{client});
  if (read != stream.read.begin()->second) {
    return violate(name, who + " has read something else than others");
  }
  std::set<std::string> marks;
  for (std::size_t at = 0; at < read.size(); ++at) {
    const auto& [sequence, mark] = read[at];
    if (sequence != at + 1) {
      return violate(name, who + " has read " + number_text(sequence) + " in place of " +
                               number_text(std::uint64_t{at} + 1));
    }
    if (!marks.insert(mark).second) {
      return violate(name, mark + " is there twice");
    }
    if (!stream.attempts.contains(mark)) {
      return violate(name, "\"" + mark + "\" is there, but nobody has published it");
    }
  }
  for (const auto& [mark, attempt] : stream.attempts) {
    if (attempt.sequence == 0) {
      continue;
    }
    if (attempt.sequence > read.size()) {
      return violate(
          name, mark + " was acknowledged as " + number_text(attempt.sequence) + " and is lost");
    }
    const std::string& there = read[attempt.sequence - 1].second;
    const auto other = stream.attempts.find(there);
    const bool has_its_id = attempt.is_duplicate && other->second.id == attempt.id;
    if (there != mark && !has_its_id) {
      return violate(name, mark + " was acknowledged as " + number_text(attempt.sequence) +
                               ", where " + there + " is");
    }
  }
}

}  // namespace rubus::sim

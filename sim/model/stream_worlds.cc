#include "sim/model/stream_worlds.h"

#include <algorithm>
#include <utility>

namespace rubus::sim {

namespace {

void add_new(std::vector<StreamState>& states, const StreamState& state) {
  if (std::find(states.begin(), states.end(), state) == states.end()) {
    states.push_back(state);
  }
}

std::string misfit(const std::vector<std::string>& expected, const std::string& answer) {
  std::string text = "the answer is \"" + answer + "\", expected was";
  for (std::size_t at = 0; at < expected.size(); ++at) {
    if (std::find(expected.begin(), expected.begin() + static_cast<std::ptrdiff_t>(at),
                  expected[at]) == expected.begin() + static_cast<std::ptrdiff_t>(at)) {
      text.append(at == 0 ? " \"" : " or \"").append(expected[at]).append("\"");
    }
  }
  return text;
}

using Told = std::deque<StreamOperation>;

// A connection pauses while a queue is long. Within one connection, publishes wait for a commit and
// removals for an index page, in separate queues.
bool may_overtake(const StreamOperation& later, const StreamOperation& earlier) {
  using Kind = StreamOperation::Kind;
  if (later.connection != earlier.connection) {
    return true;
  }
  const auto is_removal = [](Kind kind) { return kind == Kind::purge || kind == Kind::erase; };
  if (later.kind == Kind::info || later.kind == Kind::create) {
    return earlier.kind != Kind::remove;
  }
  return is_removal(later.kind) && earlier.kind != Kind::publish && earlier.kind != Kind::remove;
}

// Reorders the operations from `next` on until `left` more answers fit. False: it changed nothing.
bool find_order(const StreamState& state, const Told::iterator& next, const Told::iterator& end,
                const std::map<std::string, std::string>& answers, std::size_t left,
                int& attempts) {
  for (auto at = next; left > 0 && at != end && attempts > 0; ++at) {
    const auto answer = answers.find(at->reply);
    const bool is_answered = answer != answers.end();
    const bool needs_answer = !at->reply.empty() && !at->is_connection_closed && state.exists();
    const auto is_passable = [&at](const StreamOperation& each) { return may_overtake(*at, each); };
    if ((needs_answer && !is_answered) || !std::all_of(next, at, is_passable)) {
      continue;
    }
    --attempts;
    StreamState then = state;
    if (const std::string due = then.apply(*at); is_answered && due != answer->second) {
      continue;
    }
    std::rotate(next, at, at + 1);
    if (find_order(then, next + 1, end, answers, left - (is_answered ? 1 : 0), attempts)) {
      return true;
    }
    std::rotate(next, next + 1, at + 1);
  }
  return left == 0;
}

}  // namespace

bool StreamWorlds::is_waiting_for(const std::string& reply) const {
  return std::any_of(told_.begin(), told_.end(),
                     [&reply](const StreamOperation& each) { return each.reply == reply; });
}

std::string StreamWorlds::on_answers(std::map<std::string, std::string> answers) {
  const auto skips_answer = [&](const StreamOperation& each) {
    return !each.reply.empty() && !each.is_connection_closed && !answers.contains(each.reply);
  };
  if (StreamWorlds in_order = *this;
      in_order.take_in_order(answers).empty() &&
      std::none_of(told_.begin(), told_.end() - std::ssize(in_order.told_), skips_answer)) {
    *this = std::move(in_order);
    return "";
  }
  for (const StreamState& state : states_) {
    int attempts = 10'000;
    if (find_order(state, told_.begin(), told_.end(), answers, answers.size(), attempts)) {
      break;
    }
  }
  return take_in_order(std::move(answers));
}

std::string StreamWorlds::take_in_order(std::map<std::string, std::string> answers) {
  while (!answers.empty()) {
    if (told_.empty()) {
      return "the answer \"" + answers.begin()->second + "\" to " + answers.begin()->first +
             " came behind answers to what was told later";
    }
    const StreamOperation operation = std::move(told_.front());
    told_.pop_front();
    const auto answer = answers.find(operation.reply);
    std::vector<StreamState> fitting;
    std::vector<std::string> expected;
    for (StreamState& state : states_) {
      expected.push_back(state.apply(operation));
      if (answer == answers.end() || answer->second == expected.back()) {
        add_new(fitting, state);
      }
    }
    if (fitting.empty()) {
      return misfit(expected, answer->second);
    }
    states_ = std::move(fitting);
    if (answer != answers.end()) {
      answers.erase(answer);
    }
  }
  return "";
}

std::string StreamWorlds::on_early_answer(const std::string& reply, const std::string& answer) {
  // A deletion refuses the requests that still wait in the stream.
  const auto request = std::ranges::find(told_, reply, &StreamOperation::reply);
  if (answer.starts_with("refused 10059") && request != told_.end() &&
      std::ranges::count(request + 1, told_.end(), StreamOperation::Kind::remove,
                         &StreamOperation::kind) > 0) {
    told_.erase(request);
    return "";
  }
  std::vector<StreamState> fitting;
  std::vector<std::string> expected;
  for (const StreamState& state : states_) {
    StreamState then = state;
    for (const StreamOperation& operation : told_) {
      const std::string due = then.apply(operation);
      if (operation.reply == reply) {
        expected.push_back(due);
        break;
      }
    }
    if (!expected.empty() && expected.back() == answer) {
      fitting.push_back(state);
    }
  }
  if (fitting.empty()) {
    return misfit(expected, answer);
  }
  states_ = std::move(fitting);
  for (StreamOperation& operation : told_) {
    if (operation.reply == reply) {
      operation.reply.clear();  // nothing more is owed
    }
  }
  return "";
}

void StreamWorlds::on_closed(std::uint32_t connection) {
  for (StreamOperation& each : told_) {
    each.is_connection_closed = each.is_connection_closed || each.connection == connection;
  }
}

void StreamWorlds::on_crash() {
  std::vector<StreamState> possible;
  for (StreamState& state : states_) {
    add_new(possible, state);
    for (const StreamOperation& operation : told_) {
      state.follow_clock(operation);
      add_new(possible, state);
      state.apply(operation);
      add_new(possible, state);
    }
  }
  states_ = std::move(possible);
  told_.clear();
}

void StreamWorlds::on_wipe() {
  states_.assign(1, StreamState());
  told_.clear();
}

std::vector<StreamState> StreamWorlds::present() const {
  std::vector<StreamState> now;
  for (StreamState state : states_) {
    for (const StreamOperation& operation : told_) {
      state.apply(operation);
    }
    add_new(now, state);
  }
  return now;
}

std::string StreamWorlds::unanswered() const {
  StreamState state = states_.front();
  for (const StreamOperation& operation : told_) {
    const std::string answer = state.apply(operation);
    if (!operation.reply.empty() && !answer.starts_with("nobody") && states_.size() == 1) {
      return operation.reply;
    }
  }
  return "";
}

bool StreamWorlds::has_removals_under_way() const {
  return std::any_of(told_.begin(), told_.end(), [](const StreamOperation& each) {
    return each.kind != StreamOperation::Kind::info &&
           each.kind != StreamOperation::Kind::clock_jump;
  });
}

}  // namespace rubus::sim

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

}  // namespace

bool StreamWorlds::is_waiting_for(const std::string& reply) const {
  return std::any_of(told_.begin(), told_.end(),
                     [&reply](const StreamOperation& each) { return each.reply == reply; });
}

std::string StreamWorlds::on_answers(std::map<std::string, std::string> answers) {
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
    return each.kind != StreamOperation::Kind::info;
  });
}

}  // namespace rubus::sim

#include "sim/model/stream_worlds.h"

#include <algorithm>
#include <optional>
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

bool is_answer_owed(const StreamOperation& operation) {
  return !operation.reply.empty() && !operation.is_connection_closed;
}

bool is_unadmitted(const StreamOperation& operation) {
  return operation.kind == StreamOperation::Kind::publish && !operation.is_admitted;
}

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
  return is_removal(later.kind) &&
         (earlier.kind == Kind::publish ? earlier.has_waited : earlier.kind != Kind::remove);
}

// Searches for an order of the pending operations in which all answers fit.
class OrderSearch {
 public:
  OrderSearch(const Told& told, const std::map<std::string, std::string>& answers)
      : told_(told), answers_(answers), is_taken_(told.size()) {}

  std::optional<Told> run(const StreamState& state) {
    if (!extend(state, answers_.size())) {
      return std::nullopt;
    }
    for (std::size_t at = 0; at < told_.size(); ++at) {
      if (!is_taken_[at]) {
        order_.push_back(told_[at]);
      }
    }
    return std::move(order_);
  }

 private:
  struct Move {
    std::size_t at = 0;
    bool is_answered = false;
    StreamState then;
  };

  std::vector<Move> moves_from(const StreamState& state) const {
    std::vector<Move> moves;
    std::vector<const StreamOperation*> earlier;
    for (std::size_t at = 0; at < told_.size(); ++at) {
      if (is_taken_[at]) {
        continue;
      }
      const StreamOperation& operation = told_[at];
      const bool may_run = std::ranges::all_of(
          earlier, [&](const StreamOperation* each) { return may_overtake(operation, *each); });
      earlier.push_back(&operation);
      if (!may_run) {
        continue;
      }
      const auto answer = answers_.find(operation.reply);
      Move move{at, answer != answers_.end(), state};
      const std::string due = move.then.apply(operation);
      const bool needs_answer = is_answer_owed(operation) && state.exists();
      if (move.is_answered ? due != answer->second : needs_answer) {
        continue;
      }
      // A later position cannot help an operation whose answer shows that it had no effect.
      if (move.is_answered && due != "created" && move.then == state) {
        return {std::move(move)};
      }
      moves.push_back(std::move(move));
    }
    return moves;
  }

  bool extend(const StreamState& state, std::size_t answers_left) {
    if (answers_left == 0) {
      return true;
    }
    std::vector<StreamState>& visited = visited_[is_taken_];
    if (std::ranges::count(visited, state) > 0 || --attempts_ < 0) {
      return false;
    }
    visited.push_back(state);
    for (const Move& move : moves_from(state)) {
      is_taken_[move.at] = true;
      if (extend(move.then, answers_left - (move.is_answered ? 1 : 0))) {
        order_.push_front(told_[move.at]);
        return true;
      }
      is_taken_[move.at] = false;
    }
    return false;
  }

  const Told& told_;
  const std::map<std::string, std::string>& answers_;
  std::vector<bool> is_taken_;
  std::map<std::vector<bool>, std::vector<StreamState>> visited_;
  Told order_;
  int attempts_ = 10'000;
};

}  // namespace

void StreamWorlds::on_told(StreamOperation operation) {
  operation.has_waited = std::ranges::any_of(
      told_, [](const StreamOperation& each) { return is_unadmitted(each) && each.has_waited; });
  told_.push_back(std::move(operation));
}

bool StreamWorlds::has_unadmitted_publishes() const {
  return std::ranges::any_of(told_, is_unadmitted);
}

void StreamWorlds::on_queue_length(std::uint64_t length, WallTime now) {
  for (auto each = told_.rbegin(); each != told_.rend(); ++each) {
    if (is_unadmitted(*each)) {
      each->at = now;
      each->is_admitted = length == 0;
      each->has_waited = each->has_waited || length > 0;
      length -= length > 0 ? 1 : 0;
    }
  }
}

bool StreamWorlds::is_waiting_for(const std::string& reply) const {
  return std::any_of(told_.begin(), told_.end(),
                     [&reply](const StreamOperation& each) { return each.reply == reply; });
}

std::string StreamWorlds::on_answers(std::map<std::string, std::string> answers) {
  const auto skips_answer = [&](const StreamOperation& each) {
    return is_answer_owed(each) && !answers.contains(each.reply);
  };
  if (StreamWorlds in_order = *this;
      in_order.take_in_order(answers).empty() &&
      std::none_of(told_.begin(), told_.end() - std::ssize(in_order.told_), skips_answer)) {
    *this = std::move(in_order);
    return "";
  }
  for (const StreamState& state : states_) {
    if (std::optional<Told> order = OrderSearch(told_, answers).run(state)) {
      told_ = std::move(*order);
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
    const auto is_overtaking_deletion = [&request](const StreamOperation& each) {
      return each.kind == StreamOperation::Kind::remove && may_overtake(each, *request);
    };
    if (!answer.starts_with("nobody") || request == told_.end() ||
        std::none_of(request + 1, told_.end(), is_overtaking_deletion)) {
      return misfit(expected, answer);
    }
    told_.erase(request);
    return "";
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
    if (is_answer_owed(operation) && !answer.starts_with("nobody") && states_.size() == 1) {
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

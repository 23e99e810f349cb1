// What a start tells, and whether that may be so.
#include <algorithm>
#include <utility>

#include "tests/storage/store_world.h"

namespace rubus::test {

void StoreWorld::on(const LogFound& event) {
  const auto [found, is_new] = found_.try_emplace(event.log.value);
  if (!is_new) {
    complain("a log is found twice");
  }
  found->second.checkpoint = event.checkpoint;
  found->second.vote = event.vote;
  for (const CheckpointPart& part : event.parts) {
    found->second.parts[part.key] = part.bytes;
  }
}

void StoreWorld::on(const EntriesFound& event) {
  FoundLog& found = found_[event.log.value];
  for (const StoredEntry& entry : event.entries) {
    if (entry.index != found.last() + 1) {
      complain("entries are found with a gap");
    }
    found.entries[entry.index] = {entry.term, entry.sequence,
                                  std::make_shared<std::string>(entry.bytes.view())};
  }
}

void StoreWorld::on(const StoreReady& event) {
  if (!event.damage.empty() && !has_flaws_) {
    complain("damage is named where there is none: " + event.damage);
  }
  if (event.newest.value > last_log_ || event.newest.value < durable_log_) {
    complain("the highest name of a log is forgotten");
  }
  if (!event.lost.empty() && !is_flawed_) {
    complain("a log is lost without a flaw");
  }
  std::string text = "ready\n";
  for (const LostLog& each : event.lost) {
    lose(each.log.value);
    text += std::to_string(each.log.value) + ": lost, " + each.why + "\n";
  }
  for (const auto& [id, found] : found_) {
    text += std::to_string(id) + ": " + found.text() + "\n";
  }
  if (!told_.empty() && text != told_) {
    complain("a second start tells something else");
  }
  told_ = text;
}

// From here on nobody asks for it.
void StoreWorld::lose(std::uint64_t id) {
  found_.erase(id);
  if (!lost_.insert(id).second) {
    return;  // and at every start again
  }
  const auto log = logs_.find(id);
  if (log == logs_.end()) {
    complain("a log is lost that there was not");
    return;
  }
  if (log->second.now.vote.log.value != 0) {
    complain("a log that other nodes have is lost");
  }
  logs_.erase(log);
}

void StoreWorld::judge_start() {
  find_messages();
  if (is_flawed_) {
    for (auto& [id, log] : logs_) {
      judge_flawed(id, log);
    }
    return;
  }
  const std::vector<bool> possible = possible_moments();
  std::uint64_t moment = moment_ + 1;
  while (moment > durable_moment_ &&
         (!possible[moment - 1 - durable_moment_] || !has_found_messages(moment - 1))) {
    --moment;
  }
  if (moment == durable_moment_) {
    const auto last = std::find(possible.rbegin(), possible.rend(), true);
    complain(last == possible.rend()
                 ? "logs are found as they never were, or something durable is lost"
                 : "messages are found as they never were with these logs: " +
                       difference(moment_ - static_cast<std::uint64_t>(last - possible.rbegin())));
    return;
  }
  return_to(moment - 1);
}

// By how long after durable_moment_.
std::vector<bool> StoreWorld::possible_moments() {
  std::vector<bool> possible(moment_ - durable_moment_ + 1, true);
  for (const auto& [id, found] : found_) {
    if (logs_.count(id) == 0) {
      complain("a log is found that nobody opened");
    }
  }
  for (const auto& [id, log] : logs_) {
    const auto found = found_.find(id);
    const auto is_so = [&found, this](const LogModel& state) {
      return state.exists ? found != found_.end() && found->second.is(state)
                          : found == found_.end();
    };
    LogModel state = log.durable_state;
    bool is = is_so(state);
    auto deed = log.since.begin();
    for (std::uint64_t moment = durable_moment_; moment <= moment_; ++moment) {
      if (deed != log.since.end() && deed->moment == moment) {
        deed->act(state);
        is = is_so(state);
        ++deed;
      }
      possible[moment - durable_moment_] = possible[moment - durable_moment_] && is;
    }
  }
  return possible;
}

LogModel StoreWorld::state_at(const History& log, std::uint64_t moment) const {
  LogModel state = log.durable_state;
  for (const Deed& deed : log.since) {
    if (deed.moment <= moment) {
      deed.act(state);
    }
  }
  state.restart();
  return state;
}

void StoreWorld::find_messages() {
  found_messages_.clear();
  for (const auto& [id, found] : found_) {
    std::uint64_t next = 1;
    do {
      last_read_ = 0;
      send(ReadMessages{{++next_ticket_}, {id}, next, std::uint64_t{1} << 50U, 3000});
      perform();
      finish_step({});
      while (!disk_.is_idle()) {
        let_disk_work(1);
      }
      next = last_read_ + 1;
    } while (next > 1);
  }
}

bool StoreWorld::has_found_messages(std::uint64_t moment) const {
  return std::all_of(logs_.begin(), logs_.end(), [this, moment](const auto& each) {
    const LogModel state = state_at(each.second, moment);
    const auto found = found_messages_.find(each.first);
    const LogModel::Messages none;
    const LogModel::Messages& messages = found == found_messages_.end() ? none : found->second;
    return std::equal(messages.begin(), messages.end(), state.messages.begin(),
                      state.messages.end(), [](const auto& a, const auto& b) {
                        return a.first == b.first && *a.second.bytes == *b.second.bytes;
                      });
  });
}

std::string StoreWorld::difference(std::uint64_t moment) const {
  std::string text;
  for (const auto& [id, log] : logs_) {
    const auto found = found_messages_.find(id);
    text += "log " + std::to_string(id) + " has";
    for (const auto& [sequence, message] : state_at(log, moment).messages) {
      text += " " + std::to_string(sequence) + "=" + message.bytes->substr(0, 8);
    }
    text += ", found";
    for (const auto& [sequence, message] :
         found == found_messages_.end() ? LogModel::Messages() : found->second) {
      text += " " + std::to_string(sequence) + "=" + message.bytes->substr(0, 8);
    }
    text += "; ";
  }
  return text;
}

void StoreWorld::return_to(std::uint64_t moment) {
  for (auto log = logs_.begin(); log != logs_.end();) {
    History history;
    history.now = state_at(log->second, moment);
    history.durable_state = history.now;
    history.durable = history.now.last;
    history.checkpoints = {{history.now.checkpoint, history.now.parts}};
    log->second = std::move(history);
    log = log->second.now.exists ? std::next(log) : logs_.erase(log);
  }
  durable_moment_ = moment_;
  opens_.clear();
}

// Everything was on the disk when the flaw came. What is told may be older where entries lead from
// there to the end; a log that is said not to be whole may have lost some, but holds nothing wrong.
void StoreWorld::judge_flawed(std::uint64_t id, History& log) {
  const std::string name = "log " + std::to_string(id);
  const auto at = found_.find(id);
  if ((at != found_.end()) != log.now.exists) {
    complain(name + (log.now.exists ? " is lost" : " is back"));
    return;
  }
  if (!log.now.exists) {
    return;
  }
  const FoundLog& found = at->second;
  const bool is_saved =
      (found.checkpoint == 0 && found.parts.empty()) ||
      std::find(log.checkpoints.begin(), log.checkpoints.end(),
                std::pair(found.checkpoint, found.parts)) != log.checkpoints.end();
  const bool is_damaged = log.now.vote.log.value != 0 && !found.vote.is_whole &&
                          (found.last() < log.now.last || found.checkpoint < log.now.checkpoint);
  log.now.vote.is_whole = log.now.vote.is_whole && !is_damaged;
  if (!is_saved || !found.has_entries_of(log.now)) {
    complain(name + " is found as it never was");
  } else if (!(is_damaged || found.last() >= log.durable_state.last) ||
             !(found.has_vote_of(log.durable_state) || found.has_vote_of(log.now))) {
    complain(name + " lost something durable");
  }
  log.now.restart();
  for (const auto& [sequence, message] : found_messages_[id]) {
    const auto model = log.now.messages.find(sequence);
    if (model != log.now.messages.end() && *model->second.bytes != *message.bytes) {
      complain(name + ": a message is not what was stored");
    }
  }
  log.truth = log.now;
  log.now.cut(std::max(found.last(), log.now.checkpoint));  // what was not durable
  if (is_damaged && found.last() < log.now.checkpoint) {
    log.now = {};
    log.now.exists = true;
    log.now.vote = found.vote;
  }
  log.durable_state = log.now;
  log.since.clear();
  log.reached.clear();
  log.votes.clear();
  log.cuts = 0;
  log.durable = log.now.last;
}

void StoreWorld::repair_all() {
  is_flawed_ = false;
  for (const std::uint64_t id : logs()) {
    const LogModel truth = logs_.at(id).truth;
    repair(id, truth);
  }
  settle();
}

// As a leader does: entries if it has them, else its checkpoint with all messages. Either way what
// cannot be read is brought again.
void StoreWorld::repair(std::uint64_t id, const LogModel& truth) {
  if (!is_shared(id)) {
    vote(id, 1, 1);  // a crash came between its opening and its first vote
  }
  const std::uint64_t last = logs_.at(id).now.last;
  const bool has_entries = last == truth.last || truth.entries.count(last + 1) != 0;
  for (const auto& [sequence, message] : truth.messages) {
    if (message.entry <= last || !has_entries) {
      adopt_text(id, sequence, message.bytes);
    }
  }
  if (!has_entries) {
    std::vector<CheckpointPart> parts;
    for (const auto& [key, bytes] : truth.parts) {
      parts.push_back({key, bytes});
    }
    cut_after(id, truth.checkpoint);
    save_parts(id, truth.checkpoint, std::move(parts), true);
    perform();
  }
  for (auto entry = truth.entries.upper_bound(logs_.at(id).now.last); entry != truth.entries.end();
       ++entry) {
    send_entry(id, entry->second, true);
    perform();
  }
  vote(id, 1, 1);
}

}  // namespace rubus::test

// What a store tells while it runs, and whether that may be so.
#include <algorithm>
#include <utility>

#include "tests/storage/store_story.h"
#include "tests/storage/store_world.h"

namespace rubus::test {

void StoreWorld::take_events() {
  for (std::size_t at = 0; at < events_.size(); ++at) {
    ++counts_[events_[at].index()];
    if (listener) {
      listener("  " + story_of(events_[at]));
    }
    std::visit([this](const auto& event) { on(event); }, events_[at]);
  }
  events_.clear();
}

void StoreWorld::reach(std::uint64_t moment) {
  durable_moment_ = std::max(durable_moment_, moment);
  for (auto& [id, log] : logs_) {
    for (; !log.since.empty() && log.since.front().moment <= durable_moment_;
         log.since.pop_front()) {
      log.since.front().act(log.durable_state);
    }
  }
  for (; !opens_.empty() && opens_.begin()->first <= durable_moment_;
       opens_.erase(opens_.begin())) {
    durable_log_ = opens_.begin()->second;
  }
}

void StoreWorld::on(const EntriesDurable& event) {
  History& log = logs_.at(event.log.value);
  const auto reached =
      std::find_if(log.reached.begin(), log.reached.end(), [&event](const auto& each) {
        return each.second.cuts == event.cuts && each.second.index == event.index;
      });
  if (reached == log.reached.end()) {
    complain("an index becomes durable twice, or was never reached");
    return;
  }
  const std::uint64_t moment = reached->first;
  log.reached.erase(log.reached.begin(), std::next(reached));
  log.durable = event.cuts == log.cuts ? event.index : log.durable;
  reach(moment);
}

void StoreWorld::on(const VoteDurable& event) {
  auto& votes = logs_.at(event.log.value).votes;
  while (!votes.empty() &&
         (votes.front().second.term != event.term || votes.front().second.vote != event.vote)) {
    votes.pop_front();  // several may be told as one
  }
  if (votes.empty()) {
    complain("a vote becomes durable that nobody gave");
    return;
  }
  const std::uint64_t moment = votes.front().first;
  votes.pop_front();
  reach(moment);
}

void StoreWorld::on(const MessagesRead& event) {
  if (is_judging_) {
    LogModel::Messages& messages = found_messages_[event.log.value];
    for (const StoredMessage& each : event.messages) {
      messages[each.sequence] = {std::make_shared<std::string>(each.bytes.view()), 0};
    }
    last_read_ = event.messages.empty() ? event.damaged : event.messages.back().sequence;
    damaged_ += event.damaged != 0 ? 1 : 0;
    return;
  }
  const auto found = reads_.find(event.ticket.value);
  // A number without a message may be called damaged: that it was cut off is forgotten when a
  // segment is cleaned before the next checkpoint.
  if (found == reads_.end() ||
      (event.damaged != 0 && !is_flawed_ && message(event.log.value, event.damaged) != nullptr)) {
    complain("an answer without a question, or damage without a reason");
    return;
  }
  const auto [asked, salt] = found->second;
  reads_.erase(found);
  last_read_ = event.messages.empty() ? event.damaged : event.messages.back().sequence;
  damaged_ += event.damaged != 0 ? 1 : 0;
  const LogModel& log = logs_.at(event.log.value).now;
  if (is_flawed_ && !log.vote.is_whole) {
    return;  // judged at the start: what was lost is there until a repair begins
  }
  auto next = log.messages.lower_bound(asked.first);
  std::size_t bytes = 0;
  // What came after the question may be in the answer or not.
  const auto pass_newer = [&, age = salt](std::uint64_t until) {
    while (next != log.messages.end() && next->first < until &&
           std::stoull(*next->second.bytes) > age) {
      ++next;
    }
  };
  for (const StoredMessage& message : event.messages) {
    if (!log.exists) {
      return;
    }
    pass_newer(message.sequence);
    if (next == log.messages.end() || next->first != message.sequence) {
      complain("a message is left out, comes out of order or was never there");
      return;
    }
    if (*next->second.bytes != message.bytes.view()) {
      complain("a message is not what was stored");
    }
    ++next;
    bytes += message.bytes.size();
  }
  if (event.messages.size() > 1 && bytes > asked.bytes_max) {
    complain("an answer is larger than asked for");
  }
  pass_newer(asked.last + 1);
  if (event.messages.empty() && event.damaged == 0 && next != log.messages.end() &&
      next->first <= asked.last) {
    complain("there was a message in the range");
  }
}

void StoreWorld::on(const EntriesRead& event) {
  const auto found = entry_reads_.find(event.ticket.value);
  if (found == entry_reads_.end()) {
    complain("entries without a question");
    return;
  }
  const ReadEntries asked = found->second;
  entry_reads_.erase(found);
  const LogModel& log = logs_.at(event.log.value).now;
  std::uint64_t next = asked.first;
  std::size_t bytes = 0;
  for (const StoredEntry& entry : event.entries) {
    const auto model = log.entries.find(next);
    if (model == log.entries.end() || entry.index != next || next > asked.last ||
        entry.term != model->second.term || entry.sequence != model->second.sequence ||
        entry.bytes.view() != *model->second.bytes) {
      complain("entry " + std::to_string(entry.index) + " of term " + std::to_string(entry.term) +
               " is read, which is not what was appended: " +
               std::string(entry.bytes.view()).substr(0, 20));
      return;
    }
    ++next;
    bytes += entry.bytes.size();
  }
  if (event.entries.size() > 1 && bytes > asked.bytes_max) {
    complain("more entries are read than asked for");
  }
  if (event.entries.empty() && !is_flawed_ && asked.first > log.checkpoint &&
      asked.first <= std::min(asked.last, log.last)) {
    complain("an entry behind the checkpoint is not there");
  }
}

void StoreWorld::on(const CheckpointRead& event) {
  const auto found = checkpoint_reads_.find(event.ticket.value);
  if (found == checkpoint_reads_.end() || (event.is_damaged && !is_flawed_)) {
    complain("a checkpoint without a question, or damaged without a reason");
    return;
  }
  const std::size_t newest = found->second;
  checkpoint_reads_.erase(found);
  const History& log = logs_.at(event.log.value);
  LogModel::Parts parts;
  for (const CheckpointPart& part : event.parts) {
    parts[part.key] = part.bytes;
  }
  if (event.is_damaged || !log.now.exists || (newest == 0 && event.index == 0)) {
    return;
  }
  const auto from = log.checkpoints.begin() + static_cast<std::ptrdiff_t>(newest - 1);
  if (newest == 0 || std::find(from, log.checkpoints.end(), std::pair(event.index, parts)) ==
                         log.checkpoints.end()) {
    complain("a checkpoint is read that was not the newest");
  }
}

void StoreWorld::on(const PartsRead& event) {
  const auto request = checkpoint_reads_.extract(event.ticket.value);
  if (request.empty() || (event.is_damaged && !is_flawed_)) {
    complain("parts were not requested, or are corrupt without a fault");
    return;
  }
  const History& log = logs_.at(event.log.value);
  if (event.is_damaged || !log.now.exists) {
    return;
  }
  const auto from = log.checkpoints.begin() + static_cast<std::ptrdiff_t>(request.mapped() - 1);
  for (const CheckpointPart& part : event.parts) {
    if (std::none_of(from, log.checkpoints.end(), [&part](const auto& checkpoint) {
          const auto saved = checkpoint.second.find(part.key);
          return part.bytes == (saved == checkpoint.second.end() ? "" : saved->second);
        })) {
      complain("a part differs from every checkpoint since the request");
    }
  }
}

void StoreWorld::on(const CheckpointWanted& /*event*/) { is_wanted_ = true; }
void StoreWorld::on(const SpaceChanged& event) { is_full_ = event.is_full; }
void StoreWorld::on(const StoreFailed& event) {
  is_refused_ = true;
  if (!is_flawed_ && !may_fail_) {
    complain("the store failed: " + event.text);
  }
}

}  // namespace rubus::test

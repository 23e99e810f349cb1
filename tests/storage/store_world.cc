#include "tests/storage/store_world.h"

#include <algorithm>
#include <fstream>
#include <utility>
#include <variant>

#include "engine/base/checksum.h"
#include "storage/journal/trouble.h"
#include "tests/storage/store_story.h"

namespace rubus::test {

StoreSettings small_store() {
  StoreSettings settings;
  settings.identity = 42;
  settings.segment_bytes = 65536;
  settings.frame_bytes = 16384;
  settings.cache_bytes = 0;
  return settings;
}

StoreWorld::StoreWorld(std::uint64_t seed, const StoreSettings& settings)
    : settings_(settings), disk_(seed), counts_(std::variant_size_v<StoreEvent>) {
  start();
  settle();
}

StoreWorld::~StoreWorld() {
  events_.clear();
  store_.reset();
}

void StoreWorld::complain(const std::string& text) {
  if (trouble_.empty()) {
    trouble_ = text;
  }
}

// ---- wishes -------------------------------------------------------------------------------------

void StoreWorld::send(StoreWish wish) {
  if (listener) {
    listener(story_of(wish));
  }
  wishes_.list.push_back(std::move(wish));
}

void StoreWorld::perform() {
  if (store_->is_ready()) {
    store_->perform(wishes_, events_);
  }
  wishes_.clear();
  take_events();
}

void StoreWorld::act(std::uint64_t id, Act act) {
  told_.clear();
  History& log = logs_[id];
  act(log.now);
  log.has_news = true;
  log.since.push_back({++moment_, std::move(act)});
}

// No two have a piece in common, as long as they are shorter than the factor.
Text StoreWorld::some_text(std::size_t bytes) {
  std::string text = std::to_string(++salt_) + ":";
  while (text.size() < bytes) {
    text += std::to_string(salt_ * 20'011 + text.size());
  }
  return std::make_shared<const std::string>(std::move(text));
}

void StoreWorld::open() {
  act(++last_log_, [](LogModel& log) { log.exists = true; });
  opens_[moment_] = last_log_;
  send(OpenLog{{last_log_}, false});
  perform();
  if (shares_) {
    vote(last_log_, 1, 0);
  }
}

void StoreWorld::open_shared() {
  const bool shares = std::exchange(shares_, true);
  open();
  shares_ = shares;
}

void StoreWorld::append(std::uint64_t id, std::size_t bytes, bool has_message, bool is_urgent,
                        std::size_t count) {
  for (; count > 0; --count) {
    const Text text = some_text(bytes);
    LogModel::Entry entry{salt_ / 10 + 1, has_message ? logs_.at(id).now.next_sequence() : 0, text};
    if (has_message && skips_ && salt_ % 11 == 0) {  // numbers may be left out
      entry.sequence += 2;
    }
    send_entry(id, entry, is_urgent);
  }
  perform();
}

void StoreWorld::send_entry(std::uint64_t id, const LogModel::Entry& entry, bool is_urgent) {
  History& log = logs_.at(id);
  const std::string_view text = *entry.bytes;
  AppendEntry wish;
  wish.log = {id};
  wish.index = log.now.last + 1;
  wish.term = entry.term;
  wish.sequence = entry.sequence;
  wish.text_at = static_cast<std::uint32_t>(wishes_.text.size());
  wish.text_size = static_cast<std::uint32_t>(moment_ % (text.size() + 1));
  wishes_.text += text.substr(0, wish.text_size);
  wish.body = Slice::copy_of(*pool_, text.substr(wish.text_size));
  wish.is_urgent = is_urgent;
  act(id, [index = wish.index, entry](LogModel& model) { model.append(index, entry); });
  log.reached.push_back({moment_, {{id}, wish.index, log.cuts}});
  send(wish);
}

void StoreWorld::drop(std::uint64_t id, std::uint64_t first, std::uint64_t last) {
  act(id, [=](LogModel& log) { log.drop(first, last); });
  send(DropMessages{{id}, first, last});
  perform();
}

void StoreWorld::erase(std::uint64_t id, std::uint64_t sequence) {
  act(id, [=](LogModel& log) { log.erase(sequence); });
  send(EraseMessage{{id}, sequence});
  perform();
}

// Part 0 changes each time, so that no two checkpoints are alike.
std::vector<CheckpointPart> StoreWorld::some_parts(std::uint64_t keys, std::size_t bytes) {
  std::vector<CheckpointPart> parts{{0, std::to_string(++salt_)}};
  for (std::uint64_t key = 1; key < 8; ++key) {
    if ((keys >> key & 1U) != 0) {
      parts.push_back({key, (keys >> (key + 8) & 1U) == 0 ? "" : std::string(bytes + 1, 'p')});
    }
  }
  return parts;
}

void StoreWorld::save_parts(std::uint64_t id, std::uint64_t index,
                            std::vector<CheckpointPart> parts, bool is_whole) {
  History& log = logs_.at(id);
  const bool is_told = log.now.is_cut && index >= log.now.last;
  act(id, [index, parts, is_whole](LogModel& model) {
    if (is_whole) {
      model.parts.clear();
    }
    model.save(index, parts);
  });
  log.has_news = false;
  log.checkpoints.emplace_back(index, log.now.parts);
  if (is_told) {
    log.reached.push_back({moment_, {{id}, index, log.cuts}});
  }
  send(SaveCheckpoint{{id}, index, std::move(parts), is_whole, compresses_});
}

// What several nodes share may go on behind the checkpoint.
void StoreWorld::save(std::uint64_t id, std::uint64_t keys, std::size_t bytes) {
  const LogModel& log = logs_.at(id).now;
  const std::uint64_t behind = is_shared(id) ? keys % (log.last - log.checkpoint + 1) : 0;
  if (log.last > behind) {
    save_parts(id, log.last - behind, some_parts(keys, bytes));
    perform();
  }
}

void StoreWorld::drop_log(std::uint64_t id) {
  act(id, [](LogModel& log) { log.end(); });
  send(DropLog{{id}});
  perform();
}

void StoreWorld::read(std::uint64_t id, std::uint64_t first, std::uint64_t last,
                      std::uint32_t bytes_max) {
  const ReadMessages wish{{++next_ticket_}, {id}, first, last, bytes_max};
  reads_[next_ticket_] = {wish, salt_};
  send(wish);
  perform();
}

void StoreWorld::read_all() {
  for (const std::uint64_t id : logs()) {
    std::uint64_t next = 1;
    do {
      last_read_ = 0;
      read(id, next, last_sequence(id) + 1, 3000);
      settle();
      next = last_read_ + 1;
    } while (next > 1 && trouble_.empty());
  }
}

std::vector<std::uint64_t> StoreWorld::logs() const {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, log] : logs_) {
    if (log.now.exists) {
      ids.push_back(id);
    }
  }
  return ids;
}

// ---- of shared logs -----------------------------------------------------------------------------

void StoreWorld::vote(std::uint64_t id, std::uint64_t more_terms, std::uint64_t vote) {
  const SaveVote wish{{id}, logs_.at(id).now.vote.term + more_terms, vote, vote % 5 != 4};
  act(id, [wish](LogModel& log) { log.vote = wish; });
  logs_.at(id).votes.push_back({moment_, {wish.log, wish.term, wish.vote}});
  send(wish);
  perform();
}

void StoreWorld::cut(std::uint64_t id, std::uint64_t entries) {
  const LogModel& log = logs_.at(id).now;
  cut_after(id, log.last - std::min(entries, log.last - log.checkpoint));
  perform();
}

void StoreWorld::cut_after(std::uint64_t id, std::uint64_t after) {
  History& log = logs_.at(id);
  act(id, [after](LogModel& model) { model.cut(after); });
  log.durable = std::min(log.durable, after);
  send(DropSuffix{{id}, after, ++log.cuts});
}

void StoreWorld::adopt(std::uint64_t id, std::uint64_t sequence, std::size_t bytes) {
  adopt_text(id, sequence, some_text(bytes));
}

void StoreWorld::adopt_text(std::uint64_t id, std::uint64_t sequence, const Text& text) {
  act(id, [=](LogModel& log) { log.adopt(sequence, text); });
  send(AdoptMessage{{id}, sequence, Slice::copy_of(*pool_, *text)});
  perform();
}

void StoreWorld::install(std::uint64_t id, std::uint64_t entries, std::uint64_t keys) {
  const std::uint64_t index = logs_.at(id).now.checkpoint + entries + 1;
  cut_after(id, index);
  save_parts(id, index, some_parts(keys, keys % 1000), keys % 2 == 0);
  perform();
}

void StoreWorld::read_entries(std::uint64_t id, std::uint64_t first, std::uint64_t last,
                              std::uint32_t bytes_max) {
  const ReadEntries wish{{++next_ticket_}, {id}, first, last, bytes_max};
  entry_reads_[next_ticket_] = wish;
  send(wish);
  perform();
}

void StoreWorld::read_checkpoint(std::uint64_t id) {
  checkpoint_reads_[++next_ticket_] = logs_.at(id).checkpoints.size();
  send(ReadCheckpoint{{next_ticket_}, {id}});
  if (const auto& checkpoints = logs_.at(id).checkpoints; !checkpoints.empty()) {
    std::vector<std::uint64_t> keys = {0};
    for (const auto& [key, bytes] : checkpoints.back().second) {
      keys.push_back(key + 1);
    }
    checkpoint_reads_[++next_ticket_] = checkpoints.size();
    send(ReadParts{{next_ticket_}, {id}, std::move(keys), 1000, false});
  }
  perform();
}

// ---- the course of things -----------------------------------------------------------------------

// Of the small stores here.
constexpr std::size_t steps_max = 20'000;

void StoreWorld::fail_next_write(std::uint64_t behind) {
  may_fail_ = true;
  disk_.fail_next(DiskAction::write, DiskStatus::failed, behind);
}

void StoreWorld::finish_step(Duration passed) {
  perform();
  if (saves_ && !is_judging_ && std::exchange(is_wanted_, false)) {
    for (const std::uint64_t id : logs()) {
      if (logs_.at(id).has_news) {
        save(id, 0, 0);
      }
    }
  }
  now_ = now_ + passed;
  store_->finish_step(now_, ops_);
  for (const DiskOp& op : ops_) {
    if (listener) {
      listener(story_of(op));
    }
    disk_.ask(op);
  }
  ops_.clear();
}

void StoreWorld::let_disk_work(std::size_t operations) {
  for (; operations > 0 && !disk_.is_idle(); --operations) {
    store_->on(disk_.carry_out(*pool_), events_);
    take_events();
    finish_step({});
  }
}

void StoreWorld::settle() {
  for (std::size_t count = 0;; ++count) {
    if (count > steps_max) {
      complain("the store does not come to rest");
      return;
    }
    finish_step({});
    if (!disk_.is_idle()) {
      let_disk_work(1);
    } else if (store_->wake_at() != Instant::never()) {
      finish_step(store_->wake_at() - now_);
    } else {
      break;
    }
  }
  check_chunks();
  if (is_full_ || is_refused_) {
    return;
  }
  reach(moment_);
  note_erased();
  for (const auto& [id, log] : logs_) {
    if (!is_flawed_ && log.now.exists && !log.now.is_cut && log.durable != log.now.last) {
      complain("nobody is told that the last entry is durable");
    }
  }
}

void StoreWorld::check_chunks() {
  if (disk_.overlapping_writes() > 0) {
    complain("an append-only journal overwrites bytes");
  }
  // The index footer is one more.
  if (disk_.longest_chunk_list() > std::uint64_t{settings_.flushes_per_segment} + 1) {
    complain("the cost of a flush keeps growing");
  }
}

void StoreWorld::start() {
  settings_.append_only = settings_.append_only != std::exchange(switches_mode_, false);
  disk_.set_chunked(settings_.append_only);
  pool_ = std::make_unique<BlockPool>();
  store_ = std::make_unique<Store>(*pool_, settings_);
  store_->start(ops_);
  finish_step({});
}

void StoreWorld::crash(bool with_power, std::size_t operations) {
  if (listener) {
    listener(with_power ? "the power goes" : "the process ends");
  }
  is_judging_ = true;
  may_fail_ = false;
  disk_.forget_failure();
  for (int round = operations > 0 ? 2 : 1; round > 0; --round) {
    if (with_power) {
      disk_.lose_power();
      look_for_erased();
    } else {
      disk_.kill_process();
    }
    reads_.clear();
    entry_reads_.clear();
    checkpoint_reads_.clear();
    events_.clear();
    store_.reset();
    is_refused_ = false;
    is_full_ = false;
    is_wanted_ = false;
    found_.clear();
    start();
    if (round == 2) {
      let_disk_work(operations);
      with_power = true;
    }
  }
  for (std::size_t count = 0; !disk_.is_idle() && count < steps_max; ++count) {
    let_disk_work(1);
  }
  if (store_->is_ready()) {
    judge_start();
  } else if (!is_refused_) {
    complain("the store did not start");
  }
  is_judging_ = false;
  settle();
}

namespace {

template <class Bodies, class BodyOf>
std::uint64_t digest_of(const Bodies& bodies, const BodyOf& body_of) {
  std::string text;
  for (const auto& [key, body] : bodies) {
    for (const std::uint64_t number : {key, hash_of(body_of(body))}) {
      text.append(reinterpret_cast<const char*>(&number), sizeof number);
    }
  }
  return hash_of(text);
}

const std::string& text_of(const std::string& part) { return part; }
const std::string& text_of(const LogModel::Entry& entry) { return *entry.bytes; }
const std::string& text_of(const LogModel::Message& message) { return *message.bytes; }

}  // namespace

std::string StoreWorld::lines() const {
  std::string text;
  const auto body = [](const auto& each) -> const std::string& { return text_of(each); };
  for (const std::uint64_t id : logs()) {
    const LogModel& log = logs_.at(id).now;
    const std::map<std::uint64_t, LogModel::Entry> behind(log.entries.upper_bound(log.checkpoint),
                                                          log.entries.end());
    text += std::to_string(id) + " " + std::to_string(log.checkpoint);
    text += " " + std::to_string(digest_of(log.parts, body)) + " " +
            std::to_string(digest_of(behind, body)) + " " +
            std::to_string(digest_of(log.messages, body));
    text += " " + std::to_string(log.vote.term) + " " + std::to_string(log.vote.vote) +
            (log.vote.is_whole ? " whole\n" : " not whole\n");
  }
  return text;
}

Text StoreWorld::message(std::uint64_t id, std::uint64_t sequence) const {
  const LogModel::Messages& messages = logs_.at(id).now.messages;
  const auto found = messages.find(sequence);
  return found == messages.end() ? nullptr : found->second.bytes;
}

std::uint32_t StoreWorld::newest_segment() const {
  std::uint32_t segment = 0;
  const auto read = [&segment](std::string_view name, auto value) {
    if constexpr (std::is_convertible_v<decltype(value), std::uint64_t>) {
      segment = name == "segment" ? static_cast<std::uint32_t>(value) : segment;
    }
  };
  store_->visit(read);
  return segment;
}

bool StoreWorld::is_on_disk(const std::string& text) const {
  const std::vector<DiskFile> files = disk_.files();
  return std::any_of(files.begin(), files.end(), [&](DiskFile file) {
    return disk_.read(file, 0, disk_.size_of(file)).find(text) != std::string::npos;
  });
}

void StoreWorld::write_files(const std::string& folder) const {
  for (const DiskFile file : disk_.files()) {
    std::ofstream(folder + "/" + name_of(file), std::ios::binary)
        << disk_.read(file, 0, disk_.size_of(file));
  }
}

}  // namespace rubus::test

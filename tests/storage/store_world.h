// StoreWorld: a store with its disk, and a model of what it was told.
//
// Every event is compared with the model at once. After a crash there must be one moment, not
// before what was last told durable, whose state is what all logs are found in, entry by entry and
// message by message. A difference is kept as a sentence in trouble().
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/disk/sim_disk.h"
#include "storage/store.h"
#include "tests/storage/log_model.h"

namespace rubus::test {

// With small segments, and nothing in memory that is on the disk.
StoreSettings small_store();

class StoreWorld {
 public:
  StoreWorld(std::uint64_t seed, const StoreSettings& settings);
  ~StoreWorld();

  void open();  // one more log; they are called 1, 2, …
  void open_shared();
  // Appends `count` entries in one step, with messages if `has_message`.
  void append(std::uint64_t log, std::size_t bytes, bool has_message, bool is_urgent,
              std::size_t count = 1);
  void drop(std::uint64_t log, std::uint64_t first, std::uint64_t last);
  void erase(std::uint64_t log, std::uint64_t sequence);
  void save(std::uint64_t log, std::uint64_t keys, std::size_t bytes);
  void drop_log(std::uint64_t log);
  void read(std::uint64_t log, std::uint64_t first, std::uint64_t last, std::uint32_t bytes_max);

  // Only of shared logs.
  bool is_shared(std::uint64_t log) const { return logs_.at(log).now.vote.log.value != 0; }
  void vote(std::uint64_t log, std::uint64_t more_terms, std::uint64_t vote);
  void cut(std::uint64_t log, std::uint64_t entries);  // the last ones
  void adopt(std::uint64_t log, std::uint64_t sequence, std::size_t bytes);
  // A state that another node is in, so many entries behind the checkpoint.
  void install(std::uint64_t log, std::uint64_t entries, std::uint64_t keys);
  void read_entries(std::uint64_t log, std::uint64_t first, std::uint64_t last,
                    std::uint32_t bytes_max);
  void read_checkpoint(std::uint64_t log);

  // The next write fails, or the one that many behind it. From then on nothing becomes durable,
  // until the next crash.
  void fail_next_write(std::uint64_t behind = 0);

  void finish_step(Duration passed);
  void let_disk_work(std::size_t operations);
  void settle();  // until nothing is left to do

  // The process ends, with or without the power; `operations` of the disk later the next one, too;
  // then the store starts for good.
  void crash(bool with_power, std::size_t operations);
  // The next start is in the other journal mode.
  void switch_mode() { switches_mode_ = true; }
  // Flaws were put into the files: what is named is no trouble, wrong data is.
  void expect_damage() {
    is_flawed_ = has_flaws_ = true;
    erased_.clear();
    told_.clear();
  }
  bool is_full() const { return is_full_; }
  bool has_too_many_erasures() const { return has_too_many_erasures_; }
  bool is_refused() const { return is_refused_; }
  std::size_t lost_logs() const { return lost_.size(); }
  std::size_t damaged_messages() const { return damaged_; }
  // Other nodes have what damaged shared logs lost, and bring it back.
  void repair_all();
  // Saves a checkpoint of every log when the store wants some.
  void save_when_wanted() { saves_ = true; }
  void skip_numbers() { skips_ = true; }                      // now and then, of messages
  void share_all() { shares_ = true; }                        // also logs that open() makes
  void compress(bool is_wanted) { compresses_ = is_wanted; }  // from the next checkpoint on

  // Of blocks that somebody holds.
  std::size_t bytes_in_memory() const { return pool_->bytes_in_use(); }
  // Reads every message that is to be there.
  void read_all();

  // As tests/storage/store_reader.py says it.
  std::string lines() const;
  void write_files(const std::string& folder) const;

  // Null: there is no such message.
  Text message(std::uint64_t log, std::uint64_t sequence) const;
  bool is_on_disk(const std::string& text) const;

  // Hears of every wish, every operation of the disk and every event, if it is set.
  using Listener = std::function<void(const std::string&)>;
  Listener listener;

  const std::string& trouble() const { return trouble_; }
  SimDisk& disk() { return disk_; }
  Store& store() { return *store_; }
  std::uint32_t newest_segment() const;  // that is written to
  std::uint64_t last_sequence(std::uint64_t log) const { return logs_.at(log).now.last_sequence(); }
  std::uint64_t last_index(std::uint64_t log) const { return logs_.at(log).now.last; }
  std::uint64_t durable_index(std::uint64_t log) const { return logs_.at(log).durable; }
  std::vector<std::uint64_t> logs() const;
  std::size_t count(std::size_t event) const { return counts_[event]; }  // by index in StoreEvent

 private:
  using Act = std::function<void(LogModel&)>;
  struct Deed {
    std::uint64_t moment;
    Act act;
  };
  struct History {
    LogModel durable_state;  // as of durable_moment_
    std::deque<Deed> since;
    LogModel now;
    std::uint64_t durable = 0;  // index
    std::uint64_t cuts = 0;
    bool has_news = false;  // since the checkpoint
    // With their moments, until they are told durable.
    std::deque<std::pair<std::uint64_t, EntriesDurable>> reached;
    std::deque<std::pair<std::uint64_t, VoteDurable>> votes;
    std::vector<std::pair<std::uint64_t, LogModel::Parts>> checkpoints;  // index and parts
    LogModel truth;  // before damage was found: what other nodes have
  };

  void act(std::uint64_t log, Act act);
  void send_entry(std::uint64_t log, const LogModel::Entry& entry, bool is_urgent);
  void adopt_text(std::uint64_t log, std::uint64_t sequence, const Text& text);
  void perform();
  void send(StoreWish wish);
  Text some_text(std::size_t bytes);
  std::vector<CheckpointPart> some_parts(std::uint64_t keys, std::size_t bytes);
  void save_parts(std::uint64_t log, std::uint64_t index, std::vector<CheckpointPart> parts,
                  bool is_whole = false);
  void cut_after(std::uint64_t log, std::uint64_t after);
  void reach(std::uint64_t moment);

  void start();
  void check_chunks();
  void take_events();
  void on(const LogFound& event);
  void on(const EntriesFound& event);
  void on(const StoreReady& event);
  void on(const EntriesDurable& event);
  void on(const VoteDurable& event);
  void on(const MessagesRead& event);
  void on(const EntriesRead& event);
  void on(const CheckpointRead& event);
  void on(const PartsRead& event);
  void on(const BacklogChanged& /*event*/) {}
  void on(const ErasuresChanged& event) { has_too_many_erasures_ = event.is_full; }
  void on(const CheckpointWanted& event);
  void on(const SpaceChanged& event);
  void on(const StoreFailed& event);
  void complain(const std::string& text);

  // What was erased, and is to be on no disk any more (store_world_erased.cc).
  bool is_erasure_held_up() const;
  void note_erased();
  void look_for_erased();

  // After a start (store_world_start.cc).
  void lose(std::uint64_t id);
  void judge_start();
  std::vector<bool> possible_moments();
  void return_to(std::uint64_t moment);
  void find_messages();
  bool has_found_messages(std::uint64_t moment) const;
  std::string difference(std::uint64_t moment) const;
  LogModel state_at(const History& log, std::uint64_t moment) const;
  void judge_flawed(std::uint64_t id, History& log);
  void repair(std::uint64_t id, const LogModel& truth);

  StoreSettings settings_;
  bool switches_mode_ = false;
  SimDisk disk_;
  std::unique_ptr<BlockPool> pool_;
  std::unique_ptr<Store> store_;
  std::vector<DiskOp> ops_;
  std::vector<StoreEvent> events_;
  StoreWishes wishes_;
  Instant now_;
  std::map<std::uint64_t, History> logs_;
  std::map<std::uint64_t, std::pair<ReadMessages, std::uint64_t>> reads_;  // and salt_ then
  std::map<std::uint64_t, ReadEntries> entry_reads_;
  std::map<std::uint64_t, std::size_t> checkpoint_reads_;  // the newest then, in checkpoints
  std::uint64_t moment_ = 0;                               // one for each wish
  std::uint64_t durable_moment_ = 0;  // all wishes up to here are known to be on the disk
  std::uint64_t next_ticket_ = 0;
  std::uint64_t last_log_ = 0;
  std::uint64_t durable_log_ = 0;                 // the highest name that is surely on the disk
  std::map<std::uint64_t, std::uint64_t> opens_;  // names by moment, not known to be durable
  std::uint64_t salt_ = 0;
  std::uint64_t last_read_ = 0;  // sequence; 0: there was none
  std::vector<Text> erased_;     // since the power was last lost
  // After a start:
  std::map<std::uint64_t, FoundLog> found_;
  std::map<std::uint64_t, LogModel::Messages> found_messages_;
  std::string told_;  // by the start before, if no wish came since
  bool is_judging_ = false;
  bool is_flawed_ = false;
  bool has_flaws_ = false;  // also after what they took was brought back
  bool is_refused_ = false;
  bool may_fail_ = false;
  bool is_full_ = false;
  std::size_t damaged_ = 0;
  std::set<std::uint64_t> lost_;
  bool saves_ = false;
  bool skips_ = false;
  bool shares_ = false;
  bool compresses_ = false;
  bool is_wanted_ = false;  // a checkpoint
  std::string trouble_;
  std::vector<std::size_t> counts_;
  bool has_too_many_erasures_ = false;
};

}  // namespace rubus::test

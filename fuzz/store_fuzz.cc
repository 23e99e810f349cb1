// The files of a store: whatever is in them, a start ends with a sentence or a store that works.
//
// Input: deeds upon the files of a small store that holds some of everything. The first byte of
// each chooses: a bit flips, bytes are written, a sector is copied to where another belongs, a file
// is cut off, lost or becomes what follows, or records are appended that have the right checks and
// say what they like. Laws:
// - no file breaks an ensure, makes the store read beyond its end, or keeps it busy without end;
// - a start ends with StoreReady or with a sentence, and so does the next;
// - what was found can be read, and the store takes wishes.
#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "fuzz/byte_source.h"
#include "fuzz/target.h"
#include "sim/disk/sim_disk.h"
#include "storage/store.h"

namespace rubus::fuzz {

namespace {

constexpr std::uint64_t identity = 42;
constexpr std::size_t operations_max = 20'000;
constexpr std::size_t answers_max = 2'000;  // of one question after the other

StoreSettings settings(bool append_only = false) {
  StoreSettings settings;
  settings.append_only = append_only;
  settings.flush_alignment = append_only ? 0 : 256;
  settings.identity = identity;
  settings.segment_bytes = 8192;
  settings.frame_bytes = 2048;
  settings.cache_bytes = 0;
  return settings;
}

// A store with a disk that does at once what it is asked for.
class Desk {
 public:
  explicit Desk(SimDisk& disk, bool append_only = false)
      : disk_(disk), settings_(settings(append_only)), store_(pool_, settings_) {
    std::vector<DiskOp> ops;
    store_.start(ops);
    carry_out(ops);
    settle();
  }
  ~Desk() { events_.clear(); }

  bool is_ready() const { return is_ready_; }
  bool has_failed() const { return has_failed_; }
  const std::vector<LogFound>& logs() const { return logs_; }
  std::uint64_t last_index(LogId log) const {
    const auto found = last_.find(log);
    return found == last_.end() ? 0 : found->second;
  }
  std::uint64_t next_read() const { return next_read_; }

  void wish(StoreWish wish) {
    StoreWishes wishes;
    wishes.list.push_back(std::move(wish));
    store_.perform(wishes, events_);
    take_events();
  }
  void append(LogId log, std::uint64_t index, std::uint64_t sequence, std::string_view text) {
    wish(AppendEntry{log, index, 1, sequence, 0, 0, Slice::copy_of(pool_, text), true});
  }

  void settle() {
    for (std::size_t steps = 0;; ++steps) {
      law(steps < operations_max, "a store comes to rest");
      if (store_.is_ready()) {
        StoreWishes none;
        store_.perform(none, events_);
      }
      take_events();
      std::vector<DiskOp> ops;
      store_.finish_step(now_, ops);
      if (ops.empty() && store_.wake_at() == Instant::never()) {
        return;
      }
      now_ = ops.empty() ? store_.wake_at() : now_;
      carry_out(ops);
    }
  }

 private:
  void carry_out(const std::vector<DiskOp>& ops) {
    for (const DiskOp& op : ops) {
      law(op.action != DiskAction::read || op.size <= disk_.size_of(op.file) + (1U << 20U),
          "nobody reads far beyond the end of a file");
      disk_.ask(op);
    }
    while (!disk_.is_idle()) {
      law(++operations_ < operations_max, "nobody asks the disk without end");
      store_.on(disk_.carry_out(pool_), events_);
      take_events();
    }
  }

  void take_events() {
    for (const StoreEvent& event : std::exchange(events_, {})) {
      if (const auto* const found = std::get_if<LogFound>(&event)) {
        law(!is_ready_, "logs are told before the store is ready");
        logs_.push_back(*found);
        last_[found->log] = found->checkpoint;
      } else if (const auto* const entries = std::get_if<EntriesFound>(&event)) {
        for (const StoredEntry& entry : entries->entries) {
          law(entry.index == ++last_[entries->log], "entries are told without gaps");
        }
      } else if (std::holds_alternative<StoreReady>(event)) {
        law(!is_ready_ && !has_failed_, "a start ends once");
        is_ready_ = true;
      } else if (const auto* const failed = std::get_if<StoreFailed>(&event)) {
        law(!failed->text.empty(), "who gives up says why");
        has_failed_ = true;
      } else if (const auto* const read = std::get_if<MessagesRead>(&event)) {
        next_read_ = read->messages.empty() ? 0 : read->messages.back().sequence + 1;
        next_read_ = std::max(next_read_, read->damaged == 0 ? 0 : read->damaged + 1);
      }
    }
  }

  SimDisk& disk_;
  BlockPool pool_;
  const StoreSettings settings_;
  Store store_;
  std::vector<StoreEvent> events_;
  Instant now_;
  std::size_t operations_ = 0;
  std::vector<LogFound> logs_;
  SortedMap<LogId, std::uint64_t> last_;
  std::uint64_t next_read_ = 0;
  bool is_ready_ = false;
  bool has_failed_ = false;
};

// Logs 1 and 2 belong to one node, 3 and 4 to several.
SimDisk make_sample() {
  SimDisk disk(1);
  Desk desk(disk);
  for (std::uint64_t log = 1; log <= 4; ++log) {
    desk.wish(OpenLog{{log}});
    if (log > 2) {
      desk.wish(SaveVote{{log}, log, log, true});
    }
  }
  for (std::uint64_t index = 1; index <= 60; ++index) {
    for (std::uint64_t log = 1; log <= 4; ++log) {
      desk.append({log}, index, index + index / 20, std::string(20 + index * log, 'x'));
    }
    if (index % 7 == 0) {
      desk.wish(DropMessages{{index % 4 + 1}, index - 6, index - 3});
    }
    if (index % 16 == 0) {
      for (std::uint64_t log = 1; log <= 4; ++log) {
        desk.wish(SaveCheckpoint{{log}, index, {{0, "state"}, {index, "part"}}});
      }
    }
    if (index % 10 == 0) {
      desk.wish(EraseMessage{{2}, index});
      desk.settle();
    }
  }
  desk.wish(DropSuffix{{3}, 55, 1});
  desk.append({3}, 56, 57, "another");
  desk.wish(AdoptMessage{{4}, 5, {}});
  desk.wish(DropLog{{1}});
  desk.settle();
  law(desk.is_ready() && !desk.has_failed(), "the sample is whole");
  return disk;
}

// Small ones mostly, and those at which something turns over.
std::uint64_t number(ByteSource& source) {
  const std::uint8_t choice = source.byte();
  constexpr std::array<std::uint64_t, 6> edges = {UINT32_MAX,
                                                  std::uint64_t{1} << 32U,
                                                  (std::uint64_t{1} << 56U) - 1,
                                                  std::uint64_t{1} << 63U,
                                                  UINT64_MAX - 1,
                                                  UINT64_MAX};
  return choice < 250 ? choice : edges[choice - 250U];
}

// Where the journal ends: what a start would find.
JournalEnd end_of(const SimDisk& disk) {
  JournalEnd end;
  for (const DiskFile file : disk.files()) {
    if (file.kind != DiskFileKind::segment) {
      continue;
    }
    end.segments = file.number;
    const std::string bytes = disk.read(file, 0, disk.size_of(file));
    Place place{file.number, head_bytes};
    FrameView view;
    while (place.offset < bytes.size() &&
           (view = look_at_frame(std::string_view(bytes).substr(place.offset), place, identity))
                   .state == FrameState::whole) {
      place = place + view.size;
      end.place = place;
      end.number = view.head.log;
      end.chain = view.head.hash;
    }
  }
  return end;
}

void append_records(SimDisk& disk, ByteSource& source) {
  const JournalEnd end = end_of(disk);
  if (end.place.segment == 0 ||
      end.place.offset >= disk.size_of({DiskFileKind::segment, end.place.segment})) {
    return;
  }
  BlockPool pool;
  const StoreSettings mine = settings();
  DiskRequests requests;
  Journal journal(pool, mine, requests);
  journal.open(end, identity);
  for (std::size_t count = source.below(4) + 1; count > 0; --count) {
    Record record;
    record.kind = static_cast<RecordKind>(source.below(18));
    record.log = number(source);
    record.index = number(source);
    record.sequence = number(source);
    record.term = number(source) & term_mask;
    journal.append(record, source.text(source.below(100)), {}, true);
  }
  journal.finish_step({});
  std::vector<DiskOp> ops;
  requests.take(ops);
  for (const DiskOp& op : ops) {
    disk.ask(op);
    disk.carry_out(pool);
  }
}

void spoil(SimDisk& disk, ByteSource& source) {
  const std::uint8_t choice = source.byte();
  const std::vector<DiskFile> files = disk.files();
  if (choice < 60) {
    append_records(disk, source);
    return;
  }
  if (files.empty()) {
    return;
  }
  const DiskFile file = files[source.below(files.size())];
  const std::uint64_t size = disk.size_of(file);
  const std::uint64_t high = source.byte();
  const std::uint64_t at = (high * 256 + source.byte()) % (size + 1);
  if (choice < 120) {
    disk.flip_bit(file, at * 8 + choice % 8);
  } else if (choice < 150) {
    disk.overwrite(file, at, source.text(source.byte()));
  } else if (choice < 190) {
    const DiskFile from = files[source.below(files.size())];
    disk.overwrite(file, at / 512 * 512, disk.read(from, source.byte() * 512U, 512));
  } else if (choice < 220) {
    disk.truncate(file, at);
  } else if (choice < 240) {
    disk.lose_file(file);
  } else {
    disk.truncate(file, 0);
    disk.overwrite(file, 0, source.text(at));
  }
}

void use(Desk& desk) {
  const std::vector<LogFound> logs = desk.logs();
  for (const LogFound& log : logs) {
    std::uint64_t next = 1;
    for (std::size_t answers = 0; next != 0 && answers < answers_max; ++answers) {
      desk.wish(ReadMessages{{1}, log.log, next, std::uint64_t{1} << 55U, 3000});
      desk.settle();
      next = desk.next_read();
    }
    desk.wish(ReadEntries{{2}, log.log, 1, desk.last_index(log.log), 3000});
    desk.wish(ReadCheckpoint{{3}, log.log});
    desk.settle();
  }
}

}  // namespace

void run_target(std::string_view input) {
  static const SimDisk sample = make_sample();
  SimDisk disk = sample;
  ByteSource source(input);
  while (!source.is_empty()) {
    spoil(disk, source);
  }
  for (int start = 0; start < 2; ++start) {
    Desk desk(disk, (input.size() >> start) % 2 == 1);  // every order of the two journal modes
    law(desk.is_ready() || desk.has_failed(), "a start comes to an end");
    if (!desk.is_ready() || desk.has_failed()) {
      return;
    }
    use(desk);
    if (desk.has_failed()) {
      return;
    }
  }
}

}  // namespace rubus::fuzz

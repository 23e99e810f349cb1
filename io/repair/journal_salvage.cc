#include "io/repair/journal_salvage.h"

#include <algorithm>
#include <utility>

#include "engine/meta/shared_log.h"
#include "storage/journal/compression.h"
#include "storage/journal/dropped_chunk.h"
#include "storage/journal/message_pack.h"
#include "storage/journal/trouble.h"
#include "storage/start/superblock.h"

namespace rubus::io {

namespace {

constexpr std::uint32_t run_bytes_max = std::uint32_t{64} << 10U;
constexpr std::uint64_t salvage_page_bytes = 4096;
constexpr std::uint64_t salvage_file_bytes_max = std::uint64_t{1} << 30U;

void add_to_runs(std::vector<RecordRun>& runs, std::uint64_t first, std::uint64_t last,
                 const RecordWalk& walk) {
  const Place place = walk.place();
  const std::uint32_t end = place.offset + head_bytes + walk.record().size;
  if (runs.empty() || runs.back().place.segment != place.segment || runs.back().last >= first ||
      end - runs.back().place.offset > run_bytes_max) {
    runs.push_back({first, last, place, 0});
  }
  runs.back().last = last;
  runs.back().bytes = end - runs.back().place.offset;
}

void note_part(SalvagedLog& log, const Record& record, Place place) {
  if (std::exchange(log.uncommitted_save, record.sequence) != record.sequence) {
    log.uncommitted.clear();
  }
  const PartPlace part{.place = place, .size = record.size, .check = record.check};
  log.uncommitted[record.index] = part;
  // If its commit is lost, this may be the only record of the stream's configuration.
  if (record.index == 0 && log.parts.emplace(0, part).second) {
    log.root_index = log.last_index;
  }
}

void note_commit(SalvagedLog& log, const Record& record) {
  log.parts_sum = record.term;
  log.last_index = std::max(log.last_index, record.index);
  if (log.uncommitted_save != record.sequence) {
    return;
  }
  for (const auto& [key, part] : std::exchange(log.uncommitted, {})) {
    log.root_index = key == 0 ? record.index : log.root_index;
    if (part.size == 0) {
      log.parts.erase(key);
    } else {
      log.parts[key] = part;
    }
  }
}

}  // namespace

bool SalvagedLog::has_whole_checkpoint() const {
  std::uint64_t sum = 0;
  for (const auto& [key, part] : parts) {
    sum += Ledger::sum_of(key, part);
  }
  return parts.contains(0) && (sum & term_mask) == parts_sum;
}

// Bad sectors read as zeros.
Slice JournalSalvage::read(DiskFile file, std::uint64_t offset, std::uint64_t size) {
  DiskOp op;
  op.file = file;
  op.offset = offset;
  op.size = size;
  if (DiskDone done = disk_(op); done.status == DiskStatus::done) {
    return std::move(done.bytes);
  }
  std::string bytes;
  for (; op.offset < offset + size; op.offset += op.size) {
    op.size =
        std::min(salvage_page_bytes - op.offset % salvage_page_bytes, offset + size - op.offset);
    const DiskDone page = disk_(op);
    unreadable_bytes_ += page.status == DiskStatus::done ? 0 : op.size;
    bytes.append(page.bytes.view()).resize(static_cast<std::size_t>(op.offset + op.size - offset));
  }
  return Slice::copy_of(blocks_, bytes);
}

Slice JournalSalvage::read_records(Place place, std::uint64_t size) {
  Slice records = read({DiskFileKind::segment, place.segment}, place.offset, size);
  while (bit_repair_.put_right(records, place, identity_)) {
  }
  return records;
}

// Both superblocks and every segment begin with the identity that seeds all other checksums.
std::optional<std::string> JournalSalvage::find_identity(const DiskListing& listing) {
  for (const DiskListing::File& each : listing.files) {
    const bool is_segment = each.file.kind == DiskFileKind::segment;
    const Slice bytes = read(each.file, 0, head_bytes);
    Record head;
    if (bytes.size() < head_bytes ||
        !read_head(bytes.data(), head, {is_segment ? each.file.number : 0, 0}, 0)) {
      continue;
    }
    if (head.term > format_version) {
      return "the store was written by a newer version of Rubus; repair it with that version";
    }
    identity_ = identity_ == 0 ? head.log : identity_;
  }
  if (identity_ == 0) {
    return "no superblock and no segment header is readable; restore the store from a backup";
  }
  return std::nullopt;
}

std::optional<std::string> JournalSalvage::scan() {
  DiskOp list;
  list.action = DiskAction::list;
  const DiskDone listed = disk_(list);
  if (listed.status != DiskStatus::done) {
    return "the store directory cannot be read" + reason_of(listed);
  }
  if (std::optional<std::string> refusal = find_identity(listed.report->listing)) {
    return refusal;
  }
  for (const DiskListing::File& each : listed.report->listing.files) {
    if (each.file.kind != DiskFileKind::segment || each.size == 0) {
      continue;
    }
    largest_segment_ = std::max(largest_segment_, each.size);
    const Place start{each.file.number, 0};
    const Slice records = read_records(start, std::min(each.size, salvage_file_bytes_max));
    for (RecordWalk walk(records.view(), start, identity_); walk.next_readable();) {
      note(walk);
    }
  }
  for (auto& [id, log] : logs_) {
    if (is_shared({id})) {
      return "the store belongs to a cluster node, which copies lost data from the other servers "
             "when it starts. If they have lost it too, use 'rubus stream copy NAME --from-store "
             "DIR'";
    }
    log.id = id;
    log.last_sequence = std::max(log.last_sequence, log.dropped.last());
    for (std::vector<RecordRun>* const runs : {&log.entries, &log.messages}) {
      std::stable_sort(runs->begin(), runs->end(),
                       [](const RecordRun& a, const RecordRun& b) { return a.first < b.first; });
    }
  }
  return std::nullopt;
}

// A readable header proves that its index and sequence were used, even if the body is damaged.
void JournalSalvage::note(const RecordWalk& walk) {
  const Record& record = walk.record();
  if (brings_messages(record.kind)) {
    SalvagedLog& log = logs_[record.log];
    if (record.kind == RecordKind::entry) {
      log.last_index = std::max(log.last_index, record.index);
      add_to_runs(log.entries, record.index, record.index, walk);
    }
    if (record.sequence != 0) {
      log.last_sequence = std::max(log.last_sequence, record.sequence);
      add_to_runs(log.messages, first_message(record), record.sequence, walk);
    }
  } else if (!walk.is_body_whole()) {
    return;
  } else if (record.kind == RecordKind::part) {
    note_part(logs_[record.log], record, walk.place());
  } else if (record.kind == RecordKind::commit) {
    note_commit(logs_[record.log], record);
  } else if (record.kind == RecordKind::dropped) {
    read_dropped_chunk(walk.body(), record.index, logs_[record.log].dropped);
  } else if (record.kind == RecordKind::skipped && record.index <= record.sequence) {
    logs_[record.log].dropped.add(record.index, record.sequence);
  } else if (record.kind == RecordKind::drop_log) {
    logs_.erase(record.log);
  }
}

std::string JournalSalvage::read_part(const PartPlace& part) {
  const Slice record = read_records(part.place, std::uint64_t{head_bytes} + part.size);
  RecordWalk walk(record.view(), part.place, identity_);
  return walk.next() && walk.is_body_whole() ? std::string(walk.body()) : std::string();
}

void JournalSalvage::read_run(std::uint64_t log, const RecordRun& run, bool by_sequence,
                              std::map<std::uint64_t, StoredEntry>& found) {
  const Slice records = read_records(run.place, run.bytes);
  for (RecordWalk walk(records.view(), run.place, identity_); walk.next_readable();) {
    const Record& record = walk.record();
    const bool is_wanted = by_sequence ? brings_messages(record.kind) && record.sequence != 0
                                       : record.kind == RecordKind::entry;
    if (record.log != log || !is_wanted || !walk.is_body_whole()) {
      continue;
    }
    if (record.kind != RecordKind::pack) {
      found[by_sequence ? record.sequence : record.index] = {
          record.index, 1, record.sequence, records.part(walk.body_at(), record.size)};
      continue;
    }
    const Slice text = expand(walk.body(), blocks_);
    for (PackWalk pack(text.view(), record.index, record.sequence); pack.next();) {
      found[pack.sequence()] = {0, 1, pack.sequence(),
                                text.part(pack.body_at(), pack.body().size())};
    }
  }
}

// Runs overlap where compaction has copied messages.
const StoredEntry* SalvageCursor::seek(std::uint64_t number) {
  const std::vector<RecordRun>& runs = by_sequence_ ? log_.messages : log_.entries;
  for (;; ++next_run_) {
    loaded_.erase(loaded_.begin(), loaded_.lower_bound(number));
    if (next_run_ == runs.size() ||
        (!loaded_.empty() && loaded_.begin()->first < runs[next_run_].first)) {
      return loaded_.empty() ? nullptr : &loaded_.begin()->second;
    }
    if (runs[next_run_].last >= number) {
      journal_.read_run(log_.id, runs[next_run_], by_sequence_, loaded_);
    }
  }
}

}  // namespace rubus::io

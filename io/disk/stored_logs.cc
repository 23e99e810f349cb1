#include "io/disk/stored_logs.h"

#include <memory>
#include <utility>
#include <vector>

#include "io/disk/offline_disk.h"
#include "storage/journal/compression.h"
#include "storage/journal/message_pack.h"
#include "storage/journal/trouble.h"

namespace rubus::io {

StoredLogs::StoredLogs(const std::string& folder, const StoreSettings& settings)
    : StoredLogs([files = std::make_shared<OfflineDisk>(folder)](
                     const DiskOp& op, const Slice& buffer) { return files->perform(op, buffer); },
                 settings) {}

StoredLogs::StoredLogs(Disk disk, const StoreSettings& settings)
    : disk_(std::move(disk)),
      settings_(settings),
      recovery_(blocks_, settings_, requests_, ledger_),
      repair_(blocks_) {}

void StoredLogs::open(const std::function<void(const StoreEvent&)>& hear) {
  recovery_.start();
  std::vector<DiskOp> ops;
  bool has_failed = false;
  for (requests_.take(ops); !ops.empty() && !has_failed; requests_.take(ops)) {
    for (const DiskOp& op : std::exchange(ops, {})) {
      std::vector<StoreEvent> events;
      recovery_.on(perform(op), events);
      for (const StoreEvent& event : events) {
        has_failed = has_failed || std::holds_alternative<StoreFailed>(event);
        hear(event);
      }
    }
  }
}

StoredLogs::Messages StoredLogs::read(LogId log, std::uint64_t& next) {
  const MessageIndex& index = ledger_.find(log.value)->messages;
  Messages messages;
  for (auto run = index.find(next); run != index.runs().end() && messages.empty(); ++run) {
    const Place place = run->second.place;
    Slice records = read_run(run->second);
    while (repair_.put_right(records, place, recovery_.survey().identity())) {
    }
    take(records, *run, log, messages);
    next = run->second.last + 1;
  }
  return messages;
}

std::string StoredLogs::find_corrupt_message(LogId log) {
  const Log& found = *ledger_.find(log.value);
  for (const auto& each : found.messages.runs()) {
    const auto& [first, run] = each;
    Messages messages;
    take(read_run(run), each, log, messages);
    for (std::uint64_t sequence = found.dropped.next_missing(first); sequence <= run.last;
         sequence = found.dropped.next_missing(sequence + 1)) {
      if (!messages.contains(sequence)) {
        return trouble_at({DiskFileKind::segment, run.place.segment}, run.place.offset, run.bytes,
                          "message " + std::to_string(sequence) + " of log " +
                              std::to_string(log.value) + " is corrupt");
      }
    }
  }
  return {};
}

Slice StoredLogs::read_run(const Run& run) {
  requests_.read({DiskFileKind::segment, run.place.segment}, run.place.offset, run.bytes);
  std::vector<DiskOp> ops;
  requests_.take(ops);
  return perform(ops.front()).bytes;
}

// In whatever order they lie; what is found first counts.
void StoredLogs::take(const Slice& records, const MessageIndex::Runs::value_type& run, LogId log,
                      Messages& messages) {
  const Log& found = *ledger_.find(log.value);
  const auto note = [&](std::uint64_t sequence, const Slice& body) {
    if (sequence >= run.first && sequence <= run.second.last && !found.dropped.has(sequence)) {
      messages.emplace(sequence, body);
    }
  };
  RecordWalk walk(records.view(), run.second.place, recovery_.survey().identity());
  while (walk.next_readable()) {
    const Record& record = walk.record();
    if (record.log != log.value || !walk.is_body_whole()) {
      continue;
    }
    if (record.kind == RecordKind::pack) {
      const Slice text = expand(walk.body(), blocks_);
      for (PackWalk pack(text.view(), record.index, record.sequence); pack.next();) {
        note(pack.sequence(), text.part(pack.body_at(), pack.body().size()));
      }
    } else if (brings_messages(record.kind)) {
      note(record.sequence, records.part(walk.body_at(), record.size));
    }
  }
}

DiskDone StoredLogs::perform(const DiskOp& op) {
  if (op.action == DiskAction::read) {
    const std::size_t size = static_cast<std::size_t>(op.size);
    return disk_(op, Slice::adopt(blocks_.take(size), 0, size));
  }
  if (op.action == DiskAction::list) {
    DiskDone done = disk_(op, {});
    listing_ = done.report->listing;
    return done;
  }
  for (const std::string_view piece : op.pieces) {
    // Recovery also writes corrected bits, and the last whole frame once more.
    const bool is_zeros = piece.find_first_not_of('\0') == std::string_view::npos;
    torn_bytes_ += is_zeros && !recovery_.is_repairing() ? piece.size() : 0;
  }
  return {op.ticket, DiskStatus::done, {}, nullptr};
}

}  // namespace rubus::io

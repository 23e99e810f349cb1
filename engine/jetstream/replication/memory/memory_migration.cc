#include "engine/jetstream/replication/memory/memory_migration.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/seam/memory_log_id.h"

namespace rubus {

namespace {

constexpr std::uint32_t migration_read_bytes = std::uint32_t{1} << 20U;
// A Raft group counts its own tickets from 1, and one of its reads may still be pending.
constexpr std::uint64_t migration_ticket_bit = std::uint64_t{1} << 62U;

}  // namespace

MemoryMigration::MemoryMigration(JetStreamContext& context, const RaftGroup& group,
                                 std::uint64_t committed)
    : context_(context),
      group_(group.id()),
      source_(group.log_id()),
      last_index_(group.log().last().index),
      last_sequence_(committed),
      ticket_{++context.reads_made | migration_ticket_bit} {
  log_.log = entries_.log = memory_log_for(source_);
  log_.vote = {log_.log, group.term(), group.vote().value, group.is_whole()};
  request(OpenLog{log_.log, false});
  request(ReadCheckpoint{ticket_, source_});
}

bool MemoryMigration::on(CheckpointRead& read) {
  if (read.ticket != ticket_) {
    return false;
  }
  if (read.is_damaged) {
    finish_incomplete();
    return true;
  }
  log_.checkpoint = read.index;
  log_.parts = read.parts;
  request(SaveCheckpoint{log_.log, read.index, std::move(read.parts), true});
  copy_messages(1);
  return true;
}

// A corrupt message is left out; MessageRepair fetches it from another replica later.
void MemoryMigration::copy_messages(std::uint64_t first) {
  if (first > last_sequence_) {
    copy_entries();
    return;
  }
  context_.read(source_, first, last_sequence_, migration_read_bytes, [this](MessagesRead& read) {
    std::uint64_t last = read.damaged;
    for (StoredMessage& message : read.messages) {
      last = std::max(last, message.sequence);
      request(AdoptMessage{log_.log, message.sequence, std::move(message.bytes)});
    }
    copy_messages((last == 0 ? last_sequence_ : last) + 1);
  });
}

void MemoryMigration::copy_entries() {
  const std::uint64_t next = log_.checkpoint + entries_.entries.size() + 1;
  if (next <= last_index_) {
    request(ReadEntries{ticket_, source_, next, last_index_, migration_read_bytes, false});
  } else {
    request(log_.vote);
  }
}

bool MemoryMigration::on(EntriesRead& read) {
  if (read.ticket != ticket_) {
    return false;
  }
  if (read.entries.empty()) {
    finish_incomplete();
    return true;
  }
  for (StoredEntry& entry : read.entries) {
    request(AppendEntry{log_.log, entry.index, entry.term, entry.sequence, 0, 0, entry.bytes});
    entries_.entries.push_back(std::move(entry));
  }
  copy_entries();
  return true;
}

void MemoryMigration::finish_incomplete() {
  context_.step.log(LogLevel::error, "JetStream log " + number_text(source_.value) +
                                         " of a memory stream is corrupt on disk and was loaded in "
                                         "part; other replicas, if any, supply the rest");
  log_.vote.is_whole = false;
  request(log_.vote);
}

bool MemoryMigration::on(const VoteDurable& durable) {
  if (durable.log != log_.log) {
    return false;
  }
  request(DropLog{source_});
  is_done_ = true;
  return true;
}

}  // namespace rubus

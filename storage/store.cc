#include "storage/store.h"

#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>
#include <variant>

#include "engine/base/ensure.h"
#include "engine/seam/memory_log_id.h"
#include "storage/journal/dropped_chunk.h"

namespace rubus {

namespace {

constexpr Duration erase_wait = seconds(1);  // for others that are to be erased

// Joins the requests of one log that follow each other: one commit may cover many removals.
DropRanges take_drops(std::vector<StoreWish>::iterator& at, std::vector<StoreWish>::iterator end) {
  DropRanges joined = std::get<DropRanges>(*at);
  for (++at; at != end; ++at) {
    const auto* const next = std::get_if<DropRanges>(&*at);
    if (next == nullptr || next->log != joined.log) {
      break;
    }
    next->for_each([&joined](const DropMessages& drop) { joined.add(drop.first, drop.last); });
  }
  return joined;
}

}  // namespace

Store::Store(BlockPool& blocks, const StoreSettings& settings)
    : blocks_(blocks),
      settings_(settings),
      journal_(blocks, settings_, disk_),
      scribe_(journal_, ledger_, disk_),
      reader_(blocks, journal_, disk_),
      entry_reader_(blocks, journal_, disk_),
      checkpoint_reader_(journal_, disk_),
      cleaner_(blocks, journal_, ledger_, scribe_, disk_, settings_),
      eraser_(blocks, journal_, ledger_, scribe_, disk_),
      superblocks_(disk_),
      space_(settings_, journal_, ledger_, disk_),
      recovery_(std::make_unique<Recovery>(blocks, settings_, disk_, ledger_)) {}

void Store::start(std::vector<DiskOp>& disk) {
  ensure(recovery_ != nullptr, "a store starts once");
  if (settings_.append_only) {
    ledger_.erase_by_compaction();
  }
  recovery_->start();
  disk_.take(disk);
}

void Store::on(const DiskDone& answer, Events& events) {
  const DiskDone done = patches_.apply(answer, blocks_);
  if (space_.on(done, now_)) {
    return;
  }
  if (recovery_ != nullptr) {
    const std::size_t first_found = events.size();
    recovery_->on(done, events);
    reopen_memory_logs(events, first_found);
    has_met_hole_ = recovery_->holes().has_new();
    if (recovery_->is_done()) {
      open();
    }
    return;
  }
  if (disk_.keeps_early(done)) {
    return;  // the start went another way than it had thought
  }
  if (const std::size_t first = events.size(); journal_.on(done, events)) {
    throttle_.hold(events, first, now_, cleaner_.is_working() ? space_.delay() : Duration());
    note_journal_progress();
  } else if (superblocks_.on(done, journal_, ledger_, events)) {
    if (space_.is_full()) {
      cleaner_.look_again();  // it may have waited for a file to be removed
    }
    if (!is_ready_ && superblocks_.is_written()) {
      is_ready_ = true;
      unclaimed_logs_.clear();
      save_missing_memory_votes();
      events.push_back(StoreReady{
          {ledger_.newest_log()}, std::move(damage_), journal_.identity(), std::move(lost_)});
    }
  } else if (const bool is_erasure = eraser_.on(done, events); is_erasure || cleaner_.on(done)) {
    if (is_erasure) {
      cleaner_.look_again();
    }
    if (done.status != DiskStatus::done) {
      maintenance_retry_.on_error(now_);
    }
  } else if (!scribe_.on(done) && !reader_.on(done, now_, ledger_, events) &&
             !entry_reader_.on(done, ledger_, events)) {
    // Or it was a removal, of which nothing depends.
    checkpoint_reader_.on(done, ledger_, events);
  }
}

void Store::note_journal_progress() {
  SegmentTable& segments = ledger_.segments();
  while (known_segments_ < journal_.end().segments) {
    segments.add_file(++known_segments_, journal_.new_segment_bytes());
  }
  const Place end = journal_.durable_end();
  if (end.offset == 0) {
    return;
  }
  if (end.offset > segments.at(end.segment).file_bytes) {
    segments.add_file(end.segment, end.offset);
  }
  if (std::exchange(durable_segment_, end.segment) != end.segment) {
    cleaner_.look_again();
  }
}

// Ready is the store only with a superblock of this start: it names the identity, without which
// nothing could be read after the next one.
void Store::open() {
  const Survey& survey = recovery_->survey();
  journal_.open(survey.end(), survey.identity());
  journal_.note_name({ledger_.newest_log()});
  scribe_.open();
  superblocks_.open(recovery_->generation(), recovery_->has_superblock(0),
                    recovery_->has_superblock(1), recovery_->holes().last_segment());
  known_segments_ = survey.end().segments;
  damage_ = recovery_->damage();
  lost_ = recovery_->take_lost();
  if (settings_.append_only) {
    patches_.set(recovery_->repairs());
  }
  cleaner_.note_change();
  recovery_.reset();
}

// The journal has only the vote of a replicated memory log. After an outage the rest still exists.
void Store::reopen_memory_logs(Events& events, std::size_t first) {
  for (std::size_t at = first; at < events.size(); ++at) {
    auto* const found = std::get_if<LogFound>(&events[at]);
    if (found == nullptr || !is_replicated_memory_log(found->log)) {
      continue;
    }
    found->vote.log = found->log;
    found->vote.is_whole = false;
    if (auto kept = unclaimed_logs_.extract(found->log)) {
      EntriesFound tail = kept.mapped().reopen(*found);
      replicated_memory_logs_.insert(std::move(kept));
      events.emplace(events.begin() + static_cast<std::ptrdiff_t>(at) + 1, std::move(tail));
    } else {
      replicated_memory_logs_.try_emplace(found->log, blocks_, found->log)
          .first->second.note_vote(found->vote);
    }
  }
}

void Store::retire(MemoryLog messages) {
  messages.drop(0, UINT64_MAX);
  if (messages.needs_sweep()) {
    retired_logs_.push_back(std::move(messages));
    needs_memory_sweep_ = true;
  }
}

void Store::sweep_memory_logs(WorkBudget& work) {
  if (!needs_memory_sweep_) {
    return;
  }
  for (MemoryLog& log : retired_logs_) {
    log.sweep(work);
  }
  std::erase_if(retired_logs_, [](const MemoryLog& log) { return !log.needs_sweep(); });
  for (auto& [id, log] : memory_logs_) {
    log.sweep(work);
  }
  for (auto& [id, log] : replicated_memory_logs_) {
    log.messages().sweep(work);
  }
  needs_memory_sweep_ = work.is_spent();
}

template <class Request>
void Store::carry_out_in_memory(const Request& request, const StoreWishes& all, Events& events) {
  ReplicatedMemoryLog& log =
      replicated_memory_logs_.try_emplace(request.log, blocks_, request.log).first->second;
  if constexpr (std::is_same_v<Request, AppendEntry>) {
    log.append(request, std::string_view(all.text).substr(request.text_at, request.text_size),
               events);
  } else if constexpr (std::is_same_v<Request, SaveVote>) {
    log.note_vote(request);
    save_memory_vote(request);
  } else if constexpr (std::is_same_v<Request, DropLog>) {
    retire(std::move(log.messages()));
    replicated_memory_logs_.erase(request.log);
    carry_out(request, all, events);
    return;
  } else if constexpr (std::is_same_v<Request, DropRanges> || std::is_same_v<Request, DropChunk>) {
    request.for_each([&](const DropMessages& drop) { log.perform(drop, events); });
  } else if constexpr (std::is_same_v<Request, DropParts>) {
    ensure(false, "a log in memory deletes its parts with a checkpoint");
  } else if constexpr (!std::is_same_v<Request, OpenLog>) {
    log.perform(request, events);
  }
  needs_memory_sweep_ = needs_memory_sweep_ || log.messages().needs_sweep();
}

void Store::perform(StoreWishes& wishes, Events& events) {
  ensure(wishes.list.empty() || is_ready_, "wishes come after StoreReady");
  const auto dispatch = [&](auto&& each) {
    if (is_replicated_memory_log(each.log)) {
      carry_out_in_memory(each, wishes, events);
    } else {
      carry_out(each, wishes, events);
    }
  };
  for (auto wish = wishes.list.begin(); wish != wishes.list.end();) {
    if (const auto* const entry = std::get_if<AppendEntry>(&*wish);
        entry != nullptr && !is_replicated_memory_log(entry->log) && !is_in_memory(entry->log)) {
      wish +=
          static_cast<std::ptrdiff_t>(append_to_journal({wish, wishes.list.end()}, wishes.text));
    } else if (std::holds_alternative<DropRanges>(*wish)) {
      dispatch(take_drops(wish, wishes.list.end()));
    } else {
      std::visit(dispatch, *wish++);
    }
  }
  if (wishes.flush) {
    journal_.hurry_if_open();
  }
  if (!cleaner_.is_working() || throttle_.wake_at() <= now_) {
    throttle_.release(events);
  }
  if (is_ready_) {
    space_.report(now_, events);
    report_backlog(events);
    eraser_.report(events);
  }
  const bool is_erase_due = erase_at_ <= now_;
  if (is_erase_due) {
    erase_at_ = Instant::never();
  }
  if (scribe_.take_turn() || is_erase_due) {
    cleaner_.look_again();
    events.push_back(CheckpointWanted{});
  }
}

void Store::report_backlog(Events& events) {
  // What waits must fit the free margin of a small volume.
  constexpr std::uint64_t snapshot_piece_bytes = std::uint64_t{1} << 20U;
  const std::uint64_t limit =
      settings_.max_file_bytes == 0
          ? settings_.backlog_bytes_max
          : std::min(settings_.backlog_bytes_max,
                     std::max(snapshot_piece_bytes, settings_.max_file_bytes / 32));
  const bool is_unwritten =
      !journal_.is_full() && journal_.unwritten_bytes() > limit / (is_backlog_high_ ? 2 : 1);
  if (is_unwritten) {
    journal_.hurry();
  }
  // Near the margin, a snapshot waits for compaction as acknowledgements do.
  const bool is_high = is_unwritten || (cleaner_.is_working() && !journal_.is_full() &&
                                        space_.pressure().divisor >= SpacePressure::highest / 2);
  if (std::exchange(is_backlog_high_, is_high) != is_high) {
    events.emplace_back(BacklogChanged{is_high});
  }
}

void Store::perform_atomically(StoreWishes& wishes, Events& events) {
  journal_.hold_frame(true);
  perform(wishes, events);
  journal_.hold_frame(false);
}

void Store::perform_in_memory(StoreWishes& wishes, Events& events) {
  for (StoreWish& wish : wishes.list) {
    const auto* const open = std::get_if<OpenLog>(&wish);
    std::visit(
        [&](auto& each) {
          if (is_in_memory(each.log) || (open != nullptr && open->in_memory)) {
            carry_out(each, wishes, events);
          }
        },
        wish);
  }
  WorkBudget unlimited;  // a closed store gets no further steps
  sweep_memory_logs(unlimited);
}

void Store::finish_step(Instant now, std::vector<DiskOp>& disk) {
  now_ = now;
  WorkBudget work;
  work.renew(1 + settings_.compaction_work / 2);  // compaction may run in the same step
  sweep_memory_logs(work);
  if (recovery_ == nullptr) {
    if (maintenance_retry_.take_due(now)) {
      eraser_.retry();
      cleaner_.retry();
    }
    eraser_.finish_step();
    if (eraser_.take_checkpoint_request()) {
      erase_at_ = std::min(erase_at_, now + erase_wait);
    }
    if (sweeper_.finish_step()) {
      cleaner_.note_change();
    }
    if (!sweeper_.wants_step()) {
      cleaner_.finish_step(now, space_.pressure());
    }
    if (eraser_.take_has_skipped() || cleaner_.take_has_skipped()) {
      maintenance_retry_.on_damage(now);
    }
    if (space_.is_full()) {
      journal_.hurry();  // space returns only after checkpoints and copies are durable
    }
    journal_.finish_step(now);
    scribe_.finish_step();
    superblocks_.finish_step(now, journal_, ledger_, space_.removal_batch_bytes());
  }
  space_.finish_step(now, is_ready_);
  disk_.take(disk);
  patches_.watch(disk);
}

Instant Store::wake_at() const {
  if (cleaner_.wants_step() || sweeper_.wants_step() || needs_memory_sweep_) {
    return now_ + nanoseconds(1);
  }
  return recovery_ != nullptr
             ? Instant::never()
             : std::min({journal_.wake_at(), superblocks_.wake_at(), erase_at_, space_.wake_at(),
                         throttle_.wake_at(), maintenance_retry_.due_at(), cleaner_.wake_at()});
}

Log& Store::log_of(LogId id) {
  if (recent_ == nullptr || recent_id_ != id) {
    recent_ = ledger_.find(id.value);
    recent_id_ = id;
    ensure(recent_ != nullptr, "a log is open before it is used");
  }
  return *recent_;
}

// ---- wishes -------------------------------------------------------------------------------------

void Store::carry_out(const OpenLog& wish, const StoreWishes& /*all*/, Events& /*events*/) {
  ensure(wish.log.value != 0, "a log has a name");
  if (wish.in_memory) {
    memory_logs_.try_emplace(wish.log.value);
  } else if (ledger_.find(wish.log.value) == nullptr) {
    recent_ = nullptr;
    journal_.note_name(wish.log);
    scribe_.commit(wish.log.value, 0, 0);
  }
}

// Of a log in memory.
void Store::carry_out(const AppendEntry& wish, const StoreWishes& all, Events& events) {
  const std::string_view text = std::string_view(all.text).substr(wish.text_at, wish.text_size);
  const auto memory = memory_logs_.find(wish.log.value);
  ensure(memory != memory_logs_.end(), "append_to_journal() takes the entries of other logs");
  if (wish.sequence != 0) {
    memory->second.add(blocks_, wish.sequence, text, wish.body.view());
  }
  auto* const last = events.empty() ? nullptr : std::get_if<EntriesDurable>(&events.back());
  if (last != nullptr && last->log == wish.log) {
    last->index = wish.index;
  } else {
    events.push_back(EntriesDurable{wish.log, wish.index});
  }
}

// The first request is an entry. Returns how many were carried out.
std::size_t Store::append_to_journal(std::span<const StoreWish> requests, std::string_view texts) {
  const AppendEntry& first = std::get<AppendEntry>(requests.front());
  Log& log = log_of(first.log);
  repair_if_damaged(log, first.log);
  ensure(first.index == log.last_index + 1 || log.last_index == 0, "entries have no gaps");
  ensure(log.shared == nullptr || !log.shared->is_ahead,
         "a log that was cut behind its end goes on with a checkpoint");
  return scribe_.append_entries(log, requests, texts);
}

void Store::carry_out(const ReadMessages& wish, const StoreWishes& /*all*/, Events& events) {
  const auto memory = memory_logs_.find(wish.log.value);
  if (memory != memory_logs_.end()) {
    MessagesRead answer{wish.ticket, wish.log, {}, 0};
    memory->second.read(wish, answer);
    events.push_back(std::move(answer));
    return;
  }
  reader_.read(wish, ledger_.find(wish.log.value), events);
}

void Store::carry_out(const DropMessages& wish, const StoreWishes& /*all*/, Events& /*events*/) {
  const auto memory = memory_logs_.find(wish.log.value);
  if (memory != memory_logs_.end()) {
    memory->second.drop(wish.first, wish.last);
    needs_memory_sweep_ = needs_memory_sweep_ || memory->second.needs_sweep();
    return;
  }
  Ledger::drop(log_of(wish.log), wish.first, wish.last);
  space_.note_drop(now_, wish.last - wish.first + 1);
}

// Ascending ranges of one chunk are dropped together, because each alone may move its whole list.
void Store::carry_out(const DropRanges& request, const StoreWishes& all, Events& events) {
  constexpr std::size_t joined_edges_min = 128;
  std::uint64_t base = 0;
  std::vector<std::uint16_t> edges;
  const auto flush = [&] {
    if (edges.size() >= joined_edges_min) {
      carry_out(DropChunk{request.log, base, SequenceChunk::from_edges(std::exchange(edges, {}))},
                all, events);
    }
    for (std::size_t at = 0; at < edges.size(); at += 2) {
      carry_out(DropMessages{request.log, base + edges[at], base + edges[at + 1] - 1}, all, events);
    }
    edges.clear();
  };
  request.for_each([&](const DropMessages& drop) {
    const std::uint64_t own_base = SequenceChunk::base_of(drop.first);
    if (drop.last - own_base >= SequenceChunk::size - 1 || drop.last < drop.first) {
      carry_out(drop, all, events);
      return;
    }
    if (!edges.empty() && (own_base != base || drop.first - base < edges.back())) {
      flush();
    }
    base = own_base;
    if (!edges.empty() && drop.first - base == edges.back()) {
      edges.pop_back();
    } else {
      edges.push_back(static_cast<std::uint16_t>(drop.first - base));
    }
    edges.push_back(static_cast<std::uint16_t>(drop.last + 1 - base));
  });
  flush();
}

void Store::carry_out(const DropChunk& request, const StoreWishes& all, Events& events) {
  if (memory_logs_.contains(request.log.value)) {
    request.for_each([&](const DropMessages& drop) { carry_out(drop, all, events); });
    return;
  }
  Ledger::drop(log_of(request.log), request.base, request.offsets);
  space_.note_drop(now_, request.offsets.count());
}

void Store::carry_out(const DropParts& request, const StoreWishes& /*all*/, Events& /*events*/) {
  sweeper_.add(request);
}

void Store::carry_out(const EraseMessage& wish, const StoreWishes& all, Events& events) {
  carry_out(DropMessages{wish.log, wish.sequence, wish.sequence}, all, events);
  if (!memory_logs_.contains(wish.log.value)) {
    scribe_.add_erasure(log_of(wish.log), wish.sequence);
    erase_at_ = std::min(erase_at_, now_ + erase_wait);
  }
}

namespace {

// Of a checkpoint that is whole: what the one before had and this one has not.
std::vector<std::uint64_t> parts_left_out(const SaveCheckpoint& wish, const Log& log) {
  std::vector<std::uint64_t> keys;
  if (wish.is_whole) {
    std::vector<std::uint64_t> named;
    named.reserve(wish.parts.size());
    for (const CheckpointPart& part : wish.parts) {
      named.push_back(part.key);
    }
    std::sort(named.begin(), named.end());
    for (const auto& [key, place] : log.parts) {
      if (!std::ranges::binary_search(named, key) &&
          !std::ranges::binary_search(wish.spared, key)) {
        keys.push_back(key);
      }
    }
  }
  return keys;
}

}  // namespace

void Store::carry_out(SaveCheckpoint& wish, const StoreWishes& /*all*/, Events& /*events*/) {
  if (memory_logs_.contains(wish.log.value)) {
    return;
  }
  Log& log = log_of(wish.log);
  repair_if_damaged(log, wish.log);
  ensure(wish.index >= log.checkpoint, "checkpoints go forward");
  sweeper_.on_checkpoint(wish);
  const SortedMap<std::uint64_t, std::string> chunks = changed_chunks(log);
  const std::vector<std::uint64_t> gone = parts_left_out(wish, log);
  std::size_t bytes = (gone.size() + log.to_erase.size()) * head_bytes;
  for (const CheckpointPart& part : wish.parts) {
    bytes += head_bytes + part.bytes.size();
  }
  for (const auto& [chunk, text] : chunks) {
    bytes += head_bytes + text.size();
  }
  Record record;
  record.kind = RecordKind::part;
  record.log = wish.log.value;
  record.sequence = scribe_.begin_save(bytes);
  for (CheckpointPart& part : wish.parts) {
    record.index = part.key;
    scribe_.append(record, part.bytes);
    std::string().swap(part.bytes);  // or a snapshot's parts would be in memory twice
  }
  for (const std::uint64_t key : gone) {
    record.index = key;
    scribe_.append(record, {});
  }
  record.kind = RecordKind::dropped;
  for (const auto& [chunk, text] : chunks) {
    record.index = chunk;
    scribe_.append(record, text);
  }
  scribe_.say_erasures(log, wish.log.value);
  const bool is_cut = log.shared != nullptr && log.shared->is_cut;
  scribe_.commit(wish.log.value, wish.index, record.sequence);
  if (is_cut && wish.index == log.last_index) {
    log.shared->is_ahead = false;
    journal_.note_index({wish.log, wish.index, log.shared->cuts}, log.frame, log.mark);
    journal_.hurry();
  }
  ledger_.settle_drops(log);
  log.messages.compress(wish.is_compressed, ledger_.segments());
  cleaner_.note_change();
}

// What the set of dropped messages says anew since the checkpoint before. A range belongs to the
// chunk in which it begins; what others said of the numbers in it is not needed any more.
SortedMap<std::uint64_t, std::string> Store::changed_chunks(Log& log) {
  SortedMap<std::uint64_t, std::string> changed;
  for (std::uint64_t at = log.unsaved.next_present(0); at <= log.unsaved.last();) {
    const std::uint64_t chunk = dropped_chunk_of(log.dropped.first_of(at));
    const std::uint64_t last = log.dropped.next_missing(at) - 1;
    changed.try_emplace(chunk);
    ledger_.forget_chunks(log, chunk + 1, dropped_chunk_of(last));
    // Of the chunk's other ranges, only one that reaches its end can affect another chunk.
    const std::uint64_t edge = ((chunk + 1) << dropped_chunk_bits) - 1;
    const std::uint64_t next = log.dropped.has(edge) ? log.dropped.first_of(edge) : edge;
    at = log.unsaved.next_present(std::max(last + 1, next));
  }
  if (log.shared != nullptr && std::exchange(log.shared->has_stale_chunks, false)) {
    for (const auto& [first, last] : log.dropped.ranges()) {
      changed.try_emplace(dropped_chunk_of(first));
    }
  }
  for (auto& [chunk, text] : changed) {
    write_dropped_chunk(log.dropped, chunk, text);
  }
  return changed;
}

void Store::carry_out(const ReadParts& request, const StoreWishes& /*all*/, Events& events) {
  checkpoint_reader_.read(request, ledger_.find(request.log.value), events);
}

void Store::carry_out(const DropLog& wish, const StoreWishes& /*all*/, Events& /*events*/) {
  recent_ = nullptr;
  if (auto memory = memory_logs_.extract(wish.log.value)) {
    retire(std::move(memory.mapped()));
  } else if (ledger_.find(wish.log.value) != nullptr) {
    Log& log = log_of(wish.log);
    // In one frame: who is told to overwrite a message must not find its log alive.
    journal_.keep_together(static_cast<std::uint32_t>((log.to_erase.size() + 1) * head_bytes));
    scribe_.say_erasures(log, wish.log.value);
    recent_ = nullptr;
    Record record;
    record.kind = RecordKind::drop_log;
    record.log = wish.log.value;
    scribe_.append(record, {});
    cleaner_.note_change();
  }
}

}  // namespace rubus

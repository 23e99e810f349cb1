#include "engine/jetstream/host/state/stream_checkpoints.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/jetstream/catalogue/feature_gate.h"

namespace rubus {

namespace {

// A restart replays this many entries in 2 to 3 ms. The store asks for a checkpoint only once per
// segment, which can hold a hundred thousand.
constexpr std::uint64_t replayed_entries_max = 16'384;
// Large checkpoints are written less often, or they would cost more than a restart saves.
constexpr std::uint64_t checkpoint_bytes_per_entry = 16;

// Keys of a checkpoint's parts, besides index_keys.
constexpr std::uint64_t root_key = 0;
constexpr std::uint64_t first_block_key = std::uint64_t{0xE0} << 56U;
constexpr std::uint64_t trims_key = std::uint64_t{0xE1} << 56U;
// Parts of the duplicate window count up from here, above the key of any page.
constexpr std::uint64_t first_ids_key = std::uint64_t{0xFF} << 56U;
// The removed messages whose payloads a backup or a get still pinned. A restart frees them.
constexpr std::uint64_t withheld_key = std::uint64_t{0xFD} << 56U;
constexpr std::uint64_t source_positions_key = withheld_key + 1;

std::string encode_withheld(const SequenceSet& withheld) {
  std::string bytes;
  PackWriter writer(bytes);
  for (const auto& [first, last] : withheld.ranges()) {
    writer.number(first);
    writer.number(last);
  }
  return bytes;
}

}  // namespace

// A checkpoint is saved in one step. A large root is written no more often than the rest.
std::uint64_t StreamCheckpoints::index_bytes_max() const {
  constexpr std::uint64_t step_bytes = std::uint64_t{256} << 10U;
  return context_.step.memory.cap(
      shares::transfer, std::clamp<std::uint64_t>(root_bytes_, step_bytes, 64 * step_bytes));
}

std::uint64_t StreamCheckpoints::erased_pages_max() const {
  const bool may_defer = !log_.is_in_memory() && feature_level(context_) >= feature::purged_pages;
  return may_defer ? context_.step.options->work_per_step / (2 * work_per_saved_part) : UINT64_MAX;
}

bool StreamCheckpoints::is_getting_large() const {
  constexpr std::uint64_t trimmed_pages_max = 64;
  // A TTL or a marker takes as much as its row.
  const Stream& stream = state_.stream();
  const std::uint64_t tables =
      stream.checkpoint_bytes() > 0 && feature_level(context_) >= feature::table_blocks ? 2 : 1;
  return tables * stream.messages().unsaved_bytes() >= index_bytes_max() ||
         state_.trimmed_pages() - trimmed_pages_ >= trimmed_pages_max ||
         (allows_chains() && (consumers_.has_many_new() || consumers_.has_many_changes()));
}

bool StreamCheckpoints::is_due() const {
  return is_getting_large() ||
         log_.last() - index_ >=
             std::max(replayed_entries_max, bytes_ / checkpoint_bytes_per_entry);
}

std::uint64_t StreamCheckpoints::log_bytes() const {
  constexpr std::uint64_t entry_overhead = 112;
  return log_.written_bytes() - written_bytes_ + replayed_bytes_ +
         (log_.last() - index_) * entry_overhead;
}

// A log in memory has its own rule for when a checkpoint is due.
bool StreamCheckpoints::allows_chains() const {
  return !log_.is_in_memory() && feature_level(context_) >= feature::part_chains;
}

void StreamCheckpoints::save_root(std::vector<CheckpointPart>& parts) {
  const Stream& stream = state_.stream();
  std::string bytes;
  // Growth by doubling would need three times the size.
  const std::uint64_t table_bytes = stream.has_blocks() ? 0 : stream.checkpoint_bytes();
  bytes.reserve(std::max<std::uint64_t>(root_bytes_ + root_bytes_ / 8,
                                        table_bytes + consumers_.progress_bytes()));
  PackWriter writer(bytes);
  writer.byte(static_cast<std::uint8_t>(StreamIdentity::kind));
  StreamIdentity{account_.name(), stream.created(), stream.config()}.write(writer);
  stream.write(writer);
  consumers_.save(writer, parts, allows_chains());
  root_bytes_ = bytes.size();
  parts.push_back({root_key, std::move(bytes)});
}

void StreamCheckpoints::save_tables(std::vector<CheckpointPart>& parts) {
  Stream& stream = state_.mutable_stream();
  const bool allows_blocks = feature_level(context_) >= feature::table_blocks;
  for (Stream::Block& block : stream.take_changed_blocks(allows_blocks)) {
    parts.push_back({first_block_key + block.number, std::move(block.bytes)});
  }
  std::string trims = stream.trims().encode();
  if (std::exchange(has_trims_part_, !trims.empty()) || !trims.empty()) {
    parts.push_back({trims_key, std::move(trims)});
  }
  trimmed_pages_ = state_.trimmed_pages();
}

// The loader gets copies, because a snapshot's parts still have to be saved.
void StreamCheckpoints::begin_loader(std::span<const CheckpointPart> parts,
                                     std::string_view consumers) {
  std::vector<CheckpointPart> tables{{root_key, std::string(consumers)}};
  tables.insert(tables.end(), parts.begin() + 1, parts.end());
  loader_ =
      std::make_unique<TableLoader>(std::move(tables), context_.step.memory, context_.step.work);
  loader_->add(0, [this] { return load_index(); });
}

// One part of the index per task. The tables follow it.
bool StreamCheckpoints::load_index() {
  Stream& stream = state_.mutable_stream();
  bool is_done = false;
  if (!state_.index().load_next(loader_->parts(), is_done)) {
    return false;
  }
  if (!is_done) {
    loader_->add(0, [this] { return load_index(); });
    return true;
  }
  if (!stream.messages().is_loading()) {
    stream.find_clock_corrections();
  }
  for (const CheckpointPart& part : loader_->parts()) {
    if (part.key >= first_ids_key) {
      loader_->add(part.bytes.size() / 4, [&stream, &part] {
        return stream.message_ids().restore_part(part.key - first_ids_key, part.bytes);
      });
    } else if (part.key == trims_key) {
      has_trims_part_ = true;
      loader_->add(0, [&stream, &part] { return stream.trims().decode(part.bytes); });
    } else if (part.key >= first_block_key && part.key < trims_key) {
      loader_->add(part.bytes.size(), [&stream, &part] {
        return stream.restore_block(part.key - first_block_key, part.bytes);
      });
    }
  }
  return sessions_.restore(*loader_) &&
         consumers_.restore(loader_->parts().front().bytes, *loader_);
}

bool StreamCheckpoints::load_tables() {
  if (loader_ == nullptr) {
    return true;
  }
  const bool is_valid = loader_->run();
  if (loader_->is_done()) {
    loader_.reset();
  }
  state_.set_loading_tables(loader_ != nullptr || !is_valid);
  state_.usage().update();
  return is_valid;
}

void StreamCheckpoints::save() {
  context_.step.note_activity("checkpoint of stream", state_.stream().config().name);
  Stream& stream = state_.mutable_stream();
  SaveCheckpoint checkpoint{log_.id(), log_.last(), {}};
  state_.index().save(checkpoint.parts, feature_level(context_) >= feature::paged_index,
                      index_bytes_max(), erased_pages_max());
  if (feature_level(context_) >= feature::span_counts || stream.messages().spans().was_restored()) {
    state_.index().save_span_counts(checkpoint.parts);
  }
  const bool allows_id_parts = feature_level(context_) >= feature::message_id_parts;
  for (DuplicateWindow::Part& part : stream.message_ids().take_changed_parts(allows_id_parts)) {
    checkpoint.parts.push_back({first_ids_key + part.number, std::move(part.bytes)});
  }
  SequenceSet withheld = state_.pin().withheld();
  if (state_.read_pins() != nullptr && feature_level(context_) >= feature::backups) {
    for (const auto& [first, last] : state_.read_pins()->withheld().ranges()) {
      withheld.add(first, last);
    }
  }
  if (std::exchange(has_withheld_part_, !withheld.empty()) || !withheld.empty()) {
    checkpoint.parts.push_back({withheld_key, encode_withheld(withheld)});
  }
  const SourcePositions& positions = state_.source_positions();
  if (std::exchange(has_positions_part_, !positions.empty()) || !positions.empty()) {
    checkpoint.parts.push_back({source_positions_key, positions.encode()});
  }
  sessions_.save(checkpoint.parts, allows_chains());
  state_.consumers().change_limit().is_reached = false;
  save_tables(checkpoint.parts);
  save_root(checkpoint.parts);
  bytes_ = 0;
  for (const CheckpointPart& part : checkpoint.parts) {
    bytes_ += part.bytes.size();
  }
  checkpoint.is_compressed = stream.config().compression != Compression::none;
  previous_log_bytes_ = log_bytes();
  written_bytes_ = log_.written_bytes();
  replayed_bytes_ = 0;
  index_ = log_.last();
  context_.step.work.charge(bytes_ / 4 + checkpoint.parts.size() * work_per_saved_part);
  log_.save(std::move(checkpoint));
  drop_purged_parts();
}

void StreamCheckpoints::compact_index() {
  if (log_.last() - index_ >= replayed_entries_max) {
    index_ = log_.last();
    state_.index().compact(index_bytes_max());
  }
}

void StreamCheckpoints::drop_purged_parts() {
  if (!log_.is_in_memory()) {
    state_.index().drop_purged_parts(log_.id(), *context_.step.store);
  }
}

bool StreamCheckpoints::restore(std::uint64_t index, std::vector<CheckpointPart>& parts,
                                std::span<const DeferredPart> deferred) {
  std::sort(parts.begin(), parts.end(),
            [](const CheckpointPart& a, const CheckpointPart& b) { return a.key < b.key; });
  ensure(!parts.empty() && parts.front().key == root_key,
         "a checkpoint was recognised by its root");
  const bool is_valid =
      state_.index().restore(parts, deferred) &&
      std::ranges::all_of(parts,
                          [this](const CheckpointPart& part) { return restore_other(part); }) &&
      restore_root(parts) && load_tables();
  if (!is_valid) {
    return false;
  }
  log_.restore(index);
  index_ = index;
  return true;
}

bool StreamCheckpoints::restore_other(const CheckpointPart& part) {
  if (part.key == source_positions_key) {
    has_positions_part_ = true;
    return state_.source_positions().decode(part.bytes);
  }
  if (SessionCheckpoint::has_key(part.key) || ConsumerCheckpoint::is_chain_part(part.key) ||
      (part.key >= first_block_key && part.key <= trims_key) || part.key >= first_ids_key) {
    return true;  // see load_index()
  }
  if (part.key == withheld_key) {
    return release_withheld(part.bytes);
  }
  return part.key < index_keys::end || part.key >> 32U == ConsumerCheckpoint::first_key >> 32U;
}

bool StreamCheckpoints::on_rows(std::span<const CheckpointPart> parts) {
  Stream& stream = state_.mutable_stream();
  const bool was_loading = stream.messages().is_loading();
  const std::uint64_t subject_bytes = stream.messages().subjects().memory_bytes();
  if (!std::ranges::all_of(parts, [this](const CheckpointPart& part) {
        return state_.index().on_rows(part.key, part.bytes);
      })) {
    return false;
  }
  if (was_loading) {
    context_.growth.charge_locally(stream.messages().subjects().memory_bytes() - subject_bytes);
  }
  if (was_loading && !stream.messages().is_loading()) {
    stream.find_clock_corrections();
  }
  return true;
}

// The summaries of the pages have been restored, but not the end, which next() may return.
bool StreamCheckpoints::release_withheld(std::string_view bytes) {
  has_withheld_part_ = true;
  const MessageTable& messages = state_.stream().messages();
  for (PackReader reader(bytes); !reader.is_done();) {
    const ReleasedPayloads::Range range{reader.number(), reader.number()};
    const std::uint64_t live = messages.next(range.first);
    if (reader.failed() || range.first > range.last || range.last >= withheld_key ||
        (live >= range.first && live <= range.last && messages.has(live))) {
      return false;
    }
    state_.released().dropped.push_back(range);
  }
  return true;
}

bool StreamCheckpoints::restore_root(std::span<const CheckpointPart> parts) {
  Stream& stream = state_.mutable_stream();
  PackReader reader(parts.front().bytes);
  // Skips the identity, from which the state was constructed.
  reader.byte();
  reader.text();
  reader.signed_number();
  reader.text();
  if (!stream.read(reader) ||
      (state_.index().has_old_summaries() && !state_.index().begin_loading(parts))) {
    return false;
  }
  root_bytes_ = parts.front().bytes.size();
  begin_loader(parts, reader.rest());
  return true;
}

}  // namespace rubus

#include "storage/durable_shard.h"

#include <algorithm>
#include <utility>

#include "engine/base/visit.h"
#include "engine/engine.h"
#include "storage/store_supervisor.h"

namespace rubus {

namespace {

// Who reads a stream from memory does so in rounds of one step; others are to be heard in between.
constexpr int rounds_max = 64;

// The files of a journal are given back whole: large ones would fill a small store with what nobody
// wants any more.
std::uint32_t segment_bytes_of(std::int64_t room) {
  constexpr std::int64_t least = std::int64_t{16} << 10U;
  constexpr std::int64_t usual = StoreSettings().segment_bytes;
  return static_cast<std::uint32_t>(room < 0 ? usual : std::clamp(room / 256, least, usual));
}

void set_journal_mode(StoreSettings& settings, bool append_only) {
  constexpr std::uint32_t page_bytes = 4096;
  constexpr std::uint32_t padded_flushes_min = 64;  // per segment; fewer would roll too often
  settings.append_only = append_only;
  if (!append_only && settings.segment_bytes >= padded_flushes_min * page_bytes) {
    settings.flush_alignment = page_bytes;
    settings.segment_bytes -= settings.segment_bytes % page_bytes;
  }
}

// The memory outside the budget covers the tables of an ordinary store. See ADR 71.
std::uint64_t charged_store_bytes(const Store& store, const MemoryBudget& budget) {
  const std::uint64_t bytes = store.memory_bytes();
  return bytes - std::min(bytes, budget.limit() / 16);
}

}  // namespace

DurableShard::DurableShard(const Options& options, std::uint64_t seed, WallTime started) {
  if (options.jetstream.enabled && options.shard.index == 0) {
    StoreSettings settings;
    settings.segment_bytes = segment_bytes_of(options.jetstream.max_file_bytes);
    set_journal_mode(settings, options.jetstream.append_only);
    settings.recovery_read_bytes_min = std::uint32_t{64} << 10U;  // each read can be a round trip
    settings.keeps_reserve = true;
    settings.compaction_work = std::max<std::uint64_t>(options.work_per_step, 1000);
    if (options.memory_budget != 0) {
      settings.eager_index_bytes = std::min(options.memory_budget / 64, std::uint64_t{4} << 20U);
      settings.cache_bytes =
          std::min<std::uint64_t>(options.memory_budget / 16, settings.cache_bytes);
      settings.backlog_bytes_max = std::min(options.memory_budget / 16, std::uint64_t{32} << 20U);
      settings.erasures_max = std::min(options.memory_budget / 16, std::uint64_t{32} << 20U) /
                              Ledger::bytes_per_erasure;
    }
    if (!options.jetstream.has_index_cache) {
      settings.eager_index_bytes = 0;
    }
    settings.max_file_bytes =
        static_cast<std::uint64_t>(std::max<std::int64_t>(options.jetstream.max_file_bytes, 0));
    store_ = std::make_unique<StoreSupervisor>(blocks_, settings, seed);
  }
  engine_ = std::make_unique<Engine>(options, seed, started, blocks_);
}

DurableShard::~DurableShard() {
  events_.clear();
  wishes_.clear();
}

void DurableShard::step(const InputBatch& batch, Output& output) {
  engine_->begin_step(batch, output, wishes_);
  if (store_ == nullptr) {
    engine_->take_inputs(batch.inputs);
    engine_->end_round();
    engine_->end_step();
    engine_->observe(batch, output);
    return;
  }
  store_->begin_step(batch.now, output);
  const bool was_ready = store_->store().is_ready();
  const auto pass = [this](const DiskDone& done) {
    store_->keep_unwritten(done.status == DiskStatus::no_space && engine_->unloading_loses_data());
    store_->on(done, events_);
  };
  if (!is_engine_behind_) {
    for (const DiskDone& done : std::exchange(held_, {})) {
      pass(done);
    }
  }
  for (const Input& input : batch.inputs) {
    if (const DiskDone* const done = std::get_if<DiskDone>(&input)) {
      is_engine_behind_ ? held_.push_back(*done) : pass(*done);
    }
  }
  engine_->set_store_memory(charged_store_bytes(store_->store(), engine_->memory()));
  take_events();
  engine_->take_inputs(batch.inputs);
  for (int round = 0; round < rounds_max; ++round) {
    engine_->end_round();
    store_->perform(wishes_, events_);
    wishes_.clear();
    if (events_.empty() || is_engine_behind_) {
      break;
    }
    take_events();
  }
  engine_->end_round();
  store_->perform(wishes_, events_);
  wishes_.clear();
  engine_->end_step();
  is_ending_ = is_ending_ || output.finished;
  if (is_ending_) {
    store_->stop();
  }
  store_->finish_step();
  output.store_read = !was_ready && store_->store().is_ready();
  output.finished = is_ending_ && !store_->store().has_unwritten();
  is_ending_ = is_ending_ && !output.finished;
  // What the store has said last is for a step of its own.
  output.wake_at =
      std::min(output.wake_at,
               events_.empty() && held_.empty() ? store_->wake_at() : batch.now + nanoseconds(1));
  observe(batch, output);
}

// The engine judges the disk's health, so it must see a short read as the error that it is.
void DurableShard::observe(const InputBatch& batch, Output& output) {
  const std::vector<DiskDone> errors = store_->take_short_reads();
  if (errors.empty()) {
    engine_->observe(batch, output);
    return;
  }
  std::vector<Input> inputs(batch.inputs.begin(), batch.inputs.end());
  for (Input& input : inputs) {
    if (DiskDone* const done = std::get_if<DiskDone>(&input)) {
      const auto error = std::ranges::find(errors, done->ticket, &DiskDone::ticket);
      *done = error == errors.end() ? *done : *error;
    }
  }
  engine_->observe({batch.now, batch.wall, inputs}, output);
}

void DurableShard::take_events() {
  std::vector<StoreEvent> events = std::exchange(events_, {});
  const std::size_t taken = engine_->take_events(events);
  is_engine_behind_ = taken < events.size();
  if (is_engine_behind_) {
    events.erase(events.begin(), events.begin() + static_cast<std::ptrdiff_t>(taken));
    events_ = std::move(events);
  }
}

std::size_t DurableShard::gather(ConnectionId connection, std::span<ByteView> views) const {
  return engine_->gather(connection, views);
}

bool DurableShard::is_memory_short() const { return engine_->memory().is_loaded(); }
std::uint64_t DurableShard::state_bytes() const { return engine_->memory().state(); }

// The store's part includes the checksum chain over every journal write.
std::uint64_t DurableShard::digest() const {
  if (store_ == nullptr || !store_->store().is_ready()) {
    return engine_->digest();
  }
  Digest digest;
  digest.add(engine_->digest());
  DigestVisitor visitor(digest);
  store_->store().visit(visitor);
  return digest.value();
}

void DurableShard::describe(std::string& text) const {
  engine_->describe(text);
  if (store_ != nullptr && store_->store().is_ready()) {
    Digest digest;
    DigestVisitor digests(digest);
    store_->store().visit(digests);
    text.append("store ").append(number_text(digest.value())).append(" ");
    TextVisitor texts(text);
    store_->store().visit(texts);
    text.append("\n");
  }
}

std::optional<std::string> DurableShard::reload_refusal(const Options& fresh) const {
  return engine_->reload_refusal(fresh);
}

const ReachedMarks& DurableShard::reached() const { return engine_->reached(); }

}  // namespace rubus

// StoreSupervisor: keeps a Store open through storage errors.
//
//   running ─error─▶ closed ─back-off─▶ probing ─ok─▶ running (a new Store, normal recovery)
//                      └─the engine asks for a quarantine─▶ quarantining ─▶ running (empty)
//
// A failed fsync is never repeated: the failed Store is discarded with everything it had buffered.
// Logs in memory move to the next Store and are served throughout.
// Source: engine/decisions/0025-reopen-the-store.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/seam/output.h"
#include "storage/file_sizes.h"
#include "storage/read_retry.h"
#include "storage/store.h"

namespace rubus {

class StoreSupervisor {
 public:
  using Events = std::vector<StoreEvent>;

  // `seed` gives each new directory its identity.
  StoreSupervisor(BlockPool& blocks, const StoreSettings& settings, std::uint64_t seed);

  // The same sequence of calls as for a Store. The first step starts it.
  void begin_step(Instant now, Output& output);
  void on(const DiskDone& done, Events& events);
  void perform(StoreWishes& requests, Events& events);
  // While this is set, a full disk never closes the store to discard what it has not written.
  void keep_unwritten(bool must_keep) { must_keep_unwritten_ = must_keep; }
  void stop() { store_->stop(); }
  void finish_step();
  Instant wake_at() const;

  // The errors that have taken the place of the disk's answers since the last call.
  std::vector<DiskDone> take_short_reads() { return std::exchange(short_reads_, {}); }

  const Store& store() const { return *store_; }

 private:
  enum class State : std::uint8_t { created, running, closed, probing, quarantining };
  enum class Symptom : std::uint8_t { none, read_error, hole, wrong_content };  // of recovery

  void replace_store();
  void start_store();
  void track_operations(std::size_t from);
  void on_short_read(const DiskDone& error, Events& events);
  void on_store_answer(const DiskDone& done, Events& events);
  void on_control_answer(const DiskDone& done, Events& events);
  void on_mount_checked(bool is_measurable);
  void on_discarded(const DiskDone& done);
  void close_if_failed(Events& events, std::size_t from);
  void close(StoreFailed failure, Events& events);
  bool is_damage_confirmed();
  void back_off();
  void submit_control(DiskAction action);

  BlockPool& blocks_;
  StoreSettings settings_;
  RandomStream identities_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<Store> draining_;  // the failed Store owns the buffers of its pending writes
  ReadRetry reads_;
  FileSizes sizes_;
  std::vector<DiskDone> short_reads_;
  State state_ = State::created;
  Output* output_ = nullptr;  // during a step
  Instant now_;

  std::size_t pending_ = 0;  // disk operations of the Store
  DiskTicket listing_;
  Instant mount_check_at_ = Instant::never();
  bool is_measurable_ = true;
  bool is_control_pending_ = false;
  bool is_discarding_ = false;
  bool wants_quarantine_ = false;
  bool must_keep_unwritten_ = false;

  bool expects_files_ = false;     // the directory held an open store
  bool has_write_error_ = false;   // in the latest answer
  bool has_read_error_ = false;    // likewise
  bool has_lacked_space_ = false;  // likewise
  bool follows_io_error_ = false;  // one has closed the last open store
  bool had_outage_ = false;        // since the process started
  bool accepts_holes_ = false;     // the wait for them is over, until a store opens
  Symptom symptom_ = Symptom::none;
  Instant symptom_since_;
  Instant ready_since_ = Instant::never();
  Instant retry_at_ = Instant::never();
  Duration delay_;
};

}  // namespace rubus

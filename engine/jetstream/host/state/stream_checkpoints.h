// StreamCheckpoints: saves and restores a ReplicaState. A checkpoint has a root part, the parts of
// the index (IndexCheckpoint), of large consumers (ConsumerCheckpoint), of the duplicate window and
// of the tables by sequence (TableBlocks). Only changed parts are written.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/jetstream/host/state/consumer_checkpoint.h"
#include "engine/jetstream/host/state/replica_state.h"
#include "engine/jetstream/host/state/session_checkpoint.h"
#include "engine/jetstream/host/stream_log.h"

namespace rubus {

class StreamCheckpoints {
 public:
  StreamCheckpoints(JetStreamContext& context, const Account& account, StreamLog& log,
                    ReplicaState& state)
      : context_(context), account_(account), log_(log), state_(state), consumers_(context, state) {
    // Encoding so many bytes of changes, and twice as many of rows, takes about one step.
    state.consumers().change_limit().bytes =
        std::max<std::uint64_t>(2048, 3 * context.step.options->work_per_step);
  }

  bool is_outdated() const { return log_.last() != index_; }
  // True if so many entries follow the checkpoint that they would slow down a restart.
  bool is_due() const;
  // True if the next checkpoint's part of the index or of a table is as large as one should be.
  bool is_getting_large() const;
  std::uint64_t size() const { return bytes_; }
  // The memory that a log in memory needs for the entries after the checkpoint, and for all that
  // it retains.
  std::uint64_t log_bytes() const;
  std::uint64_t retained_log_bytes() const { return log_bytes() + previous_log_bytes_; }
  void note_replayed(std::uint64_t bytes) { replayed_bytes_ += bytes; }
  // The state must match the end of the log, and a replicated log must be committed.
  void save();
  // For a stream that needs no checkpoints: shrinks its index as often as they would.
  void compact_index();
  // Call only while the store is ready.
  void drop_purged_parts();
  // Returns false if the parts are malformed.
  bool restore(std::uint64_t index, std::vector<CheckpointPart>& parts,
               std::span<const DeferredPart> deferred);
  // Call in slices while the state is loading. Returns false if a table is malformed.
  bool load_tables();
  // Rows of the index that were read again. Returns false if they are malformed.
  bool on_rows(std::span<const CheckpointPart> parts);

 private:
  std::uint64_t index_bytes_max() const;
  std::uint64_t erased_pages_max() const;
  bool allows_chains() const;
  void save_tables(std::vector<CheckpointPart>& parts);
  void begin_loader(std::span<const CheckpointPart> parts, std::string_view consumers);
  bool load_index();
  void save_root(std::vector<CheckpointPart>& parts);
  bool restore_other(const CheckpointPart& part);
  bool restore_root(std::span<const CheckpointPart> parts);
  bool release_withheld(std::string_view bytes);

  JetStreamContext& context_;
  const Account& account_;
  StreamLog& log_;
  ReplicaState& state_;
  ConsumerCheckpoint consumers_;
  SessionCheckpoint sessions_{state_};
  std::unique_ptr<TableLoader> loader_;
  std::size_t root_bytes_ = 0;
  std::uint64_t written_bytes_ = 0;   // of the log, at the last checkpoint
  std::uint64_t replayed_bytes_ = 0;  // since then
  std::uint64_t previous_log_bytes_ = 0;
  std::uint64_t trimmed_pages_ = 0;  // at the last checkpoint
  bool has_withheld_part_ = false;
  bool has_trims_part_ = false;
  bool has_positions_part_ = false;
  std::uint64_t index_ = 0;  // of the last checkpoint
  std::uint64_t bytes_ = 0;  // that it wrote; 0 if it was restored
};

}  // namespace rubus

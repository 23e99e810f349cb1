// LogReplay: decodes committed entries, from the disk or from the leader, and applies them.
// The entries of a batch are held back until its last one has arrived. An entry that has to wait
// for the index goes to the state's backlog.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/jetstream/host/state/replica_state.h"
#include "engine/seam/store.h"

namespace rubus {

class LogReplay {
 public:
  LogReplay(const JetStreamContext& context, ReplicaState& state)
      : context_(context), state_(state) {}

  // Returns false if the entry is malformed, is of a later version, or does not fit the state.
  bool replay(const StoredEntry& entry);
  // Applies the backlog as far as the index allows. Returns false like replay().
  bool continue_backlog();
  // After ReplicaState::discard_index(): applies what of the backlog outlasts a purge. It stops at
  // a purge of all messages, which then stays in the backlog. Returns false like replay().
  bool continue_without_index();
  bool is_in_batch() const { return batch_left_ > 0; }
  // Discards the incomplete batch at the end of the log.
  void drop_batch();
  // Returns true if the log had consumers that it did not record; see evict_unneeded_for().
  bool end_unlogged_consumers();

 private:
  template <class Entry>
  bool decode_and_apply(PackReader& reader);
  bool submit(const StoredEntry& entry);
  // These return false with `must_wait_` set if they are to be called again.
  bool dispatch(const StoredEntry& entry);
  bool wait() {
    must_wait_ = true;
    return false;
  }
  bool replay_deletion(PackReader& reader);
  bool replay_consumer(PackReader& reader);
  bool replay_message(const StoredEntry& entry);
  bool replay_progress(PackReader& reader);
  bool replay_delivery(Consumer& consumer, std::uint64_t sequence, WallTime wall);
  bool evict_unneeded_for(const MessageView& message);
  bool skip_message(const StoredEntry& entry);
  bool count_progress(PackReader& reader);
  bool note_erasure(PackReader& reader);

  const JetStreamContext& context_;
  ReplicaState& state_;
  std::uint64_t batch_left_ = 0;
  std::vector<StoredEntry> batch_;
  bool must_wait_ = false;
  std::uint64_t steps_done_ = 0;     // of the progress entry that waits
  std::uint64_t unneeded_from_ = 0;  // where evict_unneeded_for() resumes; 0: it is not active
};

}  // namespace rubus

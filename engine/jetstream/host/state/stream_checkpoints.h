// StreamCheckpoints: saves and restores a ReplicaState. A checkpoint has a root part, two parts for
// each page of messages, and the parts of the duplicate window. Only changed parts are written.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/jetstream/host/state/replica_state.h"
#include "engine/jetstream/host/stream_log.h"

namespace rubus {

class StreamCheckpoints {
 public:
  StreamCheckpoints(JetStreamContext& context, const Account& account, StreamLog& log,
                    ReplicaState& state)
      : context_(context), account_(account), log_(log), state_(state) {}

  bool is_outdated() const { return log_.last() != index_; }
  // True if so many entries follow the checkpoint that they would slow down a restart.
  bool is_due() const;
  // The state must match the end of the log, and a replicated log must be committed.
  void save();
  // Returns false if the parts are malformed.
  bool restore(std::uint64_t index, std::vector<CheckpointPart>& parts);

 private:
  std::string encode_root() const;
  bool restore_root(std::string_view bytes);
  bool restore_consumer(PackReader& reader);
  bool release_withheld(std::string_view bytes);

  JetStreamContext& context_;
  const Account& account_;
  StreamLog& log_;
  ReplicaState& state_;
  bool has_withheld_part_ = false;
  std::uint64_t index_ = 0;  // of the last checkpoint
  std::uint64_t bytes_ = 0;  // that it wrote; 0 if it was restored
};

}  // namespace rubus

// StreamWorlds: in which states may a stream be, after all that was seen of it?
//
// A server does what it is told in order, and answers when that is durable. So an answer makes
// certain all that was told before, and a crash leaves any state between the last certain one and
// the last that there was. Each later answer must fit one of them, and rules out the others.
// An operation can overtake unanswered ones only as may_overtake() says.
// Invariant: there is always a state that explains everything; otherwise the server has lost,
// invented or mixed up something.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "sim/model/stream_state.h"

namespace rubus::sim {

class StreamWorlds {
 public:
  void on_told(StreamOperation operation);
  bool has_unadmitted_publishes() const;
  // After a step at `now`, so many of the last publishes wait. The others have their time.
  void on_queue_length(std::uint64_t length, WallTime now);
  bool is_waiting_for(const std::string& reply) const;
  // Answers that left together, by where they went. Returns what is wrong; empty: nothing.
  std::string on_answers(std::map<std::string, std::string> answers);
  // One that promises nothing of what was told before.
  std::string on_early_answer(const std::string& reply, const std::string& answer);
  void on_closed(std::uint32_t connection);
  void on_crash();
  void on_wipe();

  // After all that was told.
  std::vector<StreamState> present() const;
  // What is certain, if it is; null: one of several.
  const StreamState* certain() const { return states_.size() == 1 ? &states_.front() : nullptr; }
  bool has_removals_under_way() const;
  // Where an answer is still owed to; empty: nowhere.
  std::string unanswered() const;

 private:
  std::string take_in_order(std::map<std::string, std::string> answers);

  std::vector<StreamState> states_ = std::vector<StreamState>(1);  // none twice, never empty
  std::deque<StreamOperation> told_;                               // and not known to be durable
};

}  // namespace rubus::sim

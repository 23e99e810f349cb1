// BatchExecutor: executes a gateway's batch of commands exactly once, and reports the outcomes.
#pragma once

#include "engine/jetstream/mqtt/coordinator/lifecycle.h"

namespace rubus::mqtt_state {

class BatchExecutor {
 public:
  BatchExecutor(StateLog& log, Feeds& feeds, Router& router, Lifecycle& lifecycle, Channel& channel)
      : log_(log), feeds_(feeds), router_(router), lifecycle_(lifecycle), channel_(channel) {}

  // Takes the channel's batch. Call between entries.
  void run();

 private:
  void repeat_outcomes(Decoder& commands, const std::vector<Verdict>& verdicts);
  void report(const Command& command, Verdict verdict);
  Verdict execute(const Command& command);
  static Verdict on(Session& /*session*/, const Connect& /*request*/) { return Verdict::invalid; }
  Verdict on(Session& session, const Disconnect& request);
  Verdict on(Session& session, const Publish& request);
  Verdict on(Session& session, const Release& request);
  Verdict on(Session& session, const Subscribe& request);
  Verdict on(Session& session, const Unsubscribe& request);
  Verdict on(Session& session, const Acknowledge& request);
  Verdict on(Session& session, const Resume& request);
  Verdict on(Session& session, const FetchRetained& request);

  StateLog& log_;
  Feeds& feeds_;
  Router& router_;
  Lifecycle& lifecycle_;
  Channel& channel_;
};

}  // namespace rubus::mqtt_state

// StreamFeatureCheck: counters, schedules, transforms and republish through crashes and leader
// changes (scenario/lifetime_swarm.h).
// - The client adds 1 to the only counter of the stream COUNT, so its value equals the sequence.
// - COUNT stores under the subject "total" and republishes each sequence at most once.
// - The stream TIMED holds no occurrence of a schedule twice, and in the end no overdue schedule.
// - ASYNC never reuses the sequence of an acknowledged message on ASYNC.kept.
// - PACED.C delivers everything, at ten messages a second plus one burst for each leader.
#pragma once

#include <algorithm>
#include <set>
#include <string>

#include "sim/check/check.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

class StreamFeatureCheck : public Check {
 public:
  void on_said(const Wire& /*wire*/, const ClientOperation& what, Instant /*now*/) override {
    if (!what.is_pong && what.step.subject == "ASYNC.kept") {
      kept_reply_ = what.step.reply;
    } else if (!what.is_pong && what.step.subject == "$JS.API.CONSUMER.INFO.PACED.C") {
      paced_reply_ = what.step.reply;
    }
  }

  void on_read(const Wire& /*wire*/, const Frame& frame, Instant now) override {
    if (frame.kind != FrameKind::message) {
      return;
    }
    const auto header = [&frame](std::string_view name) {
      return std::string(header_value(frame.raw, name));
    };
    const std::string_view value = json_member(frame.payload(), "val");
    if (header("Nats-Stream") == "COUNT") {
      expect(header("Nats-Subject") == "total", "a subject was not transformed");
      expect(value == header("Nats-Sequence"), "a republished counter has the wrong value");
      expect(seen_.insert(header("Nats-Sequence")).second, "a message was republished twice");
    } else if (json_member(frame.payload(), "stream") == "COUNT" && !value.empty()) {
      expect(value == json_member(frame.payload(), "seq"), "a counter has the wrong value");
    } else if (frame.reply.starts_with("$JS.ACK.TIMED.reader0.")) {
      expect(!header("Nats-Schedule").starts_with("@at"), "an overdue schedule has not run");
      const std::string occurrence = header("Nats-Scheduler") + header("Nats-Schedule-Next");
      expect(occurrence.empty() || seen_.insert(occurrence).second, "a schedule ran twice");
    } else if (frame.subject == kept_reply_ && json_number(frame.payload(), "seq") > 0) {
      expect(json_number(frame.payload(), "seq") > kept_, "an async stream lost a message");
      kept_ = json_number(frame.payload(), "seq");
    } else if (frame.reply.starts_with("$JS.ACK.PACED.C.")) {
      paid_until_ = std::max(paid_until_, now) + milliseconds(100);
      expect(paid_until_ < now + milliseconds(450), "a consumer exceeds its rate limit");
    } else if (frame.subject == paced_reply_) {
      expect(json_number(frame.payload(), "num_pending") == 0, "a rate-limited consumer stalls");
    }
  }

 private:
  void expect(bool holds, const char* violation) {
    if (!holds) {
      violations.emplace_back(violation);
    }
  }

  std::set<std::string> seen_;
  std::string kept_reply_;
  std::int64_t kept_ = 0;
  std::string paced_reply_;
  Instant paid_until_;
};

}  // namespace rubus::sim

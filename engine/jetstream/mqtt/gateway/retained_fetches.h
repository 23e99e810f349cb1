// RetainedFetches: the requests of one connection for retained messages, until they are finished.
#pragma once

#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/step_context.h"

namespace rubus::mqtt_state {

class RetainedFetches {
 public:
  explicit RetainedFetches(StepContext& step) : step_(step) {}

  const SlimDeque<FetchRetained>& unfinished() const { return fetches_; }
  bool is_full() const;
  bool has(std::string_view filter) const;
  bool has_corrections() const { return !corrected_.empty(); }
  const FetchRetained& add(const StateSubscription& subscription);
  // A fetch that delivers only these topics.
  const FetchRetained& add_correction(const StateSubscription& subscription,
                                      const std::vector<std::string_view>& subjects);
  // False if the client must not get the message.
  bool admits(const Deliver& delivery) const;
  void cancel(std::string_view filter);
  void on_progress(const FetchProgress& progress);

  // A live copy that came over a route can overtake the retained message that it replaces.
  // `is_deferred`: it waits behind the retained messages, none of which may then be newer.
  void on_live_retained(std::string_view subject, std::string_view payload, bool is_deferred);

  // The topics whose last retained message the connection has published itself. For No Local they
  // count as overtaken: at a bridge, an old value that comes back would replace a new one.
  void note_own(const StateMessage& message);
  bool is_own(std::string_view subject, std::string_view payload) const;
  void forget_own(std::string_view subject);
  void forget_own();

 private:
  struct OwnMessage {
    std::uint64_t payload = 0;   // its hash
    bool may_be_repeat = false;  // of QoS 2, which the coordinator does not store again
  };

  bool is_overtaken(const StateMessage& retained) const;
  // Whether the first fetch is a correction.
  bool is_correcting() const;
  void forget_live_retained();

  StepContext& step_;
  std::uint64_t made_ = 0;
  SlimDeque<FetchRetained> fetches_;
  SortedSet<std::pair<std::uint64_t, std::uint64_t>> index_;      // hash of the filter, number
  SortedSet<std::pair<std::uint64_t, std::uint64_t>> corrected_;  // number, hash of the subject
  // While fetches are unfinished, by hash of the subject: the last fetch before a live retained
  // message, and the hash of its payload.
  SortedMap<std::uint64_t, std::pair<std::uint64_t, std::uint64_t>> live_retained_;
  SortedMap<std::uint64_t, OwnMessage> own_;  // by hash of the subject
  MemoryCharge memory_{step_.memory, MemoryUse::clients};
};

}  // namespace rubus::mqtt_state

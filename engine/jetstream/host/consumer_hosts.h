// ConsumerHosts: a ConsumerHost for each consumer in a stream's replicated state.
//
// Invariant: after sync(), it has exactly the consumers of its ConsumerSet.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/host/consumer_host.h"
#include "engine/jetstream/host/stream_replica.h"

namespace rubus {

class ConsumerHosts {
 public:
  using ByName = SortedMap<std::string, std::unique_ptr<ConsumerHost>>;

  ConsumerHosts(JetStreamContext& context, StreamReplica& replica, ConsumerSet& consumers)
      : context_(context), replica_(replica), consumers_(consumers) {}

  ByName::const_iterator begin() const { return by_name_.begin(); }
  ByName::const_iterator end() const { return by_name_.end(); }
  ByName::const_iterator upper_bound(std::string_view name) const {
    return by_name_.upper_bound(name);
  }
  std::size_t size() const { return by_name_.size(); }
  ConsumerHost* find(std::string_view name) const {
    if (recent_ == nullptr || !is_same_name(recent_->state().name(), name)) {
      const auto found = by_name_.find(name);
      recent_ = found == by_name_.end() ? nullptr : found->second.get();
    }
    return recent_;
  }
  ConsumerHost* find(std::uint32_t number) const {
    const auto found = by_number_.find(number);
    return found == by_number_.end() ? nullptr : found->second;
  }
  // Call after applying entries that may add or remove consumers.
  void sync();

  // The rest is for the leader.
  ConsumerHost& add(std::string name, ConsumerConfig config);
  void remove(ConsumerHost& consumer);
  // An origin that changes to interest retention must keep messages for its mirrors and sources
  // from that moment on, whether or not they are reachable. Before the update is logged, this gives
  // them the durable consumers that they would get on reconnecting. See ADR 89.
  void make_feeds_durable(const StreamConfig& updated);
  void begin_serving() { for_each(&ConsumerHost::begin_serving); }
  void end_serving() { for_each(&ConsumerHost::end_serving); }
  void on_pause() { for_each(&ConsumerHost::on_pause); }
  void on_resume() { for_each(&ConsumerHost::on_resume); }
  void on_links_changed() { for_each(&ConsumerHost::on_links_changed); }
  void hand_over() { for_each(&ConsumerHost::hand_over); }
  // Removes the waiting pull requests without answering them.
  std::vector<WaitingPull> take_pulls();
  void notify_deleted() { for_each(&ConsumerHost::end); }
  // The server stops: waiting clients are told, and nothing more is delivered.
  void shut_down();
  // Visits only consumers that have changed or were not idle at their last visit.
  void pump();
  // Also visits those that are due, and deletes those that have passed their inactive threshold.
  void on_timer();
  // In its place while the leader cannot deliver.
  void keep_pulls_informed();
  Instant next_due() const { return consumers_.agenda().next_due(); }

 private:
  void for_each(void (ConsumerHost::*call)());

  JetStreamContext& context_;
  StreamReplica& replica_;
  ConsumerSet& consumers_;
  SortedMap<std::uint32_t, ConsumerHost*> by_number_;
  ByName by_name_;
  mutable ConsumerHost* recent_ = nullptr;  // acknowledgements come in runs
};

}  // namespace rubus

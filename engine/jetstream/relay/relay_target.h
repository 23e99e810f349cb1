// RelayTarget: what LeaderRelay knows of one group's leader, and the messages that wait for it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/context/wait_queue.h"
#include "engine/jetstream/host/stream_subscriptions.h"
#include "engine/jetstream/relay/held_message.h"
#include "engine/jetstream/relay/leader_notice.h"
#include "engine/routing/leader_router.h"

namespace rubus {

class StreamTable;

struct RelayTarget {
  enum class State : std::uint8_t { unavailable, waiting, releasing, open };
  // Keeps the subjects of a stream matched here, and wanted by shards and leaf nodes, whoever
  // leads.
  struct StandIn : Service {
    RelayTarget* target = nullptr;
  };

  RelayTarget(GroupId id, JetStreamContext& context);

  bool is_led_here() const { return has_leader && link == nullptr; }
  // `from` is null for this server.
  void set_leader(PeerLink* from, Tenure announced);
  void lose_leader() {
    has_leader = false;
    link = nullptr;
  }
  // A pausing leader waits for the end of the batches that it has open, until it repeats its
  // notice.
  bool continues_batch(const PublishCommand& publish) const;
  // For a request that another server has sent to this one as the leader. With `is_copy`, this
  // server executes it too. So it does if the queue is full.
  LeaderChoice hold_for_successor(BlockPool& pool, Account& account, const MessageSource& source,
                                  const PublishCommand& publish, bool is_copy);
  // True for such a copy if no other leader has followed.
  bool has_executed(const HeldMessage& message) const {
    return message.executed_in != 0 && message.executed_in == tenure.term;
  }
  // Returns false if the stand-ins are subscribed already, or the stream is not known yet.
  bool subscribe(const StreamTable& streams);

  const GroupId group;
  State state = State::unavailable;
  bool has_leader = false;   // which may be pausing
  PeerLink* link = nullptr;  // to that leader; null if it is this server
  // The connection that got every message for the latest leader; 0 if there is none.
  std::uint64_t whole_link = 0;
  Tenure tenure;              // of the latest leader
  Tenure replaced;            // the latest tenure whose pull requests this server repeated itself
  bool is_paused = false;     // the latest leader returns its pull requests
  bool may_have_gap = false;  // a leader or its route failed since the last release
  bool holds_output = false;  // meaningful while `held` is not empty
  bool holds_all_batches = false;  // of the latest pause
  Instant give_up_at;
  Instant peers_due_at;  // until then it waits even without a quorum
  Instant check_at;      // of its entry in LeaderRelay::checks_, if it has one
  WaitQueue<HeldMessage> held;
  SortedSet<std::string> held_batches;    // of which a message is held
  std::vector<LeaderNotice> early_pulls;  // returned before the metadata had the stream
  // Of a stream that the metadata has, unless it is being restored.
  StandIn stand_in;
  StandIn request_stand_in;
  bool acknowledges = false;
  std::string name;
  std::vector<std::string> subjects;
  std::unique_ptr<StreamSubscriptions> subscriptions;  // null while unavailable
  MemoryCharge memory;
};

}  // namespace rubus

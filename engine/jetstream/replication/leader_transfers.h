// LeaderTransfers: hands the leadership of groups to other servers. A group is paused and drained
// first, so that it has answered all that was sent to it when Raft begins the transfer (ADR 78).
#pragma once

#include <cstdint>
#include <optional>

#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/raft/group_table.h"

namespace rubus {

class RelayService;
class RoundShare;
class StreamHost;
class StreamTable;

class LeaderTransfers {
 public:
  LeaderTransfers(JetStreamContext& context, StreamTable& streams, GroupTable& groups,
                  RelayService& relay)
      : context_(context), streams_(streams), groups_(groups), relay_(relay) {}

  // Without `to`, the most current follower takes over. Returns false if no follower can.
  bool start(GroupId group, MemberId to);
  // The same for a transfer that can wait: it never ends an open batch.
  bool offer(GroupId group, MemberId to);
  // Returns false if no transfer is left to wait for.
  bool start_all();
  // Moves each transfer on. A group whose transferee did not take over in time serves again.
  void transfer_due();
  void forget(GroupId group) { transfers_.erase(group); }
  Instant wake_at() const;

 private:
  enum class Phase : std::uint8_t {
    requested,
    ending_batches,  // paused, but relays still reach its subscriptions
    draining,
    transferring,
    failed,  // no further attempt before `not_before`, so that the group serves in between
  };
  struct Transfer {
    Phase phase = Phase::requested;
    MemberId to;
    Instant not_before;
    Instant drain_until;
    std::optional<std::uint64_t> republished;  // Republisher::sent() at the last repeated pause
    bool can_wait = false;
  };

  StreamHost* host_of(GroupId group) const;
  bool advance(GroupId id, Transfer& transfer, RoundShare& share);
  bool has_open_batches(GroupId id) const;
  void pause(GroupId id, Transfer& transfer);
  void withdraw(GroupId id, Transfer& transfer);
  bool is_drained(GroupId id, Transfer& transfer);
  void drain(GroupId id, Transfer& transfer);
  void resume(GroupId id, Transfer& transfer);

  JetStreamContext& context_;
  StreamTable& streams_;
  GroupTable& groups_;
  RelayService& relay_;
  SortedMap<GroupId, Transfer> transfers_;
  Instant rescan_at_;  // by start_all(), while many transfers are left
};

}  // namespace rubus

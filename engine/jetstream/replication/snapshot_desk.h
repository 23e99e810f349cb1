// SnapshotDesk: whole streams on their way to nodes that need more than their log still holds.
//
// What goes over is the newest checkpoint (its parts, as the store keeps them) and behind it every
// message that is still wanted. It goes in pieces, each fetched from the disk when it is asked for,
// so that neither end holds more than one piece and the table of messages in memory. The receiver
// writes messages as they come; they count with the checkpoint that follows the last one. Until
// then whatever it had before stays as it was.
//
//   first piece: size of the head (8 bytes) · count of parts · each key, text
//   behind the head, in each piece whole messages: sequence, text
//
// Transfers count against the memory budget, and wait for each other when it is short (ADR 60).
//
// Source: thesis section 5.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/raft/group_table.h"

namespace rubus {

class StreamTable;

class SnapshotDesk {
 public:
  SnapshotDesk(JetStreamContext& context, StreamTable& streams, GroupTable& groups)
      : context_(context), streams_(streams), groups_(groups) {}

  // ---- the node that leads ----------------------------------------------------------------------
  void on(const SnapshotWanted& wanted);
  // Whether it was read for a snapshot.
  bool on(CheckpointRead& read);

  // ---- the node that lags -----------------------------------------------------------------------
  void on(SnapshotArrived& arrived);

  // The checkpoint that is on its way should stay the newest: with a new one all would begin anew,
  // and a busy stream never arrive. Not for ever: somebody may have gone in the middle.
  bool needs_checkpoint(GroupId group) const;

  // The group is led by somebody else, or is no more.
  void forget(GroupId group);
  // Call periodically. Frees the transfers that have ended and starts waiting ones.
  void sweep();

 private:
  using Way = std::pair<GroupId, MemberId>;
  struct Sending {
    LogPosition at;
    std::string head;              // empty: being read, or sent
    std::uint64_t head_bytes = 0;  // its memory; an estimate while it is read
    std::uint64_t last = 0;        // sequence up to which messages go over
    std::uint64_t next = 1;        // of the piece behind `piece`
    std::uint64_t offset = 0;      // of `piece`
    Slice piece;                   // the last that was made, in case it has to be said again
    Instant made_at;               // the same
    bool is_last = false;
    bool is_reading = false;
  };
  struct Receiving {
    LogPosition at;
    std::string head;
    std::uint64_t head_size = 0;
    std::uint64_t offset = 0;            // of the next piece
    std::vector<CheckpointPart> parts;   // once the head is there
    std::unique_ptr<StreamHost> stream;  // made of them
    std::uint64_t stream_bytes = 0;
  };

  bool is_wanted(const Way& way) const;
  bool has_capacity(MemberId follower) const;
  void start_waiting();
  void charge_memory();
  void begin(const Way& way);
  void make_piece(const Way& way, Sending& sending);
  void on_messages(const Way& way, MessagesRead& read);
  void send(const Way& way, const Sending& sending);

  bool take_head(GroupId group, Receiving& receiving);
  bool take_messages(GroupId group, Receiving& receiving, const Slice& bytes);
  void install(GroupId group, Receiving& receiving);

  JetStreamContext& context_;
  StreamTable& streams_;
  GroupTable& groups_;
  SortedMap<Way, Sending> sending_;
  SortedMap<ReadTicket, Way> reading_;  // checkpoints
  SortedMap<GroupId, Receiving> receiving_;
  SortedSet<std::pair<MemberId, GroupId>> waiting_;
  // Until then the follower catches up on the entries after its snapshot.
  SortedMap<GroupId, Instant> catching_up_;
  MemoryCharge memory_{context_.step.memory, MemoryUse::queues};
};

}  // namespace rubus

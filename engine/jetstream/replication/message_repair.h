// MessageRepair: a message that the disk of this node gives back damaged is fetched from another
// that keeps the stream, too.
//
// Members are asked one after the other, less and less often, until it is here or has left the
// stream; a few messages at a time, since there is seldom one alone, and the next as soon as one
// has come. What comes takes the place of the damaged one in the store. The state of the stream
// does not rest on it: a node that is told nonsense keeps what it has.
//
//   question: sequence, group
//   answer:   sequence, group, bytes of the entry that brought it; none: it is damaged there, too
//
// Source: reliability.md, scrub and repair.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/links/member_links.h"
#include "engine/raft/raft_types.h"

namespace rubus {

class StreamTable;
class StreamHost;

class MessageRepair {
 public:
  MessageRepair(JetStreamContext& context, StreamTable& streams, const GroupTable& groups,
                MemberLinks& links)
      : context_(context), streams_(streams), groups_(groups), links_(links) {}

  void want(GroupId group, std::uint64_t sequence);
  // Asks for what is still missing.
  void look();

  // False: the frame makes no sense.
  bool on_question(MemberId from, std::string_view text);
  bool on_answer(MemberId from, const Slice& frame);

 private:
  struct Wanted {
    Instant ask_at;
    std::size_t asked = 0;             // times
    SortedSet<MemberId> without = {};  // they have it no more than this node
  };

  bool is_under_way(const Wanted& wanted) const {
    return wanted.asked > 0 && wanted.ask_at > context_.step.now;
  }
  std::vector<MemberId> others_of(GroupId group) const;
  void note_damaged_there(MemberId from, GroupId group, std::uint64_t sequence, StreamHost& home);
  bool ask(GroupId group, std::uint64_t sequence, std::size_t turn);
  void send(MemberId to, NodeFrame kind, const StreamNote& note);

  JetStreamContext& context_;
  StreamTable& streams_;
  const GroupTable& groups_;
  MemberLinks& links_;
  SortedMap<std::pair<GroupId, std::uint64_t>, Wanted> wanted_;
  std::size_t reading_ = 0;  // for others
};

}  // namespace rubus

// MemberLinks: the connections by which nodes that keep logs together talk, seen from above.
//
// There is one to each other Rubus server of the cluster that keeps streams, apart from the route
// that carries messages: neither a burst nor a slow reader there delays a sign of life. peer/ makes
// the links, knows who is at their other end and closes them; whoever keeps the groups writes whole
// frames (engine/raft/raft_frame.h) and is told what came. Frames may be lost with a connection, or
// because the other end does not keep up: groups live with that. Who listens says so before it
// introduces itself.
// Source: architecture.md sections 5 and 6.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/block.h"
#include "engine/base/byte_queue.h"
#include "engine/base/sorted.h"
#include "engine/raft/raft_types.h"

namespace rubus {

class MemberSession;

// Who is at the other end, as it said itself.
struct MemberNode {
  MemberId id;              // of its data directory
  std::string server_name;  // of its configuration
  std::string server_id;    // of its process
};

class MemberLinks {
 public:
  using Sessions = SortedMap<MemberId, MemberSession*>;

  // ---- for whoever keeps the groups -------------------------------------------------------------
  // Links are made from now on, and this is who others meet there; 0: no more.
  void introduce(MemberId self) {
    self_ = self;
    reconsider();
  }
  MemberId self() const { return self_; }
  // Ids of the JetStream servers that `routes` names, with this one, sorted; empty: they do not
  // tell (a name with several addresses, somebody who was never reached).
  const std::vector<std::string>& named_servers() const { return named_servers_; }
  // The name of a server that has this one's member ID, while a third member is in reach.
  const std::string& twin() const { return twin_; }
  // Null: there is no link to it.
  const MemberNode* find(MemberId member) const;
  // Where frames for it are put; null: no link, or more waits there than should.
  ByteQueue* room_for(MemberId member);
  // What was put there may leave.
  void wrote(MemberId member);
  // Told at once, in the middle of an input.
  std::function<void(const MemberNode&)> on_joined;
  std::function<void(const MemberNode&)> on_left;
  // A frame without its size. False: it makes no sense, and the link is closed. An empty one
  // says that part of a large frame has arrived; that is told about every 100 ms.
  std::function<bool(MemberId, const Slice&)> on_frame;

  // ---- for peer/ --------------------------------------------------------------------------------
  const Sessions& all() const { return sessions_; }
  void join(MemberSession& session);
  void leave(MemberSession& session);
  // Who is to have a link may have changed; looked at behind the present input.
  void reconsider() { is_unsettled_ = true; }
  void name_servers(std::vector<std::string> ids) { named_servers_ = std::move(ids); }
  void set_twin(std::string name) { twin_ = std::move(name); }
  bool take_unsettled() { return std::exchange(is_unsettled_, false); }

 private:
  MemberId self_;
  bool is_unsettled_ = false;
  std::vector<std::string> named_servers_;
  std::string twin_;
  Sessions sessions_;
};

}  // namespace rubus

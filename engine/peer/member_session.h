// MemberSession: what goes over a connection of two nodes that keep logs together, once both know
// who is at the other end: frames (engine/raft/raft_frame.h), and nothing else.
//
// Each end speaks at least every `life_interval`; a frame of one byte says only that its sender
// lives. So a connection that died without a word is noticed in two seconds, whoever leads what.
// It ends with the route beside it, but not at once: a route may be lost for being full, and
// leaders need not change for that. The session of the connection (RouteSession) owns it, carries
// its bytes and closes.
#pragma once

#include <string_view>

#include "engine/links/member_links.h"
#include "engine/raft/raft_frame.h"
#include "engine/session/session_context.h"

namespace rubus {

class RouteSession;

class MemberSession {
 public:
  MemberSession(SessionContext& context, RouteSession& carrier, MemberNode node);
  MemberSession(const MemberSession&) = delete;
  MemberSession& operator=(const MemberSession&) = delete;

  const MemberNode& node() const { return node_; }
  void begin();
  void on_bytes(Slice bytes);
  // Is the other end alive, is it to hear that we are? `has_route`: one to its server stands.
  void on_timer(const Timer& timer, bool has_route);
  bool is_silent() const;
  void close(std::string_view why);

  // Null: more waits than should.
  ByteQueue* room();
  void wrote();

 private:
  SessionContext& context_;
  RouteSession& carrier_;
  const MemberNode node_;
  FrameSplitter splitter_;
  Instant heard_at_;
  Instant routed_at_;        // when a route was last seen beside it
  bool has_spoken_ = false;  // since the last timer
};

}  // namespace rubus

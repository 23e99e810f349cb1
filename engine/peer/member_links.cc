#include "engine/links/member_links.h"

#include "engine/base/ensure.h"
#include "engine/peer/member_session.h"

namespace rubus {

const MemberNode* MemberLinks::find(MemberId member) const {
  const auto found = sessions_.find(member);
  return found == sessions_.end() ? nullptr : &found->second->node();
}

ByteQueue* MemberLinks::room_for(MemberId member) {
  const auto found = sessions_.find(member);
  return found == sessions_.end() ? nullptr : found->second->room();
}

void MemberLinks::wrote(MemberId member) {
  const auto found = sessions_.find(member);
  ensure(found != sessions_.end(), "there was room for it");
  found->second->wrote();
}

void MemberLinks::join(MemberSession& session) {
  const bool is_first = sessions_.emplace(session.node().id, &session).second;
  ensure(is_first, "there is one link to a member");
  on_joined(session.node());
}

void MemberLinks::leave(MemberSession& session) {
  const auto found = sessions_.find(session.node().id);
  ensure(found != sessions_.end() && found->second == &session, "a link leaves once");
  sessions_.erase(found);
  on_left(session.node());
}

}  // namespace rubus

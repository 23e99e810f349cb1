#include "engine/connections/pause_notices.h"

#include <algorithm>
#include <vector>

#include "engine/consumer/ack.h"
#include "engine/delivery.h"
#include "engine/wire/flow_control.h"

namespace rubus {

bool PauseNotices::send_due() {
  if (step_.now < next_at_ || !step_.flow->has_waiters()) {
    return false;
  }
  next_at_ = step_.now + pause_notice_lifetime / 5;
  SortedMap<std::string, SortedSet<std::string>> subjects;  // by account
  const auto collect = [&](const Wire& wire) {
    for (const RecentConsumers::Address& each : wire.consumers.addresses(step_.now)) {
      subjects[each.account].insert(each.ack_subject);
    }
  };
  for (const ConnectionId paused : step_.flow->paused()) {
    connections_.with(
        paused, [&](ClientConnection& session) { collect(session.wire()); },
        [&](auto& peer) { collect(peer.link().wire); });
  }
  for (const auto& [name, of_account] : subjects) {
    for (const std::string& subject : of_account) {
      accounts_.delivery.publish_internal(*accounts_.find(name), OriginKind::request, subject,
                                          pause_notice);
    }
  }
  return !subjects.empty();
}

Instant PauseNotices::wake_at() const {
  return step_.flow->has_waiters() ? std::max(next_at_, step_.now + nanoseconds(1))
                                   : Instant::never();
}

}  // namespace rubus

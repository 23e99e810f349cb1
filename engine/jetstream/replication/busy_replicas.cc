#include "engine/jetstream/replication/busy_replicas.h"

namespace rubus {

void BusyReplicas::pause(GroupId group) {
  groups_.use(group)->pause_applying();
  paused_.insert(group);
}

void BusyReplicas::forget(GroupId group) {
  paused_.erase(group);
  elected_.erase(group);
}

BusyReplicas::Resumed BusyReplicas::resume() {
  Resumed resumed;
  erase_if(paused_, [&](GroupId id) {
    const StreamHost* const host = host_of(id);
    if (host != nullptr && !host->is_busy()) {
      groups_.use(id)->apply_from(groups_.find(id)->applied());
      resumed.is_any = true;
    }
    return host == nullptr || !host->is_busy();  // a snapshot may have unloaded it
  });
  erase_if(elected_, [&](GroupId id) {
    const bool is_ready = host_of(id) == nullptr || !host_of(id)->is_busy();
    if (is_ready) {
      resumed.elected.push_back(id);
      resumed.is_any = true;
    }
    return is_ready;
  });
  return resumed;
}

}  // namespace rubus

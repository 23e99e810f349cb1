// PauseCheck: tells a server whose process did not run when it knows the current leaders again.
// Each peer answers a probe behind its leader notices. See ADR 171.
#pragma once

#include <cstdint>
#include <string>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/jetstream/relay/leader_notice.h"

namespace rubus {

class PeerLink;

class PauseCheck {
 public:
  // To the servers that get this server's leader notices.
  using Routes = SortedMap<MemberId, PeerLink*>;

  explicit PauseCheck(const Routes& routes) : routes_(routes) {}

  // Returns true if it has started or renewed a wait.
  bool begin_step(Instant now, bool may_probe);
  bool is_waiting() const { return !awaited_.empty(); }
  Instant wake_at() const { return is_waiting() ? deadline_ : Instant::never(); }

  // Call after the route has got all notices.
  void on_route_added(PeerLink& route);
  void on_route_closed(const PeerLink& route);
  void on_probe(PeerLink& route, const LeaderNotice& notice);
  void on_answer(const PeerLink& route, const LeaderNotice& notice);

 private:
  const Routes& routes_;
  Instant last_step_;
  Instant deadline_;
  std::uint64_t number_ = 0;    // of the latest probe
  std::uint32_t answers_ = 0;   // to it
  std::uint32_t renewals_ = 0;  // of this wait
  // Both by server ID.
  SortedSet<std::string> awaited_;
  SortedMap<std::string, std::uint64_t> early_probes_;  // from routes that lack the notices
};

}  // namespace rubus

// FilterRequests: SUBSCRIBE and UNSUBSCRIBE from arrival to acknowledgement.
//
// A change takes effect in the FilterSet at once. The client gets its answer, in order, when the
// session state has the change and the other shards know it. A change that the state refuses is
// undone.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/slim_deque.h"
#include "engine/mqtt/filter_set.h"
#include "engine/mqtt_state/session_link.h"
#include "engine/session/session_context.h"

namespace rubus::mqtt {

class FilterRequests {
 public:
  FilterRequests(Session& session, SessionContext& context, FilterSet& filters)
      : session_(session), context_(context), filters_(filters) {}

  void on_request(PacketType type, const FilterRequest& request);
  // Makes the filters of a resumed session live, and drops the shared ones that are denied.
  MaybeError restore(const std::vector<StateSubscription>& stored);
  void drop_denied();

  void on_stored(Reason result);
  void on_shards_synced();
  bool is_congested() const { return memory_.bytes() > pending_bytes_max; }

 private:
  static constexpr std::uint64_t pending_bytes_max = 65'536;

  struct Change {
    std::string filter;
    std::optional<FilterOptions> previous;
    std::size_t result_index = 0;
    std::uint32_t number = 0;
  };
  struct Request {
    PacketType answer = PacketType::reserved;  // reserved: the server's own, without an answer
    std::uint16_t packet_id = 0;
    std::vector<Reason> results;
    std::vector<Change> changes;  // submitted to the state
    std::uint64_t sync = 0;       // the number of the shard sync that it waits for
    std::uint64_t bytes = 0;
  };

  Reason subscribe(const RequestedFilter& filter, Request& request);
  Reason unsubscribe(std::string_view filter, Request& request);
  void drop(const std::vector<std::string>& denied);
  void add(Request request);
  void answer_finished();
  void undo(const Change& change, Reason result, Request& request);

  Session& session_;
  SessionContext& context_;
  FilterSet& filters_;
  SlimDeque<Request> requests_;
  SlimDeque<Reason> stored_;  // the results of the oldest changes
  std::uint32_t changes_ = 0;
  std::uint32_t widened_ = 0;  // up to this change, new filters take live copies
  std::uint64_t syncs_begun_ = 0;
  std::uint64_t syncs_done_ = 0;
  MemoryCharge memory_{context_.step.memory, MemoryUse::queues};
};

}  // namespace rubus::mqtt

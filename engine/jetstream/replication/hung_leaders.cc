#include "engine/jetstream/replication/hung_leaders.h"

#include <utility>

namespace rubus {

void HungLeaders::update() {
  constexpr std::uint32_t checks_until_probe = 2;
  constexpr std::uint32_t checks_until_transfer = 4;
  constexpr std::uint64_t bytes_per_group = 48;
  if (context_.step.now < check_at_) {
    return;
  }
  check_at_ = context_.step.now + seconds(1);
  SortedMap<GroupId, Trailing> before = std::exchange(trailing_, {});
  std::as_const(*context_.groups).for_each([&](const RaftGroup& group) {
    if (group.is_leading() && group.trails_quorum()) {
      const Trailing last = before[group.id()];
      const std::uint64_t durable = group.log().durable();
      trailing_[group.id()] = {durable, last.durable == durable ? last.checks + 1 : 1};
    }
  });
  memory_.set(trailing_.size() * bytes_per_group);
  for (const auto& [id, trailing] : trailing_) {
    if (trailing.checks == checks_until_probe) {
      context_.groups->use(id)->append_probe();  // the entries may only be waiting for a flush
    } else if (trailing.checks >= checks_until_transfer) {
      transfers_.start(id, {});
    }
  }
}

}  // namespace rubus

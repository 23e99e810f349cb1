#include "engine/routing/interest.h"

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// No clamping: PeerLink bounds the weight of one subscription, and memory their number.
template <class Count>
void add_to(Count& count, std::int64_t delta) {
  const std::int64_t sum = static_cast<std::int64_t>(count) + delta;
  ensure(sum >= 0, "no more interest is taken away than was added");
  count = static_cast<Count>(sum);
}

bool is_of_leafs(InterestSide side) {
  return side == InterestSide::leaf_direct || side == InterestSide::leaf_routed ||
         side == InterestSide::leaf_hub;
}

// The count of one side, that of leaf clusters in `leafs`.
template <class All, class Leafs>
auto& count_of(All& all, Leafs& leafs, InterestSide side) {
  switch (side) {
    case InterestSide::local:
      return all.local;
    case InterestSide::imports:
      return all.imports;
    case InterestSide::hub_imports:
      return all.hub_imports;
    case InterestSide::stand_ins:
      return all.stand_ins;
    case InterestSide::siblings:
      return all.siblings;
    case InterestSide::routes:
      return all.routes;
    case InterestSide::leaf_direct:
      return leafs.direct;
    case InterestSide::leaf_routed:
      return leafs.routed;
    case InterestSide::leaf_hub:
      return leafs.hub;
  }
  ensure(false, "every interest has a side");
  return all.local;
}

}  // namespace

bool is_news(const InterestChange& change) {
  const std::uint64_t before = count_of(change.before, change.origin_before, change.side);
  const std::uint64_t after = count_of(change.after, change.origin_after, change.side);
  if (!change.before.observers.empty() || !change.after.observers.empty()) {
    return true;
  }
  return change.queue.empty() ? (before == 0) != (after == 0) : before != after;
}

const InterestChange& InterestTable::add(const Subscription& subscription, InterestSide side,
                                         std::int64_t delta, std::int64_t observers_delta) {
  auto place = entries_.find(View{subscription.subject(), subscription.queue()});
  if (place == entries_.end()) {
    ensure(delta >= 0, "only interest that is known is taken away");
    place =
        entries_
            .emplace(Key{std::string(subscription.subject()), std::string(subscription.queue())},
                     Entry{})
            .first;
  }
  auto& [interest, origins] = place->second;
  change_ = {};
  change_.subject = subscription.subject();
  change_.queue = subscription.queue();
  change_.side = side;
  change_.origin = subscription.origin;
  change_.before = interest;
  change_.origins = &origins;
  if (is_of_leafs(side)) {
    const auto of = origins.try_emplace(subscription.origin).first;
    change_.origin_before = of->second;
    add_to(count_of(interest, of->second, side), delta);
    change_.origin_after = of->second;
    if (of->second.empty()) {
      origins.erase(of);
    }
  }
  add_to(count_of(interest, interest.leafs, side), delta);
  if (observers_delta != 0) {
    Observers& observers = interest.observers;
    add_to(side == InterestSide::local      ? observers.local
           : side == InterestSide::siblings ? observers.siblings
                                            : observers.routes,
           observers_delta);
  }
  change_.after = interest;
  if (interest.empty()) {
    change_.origins = nullptr;
    entries_.erase(place);
  }
  return change_;
}

}  // namespace rubus

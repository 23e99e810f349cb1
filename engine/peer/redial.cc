#include "engine/peer/redial.h"

#include <algorithm>

namespace rubus {

namespace {

constexpr Duration delay_most_backed_off = seconds(30);
// Two that dial each other close one connection each; a restarted server waits for its own ghost.
constexpr std::uint32_t refusals_in_passing = 4;
// A connect that is lost on its way is repeated by the kernel after a second. Short attempts find a
// link that is back sooner than that; a long one now and then finds a server that is far away.
constexpr Duration patience_usual = milliseconds(400);
constexpr Duration patience_long = seconds(2);
constexpr std::uint32_t attempts_per_long_one = 8;

}  // namespace

Duration Redial::begin(Instant now) {
  dialed_at = now;
  patience = (failures + 1) % attempts_per_long_one == 0 ? patience_long : patience_usual;
  return patience;
}

Duration Redial::delay(StepContext& step) const {
  const std::uint32_t tries = failures + refusals;
  const bool backs_off = step.options->cluster.connect_backoff;
  const bool was_unanswered = failures > 0 && step.now - dialed_at >= patience;
  if (was_unanswered && !backs_off) {
    return delay_first;
  }
  Duration most = backs_off ? delay_most_backed_off : delay_most;
  if (refusals > refusals_in_passing) {
    most = std::max(most, delay_most_refused);
  }
  constexpr std::uint32_t doublings_max = 10;
  const Duration doubled{delay_first.nanoseconds << std::min(tries, doublings_max)};
  const Duration wait = std::min(doubled, most);
  if (tries > 0) {
    step.reached.mark(Reached::redial_backoff);
  }
  // Why at random: two servers that dial each other should not do so in step for ever.
  const std::uint64_t spread = static_cast<std::uint64_t>(wait.nanoseconds / 4) + 1;
  return wait + nanoseconds(static_cast<std::int64_t>(step.dial_jitter.below(spread)));
}

}  // namespace rubus

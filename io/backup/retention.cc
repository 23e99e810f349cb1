#include "io/backup/retention.h"

#include <algorithm>
#include <utility>

namespace rubus::io {

namespace {

constexpr Duration one_day = seconds(86'400);

std::int64_t day_of(const Generation& generation) {
  return generation.started.nanoseconds / one_day.nanoseconds;
}

// Keeps the newest generation of each period, until the quota is used.
class PeriodQuota {
 public:
  explicit PeriodQuota(std::uint64_t quota) : left_(quota) {}

  bool is_used() const { return left_ == 0; }
  bool takes(std::int64_t period) {
    if (is_used() || period == last_) {
      return false;
    }
    --left_;
    last_ = period;
    return true;
  }

 private:
  std::uint64_t left_;
  std::int64_t last_ = -1;
};

class CalendarQuota {
 public:
  explicit CalendarQuota(const RetentionPolicy& policy)
      : daily_(policy.daily), weekly_(policy.weekly) {}

  bool is_used() const { return daily_.is_used() && weekly_.is_used(); }
  bool takes(std::int64_t day) {
    constexpr std::int64_t days_since_monday_in_1970 = 3;
    const bool ends_day = daily_.takes(day);
    const bool ends_week = weekly_.takes((day + days_since_monday_in_1970) / 7);
    return ends_day || ends_week;
  }

 private:
  PeriodQuota daily_;
  PeriodQuota weekly_;
};

// From one day with a backup to the next, on a daily or weekly schedule.
bool is_regular_step(std::int64_t days) { return days >= 1 && days <= 8; }

// The positions in `days`, from the last, of the subsequence that never goes back in time and has
// the most regular steps. Its length breaks a tie.
std::vector<std::size_t> steadiest_subsequence(const std::vector<std::int64_t>& days) {
  const std::size_t none = days.size();
  std::vector<std::pair<std::size_t, std::size_t>> scores(days.size(), {0, 1});
  std::vector<std::size_t> previous(days.size(), none);
  std::size_t best = 0;
  for (std::size_t at = 0; at < days.size(); ++at) {
    for (std::size_t before = 0; before < at; ++before) {
      const std::int64_t step = days[at] - days[before];
      const std::pair score(scores[before].first + (is_regular_step(step) ? 1U : 0U),
                            scores[before].second + 1);
      if (step >= 0 && score >= scores[at]) {
        scores[at] = score;
        previous[at] = before;
      }
    }
    best = scores[at] >= scores[best] ? at : best;
  }
  std::vector<std::size_t> positions;
  for (std::size_t at = best; at != none; at = previous[at]) {
    positions.push_back(at);
  }
  return positions;
}

// A date is credible if it is part of the steadiest subsequence, and either continues the schedule
// or precedes a regular step. So after a jump forward, it takes a second backup to confirm it.
std::vector<bool> credible_days(const std::vector<std::int64_t>& days) {
  const std::vector<std::size_t> chain = steadiest_subsequence(days);
  std::int64_t confirmed_until = -1;
  for (std::size_t at = 1; at < chain.size() && confirmed_until < 0; ++at) {
    const std::int64_t step = days[chain[at - 1]] - days[chain[at]];
    if (is_regular_step(step)) {
      const bool is_scheduled =
          step == 1 || (at + 1 < chain.size() && step == days[chain[at]] - days[chain[at + 1]]);
      confirmed_until = days[chain[is_scheduled ? at - 1 : at]];
    }
  }
  std::vector<bool> credible(days.size(), false);
  for (const std::size_t at : chain) {
    credible[at] = days[at] <= confirmed_until;
  }
  return credible;
}

}  // namespace

std::vector<bool> generations_to_keep(const std::vector<Generation>& generations,
                                      const RetentionPolicy& policy) {
  std::vector<std::int64_t> days;  // of the complete generations, from the oldest
  for (std::size_t at = generations.size(); at-- > 0;) {
    if (generations[at].is_complete()) {
      days.push_back(day_of(generations[at]));
    }
  }
  std::vector<bool> credible = credible_days(days);
  PeriodQuota last(std::max<std::uint64_t>(policy.last, 1));
  CalendarQuota calendar(policy);
  CalendarQuota doubtful(policy);
  std::vector<bool> keeps;
  for (const Generation& each : generations) {
    if (!each.is_complete()) {
      keeps.push_back(keeps.empty());
      continue;
    }
    const bool is_recent = last.takes(std::ssize(keeps));
    const bool ends_period =
        !calendar.is_used() && (credible.back() ? calendar : doubtful).takes(day_of(each));
    credible.pop_back();
    keeps.push_back(is_recent || ends_period);
  }
  return keeps;
}

void advance_age(VanishedStream& vanished, WallTime now) {
  constexpr Duration step_max = one_day * 35;  // a monthly schedule
  const Duration step = now - vanished.counted_until;
  if (step < Duration() && vanished.counted_until - now <= step_max) {
    return;  // this time has been counted
  }
  if (step > Duration() && step <= step_max) {
    vanished.age_seconds +=
        static_cast<std::uint64_t>(std::min(step, one_day).nanoseconds / seconds(1).nanoseconds);
  }
  vanished.counted_until = now;
}

std::uint64_t days_left(const VanishedStream& vanished, const RetentionPolicy& policy) {
  constexpr std::uint64_t week = 7;
  // A clock that was behind at the first run, or is ahead at the last, adds up to a day each.
  constexpr std::uint64_t margin = 2;
  const std::uint64_t days = std::max({policy.daily, policy.weekly * week, week}) + margin;
  return days - std::min(days, vanished.age_seconds / 86'400);
}

}  // namespace rubus::io

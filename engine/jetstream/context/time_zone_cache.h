// TimeZoneCache: the zones that schedules on this server have needed, each loaded by a job.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/base/sorted.h"
#include "engine/schedule/time_zone.h"
#include "engine/seam/input.h"
#include "engine/step_context.h"

namespace rubus {

class TimeZoneCache {
 public:
  struct Lookup {
    const TimeZone* zone = nullptr;  // null: not available now
    bool is_loading = false;
  };

  explicit TimeZoneCache(StepContext& step) : step_(step) {}

  std::string_view names() const { return step_.options->jetstream.time_zones; }
  // Starts loading the zone if necessary. An empty name is UTC.
  Lookup find(std::string_view name);
  // False if the job is not one of this cache.
  bool on_job_done(const JobDone& done);

 private:
  struct Entry {
    std::unique_ptr<const TimeZone> zone;
    Instant retry_at;  // never() while its job runs
  };

  StepContext& step_;
  const TimeZone utc_{};
  SortedMap<std::string, Entry> entries_;  // only names that the system knows
  SortedMap<JobTicket, std::string> jobs_;
  MemoryCharge memory_{step_.memory, MemoryUse::streams};
};

}  // namespace rubus

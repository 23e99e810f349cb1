// The timeline in sentences, for the terminal and the page.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sim/timeline/timeline.h"

namespace rubus::sim {

struct NarrativeLine {
  Span span;
  std::string_view tag;  // inject, fault, leader, stall, client or FAILED
  std::vector<std::string> streams;
  std::string text;
};

// By time, within the timeline's window. Streams that had the same fate share a line.
std::vector<NarrativeLine> narrate(const Timeline& timeline);
// At most 40 lines of it, around the failure or the longest stall, then the verdicts.
std::string narrative_text(const Timeline& timeline);

// "12.345s" in a simulation, otherwise "2026-01-31 02:13:07.120" in UTC.
std::string timeline_time_text(const Timeline& timeline, std::int64_t at);

}  // namespace rubus::sim

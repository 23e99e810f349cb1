// History records and incident files. A record that is read survives being written again. Every
// incident that parses has a narrative, a page that names cannot break, and a valid scenario.
#include "engine/history/incident.h"

#include <optional>
#include <string>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/base/packed.h"
#include "engine/history/event_codec.h"
#include "fuzz/target.h"
#include "sim/scenario/scenario.h"
#include "sim/timeline/narrative.h"
#include "sim/timeline/page.h"
#include "sim/timeline/reconstruction.h"

namespace rubus::fuzz {

namespace {

// The input serves both as a file and as the body of a record with a valid checksum.
void check_records(std::string_view input) {
  std::string bytes = "\xE7";
  PackWriter writer(bytes);
  writer.number(static_cast<std::uint32_t>(hash_of(input)));
  writer.text(input);
  std::string_view rest = bytes.append(input);
  while (const std::optional<HistoryEvent> event = take_event_record(rest)) {
    std::string record;
    append_event_record(*event, record);
    std::string_view again = record;
    law(take_event_record(again) == event, "a record can be read after it was written");
  }
}

}  // namespace

void run_target(std::string_view input) {
  check_records(input);
  std::size_t unknown = 0;
  std::string error;
  std::optional<Incident> incident = parse_incident(input, unknown, error);
  if (!incident) {
    law(!error.empty(), "a refusal has a reason");
    return;
  }
  sim::RunHistory history;
  history.incident = std::move(*incident);
  const sim::Timeline timeline = sim::build_timeline(std::move(history));
  law(sim::narrative_text(timeline).find('\x1b') == std::string::npos,
      "the narrative has no escape sequence");
  const std::string page = sim::timeline_page(timeline, "title");
  law(page.find('<', page.find("application/json")) == page.find("</script>\n<script>"),
      "the page's data has no markup");
  const std::string scenario = sim::reconstruct_scenario(timeline);
  const bool is_valid = sim::parse_scenario(scenario, error).has_value();
  law(is_valid, "a reconstruction is a valid scenario", error, scenario);
}

}  // namespace rubus::fuzz

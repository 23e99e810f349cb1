// Scenario files of both formats: any text is refused with a position, or gives a scenario. A
// script stays within the limits that its runner relies on.
#include <optional>
#include <string>

#include "fuzz/target.h"
#include "sim/scenario/script.h"

namespace rubus::fuzz {

void run_target(std::string_view input) {
  std::string error;
  const std::optional<sim::Scenario> scenario = sim::parse_scenario(input, error);
  if (!scenario) {
    law(error.starts_with("line ") && error.find(", column ") != std::string::npos,
        "an error has a position", error);
    return;
  }
  law(!scenario->nodes.empty(), "a scenario has a node");
  if (scenario->script == nullptr) {
    return;
  }
  const sim::Script& script = *scenario->script;
  for (const sim::ScriptLoad& load : script.loads) {
    law(load.per_minute > 0 && load.via.value_or(0) < scenario->nodes.size(), "a load can run");
  }
  for (const sim::ScriptFault& fault : script.faults) {
    law(fault.at_us + fault.for_us <= script.length_us, "a fault ends within the run");
    for (const sim::ScriptTarget& target : fault.targets) {
      law(target.node < scenario->nodes.size(), "a fault names a node that exists");
    }
  }
}

}  // namespace rubus::fuzz

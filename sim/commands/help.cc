#include "sim/commands/commands.h"

namespace rubus::sim {

std::string_view help_text() {
  return R"(Usage: rubus-sim COMMAND [options]

run                  Run random scenarios, each twice to check determinism. Shrinks a failure.
  --seed N           One seed
  --seeds A..B       A range (default 1..1000; 1..200 with --clusters; 1..30 with --load)
  --minutes M        New seeds for this long
  --scenario FILE    A scenario file instead of seeds
  --record FILE      With --scenario: write a recording of node 0
  --clusters         Core messaging in clusters with faults (default: one server)
  --streams          JetStream with faults
  --load             Floods and stalled subscribers under CPU and memory limits
  --lifetimes        Expiry, wrong clocks, message ids, memory consumers and upgrades
  --nodes N          Nodes with --streams, --lifetimes (1) or --load (3); maximum with --clusters
  --clients N, --steps N, --shards N, --rounds N
                     Upper bounds of a random scenario
  --canary KIND      Inject a bug: drop, duplicate, swap, corrupt, misdirect or unsynced
  --survey           Continue after a failure and do not shrink
  --quick            Run each scenario once and report a failure in one line
  --report FILE      Write fault and branch counts as Markdown
  --all-marks        Fail if a marked rare branch was never reached
cluster              Same as 'run --clusters', and prints the report.
jepsen               Run 64 scenarios modelled on Jepsen's NATS tests.
  --runs A..B        Scenarios to run (default: all)
  --seconds N        Virtual duration of each (default 300)
  --rate N           Messages per second (default 100)
  --seed N, --quick, --report FILE
                     As for 'run'
digest               Print the state digest of each seed, to compare machines and builds.
  --seeds N          Number of seeds (default 200)
replay FILE          Replay a recording and verify its digests.
  --story            Print every input batch
  --stop-after STEP  Stop after this step
diverge FILE [FILE]  Find the first step at which two recordings or scenarios (*.scn) differ.
speed                Measure virtual seconds per real second.
  --seconds N        Virtual duration (default 60)

Exit codes: 0 success, 1 a check failed, 2 invalid arguments.
)";
}

}  // namespace rubus::sim

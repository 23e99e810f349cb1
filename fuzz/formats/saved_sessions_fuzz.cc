// Saved MQTT sessions: any bytes give only changes that a follower can replay, and sessions that
// load can be saved and loaded again.
#include "engine/mqtt_state/saved_sessions.h"

#include "fuzz/target.h"

namespace rubus::fuzz {

namespace {

bool load_saved_sessions(std::string_view saved, mqtt_state::SessionTable& table) {
  mqtt_state::SessionTable follower(2);
  mqtt_state::SessionLoader loader(saved, 1000);
  while (!loader.is_complete() && !loader.has_failed()) {
    law(follower.replay(loader.load_piece(table, [](std::uint64_t each) { return each % 7 != 0; })),
        "a follower accepts the changes");
  }
  law(follower.snapshot() == table.snapshot(), "the follower has the same table");
  return loader.is_complete();
}

}  // namespace

void run_target(std::string_view input) {
  mqtt_state::SessionTable table(1);
  load_saved_sessions(input, table);
  for (const bool keeps_exchanges : {false, true}) {
    const std::string saved = mqtt_state::save_sessions(table, keeps_exchanges);
    mqtt_state::SessionTable copy(3);
    law(saved.empty() || (load_saved_sessions(saved, copy) &&
                          mqtt_state::save_sessions(copy, keeps_exchanges) == saved),
        "saved sessions restore the table");
  }
}

}  // namespace rubus::fuzz

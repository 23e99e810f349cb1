#include "engine/jetstream/host/state/session_checkpoint.h"

#include <string>
#include <utility>

#include "engine/mqtt_state/session_table.h"

namespace rubus {

void SessionCheckpoint::save(std::vector<CheckpointPart>& parts, bool allows_chain) {
  if (state_.find_mqtt_sessions() == nullptr) {
    return;
  }
  mqtt_state::SessionTable& table = state_.mqtt_sessions();
  const ChangeLimit& limit = state_.consumers().change_limit();
  if (allows_chain && PartChain::is_worthwhile(table.snapshot_bytes(), limit)) {
    chain_.save({table.changes(), table.snapshot_bytes(),
                 std::bind_front(&mqtt_state::SessionTable::copy_sessions, &table)},
                limit, parts);
    std::string manifest;
    PackWriter writer(manifest);
    chain_.write_manifest(writer);
    parts.push_back({manifest_key, std::move(manifest)});
  } else {
    table.changes().restart(0, false);
    if (!chain_.empty()) {
      chain_.discard(parts);
      parts.push_back({manifest_key, {}});
    }
  }
  parts.push_back({table_key, table.snapshot(chain_.empty())});
}

bool SessionCheckpoint::restore(TableLoader& loader) {
  if (const std::string* const manifest = loader.find(manifest_key)) {
    mqtt_state::SessionTable& table = state_.mqtt_sessions();
    PackReader reader(*manifest);
    if (!chain_.restore(reader, loader,
                        std::bind_front(&mqtt_state::SessionTable::replay_part, &table)) ||
        !reader.is_done()) {
      return false;
    }
    loader.add(0, [this, &table] {
      table.end_parts();
      state_.consumers().change_limit().is_reached = false;
      return true;
    });
  }
  if (const std::string* const rest = loader.find(table_key)) {
    loader.add(rest->size(), [this, rest] { return state_.mqtt_sessions().replay(*rest); });
  }
  return true;
}

}  // namespace rubus

#include "engine/jetstream/backup/mqtt_sessions.h"

#include <algorithm>

#include "engine/jetstream/backup/backup_errors.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/mqtt_state/saved_sessions.h"

namespace rubus {

std::string saved_mqtt_sessions(const JetStreamContext& context, const StreamHost& host) {
  const mqtt_state::SessionTable* const table = host.state().find_mqtt_sessions();
  // Below that level, a server of an earlier release may have to restore the archive.
  const bool keeps_exchanges = feature_level(context) >= feature::dated_mqtt;
  return table == nullptr ? std::string() : mqtt_state::save_sessions(*table, keeps_exchanges);
}

MqttSessionRestore::MqttSessionRestore() = default;
MqttSessionRestore::~MqttSessionRestore() = default;

bool MqttSessionRestore::is_pending(const StreamHost& host, std::string_view saved) const {
  return !saved.empty() && host.stream().config().name == mqtt_state::state_stream_name &&
         (loader_ == nullptr || !loader_->is_complete());
}

std::optional<ApiError> MqttSessionRestore::load_piece(JetStreamContext& context, StreamHost& host,
                                                       std::string_view saved) {
  if (feature_level(context) < feature::mqtt_sessions) {
    return api_errors::restore_failed.with("MQTT sessions need feature level 3");
  }
  if (!host.log().admits({Demand::growth})) {
    return api_errors::insufficient_resources;
  }
  if (loader_ == nullptr) {
    const std::int64_t now = std::max<std::int64_t>(context.step.wall.nanoseconds, 0) / 1'000'000;
    loader_ = std::make_unique<mqtt_state::SessionLoader>(saved, static_cast<std::uint64_t>(now));
  }
  const std::string changes = loader_->load_piece(
      host.mqtt_sessions(),
      [&host](std::uint64_t sequence) { return host.stream().messages().has(sequence); });
  context.step.work.exhaust();  // the budget learns of the growth between steps
  if (!changes.empty()) {
    host.writer().submit(MqttEntry{changes, true});
  }
  if (loader_->has_failed()) {
    return api_errors::restore_failed.with("archive is corrupt: invalid MQTT sessions");
  }
  return std::nullopt;
}

}  // namespace rubus

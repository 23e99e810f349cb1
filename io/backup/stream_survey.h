// What a backup asks about streams before it copies them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "io/backup/backup_client.h"
#include "io/backup/save_order.h"

namespace rubus::io {

struct ListedStream {
  std::string name;
  std::uint64_t replicas = 1;
  std::string mirrored;  // the stream of this account that it mirrors, if any
  std::uint64_t last_sequence = 0;
  std::vector<std::string> origins;
  bool removes_consumed = false;
  std::vector<std::string> subjects;
  bool is_offline = false;  // only its name is known
};

// All streams, also offline ones, by name.
std::vector<ListedStream> list_account_streams(BackupClient& client);

struct StreamSurvey {
  StreamLinks links;
  std::string created;
  // Changes with the messages, the configuration, and the consumers and their progress. Empty if
  // the server cannot report all of that.
  std::string fingerprint;
  std::uint64_t messages = 0;
  std::uint64_t first_sequence = 0;
  std::uint64_t last_sequence = 0;
  bool is_held = false;  // the servers move no messages to it
};

// Without the dead-letter subjects, which belong to consumers.
StreamLinks links_of_config(const boost::json::object& config);

// One attempt. Both return nothing if the stream does not exist.
std::optional<StreamSurvey> survey_stream(BackupClient& client, const std::string& name);
std::optional<std::string> creation_time_of(BackupClient& client, const std::string& name);
bool has_persistent_mqtt_session(BackupClient& client);

}  // namespace rubus::io

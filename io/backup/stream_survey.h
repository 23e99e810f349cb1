// What a backup asks about streams before it copies them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "io/backup/backup_client.h"

namespace rubus::io {

struct ListedStream {
  std::string name;
  std::vector<std::string> origins;  // streams of this account that it mirrors or sources
  std::uint64_t replicas = 1;
  bool removes_consumed = false;  // a work queue or an interest stream
};

// All streams, also offline ones, in the order in which to save them. A stream precedes its
// origins, so that it is not ahead of them in the backup. An origin that removes what was copied
// goes first instead, or a message that moves meanwhile would be in neither.
std::vector<ListedStream> list_account_streams(BackupClient& client);

struct StreamSurvey {
  std::string created;
  // Changes with the messages, the configuration, and the consumers and their progress. Empty if
  // the server cannot report all of that.
  std::string fingerprint;
};

// One attempt. Nothing if the stream does not exist.
std::optional<StreamSurvey> survey_stream(BackupClient& client, const std::string& name);

}  // namespace rubus::io

#include "io/backup/backup_report.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/stream/api_error.h"
#include "engine/stream/backup_report.h"
#include "io/backup/stream_survey.h"
#include "io/client/json_view.h"

namespace rubus::io {

void report_backup(BackupClient& client, WallTime started, std::uint64_t vanished_streams) {
  const std::string name(backup_report_stream);
  // The account can hold this many replicas, and the report is as available as its streams.
  std::uint64_t replicas = 1;
  for (const ListedStream& stream : list_account_streams(client)) {
    replicas = stream.name == name ? replicas : std::max(replicas, stream.replicas);
  }
  boost::json::object metadata;
  metadata[backup_report_key] = go_time_text(started);
  metadata["vanished_streams"] = number_text(vanished_streams);
  const boost::json::object config{{"name", name},
                                   {"description", "When rubus backup last succeeded"},
                                   {"max_bytes", 1024},
                                   {"num_replicas", replicas},
                                   {"metadata", metadata}};
  client.retry([&](int /*attempt*/) {
    const int missing = api_errors::stream_not_found.error_code;
    if (client.request("STREAM.UPDATE." + name, serialize(config), missing).error != 0) {
      client.request("STREAM.CREATE." + name, serialize(config));
    }
  });
}

}  // namespace rubus::io

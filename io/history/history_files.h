// The event history on disk, in <store_dir>/jetstream/history.
//
//   name                  the server's name
//   CLASS.log, CLASS.old  records of one event class (engine/history/event_codec.h)
//
// Logs are only appended to, which suits network file systems. A full .log replaces the .old.
#pragma once

#include <string>
#include <string_view>

#include "engine/history/incident.h"

namespace rubus::io {

inline std::string history_folder(const std::string& jetstream_folder) {
  return jetstream_folder + "/history";
}

struct StoredHistory {
  std::string name;
  std::string records;
  std::string error;  // of the first file that exists and cannot be read

  NodeHistory decode() const;
};
StoredHistory read_history(const std::string& folder);

// These return 0 or an errno value. The first creates the folder, but never its parent.
int prepare_history(const std::string& folder, const std::string& name);
int append_history(const std::string& folder, EventClass event_class, std::string_view records);

}  // namespace rubus::io

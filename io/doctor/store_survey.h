// StoreSurvey: what the recovery of a store finds in a folder, with nothing written there.
//
// It runs the recovery of a start and then reads every message. What recovery would write (zeros
// over a flush that a crash tore) is left out and told.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rubus::io {

struct LogSurvey {
  std::uint64_t log = 0;
  std::uint64_t last_index = 0;
  std::uint64_t checkpoint = 0;  // index; 0: none
  std::uint64_t entries = 0;     // behind the checkpoint
  std::uint64_t last_sequence = 0;
  std::uint64_t dropped = 0;  // of the sequences up to the last
};

struct StoreSurvey {
  std::string folder;
  std::vector<std::pair<std::string, std::uint64_t>> files;  // with their sizes
  std::vector<std::string> strange;                          // files that are not Rubus'
  std::vector<LogSurvey> logs;
  std::uint64_t torn_bytes = 0;  // behind the end, from a flush that nobody was promised
  std::string damage;            // names file and range; empty: all is whole
};

StoreSurvey survey_store(const std::string& folder);

std::string survey_text(const std::vector<StoreSurvey>& surveys);
std::string survey_json(const std::vector<StoreSurvey>& surveys);

}  // namespace rubus::io

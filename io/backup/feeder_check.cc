#include "io/backup/feeder_check.h"

#include <algorithm>
#include <ranges>

#include "io/backup/backup_error.h"
#include "io/backup/replacement_check.h"
#include "io/backup/stream_survey.h"

namespace rubus::io {

std::map<std::string, std::string> find_failing_feeders(BackupClient& client,
                                                        const BackupDirectory& directory,
                                                        const std::vector<SavedStream>& streams,
                                                        const RestoreSettings& settings) {
  std::map<std::string, StreamLinks> links;
  for (const SavedStream& stream : streams) {
    try {
      client.retry([&](int /*attempt*/) {
        links[stream.name] = survey_stream(client, stream.name).value_or(StreamSurvey()).links;
      });
    } catch (const BackupError&) {
      continue;  // reported when it is the stream's turn
    }
  }
  const auto targets_of = [&links](const std::string& name) {
    return links | std::views::filter([&links, name](const auto& each) {
             return each.first != name && moves_messages(links.at(name), each.second);
           }) |
           std::views::keys | std::ranges::to<std::vector>();
  };
  std::vector<std::string> staying;
  for (const SavedStream& stream : streams) {
    try {
      if (links.contains(stream.name) && !targets_of(stream.name).empty()) {
        check_replacement(client, directory.path_of(stream), stream, settings);
      }
    } catch (const BackupError&) {
      staying.push_back(stream.name);
    }
  }
  std::map<std::string, std::string> feeders;
  for (std::size_t at = 0; at < staying.size(); ++at) {
    for (const std::string& target : targets_of(staying[at])) {
      if (!std::ranges::contains(staying, target)) {
        feeders[target] = staying[at];
        staying.push_back(target);
      }
    }
  }
  return feeders;
}

}  // namespace rubus::io

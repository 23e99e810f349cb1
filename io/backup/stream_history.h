// StreamHistory: relates the streams on a server to the lineages in a backup directory (ADR 106).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "io/backup/backup_directory.h"
#include "io/backup/lineage.h"
#include "io/backup/stream_survey.h"

namespace rubus::io {

// By name. Nothing: the stream exists, but could not be examined.
using AccountSurvey = std::map<std::string, std::optional<StreamSurvey>>;

inline bool is_unchanged(const SavedStream& saved, const StreamSurvey& survey) {
  return !survey.fingerprint.empty() && survey.fingerprint == saved.fingerprint;
}

// The directory's generations must not change while it is in use.
class StreamHistory {
 public:
  StreamHistory(BackupClient& client, const BackupDirectory& directory);

  // Whether the last backup has streams besides `ignored`, and each is gone or new.
  bool has_lost_all(const AccountSurvey& account, const std::set<std::string>& ignored);
  // The newest archive of the lineage that this stream continues; null if it starts a new one.
  const SavedStream* predecessor_of(const StreamSurvey& survey);
  // Gives `generation` an entry for each lineage that its streams do not continue.
  void add_vanished(Generation& generation, const AccountSurvey& account,
                    const RetentionPolicy& policy, const std::set<std::string>& forgotten);

 private:
  // Whether the stream has lived through the state in this archive, or was restored from it.
  bool continues(const StreamSurvey& survey, const Lineage& lineage,
                 const Lineage::Archive& archive);
  // Nothing if the stream does not have that message.
  std::optional<WallTime> message_time(const std::string& stream, std::uint64_t sequence);
  VanishedStream vanished_entry(const Lineage& lineage, const StreamSurvey* successor,
                                WallTime now) const;

  BackupClient& client_;
  const BackupDirectory& directory_;
  const std::vector<Lineage> lineages_;
};

}  // namespace rubus::io

#include "io/backup/stream_history.h"

#include <algorithm>
#include <span>

#include "engine/stream/api_error.h"
#include "io/backup/archive_check.h"
#include "io/backup/backup_error.h"
#include "io/backup/transfer_progress.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"

namespace rubus::io {

namespace {

// 0 if the text is no time.
WallTime parsed_time(std::string_view text) {
  WallTime time;
  return go_parse_time(text, time).empty() ? time : WallTime();
}

std::span<const Lineage> lineages_named(const std::vector<Lineage>& all, const std::string& name) {
  const auto key = [](const Lineage& each) -> const std::string& { return each.newest().name; };
  return {std::ranges::lower_bound(all, name, {}, key),
          std::ranges::upper_bound(all, name, {}, key)};
}

bool lacks_identity(const SavedStream& stream) {
  return stream.lineage.empty() && stream.created.empty();
}

// Release 0.2.0 recorded the sequences only in backup.json.
SavedStream with_sequences(SavedStream stream, const BackupDirectory& directory) {
  if (stream.last_message_sequence == 0 && stream.lineage.empty()) {
    try {
      const boost::json::object saved = read_saved_metadata(directory.path_of(stream));
      const boost::json::object& state = object_of(saved, "state");
      stream.last_sequence = stream.last_message_sequence = number_of(state, "last_seq");
      stream.last_message_time = parsed_time(string_of(state, "last_ts"));
    } catch (const BackupError& error) {
      remark("backup", visible_text(error.what()));
    }
  }
  return stream;
}

}  // namespace

StreamHistory::StreamHistory(BackupClient& client, const BackupDirectory& directory)
    : client_(client), directory_(directory), lineages_(lineages_of(directory.generations())) {}

bool StreamHistory::has_lost_all(const AccountSurvey& account,
                                 const std::set<std::string>& ignored) {
  const std::vector<Generation>& generations = directory_.generations();
  if (generations.empty()) {
    return false;
  }
  const Generation* const complete = directory_.newest_complete();
  const Generation& last = complete == nullptr ? generations.front() : *complete;
  const auto is_ignored = [&ignored](const SavedStream& each) {
    return ignored.contains(each.name);
  };
  if (std::ranges::all_of(last.streams, is_ignored)) {
    return false;
  }
  for (const auto& [name, survey] : account) {
    if (!survey.has_value()) {
      if (last.find(name) != nullptr) {
        return false;  // the generation will be incomplete
      }
      continue;
    }
    // Older archives count too, because the operator may have restored one.
    for (const Lineage& lineage : lineages_named(lineages_, name)) {
      for (const Lineage::Archive& archive : lineage.archives) {
        const std::uint64_t saved_in = lineage.vanished.has_value()
                                           ? lineage.vanished->generation_number
                                           : generations[archive.generations.back()].number;
        if (saved_in <= last.number && continues(*survey, lineage, archive)) {
          return false;
        }
      }
    }
  }
  return true;
}

const SavedStream* StreamHistory::predecessor_of(const StreamSurvey& survey) {
  for (const Lineage& lineage : lineages_named(lineages_, survey.links.name)) {
    if (!lineage.is_released && continues(survey, lineage, lineage.archives.front())) {
      return &lineage.newest();
    }
  }
  return nullptr;
}

bool StreamHistory::continues(const StreamSurvey& survey, const Lineage& lineage,
                              const Lineage::Archive& archive) {
  if (is_unchanged(archive.stream, survey)) {
    return true;
  }
  const SavedStream saved = with_sequences(archive.stream, directory_);
  if (survey.last_sequence < saved.last_sequence) {
    return false;
  }
  const std::optional<WallTime> time = message_time(saved.name, saved.last_message_sequence);
  if (time.has_value() && *time != saved.last_message_time) {
    return false;
  }
  const WallTime created = parsed_time(survey.created);
  if ((!saved.created.empty() && parsed_time(saved.created) == created) ||
      directory_.was_restored(saved, survey.created)) {
    return true;
  }
  // A mirror that was created again has the same last message, but can lack earlier ones.
  if (time.has_value() && !survey.links.is_mirror) {
    return true;
  }
  return lacks_identity(saved) && lineage.is_current() &&
         created < directory_.generations()[archive.generations.back()].started;
}

std::optional<WallTime> StreamHistory::message_time(const std::string& stream,
                                                    std::uint64_t sequence) {
  if (sequence == 0) {
    return std::nullopt;
  }
  try {
    StreamAnswer answer;
    client_.retry([&](int /*attempt*/) {
      answer =
          client_.request("STREAM.MSG.GET." + stream, "{\"seq\":" + number_text(sequence) + "}",
                          api_errors::no_message_found.error_code);
    });
    if (answer.error == 0) {
      return parsed_time(string_of(object_of(answer.value, "message"), "time"));
    }
  } catch (const BackupError& error) {
    remark("backup", visible_text(stream + ": cannot compare its messages with its last archive: " +
                                  error.what()));
  }
  return std::nullopt;
}

void StreamHistory::add_vanished(Generation& generation, const AccountSurvey& account,
                                 const RetentionPolicy& policy,
                                 const std::set<std::string>& forgotten) {
  for (const Lineage& lineage : lineages_) {
    const SavedStream& last = lineage.newest();
    const SavedStream* const saved = generation.find(last.name);
    const bool has_failed = std::ranges::count(generation.failed, last.name) > 0;
    if (saved != nullptr ? saved->lineage == last.lineage : has_failed && lineage.is_current()) {
      continue;
    }
    const StreamSurvey* const successor = saved == nullptr ? nullptr : &*account.at(last.name);
    // A stream has two current lineages after runs that could not see each other's generations.
    if (lineage.is_released ||
        (lineage.is_current() && successor != nullptr && saved->lineage != generation.name() &&
         continues(*successor, lineage, lineage.archives.front()))) {
      generation.released.push_back({last.name, last.lineage});
      continue;
    }
    VanishedStream vanished = vanished_entry(lineage, successor, generation.started);
    if (generation.is_complete()) {
      advance_age(vanished, generation.started);
    }
    if (forgotten.contains(last.name) ||
        (generation.is_complete() && days_left(vanished, policy) == 0)) {
      print(visible_text(last.name) + ": vanished; its last archive is no longer protected\n");
      generation.released.push_back({last.name, last.lineage});
    } else {
      generation.vanished.push_back(std::move(vanished));
    }
  }
}

VanishedStream StreamHistory::vanished_entry(const Lineage& lineage, const StreamSurvey* successor,
                                             WallTime now) const {
  if (lineage.vanished.has_value()) {
    return *lineage.vanished;
  }
  const Generation& last = directory_.generations()[lineage.archives.front().generations.front()];
  VanishedStream vanished{lineage.newest(), last.number, last.started, 0, now};
  if (successor != nullptr && successor->created == vanished.stream.created) {
    vanished.stream.created.clear();  // the stream was rolled back, so this no longer identifies it
  }
  return vanished;
}

}  // namespace rubus::io

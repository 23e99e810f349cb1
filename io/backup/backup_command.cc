#include "io/backup/backup_command.h"

#include <algorithm>
#include <map>
#include <set>

#include "engine/stream/backup_report.h"
#include "io/backup/archive_check.h"
#include "io/backup/backup_directory.h"
#include "io/backup/backup_error.h"
#include "io/backup/backup_report.h"
#include "io/backup/stream_save.h"
#include "io/backup/stream_survey.h"
#include "io/backup/transfer_progress.h"
#include "io/client/client_command.h"

namespace rubus::io {

namespace {

struct BackupOptions {
  RetentionPolicy retention;
  std::set<std::string> skipped;
  bool allows_empty = false;
  bool reports = false;
  bool only_reports = false;
  Duration wait = seconds(60);
};

ClientCommand backup_command(BackupOptions& options) {
  constexpr std::uint64_t kept_max = 10'000;
  RetentionPolicy& keep = options.retention;
  const FlagTaker skip = [&options](const std::string& name) -> std::optional<std::string> {
    options.skipped.insert(name);
    return std::nullopt;
  };
  return {"backup",
          "DIR",
          "Saves every stream of the account, with its consumers, as a new generation in DIR.\n"
          "Unchanged streams are not copied again. Older generations are deleted afterwards.\n",
          {{"", "--keep-last", "N", "Keep the last N generations (default 3)",
            number_into(keep.last, 1, kept_max)},
           {"", "--keep-daily", "N", "Also keep the last one of N days (default 7)",
            number_into(keep.daily, 0, kept_max)},
           {"", "--keep-weekly", "N", "Also keep the last one of N weeks (default 4)",
            number_into(keep.weekly, 0, kept_max)},
           {"", "--skip", "STREAM", "Leave this stream out; repeatable", skip},
           {"", "--allow-empty", "", "Continue if the account has lost all of its streams",
            truth_into(options.allows_empty)},
           {"", "--report", "", "Record a complete backup for rubus_backup_age_seconds",
            truth_into(options.reports)},
           {"", "--report-only", "", "Only record the newest complete generation in DIR",
            truth_into(options.only_reports)},
           backup_wait_flag(options.wait)},
          1,
          1};
}

// Writes one generation.
class BackupRun {
 public:
  BackupRun(BackupClient& client, BackupDirectory& directory, const BackupOptions& options)
      : client_(client), directory_(directory), options_(options) {
    generation_.number = directory.next_number();
    generation_.started = now_wall();
    generation_.account = client.account_name();
    for (const Generation& older : directory.generations()) {
      if (!older.account.empty() && !generation_.account.empty() &&
          older.account != generation_.account) {
        throw BackupError("the directory has backups of the account " + older.account + ", not " +
                          generation_.account + "; give each account its own");
      }
      for (const SavedStream& stream : older.streams) {
        previous_.try_emplace(stream.name, stream);
      }
    }
  }

  const Generation& run() {
    const std::vector<ListedStream> streams = select_streams();
    directory_.remove_unused_folders();
    bool is_reachable = true;
    for (const ListedStream& stream : streams) {
      if (!is_reachable) {
        generation_.failed.push_back(stream.name);
      } else if (!add(stream)) {
        generation_.failed.push_back(stream.name);
        is_reachable = client_.is_reachable();
      }
    }
    directory_.commit(generation_);
    for (const std::string& name : directory_.apply(options_.retention)) {
      print("Deleted generation " + name + "\n");
    }
    return generation_;
  }

 private:
  std::vector<ListedStream> select_streams() {
    std::vector<ListedStream> streams = list_account_streams(client_);
    for (const std::string& name : options_.skipped) {
      if (std::ranges::find(streams, name, &ListedStream::name) == streams.end()) {
        remark("backup", "--skip: there is no stream " + visible_text(name));
      }
    }
    std::erase_if(streams, [this](const ListedStream& each) {
      return each.name == backup_report_stream || options_.skipped.contains(each.name);
    });
    const Generation* const last = directory_.newest_complete();
    if (streams.empty() && last != nullptr && !last->streams.empty() && !options_.allows_empty) {
      throw BackupError(
          "the account has no streams, but its last backup has; restore it, or use --allow-empty");
    }
    return streams;
  }

  // False if the stream could not be saved.
  bool add(const ListedStream& listed) {
    SavedStream stream;
    stream.name = listed.name;
    try {
      client_.retry([&](int attempt) { try_to_add(stream, attempt); });
      return true;
    } catch (const std::runtime_error& error) {
      remark("backup", visible_text(stream.name + ": " + error.what()));
      if (!stream.folder.empty()) {
        std::filesystem::remove_all(directory_.path_of(stream));  // the next one may need the space
      }
      return false;
    }
  }

  void try_to_add(SavedStream& stream, int attempt) {
    // Taken before the copy, so a change during the copy causes another one next time.
    const std::optional<StreamSurvey> survey = survey_stream(client_, stream.name);
    if (!survey.has_value()) {
      print(visible_text(stream.name) + ": deleted during the backup\n");
      return;
    }
    if (const SavedStream* const same = find_reusable(stream.name, survey->fingerprint)) {
      generation_.streams.push_back(*same);
      print(saved_stream_line(*same, "unchanged"));
      return;
    }
    if (stream.folder.empty()) {
      directory_.create_folder(generation_, stream);
    }
    stream.fingerprint = survey->fingerprint;
    save_stream(client_, directory_.path_of(stream), stream, attempt);
    generation_.streams.push_back(stream);
    print(saved_stream_line(stream, "saved"));
  }

  const SavedStream* find_reusable(const std::string& name, const std::string& fingerprint) {
    const auto found = previous_.find(name);
    if (found == previous_.end() || fingerprint.empty() ||
        found->second.fingerprint != fingerprint) {
      return nullptr;
    }
    try {
      verify_saved_stream(directory_.path_of(found->second), found->second, false);
      return &found->second;
    } catch (const BackupError& error) {
      remark("backup", visible_text(name + ": copying it again: " + error.what()));
      previous_.erase(found);
      return nullptr;
    }
  }

  BackupClient& client_;
  BackupDirectory& directory_;
  const BackupOptions& options_;
  Generation generation_;
  std::map<std::string, SavedStream> previous_;  // the newest copy of each stream
};

int back_up_account(const std::string& path, const ServerLogin& login,
                    const BackupOptions& options) {
  using Access = BackupDirectory::Access;
  BackupClient client("backup", login, options.wait);
  BackupDirectory directory(path, options.only_reports ? Access::list : Access::write);
  for (const std::string& manifest : directory.damaged_manifests()) {
    remark("backup", visible_text(manifest) + " is damaged; older archives stay until it is gone");
  }
  if (!options.only_reports) {
    BackupRun run(client, directory, options);
    const Generation& generation = run.run();
    if (!generation.is_complete()) {
      throw BackupError("generation " + generation.name() + " is incomplete: " +
                        number_text(generation.failed.size()) + " streams were not saved");
    }
    print("Generation " + generation.name() +
          " is complete: " + number_text(generation.streams.size()) + " streams\n");
  }
  if (options.reports || options.only_reports) {
    const Generation* const newest = directory.newest_complete();
    if (newest == nullptr) {
      return complain("backup", visible_text(path) + " has no complete generation", exit_nothing);
    }
    try {
      report_backup(client, newest->started);
    } catch (const BackupError& error) {
      throw BackupError(std::string("the backup is complete, but its report failed: ") +
                        error.what());
    }
  }
  return exit_done;
}

}  // namespace

int run_backup(const std::vector<std::string>& arguments) {
  BackupOptions options;
  ServerLogin login;
  const ClientCommand command = backup_command(options);
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code.has_value()) {
    return *start.exit_code;
  }
  if (start.words.front().empty()) {
    return refuse_arguments(command, "DIR is empty");
  }
  try {
    return back_up_account(start.words.front(), login, options);
  } catch (const std::runtime_error& error) {
    return complain("backup", visible_text(error.what()), exit_failed);
  }
}

}  // namespace rubus::io

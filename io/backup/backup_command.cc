#include "io/backup/backup_command.h"

#include <algorithm>
#include <set>

#include "io/backup/backup_error.h"
#include "io/backup/backup_report.h"
#include "io/backup/backup_run.h"
#include "io/backup/job_step.h"
#include "io/backup/transfer_progress.h"
#include "io/client/client_command.h"

namespace rubus::io {

namespace {

struct BackupOptions {
  BackupSettings settings;
  bool reports = false;
  bool only_reports = false;
  Duration wait = seconds(60);
};

ClientCommand backup_command(BackupOptions& options) {
  constexpr std::uint64_t kept_max = 10'000;
  RetentionPolicy& keep = options.settings.retention;
  const auto name_into = [](std::set<std::string>& names) -> FlagTaker {
    return [&names](const std::string& name) -> std::optional<std::string> {
      names.insert(name);
      return std::nullopt;
    };
  };
  return {
      "backup",
      "DIR",
      "Saves every stream of the account, with its consumers, as a new generation in DIR.\n"
      "Unchanged streams are not copied again. Older generations are deleted afterwards.\n",
      {{"", "--keep-last", "N", "Keep the last N generations (default 3)",
        number_into(keep.last, 1, kept_max)},
       {"", "--keep-daily", "N", "Also keep the last one of N days (default 7)",
        number_into(keep.daily, 0, kept_max)},
       {"", "--keep-weekly", "N", "Also keep the last one of N weeks (default 4)",
        number_into(keep.weekly, 0, kept_max)},
       {"", "--skip", "STREAM", "Leave this stream out; repeatable",
        name_into(options.settings.skipped)},
       {"", "--forget", "STREAM", "Release the last archive of this vanished stream; repeatable",
        name_into(options.settings.forgotten)},
       {"", "--allow-empty", "", "Continue if all earlier streams are gone or new",
        truth_into(options.settings.allows_empty)},
       {"", "--report", "", "Record a complete backup for rubus_backup_age_seconds",
        truth_into(options.reports)},
       {"", "--report-only", "", "Only record the newest complete generation in DIR",
        truth_into(options.only_reports)},
       backup_wait_flag(options.wait)},
      1,
      1};
}

int back_up_account(const std::string& path, const ServerLogin& login,
                    const BackupOptions& options) {
  using Access = BackupDirectory::Access;
  BackupClient client("backup", login, options.wait);
  BackupDirectory directory(path, options.only_reports ? Access::list : Access::write);
  for (const std::string& manifest : directory.damaged_manifests()) {
    remark("backup", visible_text(manifest) + " is damaged; older archives stay until it is gone");
  }
  if (!options.only_reports) {
    const Generation generation = write_generation(client, directory, options.settings);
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
    const auto vanished = std::ranges::count_if(newest->vanished, [&](const VanishedStream& each) {
      return !options.settings.skipped.contains(each.stream.name);
    });
    try {
      report_backup(client, newest->started, static_cast<std::uint64_t>(vanished));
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
  const std::string& path = start.words.front();
  return run_job_step("backup", path, [&] { return back_up_account(path, login, options); });
}

}  // namespace rubus::io

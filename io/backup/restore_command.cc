#include "io/backup/restore_command.h"

#include <unistd.h>

#include <algorithm>
#include <set>

#include "io/backup/archive_check.h"
#include "io/backup/backup_directory.h"
#include "io/backup/backup_error.h"
#include "io/backup/stream_restore.h"
#include "io/backup/stream_survey.h"
#include "io/backup/transfer_progress.h"
#include "io/client/client_command.h"

namespace rubus::io {

namespace {

struct RestoreOptions {
  bool lists = false;
  bool only_verifies = false;
  std::string generation;
  std::set<std::string> streams;
  bool only_missing = false;
  bool overwrites = false;
  RestoreSettings settings;
  Duration wait = seconds(60);
};

ClientCommand restore_command(RestoreOptions& options) {
  const FlagTaker select = [&options](const std::string& name) -> std::optional<std::string> {
    options.streams.insert(name);
    return std::nullopt;
  };
  return {"restore",
          "DIR",
          "Restores the newest complete generation that `rubus backup` wrote to DIR.\n"
          "If one of its streams exists, nothing is restored without --missing or --overwrite.\n",
          {{"", "--list", "", "List the generations, or with --generation its streams",
            truth_into(options.lists)},
           {"", "--verify", "", "Only check the generation's files; needs no server",
            truth_into(options.only_verifies)},
           {"", "--generation", "NAME", "Use this generation; its number is enough",
            text_into(options.generation)},
           {"", "--stream", "STREAM", "Restore only this stream; repeatable", select},
           {"", "--missing", "", "Leave existing streams as they are",
            truth_into(options.only_missing)},
           {"", "--overwrite", "", "Replace existing streams", truth_into(options.overwrites)},
           {"", "--replicas", "N", "Give every stream this many replicas",
            number_into(options.settings.replicas, 1, 5)},
           {"", "--no-placement", "", "Drop the streams' placement",
            truth_into(options.settings.drops_placement)},
           backup_wait_flag(options.wait)},
          1,
          1};
}

int list_generations(const BackupDirectory& directory) {
  std::string text;
  for (const Generation& generation : directory.generations()) {
    std::uint64_t bytes = 0;
    for (const SavedStream& stream : generation.streams) {
      bytes += stream.archive_bytes;
    }
    text += generation.name() + "  " + (generation.is_complete() ? "complete" : "incomplete") +
            ", " + number_text(generation.streams.size()) + " streams, " +
            archive_size_text(bytes) + "\n";
  }
  return print(text);
}

int list_saved_streams(const BackupDirectory& directory, const Generation& generation) {
  std::string text;
  for (const SavedStream& stream : generation.streams) {
    text += saved_stream_line(stream, visible_text(directory.path_of(stream).string()));
  }
  for (const std::string& name : generation.failed) {
    text += visible_text(name) + ": not saved\n";
  }
  return print(text);
}

const Generation* choose_generation(const BackupDirectory& directory, const std::string& wanted) {
  if (wanted.empty()) {
    const Generation* const newest = directory.newest_complete();
    if (newest != nullptr && directory.last_damaged_number() > newest->number) {
      throw BackupError("a newer manifest is damaged; choose a generation with --generation");
    }
    return newest;
  }
  const auto found = std::ranges::find_if(directory.generations(), [&](const Generation& each) {
    return each.name() == wanted || parse_unsigned(wanted) == each.number;
  });
  return found == directory.generations().end() ? nullptr : &*found;
}

// Restores or verifies streams of one generation.
class RestoreRun {
 public:
  RestoreRun(const BackupDirectory& directory, const Generation& generation,
             const RestoreOptions& options)
      : directory_(directory), options_(options) {
    for (const SavedStream& stream : generation.streams) {
      if (options.streams.empty() || options.streams.contains(stream.name)) {
        selected_.push_back(&stream);
      }
    }
  }

  int verify() {
    return for_each_stream([this](const SavedStream& stream) {
      verify_saved_stream(directory_.path_of(stream), stream, true);
      return "verified";
    });
  }

  int restore(BackupClient& client) {
    std::set<std::string> existing;
    for (const ListedStream& stream : list_account_streams(client)) {
      existing.insert(stream.name);
    }
    refuse_conflicts(existing);
    bool is_reachable = true;
    return for_each_stream([&](const SavedStream& stream) {
      const bool exists = existing.contains(stream.name);
      if (exists && options_.only_missing) {
        return "exists, not restored";
      }
      if (!is_reachable) {
        throw BackupError("no server is reachable");
      }
      try {
        restore_one(client, stream, exists);
      } catch (const BackupError&) {
        is_reachable = client.is_reachable();
        throw;
      }
      return exists ? "replaced" : "restored";
    });
  }

 private:
  void refuse_conflicts(const std::set<std::string>& existing) const {
    std::string names;
    for (const SavedStream* const stream : selected_) {
      names += existing.contains(stream->name) ? " " + stream->name : "";
    }
    if (!names.empty() && !options_.only_missing && !options_.overwrites) {
      throw BackupError("nothing was restored; use --missing or --overwrite, because these exist:" +
                        names);
    }
  }

  void restore_one(BackupClient& client, const SavedStream& stream, bool exists) const {
    const std::filesystem::path folder = directory_.path_of(stream);
    verify_saved_stream(folder, stream, exists);
    if (!exists) {
      restore_stream(client, folder, stream, options_.settings);
      return;
    }
    const bool is_writable = ::access(directory_.root().c_str(), W_OK) == 0;
    replace_stream(client, folder, stream, options_.settings,
                   is_writable ? directory_.root() : std::filesystem::temp_directory_path());
  }

  // `action` returns the outcome to print. A stream that fails does not stop the others.
  int for_each_stream(const std::function<const char*(const SavedStream&)>& action) const {
    std::uint64_t failures = 0;
    for (const SavedStream* const stream : selected_) {
      try {
        print(saved_stream_line(*stream, action(*stream)));
      } catch (const std::runtime_error& error) {
        remark("restore", visible_text(stream->name + ": " + error.what()));
        ++failures;
      }
    }
    if (failures > 0) {
      throw BackupError(number_text(failures) + " of " + number_text(selected_.size()) +
                        " streams failed");
    }
    return exit_done;
  }

  const BackupDirectory& directory_;
  const RestoreOptions& options_;
  std::vector<const SavedStream*> selected_;
};

int restore_account(const std::string& path, const ServerLogin& login,
                    const RestoreOptions& options) {
  using Access = BackupDirectory::Access;
  const BackupDirectory directory(path, options.lists ? Access::list : Access::read);
  for (const std::string& manifest : directory.damaged_manifests()) {
    remark("restore", visible_text(manifest) + " is damaged");
  }
  if (options.lists && options.generation.empty() && !directory.generations().empty()) {
    return list_generations(directory);
  }
  const Generation* const generation = choose_generation(directory, options.generation);
  if (generation == nullptr) {
    const std::string wanted =
        options.generation.empty() ? "complete generation" : "generation " + options.generation;
    return complain("restore", visible_text(path + " has no " + wanted), exit_nothing);
  }
  if (options.lists) {
    return list_saved_streams(directory, *generation);
  }
  for (const std::string& name : options.streams) {
    if (generation->find(name) == nullptr) {
      return complain("restore", generation->name() + " has no stream " + visible_text(name),
                      exit_nothing);
    }
  }
  print("Generation " + generation->name() + "\n");
  for (const std::string& name : generation->failed) {
    remark("restore", visible_text(name) + " is missing from this generation");
  }
  RestoreRun run(directory, *generation, options);
  if (options.only_verifies) {
    return run.verify();
  }
  BackupClient client("restore", login, options.wait);
  return run.restore(client);
}

}  // namespace

int run_restore(const std::vector<std::string>& arguments) {
  RestoreOptions options;
  ServerLogin login;
  const ClientCommand command = restore_command(options);
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code.has_value()) {
    return *start.exit_code;
  }
  const bool modes[] = {options.lists, options.only_verifies, options.only_missing,
                        options.overwrites};
  if (std::ranges::count(modes, true) > 1) {
    return refuse_arguments(command, "give only one of --list, --verify, --missing, --overwrite");
  }
  try {
    return restore_account(start.words.front(), login, options);
  } catch (const std::runtime_error& error) {
    return complain("restore", visible_text(error.what()), exit_failed);
  }
}

}  // namespace rubus::io

#include "io/backup/restore_command.h"

#include <algorithm>
#include <functional>
#include <set>

#include "io/backup/backup_error.h"
#include "io/backup/job_step.h"
#include "io/backup/lineage.h"
#include "io/backup/restore_run.h"
#include "io/backup/transfer_progress.h"
#include "io/client/client_command.h"

namespace rubus::io {

namespace {

struct RestoreOptions {
  bool lists = false;
  bool only_verifies = false;
  std::string generation;
  RestoreChoice choice;
  Duration wait = seconds(60);
};

ClientCommand restore_command(RestoreOptions& options) {
  const FlagTaker select = [&options](const std::string& name) -> std::optional<std::string> {
    options.choice.streams.insert(name);
    return std::nullopt;
  };
  return {
      "restore",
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
        truth_into(options.choice.only_missing)},
       {"", "--overwrite", "", "Replace existing streams", truth_into(options.choice.overwrites)},
       {"", "--replicas", "N", "Give every stream this many replicas",
        number_into(options.choice.settings.replicas, 1, 5)},
       {"", "--no-placement", "", "Drop the streams' placement",
        truth_into(options.choice.settings.drops_placement)},
       backup_wait_flag(options.wait)},
      1,
      1};
}

struct OfferedGeneration {
  Generation generation;
  bool is_remnant = false;  // it was deleted, except for its vanished streams
};

// From the newest.
std::vector<OfferedGeneration> offered_generations(const BackupDirectory& directory) {
  std::vector<OfferedGeneration> offered;
  for (const Generation& generation : directory.generations()) {
    offered.push_back({generation, false});
  }
  for (const Generation& remnant : remnants_of(directory.generations())) {
    offered.push_back({remnant, true});
  }
  std::ranges::stable_sort(offered, std::greater(),
                           [](const OfferedGeneration& each) { return each.generation.number; });
  return offered;
}

int list_generations(const std::vector<OfferedGeneration>& offered) {
  std::string text;
  for (const auto& [generation, is_remnant] : offered) {
    std::uint64_t bytes = 0;
    for (const SavedStream& stream : generation.streams) {
      bytes += stream.archive_bytes;
    }
    const char* const state = is_remnant                 ? "vanished streams only"
                              : generation.is_complete() ? "complete"
                                                         : "incomplete";
    text += generation.name() + "  " + state + ", " + number_text(generation.streams.size()) +
            " streams, " + archive_size_text(bytes) + "\n";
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

const Generation* choose_generation(const BackupDirectory& directory,
                                    const std::vector<OfferedGeneration>& offered,
                                    const std::string& wanted) {
  if (wanted.empty()) {
    const Generation* const newest = directory.newest_complete();
    if (newest != nullptr && directory.last_damaged_number() > newest->number) {
      throw BackupError("a newer manifest is damaged; choose a generation with --generation");
    }
    return newest;
  }
  const auto found = std::ranges::find_if(offered, [&](const OfferedGeneration& each) {
    return each.generation.name() == wanted || parse_unsigned(wanted) == each.generation.number;
  });
  return found == offered.end() ? nullptr : &found->generation;
}

// Names the newest archive of every stream, unless `chosen` has that one.
void describe_other_archives(const std::vector<OfferedGeneration>& offered,
                             const Generation& chosen, const RestoreChoice& choice) {
  std::set<std::pair<std::string, std::string>> seen;  // names and lineages
  for (const OfferedGeneration& other : offered) {
    for (const SavedStream& stream : other.generation.streams) {
      const SavedStream* const own = chosen.find(stream.name);
      if (!seen.emplace(stream.name, stream.lineage).second || !choice.includes(stream.name) ||
          (own != nullptr && own->checksum == stream.checksum)) {
        continue;
      }
      const char* const what = own == nullptr ? "this stream, which the chosen one lacks"
                               : own->lineage == stream.lineage ? "newer data"
                                                                : "another stream of this name";
      remark("restore", visible_text(stream.name) + ": generation " + other.generation.name() +
                            " has " + what + " (" + number_text(stream.messages) + " messages)");
    }
  }
}

int restore_account(const std::string& path, const ServerLogin& login,
                    const RestoreOptions& options) {
  using Access = BackupDirectory::Access;
  const BackupDirectory directory(path, options.lists ? Access::list : Access::read);
  for (const std::string& manifest : directory.damaged_manifests()) {
    remark("restore", visible_text(manifest) + " is damaged");
  }
  if (const std::string lost = options.lists ? "" : directory.lost_generation(); !lost.empty()) {
    remark("restore", "generation " + visible_text(lost) +
                          " has no manifest, but streams/ has its archives, which may be newer");
  }
  const std::vector<OfferedGeneration> offered = offered_generations(directory);
  if (options.lists && options.generation.empty() && !offered.empty()) {
    return list_generations(offered);
  }
  const Generation* const generation = choose_generation(directory, offered, options.generation);
  if (!options.lists) {
    describe_other_archives(offered, generation == nullptr ? Generation() : *generation,
                            options.choice);
  }
  if (generation == nullptr) {
    const std::string wanted =
        options.generation.empty() ? "complete generation" : "generation " + options.generation;
    return complain("restore", visible_text(path + " has no " + wanted), exit_nothing);
  }
  if (options.lists) {
    return list_saved_streams(directory, *generation);
  }
  for (const std::string& name : options.choice.streams) {
    if (generation->find(name) == nullptr) {
      return complain("restore", generation->name() + " has no stream " + visible_text(name),
                      exit_nothing);
    }
  }
  print("Generation " + generation->name() + "\n");
  for (const std::string& name : generation->failed) {
    remark("restore", visible_text(name) + " is missing from this generation");
  }
  if (options.only_verifies) {
    verify_generation(directory, *generation, options.choice);
  } else {
    BackupClient client("restore", login, options.wait);
    restore_generation(client, directory, *generation, options.choice);
  }
  return exit_done;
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
  const bool modes[] = {options.lists, options.only_verifies, options.choice.only_missing,
                        options.choice.overwrites};
  if (std::ranges::count(modes, true) > 1) {
    return refuse_arguments(command, "give only one of --list, --verify, --missing, --overwrite");
  }
  const std::string& path = start.words.front();
  return run_job_step("restore", path, [&] { return restore_account(path, login, options); });
}

}  // namespace rubus::io

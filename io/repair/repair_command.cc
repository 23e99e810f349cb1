#include "io/repair/repair_command.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <random>
#include <system_error>
#include <utility>

#include "engine/accounts/account.h"
#include "engine/base/text_number.h"
#include "engine/text/go_text.h"
#include "io/disk/data_directory.h"
#include "io/disk/shard_folder.h"
#include "io/disk/stored_logs.h"
#include "io/repair/store_files.h"
#include "io/repair/store_repair.h"
#include "storage/journal/trouble.h"

namespace rubus::io {

namespace {

namespace fs = std::filesystem;

constexpr const char* repair_help =
    "Usage: rubus repair DIR [--dry-run] [--to NEW_DIR] [--account [RECOVERED_N=]NAME]...\n\n"
    "Rebuilds the damaged store of a stopped standalone server and lists what is lost. DIR is its\n"
    "'store_dir'. Messages keep their sequences and consumers keep their positions. The original\n"
    "files move to jetstream/damaged.N, so the volume needs space for a copy of the messages.\n\n"
    "  --dry-run       List what is lost and change nothing\n"
    "  --to NEW_DIR    Write the repaired store to this new 'store_dir' and leave DIR unchanged\n"
    "  --account RECOVERED_N=NAME\n"
    "                  The account that gets this stream, whose own account is unreadable\n"
    "  --account NAME  The account that gets all other such streams\n\n"
    "Exit code: 0 repaired or intact, 1 not repaired, 2 wrong arguments, 10 in use, 11 no store.\n";

struct RepairRequest {
  std::string directory;
  std::string destination;
  AccountChoices accounts;
  bool is_dry_run = false;
};

bool is_account_name(const std::string& text) {
  constexpr std::size_t size_max = 255;
  return !text.empty() && text.size() <= size_max && !text.starts_with('-') &&
         visible_text(text) == text;
}

// False if the name is invalid, or if the same choice was made before.
bool choose_account(const std::string& text, AccountChoices& choices) {
  const std::size_t equals = text.find('=');
  if (equals == std::string::npos) {
    return is_account_name(text) && !std::exchange(choices.others, text).has_value();
  }
  const std::string account = text.substr(equals + 1);
  return is_account_name(account) &&
         choices.by_stream.emplace(text.substr(0, equals), account).second;
}

std::optional<RepairRequest> parse_repair_request(const std::vector<std::string>& arguments) {
  RepairRequest request;
  for (auto word = arguments.begin(); word != arguments.end(); ++word) {
    if (*word == "--dry-run") {
      request.is_dry_run = true;
    } else if (*word == "--to" && word + 1 != arguments.end() && !word[1].empty()) {
      request.destination = *++word;
    } else if (*word == "--account" && word + 1 != arguments.end() &&
               choose_account(word[1], request.accounts)) {
      ++word;
    } else if (word->starts_with('-') || !request.directory.empty()) {
      return std::nullopt;
    } else {
      request.directory = *word;
    }
  }
  return request.directory.empty() ? std::nullopt : std::optional(request);
}

int repair_failed(const std::string& why, int code = 1) {
  std::fprintf(stderr, "rubus repair: %s\n", why.c_str());
  return code;
}

// What a server would report when it starts; empty: nothing.
std::string recovery_complaint(const fs::path& folder) {
  StoreSettings settings;
  settings.append_only = true;  // this mode also notices a gap after the last listed segment
  StoredLogs logs(folder.string(), settings);
  std::string complaint;
  logs.open([&complaint](const StoreEvent& event) {
    if (const auto* const failed = std::get_if<StoreFailed>(&event)) {
      complaint = failed->text.substr(0, failed->text.find(restore_advice));
    }
  });
  complaint = complaint.empty() ? logs.damage() : complaint;
  for (const LostLog& lost : logs.take_lost()) {
    complaint = complaint.empty() ? lost.why : complaint;
  }
  return complaint;
}

std::string count_text(std::uint64_t count, const char* singular, const char* plural) {
  return number_text(count) + " " + (count == 1 ? singular : plural);
}

std::string stream_report(const StreamRepair& stream) {
  std::string text = "Stream '" + visible_text(stream.account + " > " + stream.name) + "': kept " +
                     count_text(stream.messages, "message", "messages") + " and " +
                     count_text(stream.consumers, "consumer", "consumers") + ", last sequence " +
                     number_text(stream.last_sequence) + "\n";
  for (const auto& [first, last] : stream.lost_messages.ranges()) {
    text += first == last ? "  lost: message " + number_text(first)
                          : "  lost: messages " + number_text(first) + " to " + number_text(last);
    text += "\n";
  }
  if (stream.is_config_lost) {
    text +=
        "  lost: the stream's name, account and configuration. If the server has named accounts,\n"
        "        --account " +
        stream.name + "=NAME chooses one, whose users can read the stream\n";
    if (!stream.first_subject.empty()) {
      text += "        Its first message has the subject '" + visible_text(stream.first_subject) +
              "'\n";
    }
  }
  if (stream.is_checkpoint_lost) {
    text += "  lost: part of its checkpoint; the state was rebuilt from the remaining records\n";
  }
  if (stream.lost_consumers > 0) {
    text += "  lost: " +
            count_text(stream.lost_consumers, "consumer; create it", "consumers; create them") +
            " again\n";
  }
  if (stream.lost_entries > 0) {
    text += "  lost: " + count_text(stream.lost_entries, "log entry", "log entries") +
            " in all; any acks, deletions or updates among them are undone\n";
  }
  return text;
}

std::string store_report(const StoreRepair& repair, const std::string& complaint) {
  std::string text = complaint.empty() ? "" : "Damage: " + complaint + "\n";
  for (const StreamRepair& stream : repair.streams) {
    text += stream_report(stream);
  }
  return text +
         "If the damage hit a stream's newest records, messages after its last sequence are lost "
         "too,\nand new messages reuse their sequences. A stream that is not listed is lost.\n";
}

// Empty if the choices suffice. A guess could give one account's messages to another.
std::string account_complaint(const StoreRepair& plan, const AccountChoices& choices) {
  for (const auto& choice : choices.by_stream) {
    if (std::ranges::none_of(plan.streams, [&choice](const StreamRepair& stream) {
          return stream.is_config_lost && stream.name == choice.first;
        })) {
      return "'" + visible_text(choice.first) + "' is not a stream whose account is lost";
    }
  }
  const bool has_named_accounts = std::ranges::any_of(plan.streams, [](const StreamRepair& stream) {
    return stream.account != global_account_name;
  });
  for (const StreamRepair& stream : plan.streams) {
    if (has_named_accounts && stream.is_config_lost &&
        !choices.account_of(stream.name).has_value()) {
      return "the account of " + stream.name +
             " is lost, and this store has named accounts. Choose one with --account " +
             stream.name + "=NAME";
    }
  }
  return {};
}

// Writes and verifies the new store. On an error nothing of it remains.
StoreRepair write_staging(BlockPool& blocks, JournalSalvage& journal, const fs::path& staging,
                          const AccountChoices& accounts) {
  std::error_code ignored;
  fs::remove_all(staging, ignored);
  if (::mkdir(staging.c_str(), 0750) != 0) {
    return {{}, std::generic_category().message(errno)};
  }
  std::random_device entropy;
  const std::uint64_t identity = std::uint64_t{entropy()} << 32U | entropy();
  StoreRepair repair =
      repair_store(blocks, journal, blocking_disk(blocks, staging), identity, accounts);
  repair.error = repair.error.empty() ? recovery_complaint(staging) : repair.error;
  if (!repair.error.empty()) {
    fs::remove_all(staging, ignored);
  }
  return repair;
}

int replace_store(BlockPool& blocks, JournalSalvage& journal, const fs::path& source,
                  const RepairRequest& request, const std::string& complaint) {
  DataDirectory destination;
  fs::path target = source;
  std::error_code ignored;
  if (!request.destination.empty()) {
    if (const auto trouble = destination.open(request.destination + "/jetstream", 1)) {
      return repair_failed(trouble->text, static_cast<int>(trouble->kind));
    }
    target = destination.shard_folder(0);
    if (!fs::is_empty(target, ignored)) {
      return repair_failed("the directory given with --to already holds a store");
    }
  }
  const fs::path staging = target.parent_path() / repair_staging_name;
  const StoreRepair repair = write_staging(blocks, journal, staging, request.accounts);
  if (!repair.error.empty()) {
    return repair_failed("cannot write the repaired store: " + repair.error +
                         ". The original is unchanged; --to NEW_DIR writes to another volume");
  }
  const std::string report = store_report(repair, complaint);
  fs::path originals = source.parent_path();
  int error = copy_owner(source, target == source ? staging : target.parent_path());
  if (error == 0 && target == source) {
    error = ShardFolder(source.string()).move_aside(originals);
    std::ofstream(originals / "report.txt") << report;
  }
  if (error == 0) {
    error = ::rename(staging.c_str(), target.c_str()) == 0 ? sync_directory(target.parent_path())
                                                           : errno;
  }
  if (error != 0) {
    return repair_failed("cannot move " + staging.string() +
                         " into place: " + std::generic_category().message(error));
  }
  std::printf("%sRepaired. The original files are in %s.\n", report.c_str(), originals.c_str());
  return 0;
}

}  // namespace

int run_repair(const std::vector<std::string>& arguments) {
  if (std::any_of(arguments.begin(), arguments.end(),
                  [](const std::string& word) { return word == "-h" || word == "--help"; })) {
    std::fputs(repair_help, stdout);
    return 0;
  }
  const std::optional<RepairRequest> request = parse_repair_request(arguments);
  if (!request.has_value()) {
    return repair_failed(std::string("wrong arguments\n") + repair_help, 2);
  }
  DataDirectory data;
  if (const auto trouble = data.open_to_read(request->directory)) {
    return repair_failed(trouble->text, static_cast<int>(trouble->kind));
  }
  const fs::path source = data.shard_folder(0);
  BlockPool blocks;
  JournalSalvage journal(blocks, blocking_disk(blocks, source));
  if (const std::optional<std::string> refusal = journal.scan()) {
    return repair_failed(*refusal);
  }
  std::string complaint = recovery_complaint(source);
  if (journal.unreadable_bytes() > 0) {
    complaint = number_text(journal.unreadable_bytes()) + " bytes cannot be read. " + complaint;
  }
  const StoreRepair plan = repair_store(blocks, journal, nullptr, 1, request->accounts);
  if (complaint.empty() && std::all_of(plan.streams.begin(), plan.streams.end(),
                                       [](const StreamRepair& each) { return each.is_intact(); })) {
    std::puts("The store is intact. Nothing was written.");
    return 0;
  }
  if (const std::string why = account_complaint(plan, request->accounts); !why.empty()) {
    std::fputs(store_report(plan, complaint).c_str(), stdout);
    return repair_failed(why + ". Nothing was written");
  }
  if (request->is_dry_run) {
    std::printf("%sDry run: nothing was written.\n", store_report(plan, complaint).c_str());
    return 1;
  }
  return replace_store(blocks, journal, source, *request, complaint);
}

}  // namespace rubus::io

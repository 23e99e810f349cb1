#include "io/repair/recover_command.h"

#include <chrono>
#include <cstdio>
#include <system_error>
#include <variant>

#include "io/disk/data_directory.h"
#include "io/repair/quorum_recovery.h"
#include "io/repair/store_files.h"
#include "storage/journal/trouble.h"

namespace rubus::io {

namespace {

constexpr const char* recover_help =
    "Usage: rubus recover DIR [--force] [--apply-deletions]\n\n"
    "After the permanent loss of most servers of a cluster, makes the data of one stopped server "
    "the\n"
    "cluster's, and lists what may be missing. DIR is its 'store_dir'. The cluster gets a new\n"
    "identity: every other server must rejoin with an empty store. This cannot be undone.\n\n"
    "  --force            Change the store; without it, only print the list\n"
    "  --apply-deletions  Apply deletions that may not have been committed; default: undo them\n\n"
    "Exit code: 0 recovered, 1 not recovered, 2 wrong arguments, 10 in use, 11 no store.\n";

int recover_failed(const std::string& why, int code = 1) {
  std::fprintf(stderr, "rubus recover: %s\n", why.c_str());
  return code;
}

StoredLogs::Disk reader_of(const BlockingDisk& disk) {
  return [&disk](const DiskOp& op, const Slice& /*buffer*/) { return disk(op); };
}

// Sets `io_error` to the reason of a failed operation.
bool server_would_open(const BlockingDisk& disk, std::string& io_error) {
  bool has_failed = false;
  const auto read = [&](const DiskOp& op, const Slice& /*buffer*/) {
    DiskDone done = disk(op);
    io_error = done.status == DiskStatus::failed ? done.report->trouble : io_error;
    return done;
  };
  StoredLogs(read).open([&has_failed](const StoreEvent& event) {
    has_failed = has_failed || std::holds_alternative<StoreFailed>(event);
  });
  return !has_failed;
}

// The command cannot tell whether the zeros will stay.
void warn_of_holes(const BlockingDisk& disk) {
  StoredLogs store(reader_of(disk), {.append_only = true, .waits_for_holes = true});
  store.open([](const StoreEvent& /*event*/) {});
  if (store.holes().has_new()) {
    std::printf("WARNING: %s. This command does not wait; check the volume first.\n",
                store.holes().description().c_str());
  }
}

// The store's own advice needs a majority, or a standalone server.
std::string with_cluster_advice(const std::string& error) {
  const std::size_t advice = error.find(restore_advice);
  return advice == std::string::npos
             ? error
             : error.substr(0, advice) +
                   "Try another server's store, restore a backup, or use 'rubus stream copy NAME "
                   "--from-store DIR'";
}

// Returns the error, if any.
std::string write_recovery(const BlockingDisk& disk, const std::string& folder,
                           const QuorumRecovery& recovery) {
  const std::string failure = recovery.write(disk);
  const int error = copy_owner(folder, folder);
  return error != 0 && failure.empty() ? std::generic_category().message(error) : failure;
}

}  // namespace

int run_recover(const std::vector<std::string>& arguments) {
  std::vector<std::string> words = arguments;
  if (std::erase(words, "-h") + std::erase(words, "--help") > 0) {
    std::fputs(recover_help, stdout);
    return 0;
  }
  const bool is_forced = std::erase(words, "--force") > 0;
  const auto deletions = std::erase(words, "--apply-deletions") > 0
                             ? QuorumRecovery::UnconfirmedDeletions::apply
                             : QuorumRecovery::UnconfirmedDeletions::undo;
  if (words.size() != 1 || words.front().starts_with('-')) {
    return recover_failed(std::string("wrong arguments\n") + recover_help, 2);
  }
  DataDirectory data;
  if (const auto error = data.open_to_read(words.front())) {
    return recover_failed(error->text, static_cast<int>(error->kind));
  }
  BlockPool blocks;
  const BlockingDisk files = blocking_disk(blocks, data.shard_folder(0));
  std::string io_error;
  const bool is_whole = server_would_open(files, io_error);
  if (!is_whole && !io_error.empty()) {
    return recover_failed(with_cluster_advice("the store cannot be read (" + io_error + "). " +
                                              std::string(restore_advice)));
  }
  warn_of_holes(files);
  const BlockingDisk disk = is_whole ? files : accept_lost_end(blocks, files);
  StoredLogs store(reader_of(disk));
  const std::chrono::nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
  const QuorumRecovery recovery(blocks, store, WallTime{now.count()}, deletions, !is_whole);
  if (!recovery.error().empty()) {
    return recover_failed(with_cluster_advice(recovery.error()));
  }
  if (!is_whole) {
    std::puts("This store has LOST its last flushes. Prefer an intact one.");
  }
  std::fputs(recovery.report().c_str(), stdout);
  if (!is_forced) {
    std::puts("Nothing was written. To accept these losses, add --force.");
    return 1;
  }
  if (const std::string error = write_recovery(disk, data.shard_folder(0), recovery);
      !error.empty()) {
    return recover_failed(error + "; run the command again before you start the server");
  }
  std::puts("Recovered. Start this server, then the others with empty store directories.");
  return 0;
}

}  // namespace rubus::io

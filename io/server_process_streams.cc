// ServerProcess, fourth part: where streams are kept, and how much room they have.
#include <algorithm>
#include <filesystem>
#include <system_error>

#include "engine/jetstream/context/jetstream_context.h"
#include "io/config/config_start_checks.h"
#include "io/config/language/config_text.h"
#include "io/disk/file_system.h"
#include "io/process/memory_limit.h"
#include "io/process/process_facts.h"
#include "io/process/time_zones.h"
#include "io/server_process.h"

namespace rubus::io {

namespace {

namespace fs = std::filesystem;

constexpr std::uint32_t shards_with_streams = 1;  // the first (storage/durable_shard.cc)
constexpr int temporary_places_max = 1000;

// Not nats-server's own: it may have left streams there that Rubus does not read.
// Servers that run at the same time get "rubus", "rubus-2" and so on.
fs::path temporary_place(int number) {
  std::error_code error;
  const fs::path found = fs::temp_directory_path(error);
  return (error ? fs::path("/tmp") : found) /
         (number == 1 ? "rubus" : "rubus-" + std::to_string(number));
}

// The rest is for others.
std::int64_t most_of(std::uint64_t bytes) {
  return static_cast<std::int64_t>(std::min<std::uint64_t>(bytes, INT64_MAX) / 4 * 3);
}

}  // namespace

bool ServerProcess::open_streams() {
  if (!config_.engine.jetstream.enabled) {
    return true;
  }
  log_.info("Starting JetStream");
  if (config_.store_dir.empty()) {
    log_.warning("Temporary storage directory used, data could be lost on system reboot");
  }
  const int places = config_.store_dir.empty() ? temporary_places_max : 1;
  std::optional<DataTrouble> trouble;
  for (int number = 1; number <= places; ++number) {
    const fs::path place =
        config_.store_dir.empty() ? temporary_place(number) : fs::path(config_.store_dir);
    streams_path_ = (place / "jetstream").lexically_normal().string();
    trouble = data_.open(streams_path_, shards_with_streams);
    if (!trouble || trouble->kind != DataTroubleKind::in_use) {
      break;
    }
  }
  std::uint64_t capacity = 0;
  trouble = trouble ? trouble : data_.measure_capacity(capacity);
  if (trouble) {
    log_.fatal("Can't start JetStream: " + trouble->text);
    start_failure_ = static_cast<int>(trouble->kind);
    return false;
  }
  for (const std::string& remark : data_.remarks()) {
    log_.warning(remark);
  }
  memory_room_ = most_of(memory_bytes());
  file_room_ = most_of(capacity);
  print_streams();
  choose_journal_mode();
  if (const auto error = reservation_error(config_.engine, told_jetstream())) {
    log_.fatal("Can't start JetStream: Error enabling jetstream on configured accounts: " + *error);
    return false;
  }
  return true;
}

void ServerProcess::choose_journal_mode() {
  const FileSystem system = file_system_of(streams_path_);
  const bool is_automatic = config_.journal_mode == JournalMode::automatic;
  is_append_only_ =
      is_automatic ? system.is_remote : config_.journal_mode == JournalMode::append_only;
  log_.info(std::string("JetStream journal mode: ") +
            (is_append_only_ ? "append_only" : "in_place") +
            (is_automatic ? " (automatic" : " (configured") + ", file system " + system.type + ")");
  if (system.is_seaweedfs()) {
    log_.warning(std::string(seaweedfs_warning));
  }
  if (system.is_seaweedfs() && !is_append_only_) {
    log_.warning(std::string(seaweedfs_in_place_warning));
  }
}

void ServerProcess::print_streams() {
  const JetstreamOptions options = told_jetstream();
  log_.info("---------------- JETSTREAM ----------------");
  if (options.strict) {
    log_.info("  Strict:          true");
  }
  log_.info("  Max Memory:      " + size_text(options.max_memory_bytes));
  log_.info("  Memory Budget:   " +
            size_text(static_cast<std::int64_t>(memory_budget_of(config_.engine.memory_budget))));
  log_.info("  Max Storage:     " + size_text(options.max_file_bytes));
  log_.info("  Store Directory: \"" + options.store_dir + "\"");
  if (!options.domain.empty()) {
    log_.info("  Domain:          " + options.domain);
  }
  log_.info("  API Level:       " + std::to_string(JetStreamContext::api_level));
  log_.info("-------------------------------------------");
}

JetstreamOptions ServerProcess::told_jetstream() const {
  JetstreamOptions options = config_.engine.jetstream;
  options.store_dir = streams_path_;
  options.append_only = is_append_only_;
  options.time_zones = options.enabled ? list_time_zones() : std::string();
  if (options.max_memory_bytes < 0) {
    options.max_memory_bytes = memory_room_;
  }
  if (options.max_file_bytes < 0) {
    options.max_file_bytes = file_room_;
  }
  return options;
}

}  // namespace rubus::io

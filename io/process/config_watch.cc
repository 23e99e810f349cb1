#include "io/process/config_watch.h"

#include <sys/stat.h>

#include <chrono>

#include "io/config/config_files.h"
#include "io/config/language/config_world.h"

namespace rubus::io {

namespace {

constexpr std::chrono::seconds look_interval{1};

std::int64_t nanoseconds_of(const timespec& time) {
  return std::int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
}

}  // namespace

ConfigWatch::ConfigWatch(boost::asio::io_context& context, OnChange on_change)
    : timer_(context), on_change_(std::move(on_change)) {}

void ConfigWatch::watch(std::vector<ConfigFile> files) {
  timer_.cancel();
  files_ = std::move(files);
  last_.clear();
  is_compared_ = false;
  if (!files_.empty()) {
    wait();
  }
}

void ConfigWatch::wait() {
  timer_.expires_after(look_interval);
  timer_.async_wait([this](const boost::system::error_code& cancelled) {
    // A timer that ran out just before it was cancelled still comes here.
    if (!cancelled && !files_.empty()) {
      look();
    }
  });
}

void ConfigWatch::look() {
  std::vector<Look> now;
  for (const ConfigFile& file : files_) {
    now.push_back(look_at(file.path));
  }
  if (now != last_) {
    last_ = std::move(now);
    is_compared_ = false;
  } else if (!is_compared_) {
    is_compared_ = true;
    if (const std::optional<std::string> changed = find_changed()) {
      return on_change_(*changed);
    }
  }
  wait();
}

ConfigWatch::Look ConfigWatch::look_at(const std::string& path) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0) {
    return {};
  }
  return {found.st_dev, found.st_ino, found.st_size, nanoseconds_of(found.st_mtim),
          nanoseconds_of(found.st_ctim)};
}

std::optional<std::string> ConfigWatch::find_changed() {
  const ConfigSource world = world_config_source();
  for (const ConfigFile& file : files_) {
    const FileReading reading = world.read_file(file.path);
    is_compared_ = is_compared_ && !reading.error;  // an outage ends without a change to stat()
    if (content_hash(reading) != file.content) {
      return file.path;
    }
  }
  return std::nullopt;
}

}  // namespace rubus::io

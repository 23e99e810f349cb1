#include "io/shard/recording_files.h"

#include <filesystem>
#include <fstream>
#include <system_error>

namespace rubus::io {

namespace {

bool is_recording_file(const std::string& path) {
  std::error_code ignored;
  std::string magic(8, '\0');
  return std::filesystem::is_regular_file(std::filesystem::symlink_status(path, ignored)) &&
         std::ifstream(path, std::ios::binary).read(magic.data(), 8) && magic == "RUBUSREC";
}

}  // namespace

std::string RecordingSettings::path(std::uint32_t age, std::uint32_t shard) const {
  return file + (age == 0 ? "" : "." + std::to_string(age)) +
         (shard == 0 ? "" : ".shard" + std::to_string(shard));
}

std::optional<std::string> rotate_recordings(const RecordingSettings& settings) {
  std::uint32_t runs = 0;
  while (is_recording_file(settings.path(runs, 0))) {
    ++runs;
  }
  while (runs > 0) {
    const std::uint32_t age = --runs;
    for (std::uint32_t shard = 0; is_recording_file(settings.path(age, shard)); ++shard) {
      const std::string from = settings.path(age, shard);
      const std::string to = settings.path(age + 1, shard);
      std::error_code error;
      if (age >= settings.earlier_runs) {
        std::filesystem::remove(from, error);
      } else if (std::filesystem::exists(to, error) && !is_recording_file(to)) {
        return "cannot keep the previous recording: " + to + " exists and is not a recording";
      } else {
        std::filesystem::rename(from, to, error);
      }
      if (error) {
        return "cannot rotate the recording " + from + ": " + error.message();
      }
    }
  }
  return std::nullopt;
}

}  // namespace rubus::io

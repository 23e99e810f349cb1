#include "io/config/language/config_world.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace rubus::io {

namespace {

// The system's words in the reference's spelling: "no such file or directory".
std::string reason_of(int error) {
  std::string reason = std::strerror(error);
  if (!reason.empty() && reason[0] >= 'A' && reason[0] <= 'Z') {
    reason[0] = static_cast<char>(reason[0] - 'A' + 'a');
  }
  return reason;
}

}  // namespace

FileReading read_text_file(const std::string& path, std::size_t size_max) {
  constexpr std::size_t binary_size_max = 1U << 20U;  // the parsers say what is wrong with those
  const std::string too_large = "read " + path + ": file too large (the limit is " +
                                std::to_string(size_max >> 20U) + " MiB)";
  if (struct stat facts{};
      ::stat(path.c_str(), &facts) == 0 && std::cmp_greater(facts.st_size, size_max)) {
    return {{}, too_large};
  }
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) {
    return {{}, "open " + path + ": " + reason_of(errno)};
  }
  FileReading reading;
  std::array<char, 16384> piece{};
  while (true) {
    const ssize_t count = ::read(file, piece.data(), piece.size());
    if (count == 0) {
      // The part that a network file system has withheld may be the permissions.
      if (struct stat facts{}; ::fstat(file, &facts) == 0 && S_ISREG(facts.st_mode) &&
                               std::cmp_greater(facts.st_size, reading.text.size())) {
        reading.error = "read " + path + ": the file ended before its size";
      }
      break;
    }
    if (count < 0 && errno == EINTR) {
      continue;
    }
    if (count < 0) {
      reading.error = "read " + path + ": " + reason_of(errno);
      break;
    }
    if (reading.text.size() + static_cast<std::size_t>(count) > size_max) {
      reading.error = too_large;
      break;
    }
    if (reading.text.size() > binary_size_max &&
        std::memchr(piece.data(), 0, static_cast<std::size_t>(count)) != nullptr) {
      reading.error = "read " + path + ": not a text file";
      break;
    }
    reading.text.append(piece.data(), static_cast<std::size_t>(count));
  }
  ::close(file);
  return reading;
}

ConfigSource world_config_source() {
  // A configuration larger than this is a mistake (a device, a core dump), not a configuration.
  const auto read_file = [](const std::string& path) { return read_text_file(path, 256U << 20U); };
  return {read_file, [](const std::string& name) -> std::optional<std::string> {
            const char* const value = std::getenv(name.c_str());
            return value == nullptr ? std::nullopt : std::optional<std::string>(value);
          }};
}

}  // namespace rubus::io

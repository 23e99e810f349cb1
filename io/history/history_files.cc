#include "io/history/history_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "engine/history/event_codec.h"

namespace rubus::io {

namespace {

std::string history_file(const std::string& folder, EventClass event_class, const char* suffix) {
  return folder + "/" + std::string(event_class_name(event_class)) + suffix;
}

// Appends at most one log's capacity. A missing file is no error.
int read_history_file(const std::string& path, std::string& bytes) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) {
    return errno == ENOENT || errno == ENOTDIR ? 0 : errno;
  }
  std::string buffer(4096, '\0');
  const std::size_t limit = bytes.size() + event_class_bytes;
  ssize_t size = 1;
  while (size > 0 && bytes.size() < limit) {
    size = TEMP_FAILURE_RETRY(::read(file, buffer.data(), buffer.size()));
    bytes.append(buffer.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  }
  const int error = size < 0 ? errno : 0;
  ::close(file);
  return error;
}

int write_history_file(const std::string& path, int flags, std::string_view bytes, bool syncs) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0640);
  if (file < 0) {
    return errno;
  }
  int error = 0;
  while (error == 0 && !bytes.empty()) {
    const ssize_t size = ::write(file, bytes.data(), bytes.size());
    error = size > 0 ? 0 : size < 0 ? errno : EIO;
    bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  }
  if (error == 0 && syncs && ::fdatasync(file) != 0) {
    error = errno;
  }
  return ::close(file) != 0 && error == 0 ? errno : error;
}

}  // namespace

NodeHistory StoredHistory::decode() const {
  NodeHistory history{name, {}};
  std::vector<HistoryEvent>& events = history.events;
  std::string_view rest = records;
  while (std::optional<HistoryEvent> event = take_event_record(rest)) {
    events.push_back(std::move(*event));
  }
  std::sort(events.begin(), events.end(), [](const HistoryEvent& a, const HistoryEvent& b) {
    return std::pair(a.sequence, a.run) < std::pair(b.sequence, b.run);
  });
  // A write that was repeated after an error may have stored an event twice.
  events.erase(std::unique(events.begin(), events.end()), events.end());
  return history;
}

StoredHistory read_history(const std::string& folder) {
  StoredHistory stored;
  const auto read = [&stored](const std::string& path, std::string& bytes) {
    if (const int error = read_history_file(path, bytes); error != 0 && stored.error.empty()) {
      stored.error = "cannot read " + path + ": " + std::generic_category().message(error);
    }
  };
  read(folder + "/name", stored.name);
  for (std::size_t index = 0; index < event_classes; ++index) {
    for (const char* const suffix : {".old", ".log"}) {
      read(history_file(folder, static_cast<EventClass>(index), suffix), stored.records);
    }
  }
  return stored;
}

int prepare_history(const std::string& folder, const std::string& name) {
  if (::mkdir(folder.c_str(), 0750) != 0 && errno != EEXIST) {
    return errno;
  }
  std::string stored;
  read_history_file(folder + "/name", stored);
  return stored == name ? 0 : write_history_file(folder + "/name", O_TRUNC, name, true);
}

int append_history(const std::string& folder, EventClass event_class, std::string_view records) {
  // Once its cached listing has expired, a SeaweedFS mount reports stale sizes, and each append
  // would overwrite the one before. Reading the directory reloads the listing.
  std::error_code ignored;
  const std::filesystem::directory_iterator listing(folder, ignored);
  const std::string path = history_file(folder, event_class, ".log");
  struct stat status {};
  if (::stat(path.c_str(), &status) == 0 &&
      static_cast<std::size_t>(status.st_size) + records.size() > event_class_bytes &&
      ::rename(path.c_str(), history_file(folder, event_class, ".old").c_str()) != 0) {
    return errno;
  }
  // An fsync each second would slow down the journal just when the disk is struggling.
  return write_history_file(path, O_APPEND, records, event_class != EventClass::sample);
}

}  // namespace rubus::io

// What `rubus backup` and `rubus restore` print about a stream.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

#include "engine/base/text_number.h"
#include "engine/text/go_text.h"
#include "io/backup/generation.h"
#include "io/config/language/config_text.h"
#include "io/process/clock_source.h"

namespace rubus::io {

inline std::string archive_size_text(std::uint64_t bytes) {
  return size_text(static_cast<std::int64_t>(bytes & INT64_MAX));
}

// "ORDERS: saved, 120 messages, 2 consumers, 3.00 KB"
inline std::string saved_stream_line(const SavedStream& stream, std::string_view outcome) {
  return visible_text(stream.name) + ": " + std::string(outcome) + ", " +
         number_text(stream.messages) + " messages, " + number_text(stream.consumers) +
         " consumers, " + archive_size_text(stream.archive_bytes) + "\n";
}

// Writes a line to standard error every two seconds.
class TransferProgress {
 public:
  TransferProgress(std::string_view stream, std::string_view action)
      : prefix_(visible_text(stream) + ": " + std::string(action) + " ") {}

  // `done` of `total` is the share of the whole transfer, in any unit; a total of 0 is unknown.
  void add(std::uint64_t bytes, std::uint64_t done = 0, std::uint64_t total = 0) {
    bytes_ += bytes;
    if (now_monotonic() < due_) {
      return;
    }
    due_ = now_monotonic() + interval;
    const std::string share =
        total == 0 ? "" : " (" + number_text(std::min(done, total) * 100 / total) + "%)";
    const std::string line = prefix_ + archive_size_text(bytes_) + share + "\n";
    std::fwrite(line.data(), 1, line.size(), stderr);
  }
  std::uint64_t bytes() const { return bytes_; }

 private:
  static constexpr Duration interval = seconds(2);

  const std::string prefix_;
  std::uint64_t bytes_ = 0;
  Instant due_ = now_monotonic() + interval;
};

}  // namespace rubus::io

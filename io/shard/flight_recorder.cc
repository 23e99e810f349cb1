#include "io/shard/flight_recorder.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace rubus::io {

namespace {

constexpr std::size_t buffer_bytes_max = std::size_t{256} << 10U;
constexpr Duration flush_interval = seconds(1);

}  // namespace

FlightRecorder::~FlightRecorder() {
  flush();
  if (file_ >= 0) {
    ::close(file_);
  }
}

std::optional<std::string> FlightRecorder::open(const std::string& path,
                                                const RecordingHeader& header,
                                                std::uint64_t bytes_max) {
  bytes_left_ = bytes_max;
  file_ = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (file_ < 0) {
    return "cannot record to " + path + ": " + std::strerror(errno);
  }
  writer_ = RecordingWriter(header.elides_payloads);
  encode_header(header, buffer_);
  flush();
  return std::nullopt;
}

void FlightRecorder::append_batch(const InputBatch& batch, std::size_t pool_bytes) {
  if (file_ < 0) {
    return;
  }
  writer_.append_pool_bytes(pool_bytes, buffer_);
  writer_.append_batch(batch, buffer_);
  if (buffer_.size() >= buffer_bytes_max || batch.now - flushed_at_ >= flush_interval) {
    flush();
    flushed_at_ = batch.now;
  }
}

void FlightRecorder::after_step(const DurableShard& shard) {
  if (file_ >= 0 && writer_.wants_digest()) {
    writer_.append_digest(shard.digest(), buffer_);
  }
}

void FlightRecorder::finish(const DurableShard& shard) {
  if (file_ >= 0) {
    writer_.append_end(shard.digest(), buffer_);
    flush();
  }
}

void FlightRecorder::flush() {
  const char* place = buffer_.data();
  // At the limit the last record is cut, as by a crash.
  const bool is_full = buffer_.size() > bytes_left_;
  std::size_t left =
      file_ < 0 ? 0
                : static_cast<std::size_t>(std::min<std::uint64_t>(buffer_.size(), bytes_left_));
  bytes_left_ -= left;
  while (left > 0) {
    const ssize_t written = ::write(file_, place, left);
    if (written < 0 && errno == EINTR) {
      continue;
    }
    if (written <= 0) {
      stop(std::strerror(errno));
      break;
    }
    place += written;
    left -= static_cast<std::size_t>(written);
  }
  buffer_.clear();
  if (is_full && file_ >= 0) {
    stop("the file has reached --record_max_mb");
  }
}

void FlightRecorder::stop(const std::string& reason) {
  trouble_ = "recording stopped: " + reason;
  ::close(file_);
  file_ = -1;
}

std::string FlightRecorder::take_trouble() { return std::exchange(trouble_, {}); }

}  // namespace rubus::io

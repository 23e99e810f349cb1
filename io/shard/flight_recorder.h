// FlightRecorder: writes a recording of one shard to a file, as it happens (--record FILE).
//
// The bytes are those of engine/seam/recording.h; here are only buffer and file. What is buffered
// reaches the file when 256 KiB came together, once a second, at an orderly stop, and from the
// abort hook when an invariant broke. A write error or the size limit ends the recording, not the
// server. The file holds passwords and stream data: treat it as a secret (mode 0600).
#pragma once

#include <optional>
#include <string>

#include "engine/seam/recording.h"
#include "storage/durable_shard.h"

namespace rubus::io {

class FlightRecorder {
 public:
  FlightRecorder() : writer_(true) {}
  FlightRecorder(const FlightRecorder&) = delete;
  FlightRecorder& operator=(const FlightRecorder&) = delete;
  ~FlightRecorder();

  // Why not, or nothing.
  [[nodiscard]] std::optional<std::string> open(const std::string& path,
                                                const RecordingHeader& header,
                                                std::uint64_t bytes_max);

  void append_batch(const InputBatch& batch, std::size_t pool_bytes);
  void after_step(const DurableShard& shard);
  // The orderly end.
  void finish(const DurableShard& shard);
  void flush();
  // What stopped the recording, once; empty if nothing did.
  std::string take_trouble();

 private:
  void stop(const std::string& reason);

  RecordingWriter writer_;
  std::string buffer_;
  Instant flushed_at_{};
  std::uint64_t bytes_left_ = 0;
  int file_ = -1;
  std::string trouble_;
};

}  // namespace rubus::io

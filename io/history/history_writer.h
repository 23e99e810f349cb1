// HistoryWriter: appends history events to disk on its own thread, so that a slow or failed disk
// never delays the shard. While writes fail, it keeps the oldest events that fit and retries.
#pragma once

#include <array>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <thread>

#include "engine/base/time.h"
#include "engine/history/event.h"

namespace rubus::io {

class HistoryWriter {
 public:
  using Warn = std::function<void(const std::string&)>;  // called on the writer's thread

  // Throws std::system_error if the thread cannot start.
  HistoryWriter(std::string folder, std::string server_name, Warn warn);
  HistoryWriter(const HistoryWriter&) = delete;
  HistoryWriter& operator=(const HistoryWriter&) = delete;
  // Makes a last attempt to write what is pending.
  ~HistoryWriter();

  void append(std::span<const HistoryEvent> events);
  // For a process that is about to abort; waits up to a second for the write.
  void append_failure(const char* text);

 private:
  using Buffers = std::array<std::string, event_classes>;

  void run();
  // Clears the buffers that were written. Returns 0 or an errno value.
  int write(Buffers& buffers);
  bool is_drained() const;

  const std::string folder_;
  const std::string server_name_;
  const Warn warn_;
  bool is_prepared_ = false;  // of the writer's thread

  std::mutex mutex_;
  std::condition_variable changed_;
  Buffers pending_;
  HistoryEvent last_;  // sequence, run and uptime of the newest event
  Instant last_at_;
  bool is_writing_ = false;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace rubus::io

#include "io/history/history_writer.h"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include "engine/history/event_codec.h"
#include "io/history/history_files.h"
#include "io/process/clock_source.h"
#include "io/process/signals_blocked.h"

namespace rubus::io {

namespace {

// Of each class. Raft's limit fits an election in each of several hundred streams.
constexpr std::size_t history_backlog_max = std::size_t{8} << 10U;
constexpr std::size_t history_raft_backlog_max = std::size_t{48} << 10U;
constexpr std::chrono::milliseconds history_write_interval{100};
constexpr std::chrono::milliseconds history_retry_interval{2000};

}  // namespace

HistoryWriter::HistoryWriter(std::string folder, std::string server_name, Warn warn)
    : folder_(std::move(folder)), server_name_(std::move(server_name)), warn_(std::move(warn)) {
  const SignalsBlocked blocked;
  thread_ = std::thread([this] { run(); });
}

HistoryWriter::~HistoryWriter() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void HistoryWriter::append(std::span<const HistoryEvent> events) {
  const std::lock_guard lock(mutex_);
  for (const HistoryEvent& event : events) {
    const EventClass event_class = class_of(event.kind);
    std::string& buffer = pending_[static_cast<std::size_t>(event_class)];
    if (buffer.size() <
        (event_class == EventClass::raft ? history_raft_backlog_max : history_backlog_max)) {
      append_event_record(event, buffer);
    }
    last_.sequence = event.sequence;
    if (event_class == EventClass::server) {  // these are never backdated
      last_.run = event.run;
      last_.uptime_us = event.uptime_us;
      last_at_ = now_monotonic();
    }
  }
  changed_.notify_all();
}

void HistoryWriter::append_failure(const char* text) {
  std::unique_lock lock(mutex_);
  HistoryEvent event = last_;
  event.kind = EventKind::invariant_failed;
  event.sequence = ++last_.sequence;
  event.uptime_us += (now_monotonic() - last_at_).nanoseconds / 1000;
  event.wall_us = now_wall().nanoseconds / 1000;
  event.detail = text;
  std::erase(event.detail, '\n');
  append_event_record(event, pending_[static_cast<std::size_t>(class_of(event.kind))]);
  changed_.notify_all();
  changed_.wait_for(lock, std::chrono::seconds(1), [this] { return is_drained(); });
}

bool HistoryWriter::is_drained() const {
  return !is_writing_ && std::all_of(pending_.begin(), pending_.end(),
                                     [](const std::string& buffer) { return buffer.empty(); });
}

int HistoryWriter::write(Buffers& buffers) {
  int error = is_prepared_ ? 0 : prepare_history(folder_, server_name_);
  for (std::size_t index = 0; index < buffers.size() && error == 0; ++index) {
    if (!buffers[index].empty()) {
      error = append_history(folder_, static_cast<EventClass>(index), buffers[index]);
    }
    if (error == 0) {
      buffers[index].clear();
    }
  }
  is_prepared_ = error == 0;
  return error;
}

void HistoryWriter::run() {
  std::unique_lock lock(mutex_);
  bool was_failing = false;
  for (bool is_last = false; !is_last;) {
    changed_.wait(lock, [this] { return is_stopping_ || !is_drained(); });
    is_last = is_stopping_;
    Buffers buffers = std::exchange(pending_, {});
    is_writing_ = true;
    lock.unlock();
    const int error = write(buffers);
    if (!std::exchange(was_failing, error != 0) && error != 0) {
      warn_("Cannot write the event history to " + folder_ + ": " +
            std::generic_category().message(error) + "; it stays available in memory");
    }
    lock.lock();
    is_writing_ = false;
    for (std::size_t index = 0; index < buffers.size(); ++index) {
      if (!buffers[index].empty()) {
        pending_[index] = (buffers[index] + pending_[index]).substr(0, history_raft_backlog_max);
      }
    }
    changed_.notify_all();
    changed_.wait_for(lock, error == 0 ? history_write_interval : history_retry_interval,
                      [this] { return is_stopping_; });
  }
}

}  // namespace rubus::io

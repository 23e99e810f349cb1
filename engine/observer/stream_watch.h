// StreamWatch: samples the commit progress of streams and notices when it stalls.
//
// Summaries always reach the history. The samples of each second wait in a short buffer, and reach
// it only if another event occurs soon before or after them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/observer/disk_watch.h"

namespace rubus {

class JetStream;
class StreamHost;

// What a stream has done in the current period.
struct StreamActivity {
  bool has_advanced = false;
  std::uint64_t led_messages = 0;
};

class StreamWatch {
 public:
  StreamWatch(const JetStream& jetstream, const DiskWatch& disk, const EventClock& clock)
      : jetstream_(jetstream), disk_(disk), clock_(clock) {}

  // Adds stalls to `events`. Without traffic and unfinished work, it does not visit the streams.
  void poll(bool had_traffic, std::vector<HistoryEvent>& events);
  // Keeps the buffered samples and those of the next seconds.
  void keep_samples();
  std::size_t ready_count() const { return ready_.size(); }
  void take_ready(std::vector<HistoryEvent>& events);
  // An estimate in steps of 64 streams.
  std::size_t memory_bytes() const { return streams_.size() / 64 * 64 * 128; }

 private:
  struct Progress {
    std::uint64_t committed = 0;
    bool leads = false;
    Instant waiting_since = Instant::never();
    Episode stall{EventKind::commit_stalled};
    std::array<StreamActivity, 2> activity;  // as periods_
  };
  struct Period {
    Instant start;
    Instant end;
    bool has_activity = false;
    std::uint64_t commits = 0;  // totals of the server at the start
    Duration commit_time;
    FsyncStats fsyncs;
  };

  void update(const StreamHost& host, Progress& progress, std::vector<HistoryEvent>& events);
  // Returns how many events it added.
  std::size_t close_period(std::size_t which, std::vector<HistoryEvent>& events);

  const JetStream& jetstream_;
  const DiskWatch& disk_;
  const EventClock& clock_;
  SortedMap<std::uint32_t, Progress> streams_;
  std::array<Period, 2> periods_;  // of samples and of summaries
  bool has_unfinished_ = false;
  Instant keep_until_;
  std::vector<HistoryEvent> buffered_;
  std::vector<HistoryEvent> ready_;
};

}  // namespace rubus

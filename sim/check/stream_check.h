// StreamCheck: streams and consumers of one shard, exactly, in the order in which it is told
// things.
//
// Feeds the models (stream_worlds.h, consumer_model.h) with whole operations and frames, and looks
// for what no model says alone: two messages under one sequence, a request for messages that ends
// with nothing while there are some, a store that complains. At the end every reader must have read
// what the stream holds, and consumers must be through with all of it. Applies to a single server
// with one shard; the names of readers begin with `reader_prefix`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/check/check.h"
#include "sim/check/overheard.h"
#include "sim/model/consumer_model.h"
#include "sim/model/stream_worlds.h"

namespace rubus::sim {

class StreamCheck : public Check {
 public:
  static bool applies_to(const Scenario& scenario);

  void on_node_gone(std::uint32_t node, Instant now) override;
  void on_wiped(std::uint32_t node) override;
  void on_step(std::uint32_t node, const ShardStep& step) override;
  void on_said(const Wire& wire, const ClientOperation& what, Instant now) override;
  void judge(Instant now) override;

 private:
  struct Stream {
    std::string name;
    std::vector<std::string> subjects;
    bool is_renewed = false;  // was removed: sequences and consumers may mean others now
    StreamWorlds worlds;
    std::map<std::uint64_t, std::string> marks;            // by sequence, of all that was given
    std::map<std::string, ConsumerModel> consumers;        // by name, as asked for
    std::set<std::string> made;                            // those that are there
    std::map<std::string, StreamState::Messages> readers;  // what they were given
  };
  struct Pull {
    std::string stream;
    std::string consumer;
    Instant asked;
    std::uint64_t last = 0;  // that was certainly there
  };

  void read_logs(const ShardStep& step);
  void follow_clock(const InputBatch& batch);
  void follow_reads(const ShardStep& step);
  void follow_queues(const ShardStep& step);
  void begin_again(const InputBatch& batch);
  void note_closed(const ShardStep& step);
  void note_gone(const ShardStep& step);
  void take_told(const Overheard::Operation& what, const InputBatch& batch);
  void take_request(std::string_view name, const Overheard::Operation& what,
                    const InputBatch& batch);
  void take_publish(const Overheard::Operation& what, WallTime wall);
  void take_answers();
  void take_given(Instant now);
  void judge_given(const Delivery& given, const Frame& frame, Instant now);
  void take_status(const Frame& frame, Instant now);
  void judge_readers(const Stream& stream);
  void judge_consumers(const Stream& stream);
  Stream* find(std::string_view name);
  ConsumerModel* find(std::string_view stream, const std::string& consumer);
  void violate(std::string_view stream, const std::string& what);

  Overheard heard_;
  std::map<std::string, Stream> streams_;     // by name
  std::map<std::string, Pull> pulls_;         // by inbox
  std::map<std::string, Delivery> confirms_;  // by inbox: acknowledgements that want an answer
  std::map<std::string, std::pair<std::string, std::string>> makes_;  // of consumers, likewise
  std::vector<Overheard::Operation> early_;  // requests that wait until it serves
  std::set<DiskTicket> reads_;               // that the disk has not finished
  std::uint64_t wrong_reads_ = 0;
  std::optional<Instant> read_failed_at_;  // in this process
  Duration clock_offset_;                  // of the wall clock from the monotonic one
  bool is_serving_ = false;
  bool is_refusing_ = false;  // after an outage, requests no longer wait for the store
  bool has_served_ = false;
  bool is_wiped_ = false;
};

}  // namespace rubus::sim

// StreamAdoption: turns the streams of a former standalone server into streams of its cluster.
//
//   recover ─▶ checkpoint and unload ─▶ offer ─▶ StreamAdopted commits ─▶ Raft group of one
//
// No message is copied: one more checkpoint part makes the log a Raft log. A stream whose name or
// subjects are taken stays on the disk and is offered again at the next start.
// Source: engine/decisions/0029-a-cluster-of-one.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/meta/catalogue.h"

namespace rubus {

class StreamTable;

class StreamAdoption {
 public:
  struct Conflict {
    std::string account;
    std::string name;
    std::string reason;
  };

  StreamAdoption(JetStreamContext& context, StreamTable& streams)
      : context_(context), streams_(streams) {}

  // Recovery of logs that have no group.
  void on(LogFound& found);
  void on(const EntriesFound& found);
  void begin(const StoreReady& ready);

  // These two require current metadata. The first is called periodically.
  void offer();
  // Adds the groups whose adoption is committed. The caller loads their streams.
  std::vector<GroupId> attach_adopted();

  // The cluster should wait for this server's streams. Ends if the offers make no progress.
  // Time without a meta leader does not count.
  bool is_offering() const { return !pending_.empty() && idle_offers_ < idle_offers_max; }
  const std::vector<Conflict>& conflicts() const { return conflicts_; }

 private:
  static constexpr std::uint64_t idle_offers_max = 100;  // about 10 s

  struct Pending {
    StreamAdopted command;
    std::uint64_t checkpoint = 0;  // covers the whole log
    SaveVote vote;                 // with a term: adopted before, and the checkpoint is lost
  };

  // False: the log has no stream to offer.
  bool unload(LogId log, Pending& pending);
  bool has_required_level();
  bool report_conflict(const StreamAdopted& stream);
  void attach(GroupId id, LogId log, const Pending& pending);

  JetStreamContext& context_;
  StreamTable& streams_;
  SortedMap<LogId, Pending> pending_;
  SortedMap<LogId, Pending> conflicting_;
  std::vector<Conflict> conflicts_;
  std::uint64_t idle_offers_ = 0;  // since the last adoption
  bool has_reported_level_ = false;
};

}  // namespace rubus

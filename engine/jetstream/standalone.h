// Standalone: runs the local logs of a server without a cluster. It has the interface through which
// JetStream runs Replication. See ADR 76.
//
// Its meta group has one member, which commits a command at once. That needs no log of its own:
// each command becomes an entry in the stream's log, and replies wait for that entry.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/jetstream/api/call.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/context/checkpoint_pacer.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

class Standalone {
 public:
  static constexpr auto api_subjects = std::to_array<std::string_view>({"$JS.API.>"});
  static std::span<const ApiEndpoint> summary_endpoints();

  Standalone(JetStreamContext& context, StreamTable& streams)
      : context_(context), streams_(streams) {}

  MetaGroup& metadata() { return metadata_; }

  void on(LogFound& found);
  void on(EntriesFound& found);
  void begin(const StoreReady& ready);
  void on(EntriesDurable& durable);
  // The other events concern Raft groups only.
  template <class Event>
  void on(Event& /*event*/) {}
  void on_stream_changed(LogId log);
  // Memory streams go on until the next begin().
  void on_store_closed() { is_store_open_ = false; }
  void request_checkpoints();
  void stop() {}
  void end_round();
  Instant wake_at() const { return pacer_.wake_at(); }

  // Without peers there is nothing to send or to hand over.
  void begin_step() {}
  void end_step() {}
  void shut_down() {}
  static bool hand_over_all() { return false; }
  static bool awaits_peers() { return false; }
  template <class V>
  void visit(V& /*v*/) const {}

 private:
  void set_aside(LogId log);
  void rebuild_catalogue();
  void propose(const CatalogueCommand& command);
  GroupId commit(const CatalogueCommand& command) {
    return catalogue_.apply(catalogue_.applied() + 1, command);
  }
  void drop_log(LogId log);
  void save_checkpoints();

  JetStreamContext& context_;
  StreamTable& streams_;
  Catalogue catalogue_;
  MetaGroup metadata_{context_, catalogue_,
                      [this](const CatalogueCommand& command) { propose(command); }};
  SortedSet<LogId> set_aside_;  // logs that were written in a cluster
  CheckpointPacer pacer_{context_.step};
  SortedSet<LogId> checkpoints_due_;
  std::uint64_t newest_log_ = 0;
  bool is_store_open_ = false;
};

}  // namespace rubus

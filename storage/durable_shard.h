// DurableShard: the one object that both shells drive, production and simulator alike.
//
// The engine decides and the store keeps; here they are glued together. A step lets both speak
// until neither has anything new to say: wishes of the engine go to the store, and what the store
// can answer at once goes back within the same step. There is no base class, no template parameter
// and no callback: step() takes what happened and fills in what is wanted.
//
// Ownership: the shard owns its BlockPool; every Slice handed in must come from blocks(), and all
// of them must be gone before the shard is destroyed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/base/block.h"
#include "engine/base/byte_queue.h"
#include "engine/base/reached.h"
#include "engine/seam/input.h"
#include "engine/seam/output.h"
#include "engine/seam/store.h"

namespace rubus {

class Engine;
class StoreSupervisor;

class DurableShard {
 public:
  // `started` is the wall clock at start: /varz shows it and ids are counted from it.
  DurableShard(const Options& options, std::uint64_t seed, WallTime started);
  ~DurableShard();
  DurableShard(const DurableShard&) = delete;
  DurableShard& operator=(const DurableShard&) = delete;

  void step(const InputBatch& batch, Output& output);

  // Views of the bytes that wait to leave on `connection`; they stay valid until BytesSent or
  // ConnectionClosed for it is part of a later batch. Returns how many views were filled.
  std::size_t gather(ConnectionId connection, std::span<ByteView> views) const;

  BlockPool& blocks() { return blocks_; }
  bool is_memory_short() const;
  std::uint64_t state_bytes() const;
  // Why the streams that exist rule out a reload with these options.
  std::optional<std::string> reload_refusal(const Options& fresh) const;

  // Hash of all state that can influence a later decision.
  std::uint64_t digest() const;
  // One line per part ("client[3] <digest> field=…"), for `diverge` and test failures.
  void describe(std::string& text) const;
  // How often each rare branch was taken.
  const ReachedMarks& reached() const;

 private:
  void observe(const InputBatch& batch, Output& output);
  void take_events();

  BlockPool blocks_;  // first: outlives every queue that holds a block
  // By pointer, so that who drives a shard need not know all that it is made of.
  std::unique_ptr<StoreSupervisor> store_;  // null: nothing is kept
  std::unique_ptr<Engine> engine_;
  StoreWishes wishes_;
  std::vector<StoreEvent> events_;
  // While the engine has not taken all that a start has found, the store gets nothing more to read.
  bool is_engine_behind_ = false;
  std::vector<DiskDone> held_;
  bool is_ending_ = false;  // the engine has finished, the store not yet
};

}  // namespace rubus

// A store without a server: reads everything that its disk holds.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "sim/disk/sim_disk.h"
#include "storage/store.h"

namespace rubus::test {

// What it tells while it starts. `hear` is told what it asks of the disk.
inline std::vector<StoreEvent> start_store(
    Store& store, SimDisk& disk, BlockPool& pool,
    const std::function<void(const DiskOp&)>& hear = [](const DiskOp&) {}) {
  std::vector<DiskOp> ops;
  std::vector<StoreEvent> events;
  store.start(ops);
  while (!ops.empty()) {
    for (const DiskOp& op : std::exchange(ops, {})) {
      hear(op);
      disk.ask(op);
      store.on(disk.carry_out(pool), events);
    }
    store.finish_step({}, ops);
  }
  return events;
}

// Returns once the disk has done all that the requests lead to.
inline void perform_fully(Store& store, SimDisk& disk, BlockPool& pool, StoreWishes wishes) {
  std::vector<StoreEvent> events;
  store.perform(wishes, events);
  std::vector<DiskOp> ops;
  store.finish_step({}, ops);
  const Instant later = Instant() + seconds(60);  // a checkpoint is not flushed at once
  for (store.finish_step(later, ops); !ops.empty(); store.finish_step(later, ops)) {
    for (const DiskOp& op : std::exchange(ops, {})) {
      disk.ask(op);
      store.on(disk.carry_out(pool), events);
    }
  }
}

}  // namespace rubus::test

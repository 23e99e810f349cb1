// ReadPatches: corrects flipped bits in what is read from the disk.
//
// An append-only journal cannot write a corrected byte back. The corrections that recovery found
// are applied to every later read instead, until compaction has copied and removed the segment.
#pragma once

#include <cstdint>
#include <span>
#include <utility>

#include "engine/base/block.h"
#include "engine/base/sorted.h"
#include "engine/seam/disk.h"
#include "storage/journal/frame_scan.h"

namespace rubus {

class ReadPatches {
 public:
  void set(FrameScan::Repairs repairs) { repairs_ = std::move(repairs); }
  // Remembers the reads that cover a flipped bit.
  void watch(std::span<const DiskOp> operations);
  // Returns the answer, corrected if it belongs to such a read.
  DiskDone apply(DiskDone done, BlockPool& pool);

 private:
  FrameScan::Repairs repairs_;
  SortedMap<std::uint64_t, Place> reads_;  // by ticket
};

}  // namespace rubus

// What recovery does with the end of an append-only journal, where it must not overwrite anything.
//
// Before the scan it syncs the newest segments and drops them from the page cache, so everything
// that it reads is durable. After the scan it truncates a torn flush. The journal then continues in
// an empty segment.
#pragma once

#include <cstddef>
#include <cstdint>

#include "storage/journal/disk_requests.h"
#include "storage/ledger/segment_table.h"
#include "storage/start/superblock.h"

namespace rubus {

// Several segments can be newer than the superblock, and none of those can have been removed.
// Returns one that is missing although a later one holds data, or 0.
std::uint32_t missing_tail_segment(const SegmentTable& segments, const Superblock& known);

// Reloads the segments that can hold frames newer than `known`. Returns the number of requests.
std::size_t reload_tail(const SegmentTable& segments, const Superblock& known, DiskRequests& disk);

// Truncates everything from `end` on. Returns the number of requests.
std::size_t truncate_tail(SegmentTable& segments, Place end, DiskRequests& disk);

}  // namespace rubus

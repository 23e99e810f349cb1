#include "storage/start/append_only_tail.h"

namespace rubus {

namespace {

std::uint32_t last_listed(const Superblock& known) {
  return known.segments.empty() ? 0 : known.segments.back().last;
}

}  // namespace

std::uint32_t missing_tail_segment(const SegmentTable& segments, const Superblock& known) {
  if (known.generation == 0) {
    return 0;
  }
  std::uint32_t expected = last_listed(known) + 1;
  for (auto at = segments.all().lower_bound(expected); at != segments.all().end(); ++at) {
    if (at->first == expected) {
      ++expected;
    } else if (at->second.file_bytes > 0) {
      return expected;
    }
  }
  return 0;
}

std::size_t reload_tail(const SegmentTable& segments, const Superblock& known, DiskRequests& disk) {
  std::size_t requests = 0;
  for (auto at = segments.all().lower_bound(last_listed(known)); at != segments.all().end(); ++at) {
    if (at->second.file_bytes > 0) {
      disk.reload({DiskFileKind::segment, at->first});
      ++requests;
    }
  }
  return requests;
}

std::size_t truncate_tail(SegmentTable& segments, Place end, DiskRequests& disk) {
  std::size_t requests = 0;
  for (auto at = segments.all().lower_bound(end.segment); at != segments.all().end(); ++at) {
    const std::uint32_t kept = at->first == end.segment ? end.offset : 0;
    if (at->second.file_bytes > kept) {
      disk.truncate({DiskFileKind::segment, at->first}, kept);
      segments.add_file(at->first, kept);
      ++requests;
    }
  }
  return requests;
}

}  // namespace rubus

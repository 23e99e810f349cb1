// ContentParser: what the parsers of both formats share. Each has parse(input, record), which reads
// one item of the decompressed archive, or a piece of a large one, and returns its size, or 0 if it
// is incomplete or invalid. It sets `record` for a message or a tombstone. Messages have ascending
// sequences.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/message_block.h"
#include "engine/archive/metadata.h"
#include "engine/archive/stream_index.h"

namespace rubus::archive {

// What an archive holds besides its records. Complete once the archive has ended.
struct Contents {
  StreamState state;               // only the last sequence, its time and the sources are reliable
  std::uint64_t source_bytes = 0;  // their memory
  std::deque<SavedConsumer> consumers;
  std::uint64_t consumer_bytes = 0;  // their memory
  std::optional<StreamIndex> index;
  bool has_newer_index = false;  // which was discarded
  std::string attachment;        // see attachment.h
  bool has_ended = false;
  std::string error;
};

class ContentParser {
 public:
  // `size_max` limits a message, a metadata file and the memory of the index. All consumers may
  // take twice as much.
  ContentParser(Contents& contents, std::size_t size_max)
      : contents_(contents), size_max_(size_max) {}

 protected:
  Contents& contents() { return contents_; }
  std::size_t size_max() const { return size_max_; }
  // Of each list of one consumer, which a restore expands at once.
  std::size_t consumer_entries_max() const { return size_max_ / 20; }
  // Sets the error and returns 0.
  std::size_t corrupt(std::string_view cause, std::string_view place);
  // Sets the error if `size` is over the limit.
  bool fits(std::uint64_t size, std::string_view what) { return fits(size, size_max_, what); }
  void add_consumer(SavedConsumer consumer);

 private:
  bool fits(std::uint64_t size, std::uint64_t limit, std::string_view what);

  Contents& contents_;
  const std::size_t size_max_;
};

}  // namespace rubus::archive

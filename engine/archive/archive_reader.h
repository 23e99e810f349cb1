// ArchiveReader: reads a backup in either format from chunks of any size. It decompresses one frame
// at a time, so the caller controls time and memory however far the input expands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/natsarc_parser.h"
#include "engine/archive/tar_parser.h"

namespace rubus::archive {

class ArchiveReader {
 public:
  // See ContentParser for `size_max`.
  explicit ArchiveReader(std::size_t size_max) : size_max_(size_max) {}
  ArchiveReader(const ArchiveReader&) = delete;
  ArchiveReader& operator=(const ArchiveReader&) = delete;

  void feed(std::string_view chunk);
  // Reads one frame or item and returns the bytes that it processed; 0 if it needs input or has
  // failed. `record` is set for a message or tombstone, and is valid until the next call.
  std::size_t advance(std::optional<Record>& record);
  // Call when the input has ended and advance() has returned 0.
  void finish();

  const std::string& error() const { return contents_.error; }
  const Contents& contents() const { return contents_; }
  bool is_tar() const { return tar_.has_value(); }
  // After the end of the archive: removes the first consumer from contents().
  SavedConsumer take_consumer();
  std::size_t unread_input() const { return input_.size() - input_at_; }
  std::uint64_t memory_bytes() const;

 private:
  std::size_t parse(std::optional<Record>& record);
  std::size_t decompress();

  const std::size_t size_max_;
  Contents contents_;
  std::optional<TarParser> tar_;  // one of the two, once the format is known
  std::optional<NatsarcParser> natsarc_;
  std::string input_;
  std::size_t input_at_ = 0;
  std::uint64_t offset_ = 0;  // of input_at_ in the archive
  std::string plain_;
  std::size_t plain_at_ = 0;
};

}  // namespace rubus::archive

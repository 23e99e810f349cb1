// SavedCatalogue: the catalogue as of its last checkpoint, encoded. It is what a snapshot sends.
//
// From feature level 4 on each stream is a checkpoint part of its own, so that a checkpoint encodes
// and writes only the streams that have changed. See ADR 83.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "engine/base/sorted.h"
#include "engine/meta/catalogue.h"
#include "engine/seam/store.h"

namespace rubus {

bool is_catalogue_stream_part(const CheckpointPart& part);
// The parts may be in any order. Returns false if they are malformed.
bool read_catalogue_checkpoint(std::span<const CheckpointPart> parts, Catalogue& catalogue);

class SavedCatalogue {
 public:
  // `catalogue` was read from `parts`.
  void restore(const Catalogue& catalogue, std::span<const CheckpointPart> parts);
  // Encodes the stream at once, so that no checkpoint has thousands to encode.
  void note_change(const Catalogue& catalogue, GroupId stream);
  // Adds the changed parts to `checkpoint`. The first call after construction replaces all parts.
  void save(const Catalogue& catalogue, SaveCheckpoint& checkpoint);

  // Takes one stream of a snapshot. A call of save() follows the last one.
  void add_received(std::string_view stream);

  // Of the bytes that Catalogue::read() takes.
  std::size_t size() const { return head_.size() + stream_bytes_ + tail_.size(); }
  std::string piece(std::size_t offset, std::size_t size_max) const;

 private:
  void encode_all(const Catalogue& catalogue);
  void encode_ends(const Catalogue& catalogue);
  // Empty bytes: the stream is gone.
  void keep_stream(GroupId group, std::string_view bytes);

  std::string head_;
  SortedMap<GroupId, std::string> streams_;
  std::string tail_;
  std::size_t stream_bytes_ = 0;
  SortedMap<GroupId, std::string> changed_;  // since the last save()
  bool is_split_ = false;                    // the store has a part for each of streams_
  bool is_received_ = false;                 // streams_ is current, although nothing is saved
};

}  // namespace rubus

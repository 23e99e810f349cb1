// CatalogueDecoder: decodes a snapshot or checkpoint of the catalogue piece by piece, so that no
// step has all of its streams to decode. See ADR 136.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/slim_deque.h"
#include "engine/base/work_budget.h"
#include "engine/meta/catalogue.h"
#include "engine/meta/saved_catalogue.h"

namespace rubus {

class CatalogueDecoder {
 public:
  // A server has two equal catalogues; see CatalogueKeeper.
  struct Result {
    Catalogue catalogue;
    std::optional<Catalogue> copy = Catalogue();  // empty if memory was too short for it
    SavedCatalogue saved;
  };

  // With `has_memory`, decodes the streams that are complete. Otherwise it only keeps the bytes.
  void add(std::string_view piece, bool has_memory);
  // Returns nothing if the bytes are malformed.
  std::optional<Result> finish();

  // The same for a checkpoint. Call with the same parts until it returns true.
  bool add_checkpoint(std::span<const CheckpointPart> parts, WorkBudget& work);
  // Returns false, and leaves both empty, if the parts were malformed.
  bool finish_checkpoint(Catalogue& catalogue, Catalogue& copy);

  std::uint64_t received_bytes() const { return received_bytes_; }
  std::uint64_t decoded_memory_bytes() const { return result_.catalogue.memory_bytes(); }

 private:
  void decode_pieces();
  bool decode_next(PackReader& reader);
  // Takes one piece of the tail off unread_.
  void decode_tail(bool (Catalogue::*read)(PackReader&));

  Result result_;
  SlimDeque<std::string> pieces_;
  std::string unread_;                         // precedes pieces_
  std::optional<std::uint64_t> streams_left_;  // known after the head
  std::uint64_t received_bytes_ = 0;
  std::size_t next_part_ = 0;      // beyond their count: the tags are decoded too
  bool is_in_checkpoint_ = false;  // add_checkpoint() has returned false
};

}  // namespace rubus

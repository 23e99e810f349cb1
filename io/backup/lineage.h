// Lineage: the archives of one stream across all generations (ADR 106). A stream that was deleted
// and created again, or lost messages that were saved, starts another lineage. No I/O.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "io/backup/generation.h"

namespace rubus::io {

// The newest manifest that mentions a lineage says whether it is current, vanished or released.
struct Lineage {
  struct Archive {
    SavedStream stream;
    // The positions of the manifests that keep it, from the newest.
    std::vector<std::size_t> generations;
  };

  std::vector<Archive> archives;  // from the newest; never empty
  std::optional<VanishedStream> vanished;
  bool is_released = false;

  const SavedStream& newest() const { return archives.front().stream; }
  bool is_current() const { return !vanished.has_value() && !is_released; }
};

// `generations` are ordered from the newest. The result is ordered by name, and then from the most
// recently mentioned.
std::vector<Lineage> lineages_of(const std::vector<Generation>& generations);

// What is left of deleted generations: their vanished streams. From the newest.
std::vector<Generation> remnants_of(const std::vector<Generation>& generations);

}  // namespace rubus::io

// The name of a source's consumer at its origin is a hash of the copying stream and of a suffix. A
// source keeps its suffix for as long as it is configured. See ADR 89.
#pragma once

#include <string>
#include <vector>

#include "engine/jetstream/host/state/source_positions.h"

namespace rubus {

// In the order of `config.sources`.
std::vector<std::string> consumer_suffixes(const StreamConfig& config,
                                           const SourcePositions& positions);

// To be logged before an update, so that it renames no consumer. They change no name under
// `before`, so a crash may separate them from the update.
std::vector<SourcePosition> notes_before_update(const StreamConfig& before,
                                                const StreamConfig& after,
                                                const SourcePositions& positions);
// To be logged after it: these erase the notes of removed sources.
std::vector<SourcePosition> notes_after_update(const StreamConfig& config,
                                               const SourcePositions& positions);

}  // namespace rubus

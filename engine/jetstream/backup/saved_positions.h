// Converts between a stream's source positions and their form in an archive. See ADR 89.
#pragma once

#include <vector>

#include "engine/archive/metadata.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

// Includes the stream's own identity, for the streams that source from it.
std::vector<archive::SourceState> save_positions(const StreamHost& host);

// Call it after the last message, whose header may imply an earlier position. It leaves out the
// sources that the stream's configuration does not have.
void restore_positions(StreamHost& host, const std::vector<archive::SourceState>& saved);
// Notes how far the schedules had run. Call it after the last message too.
void restore_schedules(StreamHost& host, const std::vector<archive::SourceState>& saved,
                       WallTime wall);

}  // namespace rubus

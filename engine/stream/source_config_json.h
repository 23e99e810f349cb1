// The JSON form of the `mirror` and `sources` settings.
#pragma once

#include "engine/stream/stream_config.h"
#include "engine/text/go_json.h"
#include "engine/text/json_writer.h"

namespace rubus {

// Places for read_go_json() that fill `config`.
GoElements mirror_reader(StreamConfig& config);
GoElements sources_reader(StreamConfig& config);

void write_mirror_and_sources(JsonWriter& json, const StreamConfig& config);
// The members that stream info repeats.
void write_source_filters(JsonWriter& json, const SourceConfig& source);
void write_source_external(JsonWriter& json, const SourceConfig& source);

}  // namespace rubus

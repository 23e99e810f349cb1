// History events as compact records (in memory and on disk) and as JSON (in incident files).
//
// A record is the byte 0xE7, a 32-bit checksum as a varint, and a length-prefixed body: the kind,
// then a tag and a value for each field that is set. Readers skip unknown kinds and tags.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/base/json_reader.h"
#include "engine/history/event.h"
#include "engine/text/json_writer.h"

namespace rubus {

// Truncates texts to 255 bytes.
void append_event_record(const HistoryEvent& event, std::string& bytes);
// Removes the next valid record from `bytes`, together with any corrupt bytes before it.
std::optional<HistoryEvent> take_event_record(std::string_view& bytes);

// Writes an array element.
void write_event_json(JsonWriter& json, const HistoryEvent& event);
// False: malformed. `event` stays empty for a kind that this build does not know.
bool read_event_json(JsonReader& reader, std::optional<HistoryEvent>& event);

}  // namespace rubus

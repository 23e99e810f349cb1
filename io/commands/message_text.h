// Messages for people: nothing that a message holds can move the cursor of a terminal. And headers
// as people write them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "io/client/server_connection.h"

namespace rubus::io {

// "Name: value" of each header, an empty line, the body. Ends with a line end.
std::string message_text(const ClientMessage& message);

// Adds "Name: value" to `headers`, which are as on the wire; what it must be, if it is none.
std::optional<std::string> add_header(const std::string& line, std::string& headers);

// The subject filter of a text with an MQTT wildcard, such as "tele/#". Nothing for other texts.
std::optional<std::string> subject_of_topic_filter(const std::string& text);

}  // namespace rubus::io

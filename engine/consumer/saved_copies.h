// The redriven copies of a stream's consumers as a backup keeps them, in the archive's attachment.
// Each is a consumer's name, and the headers and payload of a dead letter. See ADR 109.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/consumer/dead_letter_headers.h"
#include "engine/consumer/deferred_messages.h"

namespace rubus {

void append_saved_copies(std::string& attachment, std::string_view consumer,
                         const DeferredMessages& deferred);

// Those of one consumer, in the order of their redrives. Nullopt if the attachment is malformed.
std::optional<std::vector<RedrivenMessage>> read_saved_copies(std::string_view attachment,
                                                              std::string_view consumer);

}  // namespace rubus

// Converts between consumers and their form in an archive.
#pragma once

#include <optional>

#include "engine/archive/metadata.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

archive::SavedConsumer save_consumer(const Consumer& consumer);

// Validates the consumer and adds it, with its position clamped to the stream.
std::optional<ApiError> add_saved_consumer(ApiCall& call, StreamHost& host,
                                           const archive::SavedConsumer& saved);

// A plain consumer with the name and the ack floor of one that cannot be restored.
archive::SavedConsumer placeholder_for(const archive::SavedConsumer& saved);

}  // namespace rubus

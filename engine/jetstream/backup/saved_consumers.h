// Converts between consumers and their form in an archive.
#pragma once

#include <optional>

#include "engine/archive/metadata.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

archive::SavedConsumer save_consumer(const Consumer& consumer);

// Validates the consumer like a new one and adds it, with its position clamped to the stream.
std::optional<ApiError> add_saved_consumer(ApiCall& call, StreamHost& host,
                                           const archive::SavedConsumer& saved);

}  // namespace rubus

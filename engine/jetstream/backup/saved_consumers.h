// Converts between consumers and their form in an archive.
#pragma once

#include <optional>
#include <string_view>

#include "engine/archive/metadata.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

archive::SavedConsumer save_consumer(const Consumer& consumer);

// Validates the consumer and adds it, with its position clamped to the stream and with the redriven
// copies that `attachment` has for it.
std::optional<ApiError> add_saved_consumer(ApiCall& call, StreamHost& host,
                                           const archive::SavedConsumer& saved,
                                           std::string_view attachment);

// A plain consumer with the name and the ack floor of one that cannot be restored.
archive::SavedConsumer placeholder_for(const archive::SavedConsumer& saved);

}  // namespace rubus

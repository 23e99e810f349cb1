// Sends one stream of a nats-server store to the target as a restore, which is atomic.
#pragma once

#include <cstdint>

#include "io/import/import_client.h"
#include "io/import/source_stream.h"

namespace rubus::io {

struct ConfigOverrides {
  std::uint64_t replicas = 0;  // 0: unchanged
  bool drops_placement = false;
};

// True if the target has this stream, recognized by its creation time. Throws if it has another
// stream with the same name.
bool is_on_target(ImportClient& client, const archive::Asset& stream);

// Throws if the target lacks a consumer that cannot have expired.
void require_consumers(ImportClient& client, const StreamReplica& plan);

// One attempt. `plan` has the configuration and the consumers; `source` has the messages.
void upload_stream(ImportClient& client, const StreamReplica& plan, const SourceStream& source,
                   const ConfigOverrides& overrides, const SourceStream::Progress& progress);

}  // namespace rubus::io

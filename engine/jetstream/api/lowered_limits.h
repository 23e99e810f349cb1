// Whether a reload may lower the JetStream limits of accounts. No limit removes a stream or a
// consumer, so a reload that they would exceed is refused. See ADR 125.
#pragma once

#include <optional>
#include <string>

#include "engine/jetstream/host/stream_table.h"

namespace rubus {

// Names the first limit that `fresh` lowers below what exists. A server knows every stream of its
// cluster, but only the consumers of its own replicas.
std::optional<std::string> find_exceeded_limit(const JetStreamContext& context,
                                               const StreamTable& table, const Options& fresh);

}  // namespace rubus

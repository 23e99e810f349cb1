// Start checks: rules between directives, and the warnings a start prints.
//
// A start, a reload and `-t` make them. The configuration must be complete (complete_config).
// Listening itself may still fail; that is the shell's to report.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "io/config/directives/server_config.h"

namespace rubus::io {

inline constexpr char anonymous_access_warning[] =
    "Only the system account has users, so anonymous clients are admitted to $G; add "
    "'authorization {}' to refuse them";

// Set if nats-server would take this leaf node for a part of its hub's JetStream, or would if the
// hub has the same domain.
std::optional<std::string> extension_warning(const Options& options);
// Its text, for a leaf node that shares the system account with its hub.
std::optional<std::string> extension_warning(bool has_jetstream, const std::string& domain);

std::optional<StartRefusal> start_refusal(const ServerConfig& config);
// Set if the accounts reserve more than `limits` allow. A negative limit is not known yet.
std::optional<std::string> reservation_error(const Options& options,
                                             const JetstreamOptions& limits);

// Lines for the log, label WRN.
std::vector<std::string> start_warnings(const ServerConfig& config);

}  // namespace rubus::io

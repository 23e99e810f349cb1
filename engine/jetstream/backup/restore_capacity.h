// Whether the account and the servers have storage for a restored stream. See ADR 172.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/jetstream/backup/backup_requests.h"
#include "engine/stream/api_error.h"

namespace rubus {

struct AccountStreams;
struct CatalogueStream;
struct JetStreamContext;

// On the leader of the restored stream, which holds `loaded` bytes so far.
std::optional<ApiError> check_restore_capacity(const JetStreamContext& context,
                                               const AccountStreams& streams,
                                               const StreamConfig& config, std::uint64_t loaded,
                                               std::uint64_t added);

// On the meta leader: the expected result once `existing` has been deleted.
std::optional<ApiError> check_replacement_capacity(const JetStreamContext& context,
                                                   const AccountStreams& streams,
                                                   const CatalogueStream& existing,
                                                   const RestoreRequest& request);

}  // namespace rubus

// Requests that create, update, delete and name streams. The meta leader validates each and
// proposes a command; stream_assignment.h replies once the command has taken effect.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/jetstream/api/call.h"
#include "engine/jetstream/catalogue/meta_group.h"

namespace rubus {

std::span<const ApiEndpoint> lifecycle_endpoints();

// These require that call.find_metadata() succeeded. Without a result they have refused the call.

// Checks the limits and places a stream whose configuration is complete. A stream of the same name
// counts as deleted.
std::optional<StreamWanted> assign_new_stream(ApiCall& call, StreamConfig config);
std::optional<StreamWanted> find_assignment(ApiCall& call, std::string_view account,
                                            std::string_view name, bool includes_restoring = false);
// The committed streams that a STREAM.NAMES or STREAM.LIST request selects, by name.
std::optional<std::vector<GroupId>> select_streams(ApiCall& call, StreamListRequest& request);

// Whether the account and the servers have capacity for a changed stream.
std::optional<ApiError> check_growth(const ApiCall& call, const StreamConfig& before,
                                     const StreamWanted& wanted);

// The stream's leader gives `answer` to the call once the assignment has taken effect.
void propose_assignment(ApiCall& call, StreamWanted wanted, StreamAnswer answer);

}  // namespace rubus

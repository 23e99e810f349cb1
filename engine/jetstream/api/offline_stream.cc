#include "engine/jetstream/api/offline_stream.h"

#include <algorithm>
#include <string>
#include <vector>

#include "engine/jetstream/catalogue/meta_group.h"

namespace rubus {

bool is_offline(const JetStreamContext& context, GroupId group) {
  const Catalogue& catalogue = context.metadata->latest();
  const CatalogueStream* const stream = catalogue.find(group);
  const std::vector<MemberId> present = context.metadata->present();
  return stream != nullptr && catalogue.find_move(group) == nullptr &&
         std::ranges::find_first_of(stream->members, present) == stream->members.end();
}

std::string awaited_by(const JetStreamContext& context, const CatalogueStream& stream) {
  const std::vector<MemberId> present = context.metadata->present();
  std::string awaited;
  for (const MemberId member : stream.members) {
    const CatalogueNode* const node = context.metadata->latest().find(member);
    if (node != nullptr && std::ranges::count(present, member) == 0) {
      awaited.append(awaited.empty() ? "server '" : " and server '");
      awaited.append(node->server_name).append("'");
    }
  }
  return awaited.empty() ? "a leader" : awaited;
}

ApiError no_leader_error(const JetStreamContext& context, GroupId group) {
  // Without a meta leader, it may be this server that is cut off.
  ApiError error = is_offline(context, group) && context.metadata->leader() != MemberId()
                       ? ApiErrorKind{500, 10118, "stream is offline"}
                       : api_errors::cluster_not_available;
  if (const CatalogueStream* const stream = context.metadata->latest().find(group)) {
    error.description +=
        ": stream '" + stream->config.name + "' waits for " + awaited_by(context, *stream);
  }
  return error;
}

std::optional<ApiError> check_available(const JetStreamContext& context, GroupId group) {
  if (is_offline(context, group) || context.is_unavailable(group)) {
    return no_leader_error(context, group);
  }
  return std::nullopt;
}

}  // namespace rubus

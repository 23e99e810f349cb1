#include "engine/jetstream/backup/restore_capacity.h"

#include <algorithm>
#include <vector>

#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/context/account_room.h"

namespace rubus {

namespace {

bool any_server_can_hold(const MetaGroup& metadata, StorageKind kind, std::uint64_t bytes) {
  return std::ranges::any_of(metadata.rooms(), [&](const auto& each) {
    return !exceeds_storage({}, 0, kind, bytes, each.second.memory, each.second.file);
  });
}

}  // namespace

std::optional<ApiError> check_restore_capacity(const JetStreamContext& context,
                                               const AccountStreams& streams,
                                               const StreamConfig& config, std::uint64_t loaded,
                                               std::uint64_t added) {
  const auto followers = static_cast<std::uint64_t>(std::max<std::int64_t>(config.replicas, 1) - 1);
  const StoredBytes& remote = streams.remote.stored;
  const std::uint64_t on_followers =
      std::min(followers * (loaded + added),
               config.storage == StorageKind::file ? remote.file : remote.memory);
  return judge_room(context, streams, config, added, {.account = on_followers});
}

std::optional<ApiError> check_replacement_capacity(const JetStreamContext& context,
                                                   const AccountStreams& streams,
                                                   const CatalogueStream& existing,
                                                   const RestoreRequest& request) {
  const StreamConfig& config = request.config;
  const std::uint64_t freed =
      existing.config.storage == config.storage ? request.replaced_bytes.value_or(0) : 0;
  UncountedBytes uncounted{0, existing.config.replicas == config.replicas ? freed : 0, freed};
  for (const MemberId member : context.metadata->present()) {  // the others report no usage
    uncounted.account += std::ranges::count(existing.members, member) > 0 ? freed : 0;
  }
  std::optional<ApiError> error =
      judge_room(context, streams, config, request.state.bytes, uncounted);
  const bool is_on_all_servers = existing.members.size() >= context.metadata->rooms().size();
  // This server knows only its own usage, and the stream may be placed on others.
  if (error.has_value() && error->error_code == api_errors::insufficient_resources.error_code &&
      !is_on_all_servers &&
      any_server_can_hold(*context.metadata, config.storage, request.state.bytes)) {
    return std::nullopt;
  }
  return error;
}

}  // namespace rubus

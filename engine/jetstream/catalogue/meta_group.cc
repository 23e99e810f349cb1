#include "engine/jetstream/catalogue/meta_group.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/replica_memory.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/meta/placement.h"
#include "engine/meta/promises.h"
#include "engine/routing/pattern_set.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

ApiError placement_error(const Catalogue& catalogue, const PlacementRequest& request,
                         bool lacks_unique_tags, bool lacks_memory = false) {
  const auto is_excluded = [](const auto& node) { return refuses_replicas(node.second); };
  std::string text = "no suitable peers for placement";
  text.append(std::ranges::any_of(catalogue.nodes(), is_excluded) ? ", exclude tag set" : "");
  text.append(request.full.empty() ? "" : ", insufficient storage");
  text.append(lacks_memory ? ", insufficient memory" : "");
  text.append(lacks_unique_tags ? ", server tag not unique" : "");
  if (!request.tags.empty()) {
    text.append(", tags not matched [");
    for (const std::string& tag : request.tags) {
      text.append(&tag == request.tags.data() ? "'" : ", '").append(tag).append("'");
    }
    text.append("]");
  }
  return api_errors::no_suitable_peers.with(text);
}

// Removes the servers that may hold no further replicated stream. False if one holds this stream.
bool apply_max_ha_assets(const JetStreamContext& context, const StreamWanted& wanted,
                         std::vector<MemberId>& candidates) {
  const std::int64_t limit = context.step.options->jetstream.limits.max_ha_assets;
  if (limit <= 0 || wanted.config.replicas == 1) {
    return true;
  }
  const StreamIndex& index = context.metadata->latest().stream_index();
  std::erase_if(candidates, [&](MemberId member) {
    return index.load(member).replicated >= limit &&
           std::ranges::count(wanted.members, member) == 0;
  });
  return wanted.members.size() != 1 || index.load(wanted.members.front()).replicated < limit;
}

}  // namespace

MetaGroup::MetaGroup(const JetStreamContext& context, CatalogueKeeper& cluster)
    : context_(context),
      certain_(cluster.certain()),
      latest_(cluster.latest()),
      cluster_(&cluster) {}

bool MetaGroup::leads() const { return cluster_ == nullptr || cluster_->leads(); }

MemberId MetaGroup::leader() const {
  return cluster_ == nullptr ? only_member : cluster_->leader();
}

bool MetaGroup::understands(FeatureLevel level) const {
  return (cluster_ == nullptr ? supported_feature_level(context_) : latest_.feature_level()) >=
         level;
}

bool MetaGroup::expects_streams() const {
  return cluster_ != nullptr && cluster_->expects_streams();
}

std::vector<MemberId> MetaGroup::present() const {
  return cluster_ == nullptr ? std::vector<MemberId>{only_member} : cluster_->present();
}

SortedMap<MemberId, StorageRoom> MetaGroup::rooms() const {
  if (cluster_ != nullptr) {
    return cluster_->rooms();
  }
  const JetstreamOptions& options = context_.step.options->jetstream;
  return {{only_member, {options.max_memory_bytes, options.max_file_bytes}}};
}

std::vector<MemberId> MetaGroup::avoided() const {
  return cluster_ == nullptr ? std::vector<MemberId>() : cluster_->avoided();
}

void MetaGroup::propose(const CatalogueCommand& command) {
  cluster_ == nullptr ? commit_(command) : cluster_->propose(command);
}

void MetaGroup::submit(const CatalogueCommand& command) {
  cluster_ == nullptr ? commit_(command) : cluster_->submit(command);
}

StreamWanted current_assignment(GroupId group, const CatalogueStream& stream) {
  return {group, stream.account, stream.created, stream.config, stream.members, {}};
}

namespace {

std::optional<ApiError> place_on(const JetStreamContext& context, StreamWanted& wanted,
                                 MemberId excluded, std::vector<MemberId> offline,
                                 const std::vector<std::string>& tags) {
  const MetaGroup& metadata = *context.metadata;
  const Placement& placement = wanted.config.placement;
  // The members' tags and the cluster's name may have changed since the stream was placed. That
  // must not prevent the repair of a replica.
  const CatalogueStream* const stream = metadata.latest().find(wanted.group);
  const bool is_new = stream == nullptr || stream->config.placement != placement;
  PlacementRequest request;
  request.replicas = static_cast<std::size_t>(wanted.config.replicas);
  request.kept = wanted.members;
  request.tags_of_kept = is_new ? placement.tags : std::vector<std::string>();
  request.tags = placement.tags;
  request.tags.insert(request.tags.end(), tags.begin(), tags.end());
  // An offline server's capacity is unknown, and is taken to be this one's.
  SortedMap<MemberId, StorageRoom> rooms = metadata.rooms();
  const JetstreamOptions& options = context.step.options->jetstream;
  for (const MemberId member : offline) {
    rooms.try_emplace(member, StorageRoom{options.max_memory_bytes, options.max_file_bytes});
  }
  request.full = nodes_without_room(metadata.latest(), rooms, wanted.account, wanted.config);
  request.avoided = metadata.avoided();
  request.unique_tag = options.unique_tag;
  std::vector<MemberId> present = metadata.present();
  if (!metadata.allows_peers()) {  // like nats-server, it only stores `placement`
    wanted.members = present;
    return request.full.empty() ? std::nullopt
                                : std::optional<ApiError>(no_room_for(wanted.config));
  }
  // This server knows the leader only if it holds a replica.
  if (const RaftGroup* const group =
          wanted.group == GroupId() ? nullptr : context.groups->find(wanted.group)) {
    request.leader = group->leader();
  }
  apply_max_ha_assets(context, wanted, offline);
  request.offline = std::move(offline);
  std::erase(request.kept, excluded);
  std::erase(present, excluded);
  if (!apply_max_ha_assets(context, wanted, present) ||
      (is_new && !placement.cluster.empty() && placement.cluster != context.step.cluster_name)) {
    return placement_error(metadata.latest(), request, false);
  }
  const std::vector<MemberId> without_memory =
      servers_without_memory(context.growth, context.catalogue->self(), metadata.latest(), wanted);
  std::erase_if(present,
                [&](MemberId each) { return std::ranges::count(without_memory, each) > 0; });
  std::vector<MemberId> members = place(metadata.latest(), present, request);
  if (members.empty()) {
    // unique_tag is the cause only if placement succeeds without it.
    request.unique_tag.clear();
    return placement_error(metadata.latest(), request,
                           !place(metadata.latest(), present, request).empty(),
                           !without_memory.empty());
  }
  for (const MemberId member : wanted.members) {
    if (!std::ranges::contains(members, member) &&
        may_be_pair_survivor(metadata, wanted.group, member)) {
      return api_errors::no_suitable_peers.with(
          "server " + in_quotes(metadata.latest().find(member)->server_name) +
          " may have the only copy; start or remove the other server, and wait for the second "
          "replica");
    }
  }
  wanted.members = std::move(members);
  return std::nullopt;
}

}  // namespace

bool may_be_pair_survivor(const MetaGroup& metadata, GroupId group, MemberId member) {
  const CatalogueStream* const stream = metadata.latest().find(group);
  if (stream == nullptr || stream->config.storage != StorageKind::file ||
      metadata.latest().find(member) == nullptr) {
    return false;
  }
  const StreamMove* const move = metadata.latest().find_move(group);
  std::vector<MemberId> others = move == nullptr ? stream->members : move->members;
  return std::erase(others, member) == 1 && others.size() == 1 &&
         !std::ranges::contains(metadata.present(), others.front());
}

std::optional<ApiError> place_replicas(const JetStreamContext& context, StreamWanted& wanted,
                                       MemberId excluded,
                                       const std::vector<std::string>& tags_of_added) {
  return place_on(context, wanted, excluded, {}, tags_of_added);
}

std::optional<ApiError> place_requested_replicas(const JetStreamContext& context,
                                                 StreamWanted& wanted) {
  const std::vector<MemberId> present = context.metadata->present();
  std::vector<MemberId> offline;
  for (const auto& [member, node] : context.metadata->latest().nodes()) {
    if (std::ranges::count(present, member) == 0) {
      offline.push_back(member);
    }
  }
  return place_on(context, wanted, {}, std::move(offline), {});
}

std::optional<ApiError> check_subject_overlap(JetStreamContext& context, const Catalogue& catalogue,
                                              const std::string& account,
                                              const StreamConfig& config) {
  const PatternSet wanted(config.subjects);
  const bool overlaps = std::ranges::any_of(
      catalogue.stream_index().overlap_candidates(account, config.subjects), [&](GroupId group) {
        const CatalogueStream& other = *catalogue.find(group);
        return other.account == account && other.config.name != config.name &&
               wanted.overlaps(other.config.subjects);
      });
  context.step.work.charge(wanted.looked_at());
  if (wanted.takes_too_long()) {
    return api_errors::stream_invalid_config.with(PatternSet::complaint);
  }
  return overlaps ? std::optional<ApiError>(api_errors::subjects_overlap) : std::nullopt;
}

std::vector<const StreamConfig*> streams_storing(const JetStreamContext& context,
                                                 std::string_view account,
                                                 const std::vector<std::string>& patterns) {
  const Catalogue& catalogue = context.metadata->certain();
  const PatternSet wanted(patterns);
  std::vector<const StreamConfig*> found;
  for (const GroupId group : catalogue.stream_index().overlap_candidates(account, patterns)) {
    const CatalogueStream& stream = *catalogue.find(group);
    if (stream.account == account && wanted.overlaps(stream.config.subjects)) {
      found.push_back(&stream.config);
    }
  }
  return found;
}

}  // namespace rubus

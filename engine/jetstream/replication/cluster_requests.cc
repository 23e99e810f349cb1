// $JS.API of what several nodes decide together: which streams there are, who keeps them, and who
// leads.
//
// Every node hears these requests. The leader of the catalogue answers, the leader of a stream
// where it is about that stream; where nobody leads, the node of the client says so.
#include <algorithm>

#include "engine/jetstream/api/call.h"
#include "engine/jetstream/api/page.h"
#include "engine/jetstream/api/requests.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/meta/placement.h"
#include "engine/meta/promises.h"
#include "engine/routing/pattern_set.h"
#include "engine/stream/storage_room.h"
#include "engine/stream/stream_config_json.h"
#include "engine/stream/stream_config_rules.h"

namespace rubus {

namespace {

// Null: not for this node to answer, or refused already.
CatalogueKeeper* catalogue_for(ApiCall& call) {
  CatalogueKeeper& catalogue = call.replication->use_catalogue();
  if (catalogue.leads()) {
    return &catalogue;
  }
  if (catalogue.leader().value == 0 && call.is_from_client) {
    call.refuse(api_errors::cluster_not_available);
  }
  return nullptr;
}

const CatalogueStream* find_wanted(ApiCall& call, const CatalogueKeeper& catalogue,
                                   GroupId& group) {
  group = catalogue.latest().find(call.streams.account.name(), call.name(0));
  if (group == GroupId()) {
    call.refuse(api_errors::stream_not_found);
  }
  return catalogue.latest().find(group);
}

template <class Use>
void for_each_stream(const ApiCall& call, const Catalogue& catalogue, const Use& use) {
  const std::string& account = call.streams.account.name();
  for (auto at = catalogue.names().lower_bound({account, {}});
       at != catalogue.names().end() && at->first.first == account; ++at) {
    use(at->second, *catalogue.find(at->second));
  }
}

// Whether its subjects are those of another stream already.
std::optional<ApiError> judge_subjects(ApiCall& call, const Catalogue& catalogue,
                                       const StreamConfig& config) {
  const PatternSet wanted(config.subjects);
  bool is_taken = false;
  for_each_stream(call, catalogue, [&](GroupId /*group*/, const CatalogueStream& other) {
    if (other.config.name != config.name && !is_taken) {
      is_taken = wanted.overlaps(other.config.subjects);
    }
  });
  call.context.work += wanted.looked_at();
  if (wanted.takes_too_long()) {
    return api_errors::stream_invalid_config.with(PatternSet::complaint);
  }
  return is_taken ? std::optional<ApiError>(api_errors::subjects_overlap) : std::nullopt;
}

std::optional<ApiError> judge_room(const ApiCall& call, const Catalogue& catalogue) {
  std::int64_t count = 0;
  for_each_stream(call, catalogue,
                  [&count](GroupId /*group*/, const CatalogueStream& /*each*/) { ++count; });
  const std::int64_t most = call.streams.limits.max_streams;
  if (most >= 0 && count >= most) {
    return api_errors::too_many_streams;
  }
  if (!call.context.admits_new_stream()) {
    return api_errors::insufficient_resources;
  }
  return std::nullopt;
}

std::vector<MemberId> find_full(const ApiCall& call, const CatalogueKeeper& catalogue,
                                const StreamConfig& config) {
  return nodes_without_room(catalogue.latest(), catalogue.rooms(), call.streams.account.name(),
                            config);
}

// `members` keep it and stay; none of them may be among the `full`.
std::optional<ApiError> judge_bytes(const ApiCall& call, const Catalogue& catalogue,
                                    const StreamConfig& config,
                                    const std::vector<MemberId>& members,
                                    const std::vector<MemberId>& full) {
  const AccountJetstream& limits = call.streams.limits;
  const StorageRoom room{limits.max_memory, limits.max_file};
  if (!has_room(catalogue, room, call.streams.account.name(), config) ||
      std::find_first_of(members.begin(), members.end(), full.begin(), full.end()) !=
          members.end()) {
    return no_room_for(config);
  }
  return std::nullopt;
}

// Empty: refused already.
std::vector<MemberId> choose_members(ApiCall& call, const CatalogueKeeper& catalogue,
                                     const StreamConfig& config, std::vector<MemberId> kept,
                                     const std::vector<MemberId>& full) {
  const Placement& wish = config.placement;
  const std::string& cluster = call.context.step.cluster_name;
  std::string complaint = "no suitable peers for placement";
  std::vector<MemberId> members;
  if (wish.cluster.empty() || wish.cluster == cluster) {
    members = place(catalogue.latest(), catalogue.present(),
                    {static_cast<std::size_t>(config.replicas), std::move(kept), wish.tags, full});
  }
  if (members.empty()) {
    complaint.append(full.empty() ? "" : ", insufficient storage");
    if (!wish.tags.empty()) {
      complaint.append(", tags not matched [");
      for (const std::string& tag : wish.tags) {
        complaint.append(&tag == wish.tags.data() ? "'" : " '").append(tag).append("'");
      }
      complaint.append("]");
    }
    call.refuse(api_errors::no_suitable_peers.with(complaint));
  }
  return members;
}

// ---- streams ------------------------------------------------------------------------------------

void create(ApiCall& call) {
  CatalogueKeeper* const catalogue = catalogue_for(call);
  StreamRequest request;
  if (catalogue == nullptr ||
      call.refuses(read_stream_request(call.body, call.is_strict(), request)) ||
      call.refuses(check_new(call.name(0), request.config)) ||
      call.refuses(complete(request.config, stream_rules(call, request.pedantic)))) {
    return;
  }
  StreamWanted wanted;
  wanted.account = call.streams.account.name();
  wanted.reply = call.reply;
  wanted.group = catalogue->latest().find(wanted.account, call.name(0));
  if (const CatalogueStream* const known = catalogue->latest().find(wanted.group)) {
    if (!(known->config == request.config)) {
      call.refuse(api_errors::stream_name_in_use);
      return;
    }
    wanted.created = known->created;
    wanted.members = known->members;
    wanted.answer = StreamAnswer::found;
  } else {
    const std::vector<MemberId> full = find_full(call, *catalogue, request.config);
    if (call.refuses(judge_room(call, catalogue->latest())) ||
        call.refuses(judge_bytes(call, catalogue->latest(), request.config, {}, full)) ||
        call.refuses(judge_subjects(call, catalogue->latest(), request.config))) {
      return;
    }
    wanted.created = call.context.step.wall;
    wanted.members = choose_members(call, *catalogue, request.config, {}, full);
    wanted.answer = StreamAnswer::created;
  }
  wanted.config = std::move(request.config);
  if (!wanted.members.empty()) {
    catalogue->propose(wanted);
  }
}

void update(ApiCall& call) {
  CatalogueKeeper* const catalogue = catalogue_for(call);
  StreamRequest request;
  if (catalogue == nullptr ||
      call.refuses(read_stream_request(call.body, call.is_strict(), request)) ||
      call.refuses(complete(request.config, stream_rules(call, request.pedantic))) ||
      call.refuses(check_name(call.name(0), request.config))) {
    return;
  }
  StreamWanted wanted;
  const CatalogueStream* const known = find_wanted(call, *catalogue, wanted.group);
  if (known == nullptr || call.refuses(check_update(known->config, request.config))) {
    return;
  }
  const std::vector<MemberId> full = find_full(call, *catalogue, request.config);
  if (call.refuses(judge_bytes(call, catalogue->latest(), request.config, known->members, full)) ||
      call.refuses(judge_subjects(call, catalogue->latest(), request.config))) {
    return;
  }
  const bool is_moved = known->config.has_placement != request.config.has_placement ||
                        !(known->config.placement == request.config.placement);
  const bool is_scaled = known->config.replicas != request.config.replicas;
  if (is_moved && is_scaled) {
    call.refuse(api_errors::move_and_scale);
    return;
  }
  wanted.account = known->account;
  wanted.created = known->created;
  wanted.members = is_moved || is_scaled
                       ? choose_members(call, *catalogue, request.config, known->members, full)
                       : known->members;
  wanted.config = std::move(request.config);
  wanted.reply = call.reply;
  wanted.answer = StreamAnswer::updated;
  if (!wanted.members.empty()) {
    catalogue->propose(wanted);
  }
}

void remove(ApiCall& call) {
  CatalogueKeeper* const catalogue = catalogue_for(call);
  GroupId group;
  if (catalogue == nullptr || call.refuses(check_empty(call.body)) ||
      find_wanted(call, *catalogue, group) == nullptr) {
    return;
  }
  if (const StreamHost* const home = call.streams.find(call.name(0))) {
    home->advisories().stream_action("delete");
  }
  catalogue->propose(StreamUnwanted{group, call.streams.account.name(), std::string(call.reply)});
}

struct Listed {
  GroupId group;
  const CatalogueStream* stream = nullptr;
};

// False: answered already, or not to be answered here.
bool list_streams(ApiCall& call, StreamListRequest& request, std::vector<Listed>& listed) {
  const CatalogueKeeper* const catalogue = catalogue_for(call);
  if (catalogue == nullptr || call.refuses(read_request(call.body, call.is_strict(), request))) {
    return false;
  }
  for_each_stream(call, catalogue->certain(), [&](GroupId group, const CatalogueStream& stream) {
    if (request.subject.empty() ||
        subjects_collide(stream.config.subjects, std::span(&request.subject, 1))) {
      listed.push_back({group, &stream});
    }
  });
  return true;
}

void names(ApiCall& call) {
  StreamListRequest request;
  std::vector<Listed> listed;
  if (!list_streams(call, request, listed)) {
    return;
  }
  call.answer(nullptr, [&](JsonWriter& json) {
    write_stream_names(
        json, listed.size(), request.offset,
        [&listed](std::uint64_t at) -> std::string_view { return listed[at].stream->config.name; });
  });
}

void list(ApiCall& call) {
  StreamListRequest request;
  std::vector<Listed> listed;
  if (!list_streams(call, request, listed)) {
    return;
  }
  const std::uint64_t total = listed.size();
  const std::uint64_t first =
      std::min(total, static_cast<std::uint64_t>(std::max<std::int64_t>(0, request.offset)));
  RollPage page{total, request.offset, {}};
  for (std::uint64_t at = first; at < std::min(total, first + infos_per_page); ++at) {
    page.entries.push_back({listed[at].group, listed[at].stream->config.name, {}});
  }
  Replication& shared = *call.replication;
  shared.roll_call().begin(call, std::move(page), shared.catalogue().certain());
}

void info(ApiCall& call) {
  if (catalogue_for(call) != nullptr) {
    answer_account_info(call);
  }
}

// ---- who leads, and who keeps -------------------------------------------------------------------

// Nobody: none that can be reached has them all.
MemberId find_heir(const Replication& shared, const RaftGroup& group,
                   const std::vector<std::string>& tags) {
  const Catalogue& catalogue = shared.catalogue().latest();
  for (const MemberId member : group.membership().voters) {
    const CatalogueNode* const node = catalogue.find(member);
    if (member != shared.catalogue().self() && shared.catalogue().is_connected(member) &&
        node != nullptr && has_tags(*node, tags)) {
      return member;
    }
  }
  return {};
}

// False: refused. `to` stays nobody where the request leaves it open.
bool read_heir(ApiCall& call, const RaftGroup& group, MemberId& to) {
  StepDownRequest request;
  if (call.refuses(read_request(call.body, call.is_strict(), request))) {
    return false;
  }
  const Replication& shared = *call.replication;
  const Catalogue& catalogue = shared.catalogue().latest();
  to = request.preferred.empty() ? MemberId() : catalogue.find_node(request.preferred);
  if (!request.preferred.empty() && to == MemberId()) {
    call.refuse(api_errors::no_suitable_peers.with("preferred server \"" + request.preferred +
                                                   "\" not known"));
    return false;
  }
  const bool is_by_tags = to == MemberId() && !request.tags.empty();
  if (is_by_tags) {
    to = find_heir(shared, group, request.tags);
  }
  if ((!request.cluster.empty() && request.cluster != call.context.step.cluster_name) ||
      (is_by_tags && to == MemberId())) {
    call.refuse(api_errors::no_suitable_peers.with("no replacement peer connected"));
    return false;
  }
  return true;
}

void hand_over(ApiCall& call, GroupId id) {
  Replication& shared = *call.replication;
  const RaftGroup& group = *std::as_const(shared).groups().find(id);
  MemberId to;
  if (!read_heir(call, group, to)) {
    return;
  }
  const bool is_alone = group.followers().empty();
  if (!is_alone && to != shared.catalogue().self() && !shared.hand_over(id, to)) {
    call.refuse(api_errors::no_suitable_peers.with("no replacement peer connected"));
    return;
  }
  call.answer(nullptr, [](JsonWriter& json) { json.truth("success", true); });
}

void step_down(ApiCall& call) {
  if (const StreamHost* const home = call.find_stream()) {
    hand_over(call, home->group()->id());
  }
}

// Consumers live in the log of their stream: both change hands.
void step_down_consumer(ApiCall& call) {
  StreamHost* const home = call.find_stream();
  if (home != nullptr && call.find_consumer(*home) != nullptr) {
    hand_over(call, home->group()->id());
  }
}

void step_down_catalogue(ApiCall& call) {
  if (catalogue_for(call) != nullptr) {
    hand_over(call, catalogue_group);
  }
}

void remove_peer(ApiCall& call) {
  CatalogueKeeper* const catalogue = catalogue_for(call);
  PeerRequest request;
  StreamWanted wanted;
  if (catalogue == nullptr || call.refuses(read_request(call.body, call.is_strict(), request))) {
    return;
  }
  const CatalogueStream* const known = find_wanted(call, *catalogue, wanted.group);
  if (known == nullptr) {
    return;
  }
  const MemberId peer = catalogue->latest().find_node(request.peer);
  PlacementRequest wish;
  wish.replicas = known->members.size();
  wish.tags = known->config.placement.tags;
  std::copy_if(known->members.begin(), known->members.end(), std::back_inserter(wish.kept),
               [peer](MemberId member) { return member != peer; });
  if (wish.kept.size() == known->members.size()) {
    call.refuse(api_errors::peer_not_member);
    return;
  }
  std::vector<MemberId> present = catalogue->present();
  std::erase(present, peer);
  wanted.members = place(catalogue->latest(), present, wish);
  if (wanted.members.empty()) {
    call.refuse(api_errors::peer_remap_failed);
    return;
  }
  wanted.account = known->account;
  wanted.created = known->created;
  wanted.config = known->config;
  catalogue->propose(wanted);
  call.answer(nullptr, [](JsonWriter& json) { json.truth("success", true); });
}

void remove_server(ApiCall& call) {
  CatalogueKeeper* const catalogue = catalogue_for(call);
  PeerRequest request;
  if (catalogue == nullptr || call.refuses(read_request(call.body, call.is_strict(), request))) {
    return;
  }
  const std::string& name = request.peer.empty() ? request.peer_id : request.peer;
  const MemberId member = catalogue->latest().find_node(name);
  if (member == MemberId()) {
    call.refuse(api_errors::server_not_member);
    return;
  }
  catalogue->dismiss(member);
  call.answer(nullptr, [](JsonWriter& json) { json.truth("success", true); });
}

constexpr std::array<ApiEndpoint, 9> endpoints = {{
    {"INFO", "account_info", "", info},
    {"STREAM.CREATE.*", "stream_create", "", create},
    {"STREAM.UPDATE.*", "stream_update", "", update},
    {"STREAM.DELETE.*", "stream_delete", "", remove},
    {"STREAM.NAMES", "stream_names", R"(,"total":0,"offset":0,"limit":0,"streams":null)", names},
    {"STREAM.LIST", "stream_list", R"(,"total":0,"offset":0,"limit":0,"streams":[])", list},
    {"STREAM.PEER.REMOVE.*", "stream_remove_peer", "", remove_peer},
    {"STREAM.LEADER.STEPDOWN.*", "stream_leader_stepdown", "", step_down},
    {"CONSUMER.LEADER.STEPDOWN.*.*", "consumer_leader_stepdown", "", step_down_consumer},
}};

constexpr std::array<ApiEndpoint, 2> system_endpoints = {{
    {"META.LEADER.STEPDOWN", "meta_leader_stepdown", "", step_down_catalogue, true},
    {"SERVER.REMOVE", "meta_server_remove", "", remove_server, true},
}};

}  // namespace

std::span<const ApiEndpoint> cluster_endpoints() { return endpoints; }
std::span<const ApiEndpoint> operator_endpoints() { return system_endpoints; }

}  // namespace rubus

// $JS.API requests that collect answers from all servers or transfer leadership.
//
// The meta leader answers, or the leader of the stream that a request names. Without one, the
// server that the relay chose refuses.
#include <algorithm>

#include "engine/jetstream/api/call.h"
#include "engine/jetstream/api/page.h"
#include "engine/jetstream/api/requests.h"
#include "engine/jetstream/api/stream_lifecycle.h"
#include "engine/jetstream/api/unserved_streams.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/meta/placement.h"

namespace rubus {

namespace {

// With the entries that this server knows. Nothing if it is not to answer.
std::optional<RollPage> select_page(ApiCall& call, StreamListRequest& request) {
  const MetaGroup* const metadata = call.find_metadata();
  const auto groups = metadata == nullptr ? std::nullopt : select_streams(call, request);
  if (!groups.has_value()) {
    return std::nullopt;
  }
  const std::uint64_t total = groups->size();
  const std::uint64_t first =
      std::min(total, static_cast<std::uint64_t>(std::max<std::int64_t>(0, request.offset)));
  RollPage page{total, request.offset, {}};
  for (std::uint64_t at = first; at < std::min(total, first + infos_per_page); ++at) {
    const std::string& name = metadata->certain().find((*groups)[at])->config.name;
    page.entries.push_back(
        {(*groups)[at], name, list_entry(call.context, call.streams.find(name))});
  }
  return page;
}

// The last page names the unserved streams as missing, or a backup would count as complete without
// them. The total omits them, because clients ask for pages until they have that many streams.
void list_locally(ApiCall& call) {
  StreamListRequest request;
  std::optional<RollPage> page = select_page(call, request);
  if (!page.has_value()) {
    return;
  }
  const auto first = static_cast<std::uint64_t>(std::max<std::int64_t>(0, request.offset));
  const bool is_last_page =
      first + page->entries.size() == page->total && (first == 0 || !page->entries.empty());
  if (is_last_page && request.subject.empty()) {
    for (std::string& name : unserved_streams(call)) {
      page->entries.push_back({{}, std::move(name), {}});
    }
  }
  answer_list(call, *page);
}

void list(ApiCall& call) {
  StreamListRequest request;
  if (std::optional<RollPage> page = select_page(call, request)) {
    call.replication->roll_call().begin(call, *std::move(page));
  }
}

void info(ApiCall& call) {
  constexpr std::size_t audited_bytes_max = 1024;  // of a body that means nothing
  if (call.find_metadata() == nullptr) {
    return;
  }
  call.body = call.body.substr(0, audited_bytes_max);
  call.headers = {};
  call.replication->reports().refresh([later = call.keep()] { answer_account_info(*later); });
}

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

// Returns true if another server is to lead.
bool hand_over(ApiCall& call, GroupId id) {
  Replication& shared = *call.replication;
  const RaftGroup& group = *std::as_const(shared).groups().find(id);
  MemberId to;
  if (!read_heir(call, group, to)) {
    return false;
  }
  const bool moves = !group.followers().empty() && to != shared.catalogue().self();
  if (moves && !shared.hand_over(id, to)) {
    call.refuse(api_errors::no_suitable_peers.with("no replacement peer connected"));
    return false;
  }
  call.answer(nullptr, [](JsonWriter& json) { json.truth("success", true); });
  return moves;
}

void step_down(ApiCall& call) {
  if (const StreamHost* const home = call.find_stream()) {
    hand_over(call, home->log().group_id());
  }
}

// Consumers live in the log of their stream: both change hands.
void step_down_consumer(ApiCall& call) {
  StreamHost* const home = call.find_stream();
  ConsumerHost* const consumer = home == nullptr ? nullptr : call.find_consumer(*home);
  if (consumer != nullptr && hand_over(call, home->log().group_id())) {
    consumer->on_step_down();
  }
}

void step_down_catalogue(ApiCall& call) {
  if (call.find_metadata() != nullptr) {
    hand_over(call, catalogue_group);
  }
}

template <auto on_info, auto on_list>
constexpr auto summary_table = std::to_array<ApiEndpoint>({
    {"INFO", "account_info", "", on_info},
    {"STREAM.LIST", "stream_list", R"(,"total":0,"offset":0,"limit":0,"streams":[])", on_list},
});

constexpr auto endpoints = std::to_array<ApiEndpoint>({
    {"STREAM.LEADER.STEPDOWN.*", "stream_leader_stepdown", "", step_down, false, true},
    {"CONSUMER.LEADER.STEPDOWN.*.*", "consumer_leader_stepdown", "", step_down_consumer, false,
     true},
    {"META.LEADER.STEPDOWN", "meta_leader_stepdown", "", step_down_catalogue, true, true},
});

}  // namespace

std::span<const ApiEndpoint> Replication::summary_endpoints() { return summary_table<info, list>; }
std::span<const ApiEndpoint> local_summary_endpoints() {
  return summary_table<answer_account_info, list_locally>;
}
std::span<const ApiEndpoint> cluster_endpoints() { return endpoints; }

}  // namespace rubus

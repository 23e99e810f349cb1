// $JS.API requests that move replicas between servers or remove a server.
#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/api/extension_settings.h"
#include "engine/jetstream/api/offline_stream.h"
#include "engine/jetstream/api/stream_lifecycle.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/context/round_share.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/meta/config_memory.h"
#include "engine/text/go_json.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

constexpr ApiErrorKind no_move_in_progress{400, 10129, "stream reconfiguration not in progress"};
constexpr ApiErrorKind moves_need_upgrade{
    400, 10003, "this request needs feature level 2: upgrade every server of the cluster"};

void answer_success(ApiCall& call) {
  call.answer(nullptr, [](JsonWriter& json) { json.truth("success", true); });
}

bool holds_replica(const std::vector<MemberId>& members, MemberId member) {
  return std::ranges::find(members, member) != members.end();
}

bool refuses_another_task(ApiCall& call) {
  const bool is_full = call.replication->metadata_tasks().is_full();
  if (is_full) {
    call.refuse(api_errors::too_many_requests);
  }
  return is_full;
}

// An operator who is told of success may wipe the server, so a proposal is not enough. A leader
// that removes itself can learn of the commit as a follower. An unknown outcome gets no answer.
template <class IsDone>
void answer_when_committed(const ApiCall& call, IsDone is_done) {
  constexpr Duration wait_max = seconds(5);
  const Instant deadline = call.context.step.now + wait_max;
  call.replication->metadata_tasks().add([later = call.keep(), is_done, deadline] {
    if (!is_done(later->context.metadata->certain())) {
      return later->context.step.now >= deadline;
    }
    answer_success(*later);
    return true;
  });
}

// Like ApiCall::find_metadata(), for requests that need feature::stream_moves.
MetaGroup* find_metadata_for_move(ApiCall& call) {
  MetaGroup* const metadata = call.find_metadata();
  if (metadata != nullptr && !metadata->understands(feature::stream_moves)) {
    call.refuse(
        check_level_pending(call.context, feature::stream_moves).value_or(moves_need_upgrade));
    return nullptr;
  }
  return metadata;
}

// The new replica catches up before the old one leaves, so removal and evacuation are the same.
void replace_peer(ApiCall& call) {
  MetaGroup* const metadata = call.find_metadata();
  PeerRequest request;
  if (metadata == nullptr || call.refuses(read_request(call.body, call.is_strict(), request))) {
    return;
  }
  std::optional<StreamWanted> wanted =
      find_assignment(call, call.streams.account.name(), call.name(0));
  if (!wanted.has_value()) {
    return;
  }
  const MemberId peer = metadata->latest().find_node(request.peer);
  if (!holds_replica(wanted->members, peer)) {
    call.refuse(api_errors::peer_not_member);
    return;
  }
  // It could not carry out the move, and the survivor must stay assigned (ADR 163).
  if (wanted->members.size() == 2 && call.context.is_unavailable(wanted->group) &&
      metadata->latest().find_move(wanted->group) == nullptr) {
    ApiError refusal = no_leader_error(call.context, wanted->group);
    refusal.description +=
        "; start a missing server, or remove it with 'nats server cluster peer-remove'";
    call.refuse(refusal);
    return;
  }
  // A stream that waits for this server goes on without it, and gets a replica when one can be had.
  const bool is_awaited = call.context.is_unavailable(wanted->group) &&
                          wanted->config.storage == StorageKind::file &&
                          wanted->members.size() > 2 && !holds_replica(metadata->present(), peer);
  if (const std::optional<ApiError> error = place_replicas(call.context, *wanted, peer);
      error.has_value() && !is_awaited) {
    ApiError refusal = api_errors::peer_remap_failed;
    refusal.description.append(": ").append(error->description);
    call.refuse(refusal);
    return;
  }
  if (refuses_another_task(call)) {
    return;
  }
  std::erase(wanted->members, peer);
  metadata->propose(*wanted);
  answer_when_committed(call, [group = wanted->group, peer](const Catalogue& committed) {
    const CatalogueStream* const stream = committed.find(group);
    return stream != nullptr && !holds_replica(stream->members, peer);
  });
}

void refuse_consumer_move(ApiCall& call) {
  if (call.find_metadata() != nullptr) {
    ApiError error = api_errors::bad_request;
    error.description =
        "a consumer shares the replicas of its stream: move them with 'nats stream cluster "
        "evacuate " +
        std::string(call.name(0)) + "' instead";
    call.refuse(error);
  }
}

struct StreamMoveRequest {
  std::string server;  // to leave; empty: the first member
  std::string cluster;
  std::string domain;
  std::vector<std::string> tags;  // required of the destination, for this move only
};

std::optional<ApiError> read_move_request(const ApiCall& call, StreamMoveRequest& request) {
  const auto members = std::to_array<GoField>({{"server", &request.server},
                                               {"cluster", &request.cluster},
                                               {"domain", &request.domain},
                                               {"tags", &request.tags}});
  const std::string error =
      read_go_json(call.body, call.is_strict(), {"JSApiMetaServerStreamMoveRequest", members});
  return error.empty() ? std::nullopt : std::optional(api_errors::invalid_json.with(error));
}

void move_stream(ApiCall& call) {
  const MetaGroup* const metadata = find_metadata_for_move(call);
  StreamMoveRequest request;
  if (metadata == nullptr || call.refuses(read_move_request(call, request))) {
    return;
  }
  std::optional<StreamWanted> wanted = find_assignment(call, call.name(0), call.name(1));
  if (!wanted.has_value()) {
    return;
  }
  const StepContext& step = call.context.step;
  const MemberId source = request.server.empty() ? wanted->members.front()
                                                 : metadata->latest().find_node(request.server);
  if (source == MemberId() || (!request.cluster.empty() && request.cluster != step.cluster_name) ||
      (!request.domain.empty() && request.domain != step.options->jetstream.domain)) {
    call.refuse(api_errors::server_not_member);
  } else if (!holds_replica(wanted->members, source)) {
    call.refuse(api_errors::peer_not_member);
  } else if (!call.refuses(place_replicas(call.context, *wanted, source, request.tags))) {
    propose_assignment(call, *std::move(wanted), StreamAnswer::updated);
  }
}

// A move back to the earlier members, so it is safe however far the group has come.
void cancel_move_of(ApiCall& call, std::string_view account, std::string_view name) {
  const MetaGroup* const metadata = find_metadata_for_move(call);
  auto wanted = metadata == nullptr ? std::nullopt : find_assignment(call, account, name);
  if (!wanted.has_value()) {
    return;
  }
  const Catalogue& catalogue = metadata->latest();
  const StreamMove* const move = catalogue.find_move(wanted->group);
  if (move == nullptr || move->members == wanted->members) {
    call.refuse(no_move_in_progress);
    return;
  }
  if (std::ranges::any_of(move->members,
                          [&](MemberId each) { return catalogue.find(each) == nullptr; })) {
    call.refuse(api_errors::server_not_member);
    return;
  }
  const StreamConfig before = wanted->config;
  wanted->members = move->members;
  // The stream may have lacked a replica. The checkpoints of earlier releases always say 1.
  wanted->config.replicas = std::max(
      move->config.replicas, static_cast<decltype(StreamConfig::replicas)>(move->members.size()));
  wanted->config.has_placement = move->config.has_placement;
  wanted->config.placement = move->config.placement;
  // The system user may exceed the limits of an account.
  if (wanted->config.replicas != before.replicas &&
      ((account == call.streams.account.name() &&
        call.refuses(check_growth(call, before, *wanted))) ||
       call.refuses(resolve_settings(call.context, account, &before, wanted->config)))) {
    return;
  }
  propose_assignment(call, *std::move(wanted), StreamAnswer::move_cancelled);
}

void cancel_own_move(ApiCall& call) {
  cancel_move_of(call, call.streams.account.name(), call.name(0));
}
void cancel_any_move(ApiCall& call) { cancel_move_of(call, call.name(0), call.name(1)); }

// 0: the call was refused.
MemberId find_requested_server(ApiCall& call) {
  PeerRequest request;
  if (call.refuses(read_request(call.body, call.is_strict(), request))) {
    return {};
  }
  const MemberId member = call.context.metadata->latest().find_node(
      request.peer_id.empty() ? request.peer : request.peer_id);
  if (member == MemberId()) {
    call.refuse(api_errors::server_not_member);
  }
  return member;
}

// Whether most of `members` are online without `leaving`. Removed servers count as failed.
bool keeps_majority(const MetaGroup& metadata, const std::vector<MemberId>& members,
                    MemberId leaving) {
  const auto stays = [&](MemberId each) {
    return each != leaving && holds_replica(members, each) &&
           metadata.latest().find(each) != nullptr;
  };
  return 2 * std::ranges::count_if(metadata.present(), stays) > std::ssize(members);
}

std::optional<ApiError> check_removal(const MetaGroup& metadata, MemberId member) {
  std::vector<MemberId> others;
  for (const auto& node : metadata.latest().nodes()) {
    others.push_back(node.first);
  }
  if (std::erase(others, member) == 0) {
    return api_errors::server_not_member;
  }
  if (others.empty()) {
    return ApiErrorKind{400, 10003, "the last server of a cluster cannot be removed"};
  }
  if (holds_replica(metadata.present(), member) && !keeps_majority(metadata, others, member)) {
    return ApiErrorKind{
        400, 10003, "the cluster would lose its quorum: start or remove its offline servers first"};
  }
  return std::nullopt;
}

// Why replicas stay on a server that they are to leave.
struct Leftovers {
  std::optional<ApiError> any;
  std::optional<ApiError> needed;  // by its stream, for a majority
};

// A MetadataTasks::Task that moves the replicas of a server to others. Those that no other server
// can take stay. If the leader changes, the request fails and the moves so far remain.
class Evacuation {
 public:
  using Finish = void (*)(ApiCall&, MemberId, const Leftovers&);

  // With `checks_first`, a dry run comes first, and nothing moves if a needed replica would stay.
  Evacuation(const ApiCall& call, MemberId member, Finish finish, bool checks_first)
      : call_(call.keep()), member_(member), finish_(finish), is_dry_run_(checks_first) {}

  bool operator()() {
    JetStreamContext& context = call_->context;
    if (!context.metadata->leads()) {
      call_->refuse(api_errors::cluster_not_available);
      return true;
    }
    context.step.note_activity("evacuation");
    for (RoundShare share(context); share.has_time();) {
      const Catalogue::Streams& streams = context.metadata->latest().streams();
      const auto next = streams.upper_bound(last_);
      if (is_dry_run_ && call_->refuses(left_.needed)) {
        return true;
      }
      if (is_dry_run_ && next == streams.end()) {
        *this = Evacuation(*call_, member_, finish_, false);
        continue;
      }
      if (next == streams.end()) {
        report(context);
        finish_(*call_, member_, left_);
        return true;
      }
      last_ = next->first;
      context.step.work.charge(8);
      if (holds_replica(next->second.members, member_)) {
        move(context, current_assignment(last_, next->second));
      }
    }
    return false;
  }

 private:
  void move(JetStreamContext& context, StreamWanted wanted) {
    context.step.work.charge(assignment_work(wanted.config));
    ++replicas_;
    std::optional<ApiError> error = place_replicas(context, wanted, member_);
    if (!error.has_value()) {
      if (!is_dry_run_) {
        context.metadata->propose(wanted);
      }
      ++moved_;
      return;
    }
    error->description = "stream " + in_quotes(wanted.account + " > " + wanted.config.name) +
                         " cannot leave this server: " + error->description;
    if (!keeps_majority(*context.metadata, wanted.members, member_) ||
        may_be_pair_survivor(*context.metadata, wanted.group, member_)) {
      left_.needed = error;
    }
    left_.any = left_.needed.has_value() ? left_.needed : error;
  }

  void report(JetStreamContext& context) {
    context.step.log(LogLevel::info, "JetStream moves " + number_text(moved_) + " of " +
                                         number_text(replicas_) + " replicas off server " +
                                         in_quotes(context.catalogue->known_name(member_)));
    if (left_.any.has_value()) {
      left_.any->description += "; replicas that stay: " + number_text(replicas_ - moved_) +
                                ", replicas that move now: " + number_text(moved_);
    }
  }

  std::shared_ptr<ApiCall> call_;
  MemberId member_;
  Finish finish_;
  bool is_dry_run_;
  GroupId last_;  // the stream that was visited last
  std::uint64_t replicas_ = 0;
  std::uint64_t moved_ = 0;
  Leftovers left_;
};

void finish_evacuation(ApiCall& call, MemberId /*member*/, const Leftovers& left) {
  // After a success, the CLI waits for the server to be empty.
  if (!call.refuses(left.any)) {
    const MetaGroup* const metadata = call.context.metadata;
    answer_when_committed(
        call, [metadata, last = metadata->latest().applied()](const Catalogue& committed) {
          return metadata->leads() && committed.applied() >= last;
        });
  }
}

void evacuate_server(ApiCall& call) {
  const MemberId member =
      find_metadata_for_move(call) == nullptr ? MemberId() : find_requested_server(call);
  if (member == MemberId() || refuses_another_task(call)) {
    return;
  }
  call.replication->use_catalogue().mark_evacuated(member);
  call.replication->metadata_tasks().add(Evacuation(call, member, finish_evacuation, false));
}

// Another request may have removed a server during the evacuation.
void finish_removal(ApiCall& call, MemberId member, const Leftovers& left) {
  if (!call.refuses(check_removal(*call.context.metadata, member)) && !call.refuses(left.needed)) {
    call.replication->use_catalogue().dismiss(member);
    answer_when_committed(
        call, [member](const Catalogue& committed) { return committed.find(member) == nullptr; });
  }
}

void remove_server(ApiCall& call) {
  const MemberId member =
      call.find_metadata() == nullptr ? MemberId() : find_requested_server(call);
  if (member == MemberId() || refuses_another_task(call) ||
      call.refuses(check_removal(*call.context.metadata, member))) {
    return;
  }
  if (!holds_replica(call.context.metadata->present(), member)) {
    finish_removal(call, member, {});
  } else {
    call.replication->metadata_tasks().add(Evacuation(call, member, finish_removal, true));
  }
}

constexpr auto placement_table = std::to_array<ApiEndpoint>({
    {"STREAM.PEER.REMOVE.*", "stream_remove_peer", "", replace_peer, false, true},
    {"STREAM.PEER.EVACUATE.*", "stream_evacuate_peer", "", replace_peer, false, true},
    {"STREAM.CANCEL_MOVE.*", "stream_cancel_move", "", cancel_own_move, false, true},
    {"CONSUMER.PEER.REMOVE.*.*", "consumer_remove_peer", "", refuse_consumer_move, false, true},
    {"CONSUMER.PEER.EVACUATE.*.*", "consumer_evacuate_peer", "", refuse_consumer_move, false, true},
    {"ACCOUNT.STREAM.MOVE.*.*", "stream_update", "", move_stream, true, true},
    {"ACCOUNT.STREAM.CANCEL_MOVE.*.*", "stream_cancel_move", "", cancel_any_move, true, true},
    {"SERVER.EVACUATE", "meta_server_evacuate", "", evacuate_server, true, true},
    {"SERVER.REMOVE", "meta_server_remove", "", remove_server, true, true},
});

}  // namespace

std::span<const ApiEndpoint> placement_endpoints() { return placement_table; }

}  // namespace rubus

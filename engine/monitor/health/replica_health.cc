#include "engine/monitor/health/replica_health.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/meta/lost_quorum.h"
#include "engine/monitor/health/health_reasons.h"
#include "engine/monitor/meta_group.h"

namespace rubus {

namespace {

using health_reasons::with_details;

// Longer than an election, and than a burst keeps the slowest replica behind.
constexpr Duration replica_patience = seconds(5);

// Such as the former identity of a server with a new disk. A removed server that still runs is not.
bool has_lost_member(const CatalogueKeeper& keeper, const std::vector<MemberId>& members) {
  return std::ranges::any_of(members, [&keeper](MemberId member) {
    return keeper.certain().find(member) == nullptr && !keeper.is_connected(member);
  });
}

// The new replica of a pair can continue alone only once the move has ended (ADR 163). A move to a
// server that is down does not count, because it cannot end.
bool is_restoring_pair(const CatalogueKeeper& keeper, GroupId id, const CatalogueStream& stream) {
  const StreamMove* const move = keeper.certain().find_move(id);
  const auto is_up = [&keeper](MemberId member) {
    return member == keeper.self() || keeper.is_connected(member);
  };
  return move != nullptr && move->members.size() == 2 && has_lost_member(keeper, move->members) &&
         std::ranges::all_of(stream.members, is_up);
}

// Until a new replica votes in place of a lost or missing one, the stream cannot lose another
// server.
bool is_replacing_voter(const CatalogueKeeper& keeper, const Membership& membership,
                        const CatalogueStream& stream) {
  const bool has_lost = has_lost_member(keeper, membership.voters);
  return membership.is_voter(keeper.self())
             ? has_lost && membership.voters.size() > stream.members.size()
             : has_lost || membership.voters.size() < stream.members.size();
}

// An account may be deleted everywhere, or one server may have missed that, so the majority
// decides.
bool lacks_jwt(const MonitorFacts& facts, const CatalogueStream& stream) {
  if (!facts.context.options->authorization.operators.is_enabled()) {
    return false;
  }
  const AccountStreams* const account = facts.jetstream.streams().find_account(stream.account);
  const Replication& shared = *facts.jetstream.replication();
  const auto serves_it = [&](const auto& peer) {
    return std::ranges::count(stream.members, peer.first) > 0 &&
           peer.second.report.accounts.contains(stream.account);
  };
  // An earlier release also reports the accounts that it does not serve.
  return account != nullptr && !account->is_enabled &&
         shared.catalogue().certain().feature_level() >= feature::served_accounts &&
         2 * std::ranges::count_if(shared.reports().peers(), serves_it) >
             std::ssize(stream.members);
}

}  // namespace

bool is_kept_here(const Replication& shared, const CatalogueStream& stream) {
  const MemberId self = shared.catalogue().self();
  return std::find(stream.members.begin(), stream.members.end(), self) != stream.members.end();
}

// In operator mode an account may be resolved later.
bool lacks_account(const MonitorFacts& facts, GroupId id, const CatalogueStream& stream) {
  const StreamTable& streams = facts.jetstream.streams();
  const MemberId self = facts.jetstream.replication()->catalogue().self();
  const LogId log = log_of(id, stream.departures_of(self));
  for (const LogId each : {log, stream.adopted_log}) {
    if (const auto lost = streams.lost().find(each); lost != streams.lost().end() &&
                                                     lost->second.lacked_account &&
                                                     lost->second.account == stream.account) {
      return true;
    }
  }
  return !facts.context.options->authorization.operators.is_enabled() &&
         streams.find_account(stream.account) == nullptr;
}

// A stream that was made since the start may take a moment.
std::string replica_trouble(const MonitorFacts& facts, GroupId id, const CatalogueStream& stream) {
  const RaftGroup* const group = facts.jetstream.replication()->groups().find(id);
  if (lacks_jwt(facts, stream)) {
    return with_details(health_reasons::account_missing, "; push or preload a newly issued JWT");
  }
  if (lacks_account(facts, id, stream)) {
    return with_details(health_reasons::account_missing,
                        ", or was not at its start; restart it with the account");
  }
  const CatalogueKeeper& keeper = facts.jetstream.replication()->catalogue();
  const bool is_restoring = is_restoring_pair(keeper, id, stream);
  // After a boot in the past, old streams seem to be created in the future.
  if (!is_restoring && stream.created > facts.context.started &&
      stream.created < facts.context.wall + replica_patience &&
      facts.context.wall - stream.created < replica_patience) {
    return {};
  }
  if (group == nullptr || group->log().last().index == 0 ||
      (is_replicated_memory_log(group->log_id()) && !group->is_whole() && group->lag() == 0)) {
    return std::string(group != nullptr && group->is_receiving_snapshot()
                           ? health_reasons::replica_receiving
                           : health_reasons::replica_empty);
  }
  if (const StreamHost* const host = facts.jetstream.streams().find(group->log_id());
      host != nullptr && host->state().is_loading()) {
    return with_details(health_reasons::recovering, "; wait for it to finish");
  }
  const Instant well_at = facts.jetstream.replication()->groups().kept_up_at(id);
  if (group->role() == RaftRole::leader ||
      (well_at != Instant() && facts.context.now - well_at < replica_patience)) {
    return is_restoring || is_replacing_voter(keeper, group->committed_membership(), stream)
               ? std::string(health_reasons::membership_change)
               : std::string();
  }
  if (group->leader().value == 0) {
    return with_details(health_reasons::no_stream_leader,
                        "; a majority of its replicas must be running and connected, "
                        "and any server that the log says it waits for");
  }
  return group->lag() == 0
             ? std::string(health_reasons::commit_unknown)
             : number_text(group->lag()) + " " + std::string(health_reasons::replica_lagging);
}

std::string placement_trouble(const MonitorFacts& facts, GroupId id,
                              const CatalogueStream& stream) {
  const Replication& shared = *facts.jetstream.replication();
  const Catalogue& catalogue = shared.catalogue().certain();
  const auto is_known = [&catalogue](MemberId member) { return catalogue.find(member) != nullptr; };
  if (std::ranges::count_if(stream.members, is_known) >= stream.config.replicas ||
      is_kept_here(shared, stream) || has_lost_quorum(catalogue, id, stream)) {
    return {};
  }
  StreamWanted wanted = current_assignment(id, stream);
  const std::optional<ApiError> error = place_replacements(facts.jetstream.context(), wanted);
  if (!error.has_value()) {
    return std::string(health_reasons::membership_change);
  }
  // An operator who removes a server has chosen to have fewer replicas. With more servers than
  // replicas, this one cannot tell whether the former disk was its own.
  const auto is_replaced = [&](MemberId member) {
    return !is_known(member) && !catalogue.is_dismissed(member, {});
  };
  return std::cmp_less_equal(catalogue.nodes().size(), stream.config.replicas) &&
                 std::ranges::any_of(stream.members, is_replaced)
             ? "JetStream stream '" + stream.account + " > " + stream.config.name + "' " +
                   with_details(health_reasons::replica_unplaced, ": ") + error->description
             : std::string();
}

bool is_joining(const CatalogueKeeper& keeper) {
  const Membership& membership = keeper.group().membership();
  return keeper.certain().find(keeper.self()) == nullptr || keeper.has_former_self() ||
         !membership.is_voter(keeper.self()) || has_lost_member(keeper, membership.voters);
}

}  // namespace rubus

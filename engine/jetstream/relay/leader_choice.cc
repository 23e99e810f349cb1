#include "engine/jetstream/relay/leader_choice.h"

#include <algorithm>

#include "engine/accounts/account_imports.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/relay/request_kinds.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/crossing_rules.h"
#include "engine/routing/origin_rules.h"
#include "engine/trace/message_trace.h"

namespace rubus {

namespace {

// Two successive leaders could both execute a broadcast. The choice is random because the other
// server may lack its store too. Null while an earlier release listens.
PeerLink* choose_delegate(RandomStream& random, const MessageSource& source,
                          std::string_view subject, const MatchResult& wanted) {
  PeerLink* chosen = nullptr;
  std::uint64_t candidates = 0;
  for (const Subscription* const each : wanted.peers) {
    PeerLink& link = *each->peer;
    // As in Replication::api_subjects, and unlike a client that watches the API.
    const bool is_jetstream = each->origin == 0 && each->subject().ends_with(".>") &&
                              each->subject() != "$JS.API.>" &&
                              !api_operation_of(each->subject()).empty();
    if (link.kind() != ConnectionKind::route || !is_jetstream ||
        !link.may_take(source, *each, subject)) {
      continue;
    }
    if (!link.role.reads_paths) {
      return nullptr;
    }
    chosen = random.below(++candidates) == 0 ? &link : chosen;
  }
  return chosen;
}

}  // namespace

bool reaches_quorum(const CatalogueKeeper& catalogue, GroupId group) {
  const CatalogueStream* const stream = catalogue.certain().find(group);
  if (stream == nullptr) {
    return catalogue.has_quorum();
  }
  const auto is_reached = [&catalogue](MemberId member) {
    return member == catalogue.self() || catalogue.is_connected(member);
  };
  const auto has_majority = [&is_reached](const std::vector<MemberId>& members) {
    return 2 * std::ranges::count_if(members, is_reached) > std::ssize(members);
  };
  const StreamMove* const move = catalogue.certain().find_move(group);
  return has_majority(stream->members) || (move != nullptr && has_majority(move->members));
}

bool denies_stream(const CatalogueKeeper& catalogue, const Account& account,
                   std::string_view name) {
  return !name.empty() && catalogue.leads() &&
         catalogue.latest().find(account.name(), name) == GroupId() &&
         catalogue.certain().find(account.name(), name) == GroupId();
}

bool is_wanted_by(const PeerLink& link, const MessageSource& source, std::string_view subject,
                  const MatchResult& wanted) {
  return std::ranges::any_of(wanted.peers, [&](const Subscription* each) {
    return each->peer == &link && link.may_take(source, *each, subject);
  });
}

bool is_answered_in_json(std::string_view subject) {
  const std::string_view operation = api_operation_of(subject);
  return !operation.empty() && !operation.starts_with("DIRECT.GET.") &&
         !operation.starts_with("CONSUMER.MSG.NEXT.");
}

bool is_relayed(const Account& account, const MessageSource& source,
                const PublishCommand& publish) {
  return may_be_stored(publish.origin.kind) &&
         (source.trace == nullptr || !source.trace->is_trace_only()) &&
         !(account.imports() != nullptr && account.imports()->provides_jetstream_api() &&
           is_jetstream_request(publish.subject));
}

bool is_api_request(const PublishCommand& publish, const MatchResult& wanted) {
  return is_answered_in_json(publish.subject) &&
         std::ranges::any_of(wanted.services, [](const Subscription* each) {
           return each->service->kind == ServiceKind::jetstream;
         });
}

Succession find_succession(const CatalogueKeeper& catalogue, const StreamTable& streams,
                           const Account& account, std::string_view subject, bool was_paused) {
  const AccountStreams* const all = streams.find_account(account);
  if (all == nullptr) {
    return {};
  }
  const LateRequest request = read_late_request(subject, all->ack_scope);
  if (request.stream.empty()) {
    return {};
  }
  const StreamHost* const host = all->find(request.stream);
  const bool may_lead = host != nullptr && host->log().is_leader();
  // This server may refuse a read after it has stepped down, so a copy would get a second answer.
  if (may_lead && (!was_paused || !host->log().has_followers() || !request.is_ack)) {
    return {};
  }
  const GroupId group = catalogue.certain().find(account.name(), request.stream);
  const CatalogueStream* const stream = catalogue.certain().find(group);
  const bool has_replica =
      stream != nullptr && std::ranges::contains(stream->members, catalogue.self());
  return has_replica ? Succession{group, may_lead} : Succession();
}

LeaderScope scope_for_leader(const PublishCommand& publish, const MatchResult& wanted,
                             bool is_request, bool acknowledges) {
  // After a refusal, the client's repetition would be stored again in an importing account.
  const bool may_refuse = acknowledges && !publish.reply.empty() && !wanted.has_imported_streams;
  return is_request || may_refuse ? LeaderScope::here : LeaderScope::any;
}

LeaderChoice choose_by_interest(const MessageSource& source, const PublishCommand& publish,
                                const MatchResult& wanted, std::span<const std::string> subjects) {
  if (is_api_request(publish, wanted)) {
    return {LeaderChoice::Kind::local, LeaderScope::here};
  }
  LeaderChoice choice{LeaderChoice::Kind::local};
  if (std::ranges::any_of(wanted.services, [](const Subscription* each) {
        return each->service->kind == ServiceKind::stream;
      })) {
    return choice;
  }
  for (const Subscription* const each : wanted.peers) {
    if (each->peer->kind() == ConnectionKind::route &&
        (choice.link == nullptr || std::ranges::count(subjects, each->subject()) > 0) &&
        each->peer->may_take(source, *each, publish.subject)) {
      choice = {LeaderChoice::Kind::remote, LeaderScope::any, each->peer};
    }
  }
  return choice;
}

LeaderChoice choose_without_notices(const CatalogueKeeper& catalogue, const StreamTable& streams,
                                    RandomStream& random, const Account& account,
                                    const MessageSource& source, const PublishCommand& publish,
                                    const MatchResult& wanted) {
  if (!enters_cluster_here(source) || !is_relayed(account, source, publish)) {
    return {};
  }
  const bool is_recovering = catalogue.self() == MemberId();  // so it knows of no leader
  if (is_recovering && is_logged_request(publish.subject)) {
    if (PeerLink* const delegate = choose_delegate(random, source, publish.subject, wanted)) {
      return {LeaderChoice::Kind::remote, LeaderScope::delegated, delegate};
    }
  }
  if (!is_api_request(publish, wanted)) {
    return {};
  }
  const std::string_view name = stream_of_operation(api_operation_of(publish.subject));
  const StreamHost* const host = streams.find_account(account.name())->find(name);
  const bool is_led_elsewhere = host == nullptr ? catalogue.leader() != MemberId()
                                                : host->log().has_leader() && !host->leads();
  const bool has_route = std::ranges::any_of(wanted.peers, [](const Subscription* each) {
    return each->peer->kind() == ConnectionKind::route;
  });
  return has_route && (is_led_elsewhere || is_recovering) &&
                 !denies_stream(catalogue, account, name)
             ? LeaderChoice()
             : LeaderChoice{LeaderChoice::Kind::local, LeaderScope::here};
}

}  // namespace rubus

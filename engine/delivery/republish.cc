// Delivery: a message that goes on under a new name, or shows another subject than it travels on.
#include <algorithm>
#include <iterator>
#include <optional>

#include "engine/accounts/account.h"
#include "engine/accounts/account_imports.h"
#include "engine/accounts/request_info.h"
#include "engine/accounts/service_latency.h"
#include "engine/accounts/service_step.h"
#include "engine/base/scratch_text.h"
#include "engine/delivery.h"
#include "engine/delivery/hub_groups.h"
#include "engine/delivery/mapped_groups.h"
#include "engine/delivery/stored_subject.h"
#include "engine/delivery/traced_delivery.h"
#include "engine/routing/audience.h"
#include "engine/routing/internal_queues.h"
#include "engine/routing/reply_address.h"
#include "engine/wire/message_line.h"

namespace rubus {

namespace {

// Of this server, or on its way back through a service import.
bool is_permitted_response(const MessageSource& source, const PublishCommand& publish) {
  return publish.origin.kind == OriginKind::output && source.peer == nullptr &&
         (source.via == nullptr || source.via->info == nullptr);
}

// A leaf returns a message of this hub through an import that the hub has too, as when they share
// a file of accounts. After an earlier import the hub's has not run, because imports do not chain.
bool repeats_own_import(const Options& options, const Account& account, const MessageSource& source,
                        const PublishCommand& publish) {
  if (source.kind == ConnectionKind::sibling && !options.leaf.enabled) {
    return false;  // a hub sent it, which only the first shard knows
  }
  // A route also brings what another server of a leaf cluster has mapped for its hub.
  return source.origin != 0 && source.hub_copy == HubCopy::none && length_of(source.path) == 2 &&
         !is_import_reply(publish.reply) && account.imports() != nullptr &&
         account.imports()->imported_from(source.path->before->id, publish.subject).has_value() &&
         !(source.kind == ConnectionKind::route && account.links().is_hub(source.origin));
}

// Whether the hub has chosen a way to the group that cannot have led through the leaf `origin`.
// `exported` is what the hub's own import starts from.
bool has_taken_another_way(const MatchResult& exported, std::string_view queue,
                           OriginNumber origin) {
  const QueueMatch* const direct = find_queue(exported, without_detour(queue));
  const QueueMatch* const detour = find_queue(exported, detour_to(queue));
  const auto is_offered_by_leaf = [origin](const QueueMatch* ways) {
    return ways != nullptr && std::ranges::contains(ways->remotes, origin, &Subscription::origin);
  };
  return (direct != nullptr || detour != nullptr) && !is_offered_by_leaf(direct) &&
         !is_offered_by_leaf(detour);
}

MatchResult groups_of_clients(const MatchResult& wanted) {
  MatchResult groups;
  std::ranges::copy_if(wanted.queues, std::back_inserter(groups.queues), is_group_of_clients);
  return groups;
}

[[gnu::noinline]] bool pass_on_to_groups(Delivery& delivery, Account& account,
                                         const MessageSource& source, const PublishCommand& publish,
                                         const MatchResult& wanted) {
  return !source.queues.empty() &&
         delivery.pass_on(account, source, publish, groups_of_clients(wanted));
}

// A copy that repeats the hub's import is only for the groups that may have no other. A leaf lists
// further ones after a mapping or a service import, where it cannot know the hub's choice.
// No value: `wanted` has no other receivers, so the caller goes on.
[[gnu::noinline]] std::optional<bool> pass_on_repeated(Delivery& delivery, Account& account,
                                                       const MessageSource& source,
                                                       const PublishCommand& publish,
                                                       const MatchResult& wanted) {
  if (source.queues.empty()) {
    return false;
  }
  MatchResult groups = groups_of_clients(wanted);
  const std::optional<ExportedSubject> start =
      account.imports()->imported_from(source.path->before->id, publish.subject);
  if (source.kind == ConnectionKind::leaf && start.has_value()) {
    MatchResult exported;
    start->exporter->index().match(start->subject, exported);
    std::erase_if(groups.queues, [&](const QueueMatch& queue) {
      return has_taken_another_way(exported, queue.name, source.origin);
    });
  }
  if (groups.fanout() == wanted.fanout()) {
    return std::nullopt;
  }
  return !groups.empty() && delivery.pass_on(account, source, publish, groups);
}

}  // namespace

bool Delivery::republish(Account& account, const MessageSource& source, RewrittenPublish& message) {
  MessageSource from = source;
  std::string sent;  // by a peer, if it was mapped
  const std::uint64_t before_mapping = step_.mapping_choice.state();
  if (!account.mappings.empty()) {
    std::string mapped;
    switch (account.mappings.map(message.command().subject, step_.mapping_choice, mapped)) {
      case MappingOutcome::unmapped:
        break;
      case MappingOutcome::mapped:
        from.hub_copy = source.hub_copy == HubCopy::chosen ? HubCopy::mapped : source.hub_copy;
        if (source.trace != nullptr && source.via == nullptr && source.hub_copy != HubCopy::other) {
          source.trace->add_mapping(mapped);
        }
        if (source.peer != nullptr) {
          sent = message.command().subject;
          from.mapped_from = &sent;
        }
        message.set_subject(std::move(mapped));
        if (source.kind == ConnectionKind::leaf && names_api_client(message.command())) {
          // As the leaf link does for a request that needs no mapping.
          message.set_headers(step_.pool, with_anonymous_request_info(message.headers()));
        }
        if (is_permitted_response(source, message.command())) {
          // The requester's permission was for the subject that it named.
          message.set_origin({OriginKind::reply, message.command().origin.is_reply_restricted});
        }
        break;
      case MappingOutcome::lost:
        return false;
    }
  }
  if (source.trace != nullptr && source.via != nullptr) [[unlikely]] {
    return TracedDelivery(*tracer, from).to_exporter(account, message);
  }
  const MatchResult& wanted =
      account.cache().find(account.index(), message.command().subject)->result;
  std::vector<std::string_view> queues;
  if (!sent.empty()) {
    // Only then does every server of a leaf cluster give the message the same name.
    const bool is_uniform =
        step_.mapping_choice.state() == before_mapping && source.trace == nullptr;
    queues = groups_after_mapping(source, sent, wanted, is_uniform);
    from.queues = queues;
    if (source.hub_copy == HubCopy::other) {  // the chosen server serves all other receivers
      from.hub_copy = HubCopy::mapped;
      from.reroutes = 1;
      return pass_on_to_groups(*this, account, from, message.command(), wanted);
    }
  }
  return !wanted.empty() && pass_on(account, from, message.command(), wanted);
}

// A route carries the subject that finds the reader; the one that the message was published on
// travels behind the '@' of its reply (cluster_protocol.md section C).
bool Delivery::hand_out(Account& account, std::string_view target, const PublishCommand& stored,
                        const MatchResult& wanted) {
  bool is_near = wanted.peers.empty() && wanted.services.empty();
  for (const Subscription* const each : wanted.plain) {
    is_near = is_near && each->session != nullptr;  // else a leaf node's import
  }
  for (const QueueMatch& each : wanted.queues) {
    is_near = is_near && each.remotes.empty() && each.imported.empty();
  }
  const MessageSource& source = MessageSource::of_engine();
  PublishCommand routed = stored;
  routed.subject = target;
  if (is_near || stored.reply.empty()) {
    return fan_out_as(account, source, routed, stored, wanted);
  }
  std::string tail(stored.line_tail.size() + 1 + stored.subject.size(), '@');
  char* const reply_end = put_text(put_text(tail.data(), stored.reply) + 1, stored.subject);
  put_text(reply_end, stored.line_tail.substr(stored.reply.size()));
  routed.reply = text_between(tail.data(), reply_end);
  routed.line_tail = tail;
  return fan_out_as(account, source, routed, stored, wanted);
}

bool Delivery::pass_on(Account& account, const MessageSource& source, const PublishCommand& publish,
                       const MatchResult& wanted) {
  if (source.path != nullptr) [[unlikely]] {
    if (is_circling(account, source, publish.subject)) {
      return false;
    }
    if (repeats_own_import(*step_.options, account, source, publish)) {
      if (const std::optional<bool> taken =
              pass_on_repeated(*this, account, source, publish, wanted)) {
        return *taken;
      }
    }
  }
  if (is_timed_reply(publish.reply) && source.peer != nullptr &&
      source.kind != ConnectionKind::leaf) [[unlikely]] {
    latency->on_remote_request(account, publish.reply, wanted);
  }
  const std::size_t at = stored_subject_mark(publish.reply);
  if (at == std::string_view::npos) [[likely]] {
    return fan_out(account, source, publish, wanted);
  }
  PublishCommand stored = publish;
  stored.subject = publish.reply.substr(at + 1);
  stored.same_subject = false;
  stored.reply = publish.reply.substr(0, at);
  std::string tail;
  write_line_tail(tail, stored);
  return fan_out_as(account, source, publish, stored, wanted);
}

}  // namespace rubus

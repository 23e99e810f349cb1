// Delivery: a message on its way to the streams of the accounts that import it.
//
// A leader's shadows attract the message from other servers, as a subscriber's would. While a
// leader changes, the server where the message enters the cluster holds it. That server then serves
// all importing streams itself and tells the routes so. See ADR 98.
#include <algorithm>
#include <deque>

#include "engine/accounts/account.h"
#include "engine/accounts/account_imports.h"
#include "engine/delivery.h"
#include "engine/delivery/imported_origin.h"
#include "engine/peer/peer_link.h"
#include "engine/trace/message_trace.h"
#include "engine/trace/trace_headers.h"

namespace rubus {

namespace {

struct ImportedMessage {
  ImportedMessage(Account& account, const PublishCommand& publish)
      : importer(account), message(publish) {}

  const MatchResult& receivers() const {
    return importer.cache().find(importer.index(), message.command().subject)->result;
  }

  Account& importer;
  RewrittenPublish message;
  LeaderChoice choice;
};

// One for each account and subject, however many imports and subscriptions lead there.
void collect_imported(const Delivery& delivery, const MessageSource& source,
                      const PublishCommand& publish, const MatchResult& wanted,
                      std::deque<ImportedMessage>& imported) {
  for (const Subscription* const subscription : wanted.plain) {
    if (!subscription->is_for_stream) {
      continue;
    }
    Account& importer = subscription->shadow->home->importer();
    std::string subject = subscription->shadow->rule->here_of(publish.subject);
    const auto is_same = [&](const ImportedMessage& each) {
      return &each.importer == &importer && each.message.command().subject == subject;
    };
    // The relay would take a message on an API subject for a request.
    if (std::ranges::none_of(imported, is_same) && !is_jetstream_request(subject) &&
        may_use_subject(publish.origin.kind, subject, importer.is_system()) &&
        !delivery.has_been_in(importer, source, subject)) {
      RewrittenPublish& message = imported.emplace_back(importer, publish).message;
      message.set_subject(std::move(subject));
      message.set_origin(imported_origin(publish));
    }
  }
}

void send_to_remote_leader(const MessageSource& source, const ImportedMessage& imported) {
  const PublishCommand& publish = imported.message.command();
  std::vector<const PeerLink*> sent;
  for (const Subscription* const remote : imported.receivers().peers) {
    PeerLink& link = *remote->peer;
    if (link.kind() == ConnectionKind::route && link.role.reads_paths &&
        std::ranges::find(sent, &link) == sent.end() &&
        link.may_take(source, *remote, publish.subject)) {
      sent.push_back(&link);
      link.set_scope(LeaderScope::only);
      link.forward(imported.importer, publish, source);
    }
  }
}

}  // namespace

bool Delivery::fan_out_and_store(Account& account, const MessageSource& source,
                                 const PublishCommand& publish, const PublishCommand& shown,
                                 const MatchResult& wanted) {
  std::deque<ImportedMessage> imported;
  // What came through a service import reaches no stream import.
  if (source.via == nullptr && may_be_stored(publish.origin.kind) &&
      (source.trace == nullptr || !source.trace->is_trace_only())) {
    collect_imported(*this, source, publish, wanted, imported);
  }
  MessageSource to_stream = source;
  to_stream.scope = LeaderScope::any;
  to_stream.trace = nullptr;
  bool is_held = false;
  for (ImportedMessage& each : imported) {
    if (source.trace != nullptr) {
      disable_trace(step_.pool, each.message);
    }
    if (leaders != nullptr) {
      // Not through the cache, which may hold `wanted`.
      MatchResult receivers;
      each.importer.index().match(each.message.command().subject, receivers);
      each.choice = leaders->choose(each.importer, to_stream, each.message.command(), receivers);
      is_held = is_held || each.choice.kind == LeaderChoice::Kind::held;
    }
  }
  MessageSource onward = source;
  onward.imported_streams = is_held ? ImportedStreams::done : ImportedStreams::started;
  bool is_taken = fan_out_as(account, onward, publish, shown, wanted) || is_held;
  for (const ImportedMessage& each : imported) {
    if (each.choice.kind == LeaderChoice::Kind::held) {
      pause_if_closed(source, each.choice.gate);
    } else if (each.choice.kind != LeaderChoice::Kind::remote &&
               call_leader(to_stream, each.message.command(), each.receivers())) {
      is_taken = true;
    } else if (is_held) {
      send_to_remote_leader(to_stream, each);
    }
  }
  return is_taken;
}

}  // namespace rubus

// Delivery: a message that goes on in an account under a new name.
#include "engine/accounts/account.h"
#include "engine/accounts/service_step.h"
#include "engine/delivery.h"
#include "engine/delivery/traced_delivery.h"

namespace rubus {

namespace {

// Of this server, or on its way back through a service import.
bool is_permitted_response(const MessageSource& source, const PublishCommand& publish) {
  return publish.origin.kind == OriginKind::output && source.peer == nullptr &&
         (source.via == nullptr || source.via->info == nullptr);
}

}  // namespace

bool Delivery::republish(Account& account, const MessageSource& source, RewrittenPublish& message) {
  MessageSource from = source;
  if (!account.mappings.empty()) {
    std::string mapped;
    switch (account.mappings.map(message.command().subject, step_.mapping_choice, mapped)) {
      case MappingOutcome::unmapped:
        break;
      case MappingOutcome::mapped:
        if (source.hub_copy == HubCopy::other) {
          return false;  // the chosen server sends what it makes of the message
        }
        from.hub_copy = source.hub_copy == HubCopy::chosen ? HubCopy::mapped : source.hub_copy;
        if (source.trace != nullptr && source.via == nullptr) {
          source.trace->add_mapping(mapped);
        }
        message.set_subject(std::move(mapped));
        if (is_permitted_response(source, message.command())) {
          // The requester's permission was for the subject that it named.
          message.set_origin({OriginKind::reply, message.command().origin.is_reply_restricted});
        }
        // The peer could not know which groups want the new subject.
        from.all_queues = true;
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
  return !wanted.empty() && pass_on(account, from, message.command(), wanted);
}

}  // namespace rubus

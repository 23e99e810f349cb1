// Delivery: which of this server's JetStream subscriptions a message of some LeaderScope reaches.
#include <algorithm>

#include "engine/accounts/account.h"
#include "engine/delivery.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/service.h"

namespace rubus {

// A scope concerns one leader: that of the request, or else that of the stream with the subject.
bool Delivery::is_scoped(const Service& service, std::string_view subject) {
  return service.kind ==
         (is_jetstream_request(subject) ? ServiceKind::jetstream : ServiceKind::stream);
}

bool Delivery::has_leader(const MatchResult& wanted) {
  return std::ranges::any_of(wanted.services, [](const Subscription* each) {
    return each->service->kind == ServiceKind::stream ||
           each->service->kind == ServiceKind::jetstream;
  });
}

// The sender's relay had not heard yet that this server has lost the leadership.
bool Delivery::fan_out_and_refuse(Account& account, const MessageSource& source,
                                  const PublishCommand& publish, const PublishCommand& shown,
                                  const MatchResult& wanted) {
  const bool is_taken = offer_to_all(account, source, publish, shown, wanted);
  if (leaders != nullptr) {
    leaders->on_misdirected(account, publish);
  }
  if (state_.asked > state_.check_at) {
    check_load(source);
  }
  return is_taken;
}

bool Delivery::call_leader(const MessageSource& source, const PublishCommand& publish,
                           const MatchResult& wanted) {
  for (const Subscription* const each : wanted.services) {
    if (is_scoped(*each->service, publish.subject)) {
      return call(*each->service, source, publish);
    }
  }
  return false;
}

bool Delivery::pass_to_relay(Account& account, const MessageSource& source,
                             const PublishCommand& publish) {
  if (source.scope == LeaderScope::only) {
    if (may_use_subject(publish.origin.kind, publish.subject, account.is_system()) &&
        !call_leader(source, publish,
                     account.cache().match_once(account.index(), publish.subject)) &&
        leaders != nullptr && is_sole_addressee(source.scope, publish.origin)) {
      leaders->on_misdirected(account, publish);
    }
    return true;
  }
  const bool is_status = publish.reply.empty() && publish.header_size == publish.total_size;
  if (leaders != nullptr && (is_status || publish.reply.starts_with("$JS.ACK."))) {
    leaders->on_routed_answer(account, publish);
  }
  return false;
}

bool Delivery::call_services_as_chosen(const MessageSource& source, const PublishCommand& publish,
                                       const MatchResult& wanted, const LeaderChoice& choice) {
  const LeaderScope scope = choice.scope_for(nullptr);
  if (scope == LeaderScope::any) [[likely]] {
    return call_services(source, publish, wanted.services);
  }
  MessageSource scoped = source;
  scoped.scope = scope;
  const bool is_taken = call_services(scoped, publish, wanted.services);
  if (choice.kind == LeaderChoice::Kind::held) {
    pause_if_closed(source, choice.gate);
    return true;
  }
  return is_taken;
}

}  // namespace rubus

#include "engine/delivery/traced_delivery.h"

#include "engine/accounts/account_imports.h"
#include "engine/accounts/service_step.h"
#include "engine/accounts/trace_responses.h"
#include "engine/client/client_session.h"
#include "engine/peer/peer_link.h"
#include "engine/wire/header_edit.h"

namespace rubus {

namespace {

// While a traced message is in another account, its destination is a reply subject there that
// leads back. Other servers therefore never publish on a subject that a foreign account chose.
class TraceReturnPath {
 public:
  TraceReturnPath(Accounts& accounts, MessageTrace& trace, Account& from, Account& to,
                  RewrittenPublish& message)
      : trace_(trace),
        responses_(to.responses(accounts)),
        key_(responses_.expect(
            from, {}, trace.destination, false,
            std::make_shared<const ResponseTerms>(ResponseTerms{
                ResponseType::stream, seconds(10), std::string(trace_response_name), {}}))),
        destination_(std::exchange(trace.destination, responses_.subject_of(key_))),
        forwards_(trace.forwards()) {
    message.set_headers(accounts.step.pool,
                        set_header(message.headers(), trace_destination_header, trace.destination));
  }
  ~TraceReturnPath() {
    trace_.destination = std::move(destination_);
    if (trace_.forwards() == forwards_) {
      responses_.forget(key_);
    }
  }
  TraceReturnPath(const TraceReturnPath&) = delete;
  TraceReturnPath& operator=(const TraceReturnPath&) = delete;

 private:
  MessageTrace& trace_;
  ServiceResponses& responses_;
  const ServiceResponses::Key key_;
  std::string destination_;
  const std::int64_t forwards_;
};

std::string_view trace_obstacle(const Subscription& subscription, std::string_view subject,
                                const ClientConnection* from) {
  const ClientConnection& client = *subscription.session;
  if (client.is_closing()) {
    return "Not delivered because client is closed";
  }
  if (subscription.delivered_max != 0 && subscription.delivered >= subscription.delivered_max) {
    return "Not delivered because auto-unsubscribe exceeded";
  }
  if (&client == from && client.protocol() == ClientProtocol::nats &&
      !static_cast<const ClientSession&>(client).wants_echo()) {
    return "Not delivered because of no echo";
  }
  const User* const user = client.user();
  if (subscription.filters_denied && user != nullptr && user->permissions.has_value() &&
      PermissionSet(*user->permissions).is_delivery_denied(subject, subscription.queue())) {
    return "Not delivered because subscription denies this subject";
  }
  return {};
}

}  // namespace

TraceEndpoint trace_endpoint(const ClientConnection& client) {
  return {ConnectionKind::client, client.number().value, client.record().name};
}

TraceEndpoint trace_endpoint(const PeerLink& link) {
  return {link.kind(), link.number().value, link.remote_name};
}

bool has_space_for_trace_header(const StepContext& step, const PublishCommand& publish) {
  constexpr std::int64_t header_bytes = 40;
  const std::int64_t most = step.options->limits.max_payload;
  return most < 0 || publish.total_size + header_bytes <= most;
}

bool TracedDelivery::to_client(Subscription& matched, const PublishCommand& publish,
                               bool has_room) const {
  Subscription& own = original_of(&matched);
  ClientConnection& client = *own.session;
  const std::string_view error =
      has_room ? trace_obstacle(own, publish.subject, source_.client)
               : "Not delivered because fast producer not stalled and consumer is slow";
  trace_.add_egress(
      trace_endpoint(client),
      {.account = client.account() == nullptr ? std::string_view() : client.account()->name(),
       .subscription = matched.subject(),
       .queue = matched.queue(),
       .error = error});
  return error.empty() && (trace_.is_trace_only() || client.deliver(own, publish, source_.client));
}

void TracedDelivery::to_link(PeerLink& link, Account& account,
                             const PublishCommand& publish) const {
  if (link.is_sibling()) {
    link.send("INFO " + trace_.hand_off() + "\r\n");
    link.forward(account, publish, source_);
    return;
  }
  const bool is_leaf = link.kind() == ConnectionKind::leaf;
  const bool is_only = trace_.is_trace_only();
  TraceEgress egress{.account = is_leaf ? account.name() : std::string_view()};
  RewrittenPublish message(publish);
  std::string hop;
  if (!link.supports_trace()) {
    egress.error = is_only ? "Not delivered because remote does not support message tracing"
                           : "Message delivered but remote does not support message tracing so no "
                             "trace event generated from there";
  } else if (is_leaf && !has_space_for_trace_header(step_, publish)) {
    egress.error = "No hop header added because the message would exceed the maximum payload";
  } else {
    hop = trace_.next_hop();
    egress.hop = hop;
    message.set_headers(step_.pool, set_header(message.headers(), trace_hop_header, hop));
  }
  trace_.add_egress(trace_endpoint(link), egress);
  if (is_only && hop.empty()) {
    link.clear_queues();
  } else {
    link.forward(account, message.command(), source_);
  }
}

void TracedDelivery::note_denied_links(const MatchResult& wanted, std::string_view subject) const {
  SortedSet<std::uint64_t> noted;
  for (const Subscription* remote : wanted.peers) {
    const PeerLink& link = *remote->peer;
    if (link.may_take(source_) && link.filter != nullptr && !link.filter->may_publish(subject) &&
        noted.insert(link.number().value).second) {
      trace_.add_egress(trace_endpoint(link),
                        {.error = "Not delivered because publish denied for this subject"});
    }
  }
}

void TracedDelivery::to_importing_leaf(PeerLink& link, Account& exporter,
                                       const PublishCommand& publish, bool allows_trace) const {
  RewrittenPublish message(publish);
  if (link.account == &exporter) {
    to_link(link, exporter, publish);  // a return path would change the index during this fan-out
  } else if (allows_trace) {
    const TraceReturnPath path(tracer_.accounts, trace_, exporter, *link.account, message);
    to_link(link, *link.account, message.command());
  } else if (trace_.is_trace_only()) {
    link.clear_queues();
  } else {
    disable_trace(step_.pool, message);
    link.forward(*link.account, message.command(), source_);
  }
}

bool TracedDelivery::to_exporter(Account& exporter, RewrittenPublish& message) const {
  const ServiceStep& via = *source_.via;
  const std::string_view subject = message.command().subject;
  const auto deliver = [&](const MessageSource& from) {
    return tracer_.accounts.delivery.pass_on(
        exporter, from, message.command(),
        exporter.cache().find(exporter.index(), subject)->result);
  };
  trace_.add_service_import(exporter.name(), via.imported_subject, subject);
  if (via.allows_trace) {
    const TraceReturnPath path(tracer_.accounts, trace_, *via.importer, exporter, message);
    return deliver(source_);
  }
  if (trace_.is_trace_only()) {
    return false;
  }
  MessageSource untraced = source_;
  untraced.trace = nullptr;
  disable_trace(step_.pool, message);
  return deliver(untraced);
}

bool TracedDelivery::note_service(const Service& service, const PublishCommand& publish) const {
  if (service.kind == ServiceKind::stream) {
    return tracer_.inspect_stream(service, publish, trace_);
  }
  if (service.kind == ServiceKind::import_response) {
    const auto [requester, reply] =
        service.account->known_responses()->requester_of(publish.subject);
    if (requester == nullptr) {
      return false;
    }
    trace_.add_service_import(requester->name(), publish.subject, reply);
  }
  return true;
}

}  // namespace rubus

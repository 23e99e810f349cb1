// Delivery: a message reached something the engine itself listens for.
#include <cstring>

#include "engine/accounts/account.h"
#include "engine/accounts/account_imports.h"
#include "engine/accounts/request_info.h"
#include "engine/accounts/service_latency.h"
#include "engine/accounts/service_responses.h"
#include "engine/delivery.h"
#include "engine/delivery/traced_delivery.h"
#include "engine/routing/inbox_service.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/reply_address.h"
#include "engine/wire/flow_control.h"
#include "engine/wire/header_edit.h"

namespace rubus {

namespace {

[[gnu::always_inline]] inline bool has_request_info(const MessageSource& source,
                                                    const PublishCommand& publish) {
  return publish.has_headers &&
         (source.via != nullptr || source.peer != nullptr || source.scope == LeaderScope::only) &&
         publish.body.substr(0, publish.header_size).find(request_info_header) !=
             std::string_view::npos;
}

// A delivery or a flow control request. A stream does not answer those.
[[gnu::always_inline]] inline bool has_consumer_reply(const PublishCommand& publish) {
  return publish.reply.size() >= 4 && std::memcmp(publish.reply.data(), "$JS.", 4) == 0;
}

// A stream gets the message without what imports and consumers added for its transport.
[[gnu::noinline]] bool store_unwrapped(const Delivery& delivery, BlockPool& pool,
                                       const Service& stream, const MessageSource& source,
                                       const PublishCommand& publish) {
  RewrittenPublish message(publish);
  if (has_consumer_reply(publish)) {
    message.set_reply({});
  }
  // The stream reads the parameters of a fast batch from the header, and then removes it.
  if (has_request_info(source, publish) && imported_fast_batch_reply(publish).empty()) {
    message.set_headers(pool, remove_header(message.headers(), request_info_header));
  }
  return delivery.ask_jetstream(stream, source, message.command());
}

}  // namespace

// The trace ends at the service, so what it stores or passes on must not start another.
[[gnu::noinline]] bool Delivery::call_traced(const Service& service, const MessageSource& source,
                                             const PublishCommand& publish) {
  const bool would_take = TracedDelivery(*tracer, source).note_service(service, publish);
  if (source.trace->is_trace_only()) {
    return would_take;
  }
  MessageSource untraced = source;
  untraced.trace = nullptr;
  RewrittenPublish message(publish);
  disable_trace(step_.pool, message);
  return call(service, untraced, message.command());
}

bool Delivery::call(const Service& service, const MessageSource& source,
                    const PublishCommand& publish) {
  if (!may_call_service(publish.origin.kind, service) ||
      (source.scope == LeaderScope::elsewhere && is_scoped(service, publish.subject))) {
    return false;
  }
  if (source.trace != nullptr && service.kind != ServiceKind::service_import) [[unlikely]] {
    return call_traced(service, source, publish);
  }
  // An import records the restriction itself, and passes the message on.
  if (!publish.origin.is_reply_restricted || publish.reply.empty() ||
      service.kind == ServiceKind::service_import || service.kind == ServiceKind::import_response ||
      has_consumer_reply(publish)) [[likely]] {
    return serve(service, source, publish);
  }
  return serve_restricted(service, source, publish);
}

[[gnu::noinline]] bool Delivery::serve_restricted(const Service& service,
                                                  const MessageSource& source,
                                                  const PublishCommand& publish) {
  const std::string address = restricted_reply_address(publish.reply);
  PublishCommand addressed = publish;
  addressed.reply = address;
  return serve(service, source, addressed);
}

[[gnu::always_inline]] inline bool Delivery::serve(const Service& service,
                                                   const MessageSource& source,
                                                   const PublishCommand& publish) {
  switch (service.kind) {
    case ServiceKind::service_import:
      return service.account->imports()->on_request(service.number, source, publish);
    case ServiceKind::import_response: {
      const bool is_taken = service.account->known_responses()->on_response(source, publish);
      if (is_timed_reply(publish.subject)) {
        latency->on_response(*service.account, source, publish.subject, is_taken);
      }
      return is_taken;
    }
    case ServiceKind::system_request:
      return ask_system(service, source, publish);
    case ServiceKind::inbox:
      return deliver_to_inbox(service, publish);
    case ServiceKind::stand_in:
      break;
    case ServiceKind::stream:
    case ServiceKind::jetstream: {
      const bool is_stream = service.kind == ServiceKind::stream;
      if (!is_stream && service.account->imports() != nullptr &&
          service.account->imports()->provides_jetstream_api()) {
        return false;
      }
      const GateId gate = service.number;  // of a stream
      const bool is_wrapped =
          is_stream && (has_request_info(source, publish) || has_consumer_reply(publish));
      const bool is_taken = is_wrapped
                                ? store_unwrapped(*this, step_.pool, service, source, publish)
                                : ask_jetstream(service, source, publish);
      if (is_stream && !step_.flow->is_idle()) {
        pause_if_closed(source, gate);
      }
      return is_taken;
    }
  }
  return false;
}

// By copy: what a service does may change subscriptions, and with them the result being walked.
bool Delivery::call_services(const MessageSource& source, const PublishCommand& publish,
                             const std::vector<Subscription*>& services) {
  if (services.size() == 1) [[likely]] {
    return call(*services.front()->service, source, publish);
  }
  if (services.size() == 2) {  // as on the leader of a stream
    const Service& first = *services.front()->service;
    const Service& second = *services.back()->service;
    if (first.kind == ServiceKind::stand_in || second.kind == ServiceKind::stand_in) {
      return call(first.kind == ServiceKind::stand_in ? second : first, source, publish);
    }
  }
  std::vector<const Service*> called;
  for (const Subscription* service : services) {
    called.push_back(service->service);
  }
  bool taken = false;
  for (const Service* service : called) {
    taken = call(*service, source, publish) || taken;
  }
  return taken;
}

}  // namespace rubus

// Delivery: a message reached something the engine itself listens for.
#include "engine/accounts/account.h"
#include "engine/accounts/account_imports.h"
#include "engine/accounts/service_responses.h"
#include "engine/delivery.h"
#include "engine/delivery/stored_subject.h"
#include "engine/routing/inbox_service.h"
#include "engine/wire/flow_control.h"
#include "engine/wire/header_edit.h"

namespace rubus {

namespace {

bool has_request_info(const MessageSource& source, const PublishCommand& publish) {
  return publish.has_headers && (source.via != nullptr || source.peer != nullptr) &&
         publish.body.substr(0, publish.header_size).find(request_info_header) !=
             std::string_view::npos;
}

// A stream gets the message without what imports and consumers added for its transport.
[[gnu::noinline]] bool store_unwrapped(const Delivery& delivery, BlockPool& pool,
                                       const Service& stream, const MessageSource& source,
                                       const PublishCommand& publish) {
  RewrittenPublish message(publish);
  message.set_reply(std::string(publish.reply.substr(0, stored_subject_mark(publish.reply))));
  if (has_request_info(source, publish)) {
    message.set_headers(pool, remove_header(message.headers(), request_info_header));
  }
  return delivery.ask_jetstream(stream, source, message.command());
}

}  // namespace

bool Delivery::call(const Service& service, const MessageSource& source,
                    const PublishCommand& publish) {
  switch (service.kind) {
    case ServiceKind::service_import:
      return service.account->imports()->on_request(service.number, source, publish);
    case ServiceKind::import_response:
      return service.account->known_responses()->on_response(source, publish);
    case ServiceKind::system_request:
      return ask_system(service, source, publish);
    case ServiceKind::inbox:
      return deliver_to_inbox(service, publish);
    case ServiceKind::stream:
    case ServiceKind::jetstream: {
      const bool is_stream = service.kind == ServiceKind::stream;
      if (!is_stream && service.account->imports() != nullptr &&
          service.account->imports()->provides_jetstream_api()) {
        return false;
      }
      // Read first: the request may delete the service.
      const GateId gate = is_stream ? service.number : api_gate;
      const bool is_wrapped =
          is_stream && (has_request_info(source, publish) ||
                        stored_subject_mark(publish.reply) != std::string_view::npos);
      const bool is_taken = is_wrapped
                                ? store_unwrapped(*this, step_.pool, service, source, publish)
                                : ask_jetstream(service, source, publish);
      if (!step_.flow->is_idle()) {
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

// Delivery: a message reached something the engine itself listens for.
#include "engine/accounts/account.h"
#include "engine/accounts/account_imports.h"
#include "engine/accounts/service_responses.h"
#include "engine/delivery.h"
#include "engine/wire/flow_control.h"

namespace rubus {

bool Delivery::call(const Service& service, const MessageSource& source,
                    const PublishCommand& publish) {
  switch (service.kind) {
    case ServiceKind::service_import:
      return service.account->imports()->on_request(service.number, source, publish);
    case ServiceKind::import_response:
      return service.account->known_responses()->on_response(source, publish);
    case ServiceKind::system_request:
      return ask_system(service, source, publish);
    case ServiceKind::stream:
    case ServiceKind::jetstream: {
      // Read first: the request may delete the service.
      const GateId gate = service.kind == ServiceKind::stream ? service.number : api_gate;
      const bool is_taken = ask_jetstream(service, source, publish);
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

#include "engine/jetstream/host/stream_subscriptions.h"

#include <string>
#include <utility>

#include "engine/accounts/account_imports.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/mqtt_state/protocol.h"

namespace rubus {

void StreamSubscriptions::subscribe(const StreamConfig& config, std::uint32_t stream_number,
                                    bool may_fail_over, const std::string& ack_scope) {
  for (const std::string& subject : config.subjects) {
    if (config.name != mqtt_state::state_stream_name) {
      add(ServiceKind::stream, stream_number, subject);
    }
  }
  if (!may_fail_over) {
    return;
  }
  // In a cluster, per-message requests go to the leader only.
  const auto add_api = [this](Ear kind, const std::string& subject) {
    add(ServiceKind::jetstream, static_cast<std::uint32_t>(kind), subject);
  };
  add_api(Ear::api, "$JS.API.CONSUMER.MSG.NEXT." + config.name + ".>");
  add_api(Ear::api, "$JS.API.DIRECT.GET." + config.name);
  add_api(Ear::api, "$JS.API.DIRECT.GET." + config.name + ".>");
  add_api(Ear::acknowledgement, "$JS.ACK." + config.name + ".>");
  if (!ack_scope.empty()) {
    add_api(Ear::acknowledgement, "$JS.ACK." + ack_scope + config.name + ".>");
  }
  add_api(Ear::flow, "$JS.FC." + ack_scope + config.name + ".>");
}

void StreamSubscriptions::add(ServiceKind kind, std::uint32_t number, std::string_view subject) {
  auto service = std::make_unique<Service>(Service{kind, &account_, number});
  add(*service, subject);
  entries_.back().service = std::move(service);
}

void StreamSubscriptions::add(const Service& service, std::string_view subject) {
  set_advertised(true);
  entries_.push_back({nullptr, Subscription::create_for_service(&service, subject)});
  account_.insert(entries_.back().subscription);
}

void StreamSubscriptions::renew_imports() const {
  for (const Entry& entry : entries_) {
    if (account_.imports() != nullptr) {
      account_.imports()->renew_shadows(*entry.subscription);
    }
  }
}

void StreamSubscriptions::clear() {
  set_advertised(true);
  for (const Entry& entry : entries_) {
    account_.remove(entry.subscription);
    Subscription::destroy(entry.subscription);
  }
  entries_.clear();
}

void StreamSubscriptions::set_advertised(bool is_advertised) {
  if (std::exchange(is_advertised_, is_advertised) == is_advertised) {
    return;
  }
  for (const Entry& entry : entries_) {
    if (is_advertised) {
      account_.reveal(*entry.subscription);
    } else {
      account_.conceal(*entry.subscription);
    }
  }
}

void StreamSubscriptions::count_interest() const {
  for (const Entry& entry : entries_) {
    account_.count_interest(*entry.subscription);
  }
}

}  // namespace rubus

// A consumer's delivery shows the subject of the stored message. A deny entry for the subject that
// it is sent to, such as another user's inbox, must hide it from a wider subscription too.
#pragma once

#include <string_view>

#include "engine/client/client_session.h"
#include "engine/routing/subscription.h"

namespace rubus {

// An MQTT filter with a wildcard gets no deliveries at all, and a denied one is not in the index.
inline bool is_address_denied(const Subscription& subscription, std::string_view address) {
  return subscription.session->protocol() == ClientProtocol::nats &&
         static_cast<const ClientSession&>(*subscription.session).is_denied(subscription, address);
}

}  // namespace rubus

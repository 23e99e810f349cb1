// The rules that say what a message of each origin may reach. Delivery applies them to every
// message, under every name that the message gets on its way. See ADR 65.
#pragma once

#include <string>
#include <string_view>

#include "engine/routing/service.h"
#include "engine/seam/options.h"
#include "engine/wire/message_origin.h"

namespace rubus {

// What follows "$JS.API." or "$JS.<domain>.API."; empty for any other subject.
std::string_view api_operation_of(std::string_view subject);

// "$JS.<domain>.API." if this server runs JetStream in a domain, else empty.
std::string own_domain_prefix(const Options& options);

// A reply subject that only a server makes up: of an acknowledgement, of flow control, of a backup
// chunk or of a service import.
bool is_server_reply(std::string_view subject);

// An API request, an acknowledgement, or a reply to flow control or to a backup chunk.
bool is_jetstream_request(std::string_view subject);

// The least origin that may use `subject`. The rule goes by name, so that it also protects peers
// that know no origins.
OriginKind required_origin(std::string_view subject, bool is_system_account);

// Every origin may use any other subject.
inline bool may_require_origin(std::string_view subject) {
  return subject.starts_with('$') || subject.starts_with("_GR_.");
}

inline bool may_use_subject(OriginKind origin, std::string_view subject, bool is_system_account) {
  return origin == OriginKind::request || !may_require_origin(subject) ||
         origin >= required_origin(subject, is_system_account);
}

// Whether a stream may store a message of that origin, or MQTT retain it.
inline bool may_be_stored(OriginKind origin) { return origin >= OriginKind::output; }

// Whether a message of that origin may be handed to a subscription of the server.
bool may_call_service(OriginKind origin, const Service& service);

// Whether a client may name `subject` as the destination of a consumer, a republish or a backup.
bool is_valid_destination(std::string_view subject, bool is_system_account);

// The origin that a message of origin `own` gets when it answers on `reply` on the strength of the
// request alone: through allow_responses, or back through a service import.
OriginKind response_origin(OriginKind own, std::string_view reply, bool is_reply_restricted);

// A request that deletes or purges a stream. The log names its sender.
bool is_logged_request(std::string_view subject);

}  // namespace rubus

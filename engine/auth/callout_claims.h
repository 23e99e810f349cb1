// The JWTs of an auth callout: the server's request and the service's response. See ADR 55.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/auth/login.h"
#include "engine/auth/user_claims.h"
#include "engine/step_context.h"

namespace rubus {

constexpr std::string_view callout_subject = "$SYS.REQ.USER.AUTH";
constexpr std::size_t callout_response_bytes_max = std::size_t{256} << 10U;

// What only the session knows about a client.
struct ClientDescription {
  std::uint64_t number = 0;
  std::string name = {};
  std::string lang = {};
  std::string version = {};
  std::int64_t protocol = 0;
  std::string mqtt_client = {};
};

struct CalloutClient {
  ConnectionType type;
  const ClientDescription& description;
  const Credentials& credentials;
  const Address& remote;
  std::string_view nonce;
  const TlsFacts* tls;
  const StandardClaims& sentinel;  // the user JWT in operator mode; otherwise empty
};

// The claims up to the one-time user key, which the shell draws and finish_callout_request() adds.
std::string begin_callout_request(const StepContext& step, const CalloutOptions& service,
                                  const CalloutClient& client);
std::string finish_callout_request(std::string begun, std::string_view user_key);

struct CalloutResponse {
  Jwt envelope;
  std::string refusal;  // the service's reason; empty if there is a user
  std::optional<Jwt> user;
};
// Verifies no signature.
std::optional<CalloutResponse> decode_callout_response(std::string_view token, std::string& error);

}  // namespace rubus

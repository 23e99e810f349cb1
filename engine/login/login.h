// Login: the authentication of one connection, whatever protocol it speaks. See ADR 52.
//
// A session calls begin() with what the client presented. If the result is `pending`, the session
// holds its input until the event `admitted` or `refused` arrives. Afterwards Login reports expiry,
// revocation and new permissions. A server that is too busy to decide reports `ended` instead of
// `refused`. Events never arrive inside begin() or during a fan-out.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "engine/auth/callout_claims.h"
#include "engine/auth/jwt_user.h"
#include "engine/auth/login.h"
#include "engine/base/memory_budget.h"

namespace rubus {

class ConfiguredGrant;
class Logins;
struct CalloutOutcome;

struct LoginRequest {
  Credentials credentials;  // an MQTT password may be a bearer JWT
  Address remote;
  std::string nonce;  // as the client saw it; empty if the protocol has none
  std::shared_ptr<const TlsFacts> tls;
  std::shared_ptr<const TransportFacts> transport;  // its cookies fill empty credentials
  bool has_connect = true;                          // false: the client sent another command first
  ClientDescription description = {};               // for an auth callout
};

enum class LoginStatus : std::uint8_t { admitted, refused, pending };

struct LoginEvent {
  enum class Kind : std::uint8_t {
    admitted,
    refused,
    permissions_changed,  // user() has the new ones
    ended,                // the session must close as `end` says
  };

  Kind kind = Kind::refused;
  LoginEnd end{};
};

class Login {
 public:
  using OnEvent = std::function<void(const LoginEvent&)>;

  Login(Logins& logins, ConnectionId connection, ConnectionType type, OnEvent on_event,
        std::uint32_t mqtt_listener = 0);
  ~Login();
  Login(const Login&) = delete;
  Login& operator=(const Login&) = delete;

  // The server's authorization as it applies to this connection type, with its timeout.
  const Authorization& authorization() const;

  LoginStatus begin(LoginRequest request);
  // The session calls this after a reload. It may raise an event at once.
  void recheck();
  // The connection is closing: no event follows.
  void cancel();

  // Null: the client was admitted without a named user, to the default account.
  const User* user() const;
  std::uint32_t mqtt_listener() const { return mqtt_listener_; }
  // Null unless a JWT admitted the client.
  const std::shared_ptr<const JwtFacts>& jwt_facts() const { return jwt_facts_; }
  // The lower of `limit` and the user's own. Negative means unlimited.
  std::int64_t subscriptions_max(std::int64_t limit) const;
  std::int64_t payload_max(std::int64_t limit) const;
  // The log line after a refusal. The client must not be told.
  const std::string& refusal() const { return refusal_; }

 private:
  friend class Logins;
  struct Attempt;

  // Called by Logins.
  void keep_job_result(const std::string& result);
  void on_job_done(const JobDone& done);
  void on_review_done(std::string_view hash, const JobDone& done);
  void on_lookup_finished();
  void end(const LoginEnd& why);

  LoginStatus check_configured();
  LoginStatus check_token(const std::string& token);
  LoginStatus check_sentinel(std::string_view reason);
  LoginStatus check_account();
  LoginStatus continue_after_job(bool accepted);
  LoginStatus wait_for(Job job);
  LoginStatus load_time_zone(std::string name);
  ConnectAttempt connect_attempt() const;
  LoginStatus settle_configured(bool is_accepted, const User* user);
  LoginStatus call_out(const CalloutOptions& service);
  LoginStatus check_callout(const CalloutOutcome& outcome);
  void announce_callout_refusal(std::string_view reason) const;
  // The callout that applies to `account`, which is null without an operator.
  std::optional<CalloutOptions> callout_of(const AccountClaims* account) const;
  LoginStatus admit_configured(const User* user);
  LoginStatus admit_jwt(JwtUser user, const AccountClaims* account);
  LoginStatus refuse(std::string_view reason);
  LoginStatus give_up(std::string_view reason);
  LoginStatus conclude(LoginStatus status);
  void report(LoginStatus status);
  void recheck_configured();
  void recheck_jwt();
  bool reserve(std::uint64_t bytes);

  Logins& logins_;
  const ConnectionId connection_;
  const ConnectionType type_;
  const std::uint32_t mqtt_listener_;
  bool is_active_ = false;  // admitted, and neither cancelled nor logging in again
  const OnEvent on_event_;
  std::unique_ptr<Attempt> attempt_;             // while pending
  std::unique_ptr<ConfiguredGrant> configured_;  // null also for a client without credentials
  std::unique_ptr<JwtUser> jwt_user_;
  std::shared_ptr<const JwtFacts> jwt_facts_;
  std::string refusal_;
  MemoryCharge memory_;
};

}  // namespace rubus

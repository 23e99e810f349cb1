// The JWT reader, scoped templates, and what the engine makes of an account.
// Input: four lines. Each is read as a token and as a CIDR block. They are also payloads (see
// unsigned_jwt) of a user, its account, another account, and an activation that replaces "TOKEN".
#include <arpa/inet.h>

#include <array>

#include "engine/auth/jwt_user.h"
#include "fuzz/target.h"
#include "tests/engine/auth/test_jwts.h"
#include "tests/engine/shard_harness.h"

namespace rubus::fuzz {

namespace {

void check_as_token_and_range(const std::string& line) {
  std::string error;
  const std::optional<Jwt> jwt = decode_jwt(line, error);
  law(jwt.has_value() == error.empty(), "a token has claims or an error");
  if (const std::optional<NetworkRange> range = NetworkRange::parse(line)) {
    const std::string host = line.substr(0, line.find('/'));
    Address parsed;
    parsed.is_v6 = host.find(':') != std::string::npos;
    law(::inet_pton(parsed.is_v6 ? AF_INET6 : AF_INET, host.c_str(), parsed.bytes.data()) == 1,
        "the C library reads the address too", line);
    law(range->network.is_v6 ? parsed.bytes == range->network.bytes : range->contains(parsed),
        "both read the same address", line);
  }
}

void check_grant(const std::string& token, const AccountClaims& account) {
  const WallTime now = time_of_claim(1'800'000'000);
  std::string error;
  const std::optional<Jwt> jwt = decode_jwt(token, error);
  const std::optional<UserClaims> user = jwt ? read_user_claims(*jwt, error) : std::nullopt;
  const auto granted =
      user ? authorize_jwt_user(*user, account, {}, {{}, {}, now}, error) : std::nullopt;
  law(granted.has_value() == error.empty(), "a user is admitted or has an error");
  if (granted) {
    const std::string& issuer = granted->claims.issuer;
    law(issuer == account.subject || account.signing_keys.contains(issuer),
        "the account signed it");
    law(granted->user.account == account.subject, "a user stays in its account");
    law(granted->expires == WallTime() || granted->expires > now, "a grant has not expired");
    law(!recheck_jwt_user(*granted, &account, {}, now), "an unchanged account keeps its users");
  }
}

}  // namespace

void run_target(std::string_view input) {
  std::array<std::string, 4> lines;
  for (std::string& line : lines) {
    line = input.substr(0, input.find('\n'));
    input.remove_prefix(std::min(input.size(), line.size() + 1));
    check_as_token_and_range(line);
  }
  if (const std::size_t at = lines[1].find("TOKEN"); at != std::string::npos) {
    lines[1].replace(at, 5, test::unsigned_jwt(lines[3]));
  }
  const std::string user = test::unsigned_jwt(lines[0]);
  AccountsResolved resolved;
  for (const std::string& token : {test::unsigned_jwt(lines[1]), test::unsigned_jwt(lines[2])}) {
    std::string error;
    std::vector<Job> checks;
    const std::optional<Jwt> jwt = decode_jwt(token, error);
    if (const auto account = jwt ? read_account_claims(*jwt, checks, error) : std::nullopt) {
      check_grant(user, *account);
      resolved.accounts.push_back({account->subject, token});
    }
  }
  if (resolved.accounts.empty()) {
    return;
  }
  Options options = test::ShardHarness::default_options();
  options.authorization.operators.trusted_keys = {"O"};
  test::ShardHarness harness(options);
  harness.step({resolved});
  const int client = harness.open();
  harness.send(client, R"(CONNECT {"jwt":")" + user + R"(","sig":")" + test::blank_signature() +
                           "\"}\r\nSUB > 1\r\nPUB q.a r 0\r\n\r\n");
  harness.finish_job(true);
  harness.finish_job(true);
  for (ResolvedAccount& account : resolved.accounts) {
    account.jwt.clear();
  }
  harness.step({resolved});
  harness.advance(seconds(3));
  law(harness.is_closed(client), "no client outlives its account");
}

}  // namespace rubus::fuzz

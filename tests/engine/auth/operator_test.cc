// Operator mode with controlled time and job order.
#include <gtest/gtest.h>

#include <array>

#include "engine/auth/jwt_user.h"
#include "engine/auth/login.h"
#include "engine/base/random.h"
#include "engine/login/listener_rules.h"
#include "tests/engine/auth/test_jwts.h"
#include "tests/engine/shard_harness.h"

namespace rubus::test {

namespace {

constexpr std::string_view violation = "-ERR 'Authorization Violation'\r\n";

struct OperatorShard : ShardHarness {
  static Options options_for(ResolverKind kind) {
    Options options = default_options();
    options.authorization.operators.trusted_keys = {test_key(NkeyKind::operator_key, 1)};
    options.authorization.operators.resolver = kind;
    options.memory_budget = 16 << 20;
    return options;
  }

  explicit OperatorShard(ResolverKind kind = ResolverKind::memory)
      : ShardHarness(options_for(kind)) {}

  void put(int account, const std::string& claims = "") {
    const std::string key = test_key(NkeyKind::account, account);
    step({AccountsResolved{
        {{key, unsigned_jwt("{'iss':'@O1','sub':'" + key +
                            "','nats':{'type':'account','version':2,'limits':{'conn':-1,'subs':-1,'"
                            "payload':-1,'imports':-1,'exports':-1}" +
                            claims + "}}")}}}});
  }

  int begin_login(int account, const std::string& claims = "") {
    const int client = open();
    take(client);
    const std::string jwt = unsigned_jwt("{'iss':'" + test_key(NkeyKind::account, account) +
                                         "','sub':'@U1','type':'user'" + claims + "}");
    send_only(client, R"(CONNECT {"verbose":false,"jwt":")" + jwt + R"(","sig":")" +
                          blank_signature() + "\"}\r\nPING\r\n");
    return client;
  }

  int log_in(int account, const std::string& claims = "") {
    const int client = begin_login(account, claims);
    while (finish_job(true)) {
    }
    EXPECT_EQ(take(client), "PONG\r\n");
    return client;
  }
};

TEST(OperatorMode, a_revocation_during_the_last_signature_check_refuses_the_login) {
  OperatorShard shard;
  shard.put(1);
  const int client = shard.begin_login(1);
  shard.finish_job(true);
  shard.put(1, ",'revocations':{'@U1':5}");
  shard.finish_job(true);
  EXPECT_EQ(shard.take(client), violation);
}

TEST(OperatorMode, logins_share_one_lookup_and_fail_when_the_resolver_is_silent) {
  OperatorShard shard(ResolverKind::url);
  const std::array clients = {shard.begin_login(1), shard.begin_login(1)};
  shard.finish_job(true);
  shard.finish_job(true);
  ASSERT_EQ(shard.jobs().size(), 1U);
  EXPECT_EQ(shard.jobs()[0].kind, JobKind::account_fetch);
  shard.advance(milliseconds(1800));
  EXPECT_FALSE(shard.is_closed(clients[0]));
  shard.advance(milliseconds(200));
  for (const int client : clients) {
    EXPECT_EQ(shard.take(client), violation);
  }
}

TEST(OperatorMode, the_jobs_of_abandoned_logins_are_bounded) {
  OperatorShard shard;
  shard.put(1);
  const int established = shard.log_in(1);
  const std::string padding = ",'name':'" + std::string(2400, 'n') + "'";
  int client = shard.begin_login(1, padding);
  while (!shard.is_closed(client)) {
    ASSERT_LT(shard.jobs().size(), 330U) << "a sixteenth of the budget";
    shard.hang_up(client);
    client = shard.begin_login(1, padding);
  }
  EXPECT_EQ(shard.take(client), "-ERR 'Authentication Timeout'\r\n");
  EXPECT_EQ(shard.send(established, "PING\r\n"), "PONG\r\n");
  while (shard.finish_job(true)) {
  }
  shard.log_in(1, padding);
}

TEST(OperatorMode, users_and_activations_expire_when_the_wall_clock_jumps) {
  OperatorShard shard;
  shard.put(1, ",'exports':[{'type':'stream','subject':'s','token_req':true}]");
  shard.put(2, ",'imports':[{'type':'stream','subject':'s','account':'@A1','token':'" +
                   unsigned_jwt("{'iss':'@A1','sub':'@A2','exp':3000000000,'type':'activation','"
                                "nats':{'type':'stream','subject':'s'}}") +
                   "'}]");
  const int exporter = shard.log_in(1);
  const int importer = shard.log_in(2);
  const int expiring = shard.log_in(1, ",'exp':3000000000");
  shard.send(importer, "SUB s 1\r\n");
  shard.send(exporter, "PUB s 0\r\n\r\n");
  EXPECT_EQ(shard.take(importer), "MSG s 1 0\r\n\r\n");
  shard.set_clock_error(seconds(3'000'000'000));
  shard.advance(seconds(1));
  shard.send(exporter, "PUB s 0\r\n\r\n");
  EXPECT_EQ(shard.take(importer), "");
  EXPECT_EQ(shard.take(expiring), "-ERR 'User Authentication Expired'\r\n");
}

// Three accounts import from each other while they are pushed, deleted and revoke users.
TEST(OperatorMode, in_any_order_of_events_exactly_the_valid_users_stay_connected) {
  struct Client {
    int id;
    int account;
    int issued_at;
    bool is_admitted;
  };
  constexpr int deleted = 99;
  int disconnects = 0;
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    RandomStream random(seed, "operator");
    const auto draw = [&random](std::uint64_t count) {
      return static_cast<int>(random.below(count));
    };
    OperatorShard shard(ResolverKind::url);
    std::map<int, int> revoked_until = {{0, deleted}, {1, deleted}, {2, deleted}};
    std::vector<Client> clients;
    for (int turn = 0; turn < 400; ++turn) {
      const int account = draw(3);
      const int time = draw(6);
      if (const int action = draw(20); action < 4) {
        clients.push_back(
            {shard.begin_login(account, ",'iat':" + std::to_string(time)), account, time, false});
        shard.send_only(clients.back().id, "SUB s 1\r\nPUB s 0\r\n\r\n");
      } else if (action < 7) {
        revoked_until[account] = time - 2;
        shard.put(account, ",'revocations':{'*':" + std::to_string(time - 2) +
                               "},'exports':[{'type':'stream','subject':'s'}],'imports':[{'type':'"
                               "stream','subject':'s','account':'@A" +
                               std::to_string(draw(3)) + "'}]");
      } else if (action == 7) {
        revoked_until[account] = deleted;
        shard.step({AccountsResolved{{{test_key(NkeyKind::account, account), ""}}}});
      } else if (action == 8) {
        shard.reload(OperatorShard::options_for(ResolverKind::url));
        shard.advance(milliseconds(300) * time);
      } else if (action == 9 && !clients.empty()) {
        shard.hang_up(clients.back().id);
        clients.pop_back();
      } else {
        shard.finish_job(true);
      }
      for (Client& client : clients) {
        client.is_admitted =
            shard.take(client.id).find("PONG") != std::string::npos || client.is_admitted;
        if (client.is_admitted) {
          ASSERT_EQ(shard.is_closed(client.id), client.issued_at <= revoked_until[client.account])
              << "seed " << seed << ", turn " << turn;
          disconnects += shard.is_closed(client.id) ? 1 : 0;
        }
      }
      std::erase_if(clients, [&shard](const Client& client) { return shard.is_closed(client.id); });
    }
  }
  EXPECT_GT(disconnects, 100);
}

TEST(JwtUser, a_connect_window_ends_at_its_local_time_across_a_daylight_saving_change) {
  UserRights rights;
  const TimeZone berlin{{{0, 3600}, {1'774'746'000, 7200}}};
  rights.windows = {{79'200, 21'600}};                  // 22:00 to 06:00
  const WallTime start = time_of_claim(1'774'731'600);  // 2026-03-28, 22:00 CET
  std::string error;
  EXPECT_EQ(apply_user_rights({}, rights, {{}, {}, start, berlin}, error).value().expires,
            start + seconds(3600) * 7);
  EXPECT_FALSE(
      apply_user_rights({}, rights, {{}, {}, start - seconds(1), berlin}, error).has_value());
}

TEST(ListenerRules, the_name_of_a_certificate_user_opens_no_other_listener) {
  Options options;
  options.tls.map = true;
  options.authorization.users = {{"mapped", "", "", "", {}, 0}, {"ann", "secret", "", "", {}, 0}};
  for (const ConnectionType type :
       {ConnectionType::websocket, ConnectionType::mqtt, ConnectionType::leafnode}) {
    const auto rules = listener_rules(options, type);
    EXPECT_EQ(decide_login(*rules, {"", "mapped", "", "", ""}, nullptr, "").verdict,
              LoginVerdict::rejected);
    EXPECT_EQ(decide_login(*rules, {"", "ann", "secret", "", ""}, nullptr, "").verdict,
              LoginVerdict::accepted);
  }
}

}  // namespace

}  // namespace rubus::test

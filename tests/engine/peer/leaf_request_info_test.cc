// A leaf node's Nats-Request-Info reaches services, but names nobody to the JetStream API.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "tests/engine/shard_harness.h"

namespace rubus::test {
namespace {

// The sizes and the body of a message that has only this header.
std::string with_info(std::string_view json) {
  const std::string block = "NATS/1.0\r\nNats-Request-Info: " + std::string(json) + "\r\n\r\n";
  const std::string size = " " + std::to_string(block.size());
  return size + size + "\r\n" + block + "\r\n";
}

class LeafRequestInfo : public testing::Test {
 protected:
  // The leaf and its subscriber are in the account APP, which imports a service of EXP.
  static Options options() {
    Options result = ShardHarness::default_options();
    result.accounts.resize(2);
    result.accounts[0].name = "APP";
    result.accounts[0].mappings = {{"js.>", {{"$JS.hub.API.>", 100, ""}}},
                                   {"alias", {{"service", 100, ""}}}};
    ServiceImport& import = result.accounts[0].service_imports.emplace_back();
    import.account = "EXP";
    import.subject = import.to = "imported";
    result.accounts[1].name = "EXP";
    result.accounts[1].service_exports.emplace_back().subject = "imported";
    result.leaf.enabled = true;
    LeafUser& leaf_user = result.leaf.users.emplace_back();
    leaf_user.username = leaf_user.password = "leaf";
    leaf_user.account = "APP";
    for (const AccountOptions& account : result.accounts) {
      User& user = result.authorization.users.emplace_back();
      user.name = user.password = user.account = account.name;
    }
    return result;
  }

  int subscriber(const std::string& account) {
    const int client = shard.connect(R"({"verbose":false,"headers":true,"user":")" + account +
                                     R"(","pass":")" + account + "\"}");
    shard.send(client, "SUB > 1\r\n");
    return client;
  }

  std::string received(const std::string& head, std::string_view json,
                       const char* account = "APP") {
    const int client = subscriber(account);
    const int leaf = shard.open_peer(ConnectionKind::leaf, {});
    shard.send(leaf, R"(CONNECT {"user":"leaf","pass":"leaf","name":"L","headers":true})"
                     "\r\n");
    shard.send(leaf, "HMSG " + head + with_info(json));
    shard.hang_up(leaf);
    return shard.take(client);
  }

  ShardHarness shard{options()};
};

TEST_F(LeafRequestInfo, reaches_a_service_unchanged) {
  for (const char* const subject : {"service", "alias"}) {
    EXPECT_EQ(received(subject, R"({"acc":"B"})"), "HMSG service 1" + with_info(R"({"acc":"B"})"));
  }
}

TEST_F(LeafRequestInfo, names_nobody_to_jetstream_even_through_a_mapping) {
  for (const char* const subject : {"$JS.hub.API.INFO", "js.INFO"}) {
    EXPECT_EQ(received(subject, R"({"acc":"B"})"), "HMSG $JS.hub.API.INFO 1" + with_info("{}"));
  }
}

TEST_F(LeafRequestInfo, does_not_grow_by_escaping) {
  const std::string json = R"({"acc":"B","reply":")" + std::string(5000, '<') + R"(.$FI"})";
  EXPECT_EQ(received("$JS.hub.API.INFO", json), "HMSG $JS.hub.API.INFO 1" + with_info("{}"));
  const std::string imported = received("imported _R_.leaf", json, "EXP");
  EXPECT_TRUE(imported.starts_with("HMSG imported 1 ") && imported.size() < json.size());
}

}  // namespace
}  // namespace rubus::test

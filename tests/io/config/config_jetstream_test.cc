// Goal: what is said about streams is what the engine is told; what cannot be honoured is refused.
// Method: texts; the verdicts of nats-server are in tests/transcripts/config.
#include <gtest/gtest.h>

#include "io/config/command_line.h"
#include "io/config/config_reload.h"
#include "io/config/config_start_checks.h"
#include "tests/io/config/config_support.h"

namespace rubus::io {
namespace {

ServerConfig config_of(const std::string& text) {
  const ConfigOutcome outcome = read_text(text);
  EXPECT_EQ(all_of(outcome.errors), "") << text;
  return outcome.config;
}

TEST(ConfigJetStream, a_block_says_it_all) {
  const ServerConfig config = config_of(
      "jetstream { store_dir: \"/data\", max_mem: \"1M\", max_file: 2G, domain: hub, strict: "
      "false\n"
      "  limits { max_ack_pending: 3, max_request_batch: 4, duplicate_window: \"5s\"\n"
      "    default_max_consumers: 6, batch { max_inflight_per_stream: 7, max_inflight_total: 8\n"
      "      max_msgs: 9, timeout: \"10s\" } } }\n");
  const JetstreamOptions& options = config.engine.jetstream;
  EXPECT_TRUE(options.enabled);
  EXPECT_FALSE(options.strict);
  EXPECT_EQ(config.store_dir, "/data");
  EXPECT_EQ(options.max_memory_bytes, 1 << 20);
  EXPECT_EQ(options.max_file_bytes, 2'000'000'000);
  EXPECT_EQ(options.domain, "hub");
  const JetstreamLimits& limits = options.limits;
  EXPECT_EQ(limits.max_ack_pending, 3);
  EXPECT_EQ(limits.max_request_batch, 4);
  EXPECT_EQ(limits.max_duplicate_window, seconds(5));
  EXPECT_EQ(limits.default_max_consumers, 6);
  EXPECT_EQ(limits.max_batch_inflight_per_stream, 7);
  EXPECT_EQ(limits.max_batch_inflight_total, 8);
  EXPECT_EQ(limits.max_batch_size, 9);
  EXPECT_EQ(limits.max_batch_timeout, seconds(10));
}

TEST(ConfigJetStream, is_off_unless_asked_for) {
  EXPECT_FALSE(config_of("store_dir: \"/data\"\n").engine.jetstream.enabled);
  EXPECT_FALSE(config_of("jetstream: disabled\n").engine.jetstream.enabled);
  EXPECT_FALSE(config_of("jetstream { enabled: false }\n").engine.jetstream.enabled);
  EXPECT_TRUE(config_of("jetstream: true\n").engine.jetstream.enabled);
  EXPECT_EQ(config_of("jetstream: {}\n").engine.jetstream.max_file_bytes, -1);
}

TEST(ConfigJetStream, accounts_have_streams_where_they_say_so) {
  const std::vector<AccountOptions> accounts =
      config_of(
          "accounts { A { jetstream: enabled }, B { jetstream: false }, C {}\n"
          "  D { jetstream { max_mem: 1K, max_file: 2K, max_streams: 3, max_consumers: 4\n"
          "    max_ack_pending: 5, max_bytes_required: true, mem_max_stream_bytes: 6 } } }\n")
          .engine.accounts;
  ASSERT_EQ(accounts.size(), 4U);
  EXPECT_EQ(accounts[0].jetstream->max_streams, -1);
  EXPECT_FALSE(accounts[1].jetstream.has_value());
  EXPECT_FALSE(accounts[2].jetstream.has_value());
  const AccountJetstream& limits = accounts[3].jetstream.value();
  EXPECT_EQ(limits.max_memory, 1000);
  EXPECT_EQ(limits.max_file, 2000);
  EXPECT_EQ(limits.max_streams, 3);
  EXPECT_EQ(limits.max_consumers, 4);
  EXPECT_EQ(limits.max_ack_pending, 5);
  EXPECT_EQ(limits.memory_max_stream_bytes, 6);
  EXPECT_EQ(limits.disk_max_stream_bytes, -1);
  EXPECT_TRUE(limits.max_bytes_required);
}

TEST(ConfigJetStream, what_would_leave_data_otherwise_than_asked_is_refused_by_name) {
  for (const std::string said :
       {"key: abc", "cipher: aes", "tpm { keys_file: x }", "extension_hint: will_extend"}) {
    const std::string errors = all_of(read_text("jetstream { " + said + " }\n").errors);
    EXPECT_NE(errors.find("is known but not supported"), std::string::npos) << said;
  }
}

TEST(ConfigJetStream, a_sync_interval_is_taken_and_called_without_effect) {
  const ConfigOutcome outcome = read_text("jetstream { sync_interval: \"1h\" }\n");
  EXPECT_EQ(outcome.config.engine.jetstream.sync_interval, seconds(3600));
  ASSERT_EQ(outcome.remarks.size(), 1U);
  EXPECT_NE(outcome.remarks[0].find("fsync before it acknowledges"), std::string::npos);
}

TEST(ConfigJetStream, flags_turn_it_on_and_name_the_place) {
  const ConfigOutcome outcome = configure({{"js", "true"}, {"sd", "/data"}}, {});
  EXPECT_TRUE(outcome.config.engine.jetstream.enabled);
  EXPECT_EQ(outcome.config.store_dir, "/data");
}

TEST(ConfigJetStream, a_start_looks_at_domain_cluster_and_system_account) {
  const auto refusal = [](const std::string& text) {
    const auto found = start_refusal(config_of(text));
    return found ? (found->logged ? "FTL " : "") + found->text : "none";
  };
  EXPECT_EQ(refusal("jetstream { domain: a }\n"), "none");
  EXPECT_EQ(refusal("jetstream { domain: \"a.b\" }\n"),
            "invalid domain name: may not contain ., * or >");
  EXPECT_EQ(refusal("jetstream { domain: \"a b\" }\n"),
            "invalid domain name: derived \"$JS.a b.API.>\" is not a valid subject");
  EXPECT_EQ(refusal("jetstream: true\ncluster { name: c, port: 1 }\n"),
            "jetstream cluster requires `server_name` to be set");
  EXPECT_EQ(refusal("jetstream: true\naccounts { S { jetstream: true } }\nsystem_account: S\n"),
            "FTL Not allowed to enable JetStream on the system account");
}

TEST(ConfigJetStream, a_reload_gives_more_room_and_changes_no_more_than_that) {
  const auto refusal = [](const std::string& old, const std::string& fresh) {
    return reload_refusal(config_of("jetstream { " + old + " }\n"),
                          config_of("jetstream { " + fresh + " }\n"))
        .value_or("none");
  };
  const std::string not_supported = "config reload not supported for ";
  EXPECT_EQ(refusal("max_mem: 5M, max_file: 5M", "max_mem: 6M, max_file: 5M"), "none");
  EXPECT_EQ(refusal("max_mem: 5M, max_file: 5M", "max_mem: 6M, max_file: 4M"),
            not_supported + "decreasing jetstream max memory and store");
  EXPECT_EQ(refusal("", "max_mem: 5M"), not_supported + "jetstream dynamic max memory and store");
  EXPECT_EQ(refusal("store_dir: a", "store_dir: b"), not_supported + "jetstream storage directory");
  EXPECT_EQ(refusal("", "domain: x"), not_supported + "JetStreamDomain: old=, new=x");
  EXPECT_EQ(refusal("", "strict: false"), not_supported + "NoJetStreamStrict: old=false, new=true");
  EXPECT_EQ(refusal("", "sync: always"), not_supported + "SyncAlways: old=false, new=true");
  EXPECT_EQ(refusal("", "sync: \"1m\""), not_supported + "SyncInterval: old=2m0s, new=1m0s");
  EXPECT_EQ(refusal("", "enabled: false"), not_supported + "JetStream: old=true, new=false");
}

TEST(ConfigJetStream, a_reload_says_what_it_changed) {
  const std::string lines =
      all_of(reload_lines(config_of("jetstream { max_mem: 5M }\n"),
                          config_of("jetstream { max_mem: 6M, limits { max_ack_pending: 7 } }\n")));
  EXPECT_NE(lines.find("Reloaded: JetStream max_mem_store = 5.72 MB\nReloaded: JetStream limits"),
            std::string::npos)
      << lines;
}

}  // namespace
}  // namespace rubus::io

// Goal: a server never goes on past cluster metadata that it cannot apply. Method: a cluster of one
// with a simulated disk, whose metadata log the test extends between two starts.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/meta/catalogue.h"
#include "engine/meta/shared_log.h"
#include "tests/engine/has.h"
#include "tests/engine/streams_stage.h"
#include "tests/storage/start_store.h"

namespace rubus::test {
namespace {

Options cluster_of_one() {
  Options options = StreamsStage::default_options();
  options.cluster.enabled = true;
  options.cluster.name = "C";
  options.cluster.jetstream_peers = 1;
  return options;
}

void append_metadata(SimDisk& disk, const std::string& entry) {
  BlockPool pool;
  Store store(pool, StoreSettings());
  AppendEntry append;
  append.log = log_of(catalogue_group);
  append.text_size = static_cast<std::uint32_t>(entry.size());
  for (const StoreEvent& event : start_store(store, disk, pool)) {
    const auto* const found = std::get_if<EntriesFound>(&event);
    if (found != nullptr && found->log == append.log) {
      append.index = found->entries.back().index + 1;
      append.term = found->entries.back().term;
    }
  }
  perform_fully(store, disk, pool, {entry, {append}});
}

// The server stops with this reason at every start, and answers no stream request.
void expect_halt(const std::string& entry, const std::string& reason) {
  std::shared_ptr<SimDisk> disk;
  {
    StreamsStage stage(cluster_of_one());
    stage.shard.advance(seconds(2));
    stage.add_stream("S");
    stage.shard.advance(seconds(1));
    ASSERT_TRUE(has(stage.answer("S.a", "x"), R"("seq":1)"));
    ASSERT_TRUE(has(stage.document("/jsz", ""),
                    R"("feature_level": )" + std::to_string(newest_feature_level)));
    disk = stage.shard.disk();
  }
  disk->kill_process();
  append_metadata(*disk, entry);
  for (int start = 0; start < 2; ++start) {
    disk->kill_process();
    StreamsStage stage(cluster_of_one(), disk);
    stage.shard.advance(seconds(10));
    const std::string health = stage.document("/healthz", "");
    EXPECT_TRUE(has(health, reason) && has(health, "upgrade this server")) << health;
    EXPECT_FALSE(has(stage.answer("S.a", "x"), "seq"));
    EXPECT_TRUE(has(stage.publish("inbox.core", "r", "hello"), "hello"));
  }
}

TEST(FeatureLevels, an_unknown_metadata_entry_stops_jetstream) {
  expect_halt("\x7F", "cannot read committed entry");
}

TEST(FeatureLevels, an_unknown_field_of_a_known_entry_stops_jetstream) {
  expect_halt(catalogue_entry(NodeGone{{7}, {}}) + "\x01", "cannot read committed entry");
}

TEST(FeatureLevels, a_level_above_the_supported_one_stops_jetstream) {
  expect_halt(catalogue_entry(FeatureLevelRaised{1000}), "the cluster uses feature level 1000");
}

}  // namespace
}  // namespace rubus::test

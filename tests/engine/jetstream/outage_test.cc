// A standalone server whose storage fails and comes back.
#include <gtest/gtest.h>

#include <string>

#include "tests/engine/has.h"
#include "tests/engine/streams_stage.h"

namespace rubus::test {

namespace {

class Outage : public testing::Test {
 protected:
  Outage() {
    stage.add_stream("F");
    stage.add_consumer("F", "C");
    stage.ask("F.x", "first");
  }

  SimDisk& disk() { return *stage.shard.disk(); }
  int health(std::string_view query) { return stage.shard.ask_monitor("/healthz", query).status; }
  void wait(int whole_seconds) {
    for (int tick = 0; tick < 4 * whole_seconds; ++tick) {
      stage.shard.advance(milliseconds(250));
    }
  }
  void begin_outage() {
    disk().set_outage(true);
    EXPECT_EQ(stage.ask("F.x", "unacknowledged"), "");
    wait(1);
  }
  void end_outage() {
    disk().set_outage(false);
    wait(3);
    EXPECT_EQ(health(""), 200);
  }
  void empty_the_cache() {
    begin_outage();
    end_outage();
  }
  std::string pull(const std::string& stream) {
    return stage.ask("$JS.API.CONSUMER.MSG.NEXT." + stream + ".C", "");
  }

  StreamsStage stage;
};

}  // namespace

TEST_F(Outage, core_messaging_and_the_probes_are_unaffected) {
  begin_outage();
  wait(60);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "JetStream storage is unavailable"));
  EXPECT_EQ(health("js-server-only=true"), 200);
  EXPECT_EQ(health("js-enabled-only=true"), 200);
  EXPECT_TRUE(has(stage.publish("inbox.core", "r", "hello"), "hello"));
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.INFO.F", ""), "10008"));
  end_outage();
  EXPECT_TRUE(has(pull("F"), "first"));
}

TEST_F(Outage, a_later_power_cut_loses_nothing_acknowledged) {
  begin_outage();
  end_outage();
  EXPECT_TRUE(has(stage.answer("F.later", "abc"), R"("seq":)"));
  disk().lose_power();
  StreamsStage next(StreamsStage::default_options(), stage.shard.disk());
  EXPECT_TRUE(
      has(next.answer("$JS.API.STREAM.MSG.GET.F", R"({"last_by_subj":"F.later"})"), "YWJj"));
}

TEST_F(Outage, memory_streams_are_served_throughout) {
  stage.add_stream("M", R"(,"storage":"memory")");
  stage.ask("M.x", "before");
  begin_outage();
  EXPECT_TRUE(has(stage.answer("M.x", "during"), R"("seq":2)"));
  stage.add_consumer("M", "C");
  EXPECT_TRUE(has(pull("M"), "before"));
  end_outage();
  EXPECT_TRUE(has(pull("M"), "during"));
  EXPECT_TRUE(has(stage.answer("M.x", "after"), R"("seq":3)"));
}

TEST_F(Outage, a_new_stream_cannot_take_the_name_of_a_file_stream) {
  begin_outage();
  EXPECT_TRUE(
      has(stage.answer("$JS.API.STREAM.CREATE.F", R"({"name":"F","storage":"memory"})"), "10008"));
  end_outage();
}

TEST_F(Outage, a_consumer_does_not_skip_a_message_that_cannot_be_read_for_a_while) {
  empty_the_cache();
  disk().set_outage(true);
  EXPECT_FALSE(has(pull("F"), "first"));
  wait(2);
  end_outage();
  EXPECT_TRUE(has(pull("F"), "first"));
}

TEST_F(Outage, a_single_read_error_is_retried) {
  empty_the_cache();
  disk().fail_next(DiskAction::read, DiskStatus::failed);
  EXPECT_FALSE(has(pull("F"), "first"));
  wait(1);
  EXPECT_TRUE(has(stage.shard.take(stage.client), "first"));
}

TEST_F(Outage, a_bad_sector_delays_only_its_first_reader_and_hides_no_distant_message) {
  for (int count = 0; count < 40; ++count) {
    stage.ask("F.x", std::string(1000, 'x'));
  }
  stage.ask("F.x", "fragile");
  empty_the_cache();
  disk().fail_reads(DiskStatus::failed, "fragile");
  stage.ask("$JS.API.STREAM.MSG.GET.F", R"({"seq":42})");
  wait(1);
  stage.ask("$JS.API.STREAM.MSG.GET.F", R"({"seq":2})");
  wait(35);
  stage.shard.take(stage.client);
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.MSG.GET.F", R"({"seq":42})"), "10008"));
  EXPECT_TRUE(has(stage.answer("$JS.API.CONSUMER.MSG.NEXT.F.C", "10"), "first"));
}

TEST_F(Outage, a_range_that_has_healed_is_retried_again) {
  empty_the_cache();
  const auto get = [this] { return stage.ask("$JS.API.STREAM.MSG.GET.F", R"({"seq":1})"); };
  disk().fail_reads(DiskStatus::failed);
  get();
  wait(35);
  disk().fail_reads(DiskStatus::done);
  wait(1);
  EXPECT_TRUE(has(get(), R"("message")"));
  disk().fail_reads(DiskStatus::failed);
  EXPECT_EQ(get(), "");
  disk().fail_reads(DiskStatus::done);
  wait(1);
  EXPECT_TRUE(has(stage.shard.take(stage.client), R"("message")"));
}

TEST_F(Outage, health_fails_while_a_consumer_waits_for_an_unreadable_message) {
  empty_the_cache();
  wait(120);  // until the scrubber has finished
  stage.send("PONG\r\n");
  disk().fail_reads(DiskStatus::failed);
  pull("F");
  wait(5);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "store cannot be read"));
  wait(60);
  EXPECT_TRUE(has(stage.document("/healthz", "details=true"), "F': message 1 cannot be read"));
  for (int second = 0; second < 90; ++second, wait(1)) {
    ASSERT_EQ(health(""), 503) << second;
  }
  EXPECT_EQ(health("js-enabled-only=true"), 200);
  disk().fail_reads(DiskStatus::done);
  wait(2);
  EXPECT_EQ(health(""), 200);
}

TEST_F(Outage, short_reads_fail_the_health_check_and_lose_nothing) {
  empty_the_cache();
  wait(120);  // until the scrubber has finished
  stage.send("PONG\r\n");
  disk().shorten_reads();
  pull("F");
  wait(5);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "store cannot be read"));
  disk().fail_reads(DiskStatus::done);
  wait(2);
  EXPECT_TRUE(has(stage.send(""), "first"));
}

TEST_F(Outage, a_listing_of_only_reserve_files_starts_no_new_store) {
  begin_outage();
  for (const DiskFile file : disk().files()) {
    if (file.kind != DiskFileKind::reserve) {
      disk().lose_file(file);
    }
  }
  ASSERT_FALSE(disk().files().empty());
  disk().set_outage(false);
  wait(10);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "files of the store are missing"));
}

TEST_F(Outage, a_consumer_skips_nothing_after_another_reader_has_found_the_disk_working) {
  stage.ask("F.x", "second");
  empty_the_cache();
  wait(120);  // until the scrubber has finished
  stage.send("PONG\r\n");
  disk().fail_reads(DiskStatus::failed);
  stage.ask("$JS.API.CONSUMER.MSG.NEXT.F.C", R"({"batch":1,"expires":1000000000})");
  wait(65);
  disk().fail_reads(DiskStatus::done);
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.MSG.GET.F", R"({"seq":1})"), "Zmlyc3Q="));
  std::string delivered = pull("F");
  wait(2);
  delivered += stage.send("");
  EXPECT_TRUE(has(delivered, "first"));
}

TEST_F(Outage, an_erasure_that_cannot_read_does_not_make_the_disk_count_as_hung) {
  empty_the_cache();
  wait(120);  // until the scrubber has finished
  stage.send("PONG\r\n");
  stage.ask("$JS.API.STREAM.MSG.GET.F", R"({"seq":1})");  // loads the index
  disk().fail_reads(DiskStatus::failed);
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.MSG.DELETE.F", R"({"seq":1})"), "success"));
  for (int second = 0; second < 90; ++second, wait(1)) {
    ASSERT_EQ(health(""), 200) << second;
  }
}

TEST_F(Outage, health_forgets_an_unreadable_message_that_is_deleted_or_not_wanted) {
  empty_the_cache();
  wait(120);  // until the scrubber has finished
  disk().fail_reads(DiskStatus::not_found);
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.MSG.GET.F", R"({"seq":1})"), "10008"));
  EXPECT_EQ(health(""), 503);
  wait(46);
  EXPECT_EQ(health(""), 200);
  stage.ask("$JS.API.STREAM.MSG.GET.F", R"({"seq":1})");
  EXPECT_EQ(health(""), 503);
  stage.ask("$JS.API.STREAM.MSG.DELETE.F", R"({"seq":1,"no_erase":true})");
  EXPECT_EQ(health(""), 200);
}

TEST_F(Outage, an_unreadable_schedule_is_postponed_and_holds_up_no_other) {
  stage.add_stream("T", R"(,"allow_msg_schedules":true)");
  const int planner = stage.shard.connect(R"({"verbose":false,"headers":true})");
  const auto schedule = [&](const std::string& name, const std::string& payload) {
    const std::string headers =
        "NATS/1.0\r\nNats-Schedule: @every 10s\r\nNats-Schedule-Target: T.run." + name + "\r\n\r\n";
    stage.shard.send(planner, "HPUB T.plan." + name + " " + std::to_string(headers.size()) + " " +
                                  std::to_string(headers.size() + payload.size()) + "\r\n" +
                                  headers + payload + "\r\n");
  };
  const auto has_run = [this](const std::string& name) {
    return has(
        stage.answer("$JS.API.STREAM.MSG.GET.T", R"({"last_by_subj":"T.run.)" + name + "\"}"),
        R"("message")");
  };
  schedule("a", "fragile");
  empty_the_cache();
  disk().fail_reads(DiskStatus::not_found, "fragile");
  schedule("b", "sound");
  wait(15);
  EXPECT_TRUE(has_run("b"));
  EXPECT_FALSE(has_run("a"));
  disk().fail_reads(DiskStatus::done);
  wait(6);
  EXPECT_TRUE(has_run("a"));
}

TEST_F(Outage, the_store_reopens_after_an_fsync_fails_on_a_full_disk) {
  disk().fill();
  disk().fail_next(DiskAction::write, DiskStatus::failed);
  stage.ask("F.x", "unacknowledged");
  wait(5);
  EXPECT_TRUE(has(stage.ask("$JS.API.STREAM.PURGE.F", ""), R"("success":true)"));
}

TEST_F(Outage, a_dead_mount_fails_liveness_on_an_idle_server) {
  wait(30);
  disk().set_mount_lost(true);
  wait(11);
  EXPECT_TRUE(has(stage.document("/healthz", "js-server-only=true"), "lost its store directory"));
}

TEST_F(Outage, a_segment_that_is_missing_after_an_outage_counts_as_damage_after_ten_minutes) {
  wait(15);  // until a superblock lists it
  stage.send("PONG\r\n");
  begin_outage();
  disk().lose_file({DiskFileKind::segment, 1});
  disk().set_outage(false);
  wait(590);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "JetStream storage is unavailable"));
  EXPECT_FALSE(has(stage.document("/healthz", ""), "rubus repair"));
  wait(20);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "JetStream has stopped"));
}

// Recovery reaches the bad sector only once it has accepted the hole.
TEST_F(Outage, the_waits_for_a_hole_and_for_a_bad_sector_behind_it_end) {
  constexpr DiskFile segment{DiskFileKind::segment, 1};
  stage.ask("F.x", std::string(2000, 'h'));
  for (int count = 0; count < 40; ++count) {
    stage.ask("F.x", std::string(60'000, 'x'));
  }
  stage.ask("F.x", "on a bad sector");
  begin_outage();
  const std::size_t at = disk().read(segment, 0, disk().size_of(segment)).find("hhhh");
  disk().overwrite(segment, at, std::string(1024, '\0'));
  disk().overwrite(segment, disk().size_of(segment) - 16, std::string(16, '\0'));  // its footer
  disk().fail_reads(DiskStatus::failed, "on a bad sector");
  disk().set_outage(false);
  wait(590);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "the volume returns zeros"));
  wait(700);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "JetStream has stopped"));
}

TEST_F(Outage, a_directory_that_comes_back_empty_is_not_taken_for_a_new_store) {
  begin_outage();
  const SimDisk complete = disk();
  for (const DiskFile file : disk().files()) {
    disk().lose_file(file);
  }
  disk().set_outage(false);
  wait(15);
  EXPECT_TRUE(has(stage.document("/healthz", ""), "files of the store are missing"));
  EXPECT_TRUE(disk().files().empty());
  disk() = complete;
  wait(30);
  end_outage();
  EXPECT_TRUE(has(pull("F"), "first"));
}

}  // namespace rubus::test

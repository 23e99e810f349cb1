// Work that has to end although clients never pause: checkpoints, promotions, transfers and expiry.
#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "engine/text/go_text.h"
#include "sim/client/stream_words.h"
#include "sim/tasks/memory_steps.h"
#include "sim/tasks/task.h"

namespace rubus::sim {
namespace {

constexpr std::int64_t disk_us = 20'000;
constexpr Duration tick_time = microseconds(disk_us / 4);
constexpr std::uint64_t jobs = 800;
constexpr std::uint64_t ticks_per_erasure = 100;

void create_streams(TaskWorld& world) {
  world.create_stream("A");
  world.create_stream("O");
  store_messages(world, "O.x", jobs / ticks_per_erasure);
}

// An erasure in one stream makes all of them save a checkpoint.
void ask_for_checkpoints(TaskWorld& world, std::uint64_t tick) {
  if (tick % ticks_per_erasure == 20) {
    world.send({"$JS.API.STREAM.MSG.DELETE.O", "ignored", "",
                R"({"seq":)" + number_text(1 + tick / ticks_per_erasure) + "}"});
  }
}

// Returns the ack subjects.
std::vector<std::string> fetch_jobs(TaskWorld& world) {
  publish_many(world, long_subjects("A", 1, 8), jobs);
  add_consumer(world, "C", R"("ack_policy":"explicit","ack_wait":300000000000)");
  world.subscribe("job");
  world.send({"$JS.API.CONSUMER.MSG.NEXT.A.C", "job", "", number_text(jobs)});
  world.wait(seconds(2));
  std::vector<std::string> subjects;
  for (const Frame& frame : world.take_received()) {
    subjects.push_back(frame.reply);
  }
  require(subjects.size() == jobs, "a worker does not get its jobs");
  return subjects;
}

enum class Writer : std::uint8_t { acks, progress, naks, consumers, purges, count };

// Appends an entry without a message.
void write_entry(TaskWorld& world, Writer writer, std::uint64_t tick, const std::string& job) {
  if (writer == Writer::consumers) {
    world.send({"$JS.API.CONSUMER.CREATE.A.W", "ignored", "",
                R"({"stream_name":"A","config":{"durable_name":"W","description":")" +
                    number_text(tick) + R"("}})"});
  } else if (writer == Writer::purges) {
    world.send(
        {"$JS.API.STREAM.PURGE.A", "ignored", "", R"({"seq":)" + number_text(tick + 2) + "}"});
  } else {
    world.send({job, "", "",
                writer == Writer::acks   ? ""
                : writer == Writer::naks ? "-NAK"
                                         : "+WPI"});
  }
}

// Several entries arrive during each commit.
void checkpoint_under_entries(TaskWorld& world) {
  create_streams(world);
  const std::vector<std::string> subjects = fetch_jobs(world);
  const auto writer = static_cast<Writer>(world.random().below(std::uint64_t(Writer::count)));
  world.subscribe("stored");
  world.subscribe("info.*");
  Instant stored_at = world.now();
  for (std::uint64_t tick = 0; tick < jobs; ++tick) {
    write_entry(world, writer, tick, subjects[tick]);
    if (tick % 4 == 0) {
      world.send({"A.x", "stored", "", "reading"});
    }
    if (tick % 3 == 0 && writer == Writer::acks) {
      world.send({"$JS.API.CONSUMER.INFO.A.C", "info." + number_text(jobs - tick - 1), "", ""});
    }
    ask_for_checkpoints(world, tick);
    world.wait(tick_time);
    for (const Frame& frame : world.take_received()) {
      if (frame.subject == "stored") {
        require(number_in(frame.payload(), "seq") != 0, "a reading is refused");
        stored_at = world.now();
      } else {
        require(
            frame.subject == "info." + number_text(number_in(frame.payload(), "num_ack_pending")),
            "a request and an ack change their order");
      }
    }
    require(world.now() - stored_at < microseconds(20 * disk_us), "a checkpoint stalls a stream");
  }
  world.wait(seconds(1));
  const std::uint64_t pending = number_in(world.api("CONSUMER.INFO.A.C"), "num_ack_pending");
  require(writer != Writer::acks || pending == 0, "an ack is lost during a checkpoint");
}

// Workers with full windows acknowledge each job just before its deadline. Other acks keep the
// drains going.
void acknowledge_during_a_checkpoint(TaskWorld& world) {
  create_streams(world);
  const std::vector<std::string> others = fetch_jobs(world);
  world.subscribe("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.>");
  std::deque<std::pair<Instant, std::string>> running;
  for (std::uint64_t tick = 0; tick < jobs; ++tick) {
    if (tick < 60 && tick % 7 == 0) {
      const std::string name = "W" + number_text(tick);
      world.send({"$JS.API.CONSUMER.CREATE.A." + name, "ignored", "",
                  R"({"stream_name":"A","config":{"durable_name":")" + name +
                      R"(","ack_policy":"explicit","ack_wait":300000000,"max_ack_pending":3,)"
                      R"("max_deliver":1,"deliver_subject":"job"}})"});
    }
    world.send({others[tick], "", "", "+WPI"});
    ask_for_checkpoints(world, tick);
    for (; !running.empty() && running.front().first <= world.now(); running.pop_front()) {
      world.send({running.front().second, "", "", "+ACK"});
    }
    world.wait(tick_time);
    for (const Frame& frame : world.take_received()) {
      require(!frame.reply.empty(), "a job that was acknowledged in time is given up");
      running.emplace_back(world.now() + milliseconds(280), frame.reply);
    }
  }
}

// Checkpoints follow each other without a pause, and each holds the acks of a running job.
void redeliver_between_checkpoints(TaskWorld& world) {
  world.create_stream("A");
  world.create_stream("O");
  publish_many(world, long_subjects("O", 1, 8), 100);
  store_messages(world, "A.x", 2);
  world.subscribe("job");
  add_consumer(world, "C",
               R"("ack_policy":"explicit","ack_wait":1000000000,"deliver_subject":"job")");
  world.wait(milliseconds(200));
  const std::vector<Frame> received = world.take_received();
  require(received.size() == 2, "a worker does not get its jobs");
  for (std::uint64_t tick = 0; tick < 1000; ++tick) {
    world.send({received.front().reply, "", "", "+WPI"});
    if (tick % 20 == 0) {
      world.send({"$JS.API.STREAM.MSG.DELETE.O", "ignored", "",
                  R"({"seq":)" + number_text(1 + tick / 20) + "}"});
    }
    world.wait(tick_time);
  }
  require(world.take_received().size() >= 4, "an abandoned job is not redelivered every second");
}

// A deletion follows each creation, which may wait behind the publishes that a drain holds.
void delete_after_creating(TaskWorld& world) {
  create_streams(world);
  world.subscribe("deleted");
  const std::uint64_t distance = 1 + world.random().below(8);
  for (std::uint64_t tick = 0; tick < jobs; ++tick) {
    if (one_in(world, 10)) {
      world.send({"A.x", "ignored", "", "reading"});
    }
    const std::string name = "C" + number_text(tick);
    world.send({"$JS.API.CONSUMER.CREATE.A." + name, "ignored", "",
                R"({"stream_name":"A","config":{"durable_name":")" + name + R"("}})"});
    if (tick >= distance) {
      world.send({"$JS.API.CONSUMER.DELETE.A.C" + number_text(tick - distance), "deleted", "", ""});
    }
    ask_for_checkpoints(world, tick);
    world.wait(tick_time);
  }
  for (const Frame& frame : world.take_received()) {
    require(mentions(frame.payload(), "success"), "a deletion overtakes a creation");
  }
}

// Publishes 20 readings a second until `is_done`, which gets the stream's info once a second.
bool publish_until(TaskWorld& world, Duration limit,
                   const std::function<bool(const std::string&)>& is_done) {
  world.subscribe("info");
  const Instant end = world.now() + limit;
  for (std::uint64_t tick = 1; world.now() < end; ++tick) {
    world.send({"A.x", "ignored", "", "reading"});
    if (tick % 20 == 0) {
      world.send({"$JS.API.STREAM.INFO.A", "info", "", ""});
    }
    world.wait(milliseconds(50));
    for (const Frame& frame : world.take_received()) {
      if (is_done(std::string(frame.payload()))) {
        return true;
      }
    }
  }
  return false;
}

// The new replicas need longer for each flush than an election timeout lasts.
void grow_onto_slow_disks(TaskWorld& world) {
  world.api("STREAM.CREATE.A", config_with_replicas('A', 1));
  const std::uint32_t leader = world.leader_of("A");
  const Duration delay = milliseconds(500 + draw(world, 30));
  for (const std::uint32_t step : {1U, 2U}) {
    world.nodes()[(leader + step) % 3].slow_disks(delay, world.now() + seconds(100));
  }
  world.send({"$JS.API.STREAM.UPDATE.A", "ignored", "", config_with_replicas('A', 3)});
  const auto has_three_voters = [](const std::string& info) {
    return info.find(R"("peer":)") != info.rfind(R"("peer":)") && !mentions(info, R"("pending")");
  };
  require(publish_until(world, seconds(90), has_three_voters), "a slow replica never gets a vote");
}

// A follower is current although its disk is slower than the others, but not once that hangs.
void report_a_slower_follower(TaskWorld& world) {
  world.create_stream("A");
  Node& follower = world.nodes()[(world.leader_of("A") + 1 + world.random().below(2)) % 3];
  const auto is_outdated = [](const std::string& info) {
    return mentions(info, R"("current":false)");
  };
  follower.slow_disks(milliseconds(50 + draw(world, 50)), world.now() + seconds(10));
  require(!publish_until(world, seconds(10), is_outdated), "a replica that keeps up is outdated");
  follower.slow_disks(seconds(5), world.now() + seconds(5));
  require(publish_until(world, seconds(3), is_outdated), "a replica with a hung disk is current");
}

// The leader changes more often than the threshold. One worker pulls a little more often than that.
void expire_across_step_downs(TaskWorld& world) {
  world.create_stream("A");
  world.subscribe("job");
  const std::string threshold = R"("inactive_threshold":20000000000)";
  add_consumer(world, "PULLED", threshold);
  add_consumer(world, "LEFT", threshold + (one_in(world, 2) ? R"(,"deliver_subject":"gone")" : ""));
  for (int round = 1; round <= 8; ++round) {
    world.send({"$JS.API.STREAM.LEADER.STEPDOWN.A", "ignored", "", ""});
    world.wait(milliseconds(draw(world, 100)));
    if (round % 3 == 0) {
      world.send({"$JS.API.CONSUMER.MSG.NEXT.A.PULLED", "job", "", R"({"no_wait":true})"});
    }
    world.wait(seconds(6));
    const std::string names = world.api("CONSUMER.NAMES.A");
    require(mentions(names, "PULLED"), "a consumer that is in use expires");
    require(mentions(names, "LEFT") == (round <= 3),
            "an abandoned consumer expires at the wrong time: round " + std::to_string(round));
  }
}

enum class Producer : std::uint8_t { source, markers, schedules, count };

// Headers without their empty last line.
std::string schedule_in(TaskWorld& world, Duration delay) {
  return "NATS/1.0\r\nNats-Schedule-Target: A.run\r\nNats-Schedule: @at " +
         go_time_text(world.nodes()[0].wall() + delay) + "\r\n";
}

// Makes stream A produce messages now or later.
void produce(TaskWorld& world, Producer producer, std::uint64_t tick) {
  const std::string name = number_text(tick);
  if (producer == Producer::source) {
    world.send({"O.x", "", "", "reading"});
  } else if (producer == Producer::markers) {
    world.send({"A." + name, "", "NATS/1.0\r\nNats-TTL: 3s\r\n\r\n", "reading"});
  } else {
    world.send({"A." + name, "", schedule_in(world, seconds(3)) + "\r\n", ""});
  }
}

// No relay holds the messages that a stream produces itself.
void step_down_while_republishing(TaskWorld& world) {
  const auto producer = static_cast<Producer>(world.random().below(std::uint64_t(Producer::count)));
  world.create_stream("O", R"(,"storage":"memory")");
  const std::string features =
      producer == Producer::source ? R"("sources":[{"name":"O"}])"
      : producer == Producer::markers
          ? R"("allow_msg_ttl":true,"subject_delete_marker_ttl":1000000000)"
          : R"("allow_msg_schedules":true)";
  world.create_stream("A", R"(,"republish":{"src":">","dest":"out.>"},)" + features);
  world.subscribe("stored");
  constexpr std::uint64_t ticks = 780;
  for (std::uint64_t tick = 0; tick < ticks; ++tick) {
    produce(world, producer, tick);
    if (tick == 700) {
      world.send({"$JS.API.STREAM.LEADER.STEPDOWN.A", "ignored", "", ""});
    } else if (tick == 705) {
      world.send({"A.direct", "stored", "", "reading"});
    }
    world.wait(tick_time);
  }
  require(!world.take_received().empty(), "a stream's own messages delay a leader change");
  world.wait(seconds(5));
  require(producer != Producer::source ||
              number_in(world.api("STREAM.INFO.A"), "messages") == ticks + 1,
          "a leader change loses or repeats readings");
}

// The key expires while the leader waits for a successor that hangs.
void get_after_a_failed_step_down(TaskWorld& world) {
  world.create_stream("A", R"(,"republish":{"src":">","dest":"out.>"},"max_age":1000000000,)"
                           R"("subject_delete_marker_ttl":1000000000)");
  move_leader(world, "A", 0);
  store_messages(world, "A.key", 1);
  world.wait(milliseconds(600 + draw(world, 300)));
  world.inject({FaultKind::freeze, {2}, {}, 5'000'000, 0});
  world.send({"$JS.API.STREAM.LEADER.STEPDOWN.A", "ignored", "",
              R"({"placement":{"preferred":"node2"}})"});
  world.wait(milliseconds(500));
  const std::string answer = world.api("STREAM.MSG.GET.A", R"({"last_by_subj":"A.key"})");
  require(number_in(answer, "seq") == 2, "a get returns an expired value: " + answer);
  world.wait(seconds(5));
}

// Each schedule is due shortly before its lifetime ends, and a disk or a step-down delays it.
void run_schedules_that_expire(TaskWorld& world) {
  const bool has_max_age = one_in(world, 2);
  world.create_stream(
      "A", R"(,"republish":{"src":"A.run","dest":"run"},"allow_msg_schedules":true,)" +
               std::string(has_max_age ? R"("max_age":2000000000)" : R"("allow_msg_ttl":true)"));
  move_leader(world, "A", 0);
  world.subscribe("run");
  constexpr std::uint64_t schedules = 20;
  for (std::uint64_t each = 0; each < schedules; ++each) {
    const std::string ttl = has_max_age ? "" : "Nats-TTL: 2s\r\n";
    world.send({"A." + number_text(each), "", schedule_in(world, seconds(2)) + ttl + "\r\n", ""});
    world.wait(milliseconds(80));
  }
  if (one_in(world, 2)) {
    world.inject({FaultKind::freeze, {2}, {}, 5'000'000, 0});
    world.send({"$JS.API.STREAM.LEADER.STEPDOWN.A", "ignored", "",
                R"({"placement":{"preferred":"node2"}})"});
  } else {
    world.nodes()[0].slow_disks(milliseconds(200), world.now() + seconds(3));
  }
  world.wait(seconds(10));
  require(world.take_received().size() == schedules, "a schedule expires instead of running");
}

// During an outage one schedule becomes due, and then a key and a schedule that was not due expire.
void expire_beside_a_due_schedule(TaskWorld& world) {
  world.create_stream("A", R"(,"allow_msg_schedules":true,"allow_msg_ttl":true)");
  world.send({"A.due", "", schedule_in(world, milliseconds(500)) + "\r\n", ""});
  world.send({"A.late", "", schedule_in(world, milliseconds(1500)) + "Nats-TTL: 1s\r\n\r\n", ""});
  world.send({"A.key", "", "NATS/1.0\r\nNats-TTL: 1s\r\n\r\n", "value"});
  world.wait(milliseconds(300));
  // The stores reopen at their first attempt, well before the 5 s end that a due schedule gets.
  world.inject({FaultKind::outage, {0, 1, 2}, {}, 1'200'000, 0});
  world.wait(seconds(1));
  world.eventually(seconds(30), "an expired key stays", [&world] {
    const std::string answer(
        world.request("$JS.API.STREAM.MSG.GET.A", R"({"last_by_subj":"A.key"})").payload());
    require(number_in(answer, "seq") == 0, "a get returns an expired value");
    return mentions(answer, "10037");
  });
  world.end_faults();
  require(number_in(world.api("STREAM.INFO.A"), "last_seq") == 4, "the wrong schedules run");
}

// The ack is in time, but a relay holds it beyond the deadline.
void acknowledge_during_a_step_down(TaskWorld& world) {
  world.create_stream("A");
  move_leader(world, "A", 1);
  world.subscribe("job");
  add_consumer(world, "C",
               R"("ack_policy":"explicit","ack_wait":2000000000,"deliver_subject":"job")");
  store_messages(world, "A.x", 1);
  world.wait(milliseconds(1930 + draw(world, 30)));
  world.send({"$JS.API.STREAM.LEADER.STEPDOWN.A", "ignored", "", ""});
  world.wait(milliseconds(1 + draw(world, 20)));
  const std::vector<Frame> received = world.take_received();
  require(received.size() == 1, "a worker does not get its job");
  world.send({received.front().reply, "", "", "+ACK"});
  world.wait(seconds(5));
  require(world.take_received().empty(), "a job that was acknowledged in time runs twice");
}

}  // namespace

std::vector<Task> steady_traffic_tasks() {
  std::vector<Task> tasks = {
      {.name = "flushes/endless_entries", .play = checkpoint_under_entries},
      {.name = "flushes/endless_step_downs", .play = expire_across_step_downs},
      {.name = "flushes/endless_republish", .play = step_down_while_republishing},
      {.name = "flushes/held_at_a_relay", .play = acknowledge_during_a_step_down},
      {.name = "flushes/held_acks", .play = acknowledge_during_a_checkpoint},
      {.name = "flushes/held_markers", .play = get_after_a_failed_step_down},
      {.name = "flushes/held_schedules", .play = run_schedules_that_expire},
      {.name = "flushes/held_expiry", .play = expire_beside_a_due_schedule},
      {.name = "flushes/held_redelivery", .play = redeliver_between_checkpoints},
      {.name = "flushes/held_requests", .play = delete_after_creating},
      {.name = "flushes/endless_growth", .play = grow_onto_slow_disks},
      {.name = "flushes/endless_reports", .play = report_a_slower_follower},
  };
  for (Task& task : tasks) {
    task.nodes = {3};
    task.store_mib = 1024;
    task.memory_mib = 256;
    task.has_random_faults = false;
    task.configure = [](Scenario& scenario) {
      scenario.knobs.disk_us = disk_us;
      scenario.knobs.append_only = 0;
    };
  }
  return tasks;
}

}  // namespace rubus::sim

// Dead letters and order per key (ADRs 95 and 96), under random faults. The client acts as many
// workers that acknowledge, refuse, terminate and ignore messages in any order.
//
// Order: no message of a key arrives before all earlier ones could have ended, or after a later
// one. Dead letters: each message that no worker acknowledged is in the target once, or counts as
// lost.
//
// Also the settings that depend on a consumer's backlog, under slow commits (ADR 174), and filters.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

constexpr std::uint64_t worker_deliveries_max = 3;

struct Reading {
  std::string key;
  bool was_delivered = false;
  bool was_acknowledged = false;  // the ack was sent, although it may not have arrived
  bool is_confirmed = false;
  bool may_be_dead = false;
};

class Workers {
 public:
  Workers(TaskWorld& world, bool is_ordered, bool has_dead_letters)
      : world_(world), was_always_ordered_(is_ordered), has_dead_letters_(has_dead_letters) {
    declare(is_ordered);
  }

  void declare(bool is_ordered) {
    std::string metadata = R"("owner":"task")";
    metadata += is_ordered ? R"(,"rubus.order_by":"2")" : "";
    metadata += has_dead_letters_ ? R"(,"rubus.dead_letter":"D.in")" : "";
    const std::string info =
        world_.api("CONSUMER.CREATE.S.C",
                   R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
                   R"("ack_wait":400000000,"max_ack_pending":12,"max_deliver":)" +
                       (has_dead_letters_ ? number_text(worker_deliveries_max) : "-1") +
                       R"(,"metadata":{)" + metadata + "}}}");
    is_ordered_ = is_ordered;
    was_always_ordered_ = was_always_ordered_ && is_ordered;
    deliveries_before_ = number_in(info, "consumer_seq");
  }

  void publish(std::uint64_t count) {
    for (; count > 0; --count) {
      const std::string key = "k" + number_text(static_cast<std::uint64_t>(draw(
                                        world_, 1 + static_cast<std::uint64_t>(draw(world_, 6)))));
      const std::string id = number_text(++published_);
      const std::string subject = ("S." + key).append(".").append(id);
      std::uint64_t sequence = 0;
      world_.eventually(seconds(30), "a publish is not acknowledged", [&] {
        world_.send({subject, "", "NATS/1.0\r\nNats-Msg-Id: " + id + "\r\n\r\n", id});
        sequence = number_in(
            world_.request("$JS.API.STREAM.MSG.GET.S", R"({"last_by_subj":")" + subject + "\"}")
                .payload(),
            "seq");
        return sequence != 0;
      });
      readings_[sequence].key = key;
    }
  }

  // Fetches some messages, and answers some of those in hand.
  void work(bool fails) {
    for (std::int64_t left = 1 + draw(world_, 4); left > 0; --left) {
      const Frame frame =
          world_.request("$JS.API.CONSUMER.MSG.NEXT.S.C", R"({"batch":1,"expires":100000000})");
      const std::optional<Delivery> delivery = read_delivery(frame.reply);
      if (!delivery.has_value()) {
        break;
      }
      on_delivery(*delivery, frame);
    }
    while (!in_hand_.empty() && !one_in(world_, 4)) {
      const auto at = in_hand_.begin() + draw(world_, in_hand_.size());
      const auto [sequence, reply] = *at;
      in_hand_.erase(at);
      answer(readings_[sequence], reply, fails ? draw(world_, 10) : 9);
    }
  }

  std::string finish() {
    std::string info;
    world_.eventually(seconds(120), "the consumer does not finish its messages", [&] {
      for (int round = 0; round < 8; ++round) {
        work(false);
      }
      info = world_.api("CONSUMER.INFO.S.C");
      return number_in(info, "num_pending") + number_in(info, "num_ack_pending") == 0;
    });
    for (const auto& [sequence, reading] : readings_) {
      require(reading.was_acknowledged || has_dead_letters_,
              "the consumer skipped sequence " + number_text(sequence));
    }
    return info;
  }

  // Returns how many there are.
  std::uint64_t check_dead_letters(std::uint64_t lost) {
    std::set<std::uint64_t> dead;
    const std::uint64_t last = number_in(world_.api("STREAM.INFO.D"), "last_seq");
    for (std::uint64_t at = 1; at <= last; ++at) {
      Frame letter;
      world_.eventually(seconds(10), "a dead letter cannot be read", [&] {
        letter = world_.request("$JS.API.DIRECT.GET.D", R"({"seq":)" + number_text(at) + "}");
        return mentions(letter.raw, "Rubus-Dead-Letter-Sequence");
      });
      const std::uint64_t sequence =
          parse_unsigned(sim::header_value(letter.raw, "Rubus-Dead-Letter-Sequence")).value_or(0);
      require(dead.insert(sequence).second, "a dead letter is stored twice: " + letter.raw);
      require(readings_.contains(sequence) &&
                  sim::header_value(letter.raw, "Rubus-Dead-Letter-Subject") ==
                      "S." + readings_[sequence].key + "." + std::string(letter.payload()),
              "a dead letter is not its original: " + letter.raw);
    }
    const auto missing = std::ranges::count_if(readings_, [&dead](const auto& each) {
      return !each.second.was_acknowledged && !dead.contains(each.first);
    });
    require(static_cast<std::uint64_t>(missing) <= lost,
            "a message is neither acknowledged, nor a dead letter, nor counted as lost");
    return dead.size();
  }

 private:
  void on_delivery(const Delivery& delivery, const Frame& frame) {
    Reading& reading = readings_[delivery.sequence];
    const std::string name =
        "sequence " + number_text(delivery.sequence) + " of key " + reading.key;
    if (reading.is_confirmed || is_overtaken(delivery)) {
      // Unless it answers an earlier pull, and a partition has delayed it.
      require(
          world_.gets_second_answer(),
          name + " arrives after " + (reading.is_confirmed ? "its confirmed ack" : "a later one"));
      return;
    }
    for (const auto& [sequence, other] : readings_) {
      if (is_ordered_ && delivery.number > deliveries_before_ && other.key == reading.key) {
        // Deliveries that faults swallowed count towards max_deliver too.
        require(sequence >= delivery.sequence || other.was_acknowledged || other.may_be_dead ||
                    (has_dead_letters_ && is_dead_letter(sequence)),
                name + " arrives before an earlier one has ended");
      }
    }
    reading.was_delivered = true;
    in_hand_.emplace_back(delivery.sequence, frame.reply);
  }

  bool is_overtaken(const Delivery& delivery) const {
    const std::string& key = readings_.at(delivery.sequence).key;
    return was_always_ordered_ && delivery.number > deliveries_before_ &&
           std::any_of(readings_.upper_bound(delivery.sequence), readings_.end(),
                       [&key](const auto& each) {
                         return each.second.key == key && each.second.was_delivered;
                       });
  }

  bool is_dead_letter(std::uint64_t sequence) {
    const std::string subject = "D.in.S." + readings_[sequence].key + "." + number_text(sequence);
    std::string answer;
    world_.eventually(seconds(15), "the dead-letter stream cannot be read", [&] {
      answer = world_.request("$JS.API.STREAM.MSG.GET.D", R"({"last_by_subj":")" + subject + "\"}")
                   .payload();
      return mentions(answer, R"("message":)") || number_in(answer, "code") == 404;
    });
    return readings_[sequence].may_be_dead = mentions(answer, R"("message":)");
  }

  void answer(Reading& reading, const std::string& reply, std::int64_t choice) {
    if (choice == 0) {
      return;  // the worker has died
    }
    if (choice <= 2) {
      world_.send({reply, "", "", choice == 1 ? "-NAK" : R"(-NAK {"delay":300000000})"});
    } else if (choice <= 4 && has_dead_letters_) {
      world_.send({reply, "", "", "+TERM unreadable"});
    } else {
      reading.was_acknowledged = true;
      if (choice == 5) {
        const Frame answer = world_.request(reply, "+ACK");
        reading.is_confirmed = !answer.subject.empty() && status_of(answer) == 0;
      } else {
        world_.send({reply, "", "", "+ACK"});
      }
    }
  }

  TaskWorld& world_;
  bool is_ordered_ = false;
  bool was_always_ordered_;
  std::uint64_t deliveries_before_ = 0;  // the last declaration
  const bool has_dead_letters_;
  std::uint64_t published_ = 0;
  std::map<std::uint64_t, Reading> readings_;  // by sequence
  std::vector<std::pair<std::uint64_t, std::string>> in_hand_;
};

void work_through_faults(TaskWorld& world, Workers& workers, int rounds) {
  for (int round = 0; round < rounds; ++round) {
    workers.publish(static_cast<std::uint64_t>(draw(world, 6)));
    workers.work(true);
    if (one_in(world, 12)) {
      world.faults().power_off_all();
    } else if (one_in(world, 12) && world.nodes().size() > 1) {
      world.ask(one_in(world, 2) ? "$JS.API.STREAM.LEADER.STEPDOWN.S"
                                 : "$JS.API.STREAM.LEADER.STEPDOWN.D",
                {});
    }
  }
}

constexpr const char* long_window = R"(,"duplicate_window":3600000000000)";

void keep_order_per_key(TaskWorld& world) {
  world.create_stream("S", long_window);
  Workers workers(world, true, false);
  work_through_faults(world, workers, 60);
  const std::string info = workers.finish();
  require(number_in(info.substr(info.find("ack_floor")), "stream_seq") ==
              number_in(world.api("STREAM.INFO.S"), "last_seq"),
          "the ack floor does not reach the end: " + info);
}

// A key can have several pending messages when the setting arrives.
void change_order(TaskWorld& world) {
  world.create_stream("S", long_window);
  Workers workers(world, false, false);
  for (int turn = 0; turn < 8; ++turn) {
    work_through_faults(world, workers, 1 + static_cast<int>(draw(world, 8)));
    workers.declare(turn % 2 == 0 || one_in(world, 4));
  }
  workers.finish();
}

void create_dead_letter_stream(TaskWorld& world) {
  world.api("STREAM.CREATE.D",
            R"({"name":"D","subjects":["D.in.>"],"allow_direct":true,"num_replicas":)" +
                number_text(std::min<std::uint64_t>(world.nodes().size(), 3)) + long_window + "}");
}

// The target is missing at first, which must only slow the consumer down.
void move_dead_letters(TaskWorld& world) {
  world.create_stream("S", long_window);
  const bool is_ordered = one_in(world, 2);
  Workers workers(world, is_ordered, true);
  work_through_faults(world, workers, 10);
  create_dead_letter_stream(world);
  work_through_faults(world, workers, 50);
  const std::string info = workers.finish();
  require(number_in(info, "dead_letters_lost") == 0, "a dead letter counts as lost: " + info);
  const std::uint64_t stored = workers.check_dead_letters(0);
  require(stored > 0 && stored == number_in(info, "dead_letters_moved"),
          "the count is wrong: " + info);
}

void purge_waiting_dead_letters(TaskWorld& world) {
  world.create_stream("S", long_window);
  Workers workers(world, false, true);
  workers.publish(10);
  world.eventually(seconds(120), "the messages do not become dead letters", [&] {
    world.request("$JS.API.CONSUMER.MSG.NEXT.S.C", R"({"batch":10,"expires":100000000})");
    return number_in(world.api("CONSUMER.INFO.S.C"), "dead_letters_waiting") == 10;
  });
  world.api("STREAM.PURGE.S", R"({"keep":6})");
  create_dead_letter_stream(world);
  const std::string info = workers.finish();
  require(number_in(info, "dead_letters_lost") == 4 && workers.check_dead_letters(4) == 6,
          "the losses are not counted: " + info);
}

void put_consumer(TaskWorld& world, const std::string& fields) {
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
            R"("max_ack_pending":5000,)" +
                fields + "}}");
}

void slow_down_commits(TaskWorld& world) {
  for (std::uint32_t node = 0; node < 3; ++node) {
    world.inject({FaultKind::slow, {node, (node + 1) % 3}, {}, 2'000'000, 80'000});
  }
}

void keep_standby_idle(TaskWorld& world) {
  world.create_stream("S");
  put_consumer(world, R"("priority_groups":["g"],"priority_policy":"overflow")");
  world.subscribe("standby");
  world.send({"$JS.API.CONSUMER.MSG.NEXT.S.C",
              "standby",
              {},
              R"({"batch":5000,"group":"g","min_pending":20})"});
  slow_down_commits(world);
  for (int count = 0; count < 500; ++count) {
    world.send({"S.job", {}, {}, "job"});
    world.wait(milliseconds(2));
  }
  const std::vector<Frame> frames = world.take_received();
  require(!frames.empty(), "a standby gets nothing of a backlog");
  for (const Frame& frame : frames) {
    require(read_delivery(frame.reply).value_or(Delivery()).left >= 19,
            "a standby is served without a backlog");
  }
}

void end_replay_once(TaskWorld& world) {
  const std::string replay = R"("deliver_subject":"out","replay_policy":"original")";
  world.create_stream("S");
  store_messages(world, "S.a", 2);
  world.subscribe("out");
  put_consumer(world, replay);
  world.wait(seconds(20));
  world.take_received();
  world.api("CONSUMER.PAUSE.S.C", R"({"pause_until":"2100-01-01T00:00:00Z"})");
  store_messages(world, "S.a", 1);
  world.api("CONSUMER.PAUSE.S.C", "{}");
  world.wait(seconds(1));
  require(world.take_received().size() == 1, "an update restarts a finished replay");
}

// Five messages displace those that the consumer reads, while it reads them.
void count_down_displaced(TaskWorld& world) {
  world.create_stream("S", R"(,"max_msgs":5)");
  put_consumer(world, R"("filter_subject":"S.a")");
  store_messages(world, "S.a", 5);
  world.subscribe("out");
  slow_down_commits(world);
  for (int count = 0; count < 5; ++count) {
    world.send({"S.b", {}, {}, "newer"});
  }
  world.send({"$JS.API.CONSUMER.MSG.NEXT.S.C", "out", {}, "5"});
  world.wait(seconds(3));
  std::string counts;
  for (const Frame& frame : world.take_received()) {
    counts += number_text(read_delivery(frame.reply).value_or(Delivery()).left);
  }
  require(counts == "43210", "the deliveries have the pending counts " + counts);
}

// Last deliveries time out one after another, during a step-down with slow commits.
void exhaust_during_a_step_down(TaskWorld& world) {
  constexpr std::size_t count = 60;
  world.create_stream("S");
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
            R"("ack_wait":1000000000,"max_deliver":1}})");
  store_messages(world, "S.job", count);
  world.subscribe("out");
  world.subscribe("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.S.C");
  for (std::size_t job = 0; job < count; ++job) {
    world.send({"$JS.API.CONSUMER.MSG.NEXT.S.C", "out", {}, "1"});
    world.wait(milliseconds(10));
  }
  world.wait(milliseconds(400 + draw(world, 300)));
  for (std::uint32_t node = 0; node < 3; ++node) {
    world.inject({FaultKind::slow, {node, (node + 1) % 3}, {}, 1'000'000, 20'000});
  }
  world.api("STREAM.LEADER.STEPDOWN.S");
  world.wait(seconds(6));
  const auto advisories = std::ranges::count_if(world.take_received(), [](const Frame& frame) {
    return frame.subject.starts_with("$JS.EVENT.");
  });
  require(std::cmp_equal(advisories, count),
          std::to_string(advisories) + " advisories for " + number_text(count) + " messages");
}

// A step-down waits for a server that hangs, while the relay holds a worker's ack and its pull.
void work_through_a_failed_step_down(TaskWorld& world) {
  world.create_stream("S");
  wait_for_replicas(world, "S");
  store_messages(world, "S.job", 2);
  const std::uint32_t leader = world.leader_of("S");
  const std::uint32_t hung = (leader + 1) % 3;
  LoadConnection worker(world.stage(), world.nodes()[(leader + 2) % 3], "worker",
                        "worker,$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.>");
  const std::string settings = R"("ack_policy":"explicit","ack_wait":1000000000,"max_deliver":1)";
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C",)" + settings + "}}");
  world.api("CONSUMER.CREATE.S.W", R"({"stream_name":"S","config":{"name":"W",)"
                                   R"("deliver_policy":"new","inactive_threshold":500000000}})");
  worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.W", "worker", "1");
  worker.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "worker", "2");
  worker.flush();
  world.wait(milliseconds(100 + draw(world, 300)));
  std::vector<std::string> acks;
  worker.read([&acks](const Frame& frame) { acks.emplace_back(frame.reply); });
  require(acks.size() == 2, "a worker gets no jobs");
  world.inject({FaultKind::freeze, {hung}, {}, 3'000'000, 0});
  worker.publish("$JS.API.STREAM.LEADER.STEPDOWN.S", "unheard",
                 R"({"placement":{"preferred":"node)" + number_text(hung) + "\"}}");
  worker.flush();
  world.wait(milliseconds(200));
  worker.publish(acks.front(), {}, "+ACK");
  worker.flush();
  world.wait(seconds(8));
  std::uint64_t advisories = 0;
  worker.read([&advisories](const Frame& frame) {
    advisories += frame.subject.starts_with("$JS.EVENT.") ? 1U : 0U;
  });
  require(advisories == 1, number_text(advisories) + " advisories for one unacknowledged job");
  require(number_in(world.api("STREAM.INFO.S"), "consumer_count") == 2,
          "a consumer with a waiting pull request counts as inactive");
  worker.close();
}

// The stream has one value per key, so the consumer is due those that match after its last one.
void change_filter_of_last_values(TaskWorld& world) {
  constexpr std::uint64_t keys = 12;
  world.create_stream("S", R"(,"max_msgs_per_subject":1)");
  for (std::uint64_t key = 1; key <= keys; ++key) {
    store_messages(world, "S." + number_text(key), 1);
  }
  world.subscribe("work");
  std::uint64_t last = 0;
  for (int round = 0; round < 4; ++round) {
    std::string filters = R"("S.none")";
    std::vector<std::uint64_t> due;
    for (std::uint64_t key = 1; key <= keys; ++key) {
      if (one_in(world, 2)) {
        filters += R"(,"S.)" + number_text(key) + "\"";
        due.push_back(key);
      }
    }
    std::erase_if(due, [last](std::uint64_t key) { return key <= last; });
    world.api("CONSUMER.CREATE.S.C",
              R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
              R"("ack_wait":600000000000,"deliver_policy":"last_per_subject","filter_subjects":[)" +
                  filters + "]}}");
    if (one_in(world, 2)) {
      world.restart_all();
    }
    require(number_in(world.api("CONSUMER.INFO.S.C"), "num_pending") == due.size(),
            "a new filter leaves a wrong number of pending values");
    due.resize(std::min<std::size_t>(due.size(), world.random().below(3)));
    for (const std::uint64_t key : due) {
      world.send({"$JS.API.CONSUMER.MSG.NEXT.S.C", "work", {}, {}});
      world.wait(seconds(1));
      const std::vector<Frame> frames = world.take_received();
      require(frames.size() == 1 && frames.front().subject == "S." + number_text(key),
              "a new filter does not deliver the value of key " + number_text(key));
      last = key;
    }
  }
  if (world.nodes().size() > 1) {
    wait_for_replicas(world, "S");
  }
}

// A worker on a quiet subject takes over a busy one. It is due what was stored after its last pull.
void widen_filter_of_idle_worker(TaskWorld& world) {
  world.create_stream("S", "");
  world.subscribe("work");
  const auto declare = [&world](const std::string& filters) {
    world.api("CONSUMER.CREATE.S.C",
              R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
              R"("filter_subjects":[)" +
                  filters + "]}}");
  };
  declare(R"("S.quiet")");
  std::uint64_t stored = 0;
  std::uint64_t due = 0;
  for (int round = 0; round < 4; ++round) {
    const std::uint64_t count = 1 + world.random().below(5);
    store_messages(world, "S.busy", count);
    stored += count;
    due += count;
    if (one_in(world, 2)) {
      world.send(
          {"$JS.API.CONSUMER.MSG.NEXT.S.C", "work", {}, R"({"batch":1,"expires":100000000})"});
      world.wait(seconds(1));
      due = 0;
    } else if (one_in(world, 4)) {
      world.api("CONSUMER.RESET.S.C", R"({"seq":1})");
      due = stored;
    }
  }
  declare(R"("S.quiet","S.busy")");
  if (one_in(world, 2)) {
    world.restart_all();
  }
  require(number_in(world.api("CONSUMER.INFO.S.C"), "num_pending") == due,
          "a wider filter does not start after the last idle pull");
  if (world.nodes().size() > 1) {
    wait_for_replicas(world, "S");
  }
}

// Workers finish their jobs after a reset has passed them.
void finish_jobs_after_reset(TaskWorld& world) {
  constexpr std::uint64_t jobs = 6;
  world.create_stream("S", R"(,"retention":"workqueue")");
  store_messages(world, "S.job", jobs);
  world.subscribe("work");
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}})");
  world.send({"$JS.API.CONSUMER.MSG.NEXT.S.C", "work", {}, number_text(jobs)});
  world.wait(seconds(1));
  const std::vector<Frame> running = world.take_received();
  require(running.size() == jobs, "a worker gets no jobs");
  const std::uint64_t passed = world.random().below(jobs);
  world.api("CONSUMER.RESET.S.C", R"({"seq":)" + number_text(passed + 1) + "}");
  for (const Frame& job : running) {
    world.send({std::string(job.reply), {}, {}, "+ACK"});
  }
  world.wait(seconds(1));
  if (one_in(world, 2)) {
    world.restart_all();
  }
  require(number_in(world.api("STREAM.INFO.S"), "messages") == jobs - passed,
          "the acks do not remove exactly the jobs that the reset has passed");
}

}  // namespace

std::vector<Task> consumer_setting_tasks() {
  return {{.name = "settings/new_filter",
           .play = change_filter_of_last_values,
           .nodes = {1, 3},
           .has_random_faults = false},
          {.name = "settings/wider_filter",
           .play = widen_filter_of_idle_worker,
           .nodes = {1, 3},
           .has_random_faults = false},
          {.name = "settings/reset_jobs",
           .play = finish_jobs_after_reset,
           .nodes = {1, 3},
           .has_random_faults = false},
          {.name = "settings/failed_step_down",
           .play = work_through_a_failed_step_down,
           .nodes = {3},
           .has_random_faults = false},
          {.name = "settings/max_deliver",
           .play = exhaust_during_a_step_down,
           .nodes = {3},
           .has_random_faults = false},
          {.name = "settings/order_by", .play = keep_order_per_key},
          {.name = "settings/new_order", .play = change_order},
          {.name = "settings/dead_letter", .play = move_dead_letters},
          {.name = "settings/lost_dead_letters", .play = purge_waiting_dead_letters},
          {.name = "settings/backlog_overflow",
           .play = keep_standby_idle,
           .nodes = {3},
           .has_random_faults = false},
          {.name = "settings/backlog_replay",
           .play = end_replay_once,
           .nodes = {1},
           .has_random_faults = false},
          {.name = "settings/backlog_counts",
           .play = count_down_displaced,
           .nodes = {3},
           .has_random_faults = false}};
}

}  // namespace rubus::sim

// Backups of a whole account under traffic, and what follows their restore (ADRs 108 and 109).
//
// Jobs go from the work queue J to the dead-letter stream D and are redriven, while the consumer
// gains and loses both settings. M mirrors the work queue Q, and T sources the interest stream I
// and the limits stream L. Each message that was acknowledged before its stream was saved, or after
// the restore, must reach a worker or the copy. It may do so twice.
#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/archive/archive_writer.h"
#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"
#include "sim/tasks/backup_steps.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

constexpr std::size_t archive_chunk_bytes = 4096;

// Unlike TaskWorld::api(), it accepts a response in which a source reports an error.
std::string stream_state(TaskWorld& world, const std::string& stream) {
  std::string info;
  world.eventually(seconds(15), "stream " + stream + " does not answer", [&] {
    info = world.request("$JS.API.STREAM.INFO." + stream, R"({"subjects_filter":">"})").payload();
    return mentions(info, R"("state")");
  });
  return info.substr(info.find(R"("state")"));
}

// Every message has a subject of its own, which is its payload too.
class Jobs {
 public:
  explicit Jobs(TaskWorld& world) : world_(world) {
    world.create_stream("J", R"(,"retention":"workqueue")");
    world.create_stream("D", R"(,"duplicate_window":3600000000000)");
    world.subscribe("redriven.*");
    declare(true, false);
  }

  void declare(bool has_target, bool is_ordered) {
    std::string metadata = R"("owner":"task")";
    metadata += is_ordered ? R"(,"rubus.order_by":"2")" : "";
    metadata += has_target ? R"(,"rubus.dead_letter":"D.in")" : "";
    world_.api("CONSUMER.CREATE.J.C",
               R"({"stream_name":"J","config":{"durable_name":"C","ack_policy":"explicit",)"
               R"("ack_wait":1000000000,"max_ack_pending":12,"max_deliver":2,"metadata":{)" +
                   metadata + "}}}");
    has_target_ = has_target;
  }

  Frame fetch() {
    return world_.request("$JS.API.CONSUMER.MSG.NEXT.J.C", R"({"batch":1,"expires":100000000})");
  }

  // The worker keeps some messages for later, also across a restore.
  void work() {
    if (Frame job = fetch(); !job.reply.empty()) {
      in_hand_.push_back(std::move(job));
    }
    while (!in_hand_.empty() && !one_in(world_, 3)) {
      const auto at = in_hand_.begin() + draw(world_, in_hand_.size());
      const Frame job = std::move(*at);
      in_hand_.erase(at);
      const std::int64_t choice = draw(world_, 8);
      if (choice < 2) {
        acknowledge(job);
      } else if (choice < 5) {
        terminate(job);
      } else if (choice < 7) {
        world_.send({job.reply, "", "", "-NAK"});
      }
    }
  }

  void acknowledge(const Frame& job) {
    finished_.insert(job.subject);
    world_.send({job.reply, "", "", "+ACK"});
  }

  // Without a target that discards the job, unless it was redriven. So may a termination that is
  // still on its way.
  void terminate(const Frame& job) {
    const Frame answer = world_.request(job.reply, "+TERM");
    if (!redriven_.contains(job.subject) &&
        (!has_target_ || answer.subject.empty() || status_of(answer) != 0)) {
      finished_.insert(job.subject);
    }
  }

  // Does what `rubus stream redrive` does with the next dead letter.
  void redrive() {
    const Frame letter = world_.request(
        "$JS.API.DIRECT.GET.D", R"({"next_by_subj":">","seq":)" + number_text(next_letter_) + "}");
    const std::string sequence(sim::header_value(letter.raw, "Nats-Sequence"));
    next_letter_ = parse_unsigned(sequence).value_or(0) + 1;
    if (sequence.empty()) {
      return;
    }
    const std::string reply = "redriven." + number_text(++redrives_);
    world_.send({"$JS.API.CONSUMER.REDRIVE.J.C", reply,
                 letter.raw.substr(letter.body_begin, letter.header_size),
                 std::string(letter.payload())});
    world_.wait(milliseconds(200));
    for (const Frame& answer : world_.take_received()) {
      if (answer.subject == reply && mentions(answer.payload(), R"("success":true)")) {
        redriven_.emplace(letter.payload());
        world_.request("$JS.API.STREAM.MSG.DELETE.D", R"({"seq":)" + sequence + "}");
      }
    }
  }

  void finish() {
    declare(true, one_in(world_, 2));
    world_.eventually(seconds(120), "jobs or dead letters remain", [&] {
      redrive();
      for (Frame job = fetch(); !job.reply.empty(); job = fetch()) {
        acknowledge(job);
      }
      const std::string info = world_.api("CONSUMER.INFO.J.C");
      require(number_in(info, "dead_letters_lost") == 0, "a dead letter counts as lost: " + info);
      return number_in(info, "redriven") + number_in(stream_state(world_, "J"), "messages") +
                 number_in(stream_state(world_, "D"), "messages") ==
             0;
    });
  }

  void on_restore() { redriven_.clear(); }
  bool is_finished(const std::string& subject) const { return finished_.contains(subject); }

 private:
  TaskWorld& world_;
  bool has_target_ = false;
  std::uint64_t next_letter_ = 1;
  std::uint64_t redrives_ = 0;
  std::vector<Frame> in_hand_;
  std::set<std::string> finished_;
  std::set<std::string> redriven_;  // since the last restore
};

class BusyAccount {
 public:
  explicit BusyAccount(TaskWorld& world) : world_(world), jobs_(world) {
    world.create_stream("Q", R"(,"retention":"workqueue")");
    world.create_stream("I", R"(,"retention":"interest")");
    world.create_stream("L");
    create_copy("M", R"("mirror":{"name":"Q"})");
    create_copy("T", R"("sources":[{"name":"I"},{"name":"L"}])");
    world.eventually(seconds(30), "a source does not connect",
                     [&] { return number_in(stream_state(world, "I"), "consumer_count") == 1; });
  }

  void run_traffic(std::int64_t steps) {
    for (; steps > 0; --steps) {
      const std::int64_t choice = draw(world_, 20);
      if (choice < 4) {
        publish("J.k" + std::to_string(draw(world_, 3)));
      } else if (choice < 8) {
        publish(std::string(1, "QQIL"[choice - 4]));
      } else if (choice < 15) {
        jobs_.work();
      } else if (choice < 18) {
        jobs_.redrive();
      } else {
        jobs_.declare(!one_in(world_, 3), one_in(world_, 2));
      }
    }
  }

  // As `rubus backup` does it: a stream comes before those that it moves messages to, unless they
  // are held, as in a cycle.
  void back_up() {
    std::vector<std::string> order{"J", "Q", "I", "D", "M", "T"};
    covered_.clear();
    std::deque<LoadConnection> markers;
    const auto mark = [&](const std::string& subject) {
      markers.emplace_back(world_.stage(), world_.nodes()[0], "a backup", subject).flush();
    };
    mark("_INBOX.rubus-backup");
    const bool holds = one_in(world_, 2);
    if (holds) {
      std::ranges::reverse(order);
      for (const char* const stream : {"D", "M", "T"}) {
        mark(std::string("$JS.SNAPSHOT.HOLD.") + stream);
      }
    }
    order.insert(order.begin() + draw(world_, order.size() + 1), "L");
    world_.wait(milliseconds(100));
    for (const std::string& stream : order) {
      std::ranges::copy_if(acknowledged_, std::back_inserter(covered_),
                           [&](const std::string& subject) { return subject.starts_with(stream); });
      backups_[stream] = take_backup(world_, "$JS.API.", stream, archive_chunk_bytes);
      run_traffic(draw(world_, 8));
      world_.wait(milliseconds(holds ? 1500 : 0));  // a copy acknowledges at the next heartbeat
      for (LoadConnection& marker : markers) {
        marker.read([](const Frame& /*frame*/) {});
        marker.flush();
      }
    }
    for (LoadConnection& marker : markers) {
      marker.close();
    }
  }

  // As `rubus restore` does it: an origin continues after the end of its mirror.
  void restore() {
    std::vector<std::string> order;
    for (const auto& [stream, backup] : backups_) {
      world_.api("STREAM.DELETE." + stream);
      order.insert(order.begin() + draw(world_, order.size() + 1), stream);
    }
    world_.wait(seconds(1));
    std::string& origin = backups_["Q"].restore_request;
    const std::string key = R"("last_seq":)";
    const std::uint64_t own = number_in(origin, "last_seq");
    origin.replace(
        origin.find(key) + key.size(), number_text(own).size(),
        number_text(std::max(own, number_in(backups_["M"].restore_request, "last_seq"))));
    for (const std::string& stream : order) {
      restore_backup(world_, "$JS.API.", backups_[stream], archive_chunk_bytes);
    }
    acknowledged_ = covered_;
    jobs_.on_restore();
    jobs_.declare(one_in(world_, 2), one_in(world_, 2));  // the settings have gone back too
  }

  void finish() {
    jobs_.finish();
    for (const std::string& subject : acknowledged_) {
      require(subject.front() != 'J' || jobs_.is_finished(subject), "a job is lost: " + subject);
    }
    world_.eventually(seconds(60), "a mirror or source lacks a message", [&] {
      const std::string copied = stream_state(world_, "M") + stream_state(world_, "T");
      return std::ranges::all_of(acknowledged_, [&](const std::string& subject) {
        return subject.front() == 'J' || mentions(copied, "\"" + subject + "\"");
      });
    });
  }

 private:
  void create_copy(const std::string& name, const std::string& origins) {
    const std::string replicas = number_text(std::min<std::uint64_t>(world_.nodes().size(), 3));
    const std::string config =
        R"({"name":")" + name + R"(","num_replicas":)" + replicas + "," + origins + "}";
    world_.eventually(seconds(15), "stream " + name + " is not created", [&] {
      return mentions(world_.request("$JS.API.STREAM.CREATE." + name, config).payload(), "state");
    });
  }

  void publish(const std::string& prefix) {
    std::string subject = prefix + "." + number_text(++published_);
    if (number_in(world_.request(subject, subject).payload(), "seq") != 0) {
      acknowledged_.push_back(std::move(subject));
    }
  }

  TaskWorld& world_;
  Jobs jobs_;
  std::uint64_t published_ = 0;
  std::vector<std::string> acknowledged_;
  std::vector<std::string> covered_;  // by the last backup
  std::map<std::string, Backup> backups_;
};

void restore_busy_account(TaskWorld& world) {
  BusyAccount account(world);
  for (int round = 0; round < 2; ++round) {
    account.run_traffic(60);
    world.end_faults();
    account.run_traffic(20);
    account.back_up();
    account.run_traffic(draw(world, 20));
    account.restore();
    account.run_traffic(20);
    world.faults().start();
  }
  account.run_traffic(30);
  account.finish();
}

// Only J goes back, so D and a worker still know its sequences 1 and 2 as those of other jobs.
void repeat_sequences(TaskWorld& world) {
  Jobs jobs(world);
  const Backup backup = take_backup(world, "$JS.API.", "J", archive_chunk_bytes);
  const auto publish_and_fetch = [&](const std::string& subject) {
    world.request(subject, subject);
    Frame job = jobs.fetch();
    require(job.subject == subject, "a worker does not get " + subject);
    return job;
  };
  jobs.terminate(publish_and_fetch("J.old.1"));
  const Frame kept = publish_and_fetch("J.old.2");
  world.wait(milliseconds(500));
  world.api("STREAM.DELETE.J");
  restore_backup(world, "$JS.API.", backup, archive_chunk_bytes);
  world.wait(seconds(1));
  jobs.terminate(publish_and_fetch("J.new.1"));
  publish_and_fetch("J.new.2");
  jobs.acknowledge(kept);
  world.wait(milliseconds(500));
  jobs.redrive();
  jobs.redrive();
  world.faults().start();
  jobs.finish();
  for (const char* const subject : {"J.old.1", "J.new.1", "J.new.2"}) {
    require(jobs.is_finished(subject), std::string("a job is lost: ") + subject);
  }
}

// ---- crashes during a restore -------------------------------------------------------------------

constexpr std::uint64_t archived_messages = 60;

std::string archived_payload(std::uint64_t sequence) {
  return RandomStream(sequence, "payload").token(300);
}

std::string make_archive(archive::Format format) {
  archive::ArchiveWriter writer(format, {"A", {}, R"({"name":"A"})"},
                                {archived_messages, 0, 3, 500, {}, 1});
  writer.add(archive::SavedConsumer{{"C", {}, R"({"durable_name":"C","ack_policy":"explicit"})"},
                                    {{2, 6}, {2, 6}, {}, {}}});
  for (std::uint64_t sequence = 3; sequence <= 3 * archived_messages; sequence += 3) {
    writer.add(archive::Message{sequence, {1000}, "A.x", archived_payload(sequence)});
  }
  writer.finish();
  return std::string(writer.output());
}

// Sends all but the final empty chunk, and returns the subject for it; empty after a failure.
std::string upload(TaskWorld& world, const std::string& bytes, bool crashes) {
  constexpr std::size_t chunk = 4096;
  const std::string reply(
      world
          .request(
              "$JS.API.STREAM.RESTORE.A",
              R"({"config":{"name":"A","subjects":["A.>"],"allow_direct":true,"num_replicas":3}})")
          .payload());
  const std::size_t start = reply.find("$JS.SNAPSHOT");
  if (start == std::string::npos) {
    return {};
  }
  std::string subject = reply.substr(start, reply.find('"', start) - start);
  for (std::size_t at = 0; at < bytes.size(); at += chunk) {
    if (crashes && draw(world, 8) == 0) {
      crash_any(world);
    }
    const Frame ack = world.request(subject, bytes.substr(at, chunk));
    if (ack.subject.empty() || ack.body_size > 0) {
      return {};
    }
  }
  return subject;
}

// The stream appears whole or not at all, and a failed restore can be repeated.
void restore_with_crashes(TaskWorld& world) {
  const std::string bytes =
      make_archive(draw(world, 2) == 0 ? archive::Format::tar : archive::Format::natsarc);
  if (const std::string subject = upload(world, bytes, true); !subject.empty()) {
    world.ask(subject, {});
    world.wait(microseconds(draw(world, 100U << world.random().below(10))));
    draw(world, 3) == 0 ? world.restart_all() : crash_any(world);
  }
  world.eventually(seconds(90), "the restore cannot be repeated", [&] {
    if (mentions(world.request("$JS.API.STREAM.INFO.A", {}).payload(), R"("state")")) {
      return true;
    }
    const std::string subject = upload(world, bytes, false);
    return !subject.empty() && mentions(world.request(subject, {}).payload(), R"("state")");
  });
  world.wait(seconds(3));
  world.restart_all();
  wait_for_replicas(world, "A");
  require(number_in(world.api("STREAM.INFO.A"), "messages") == archived_messages,
          "the restored stream is incomplete");
  require(number_in(world.api("CONSUMER.INFO.A.C"), "num_pending") == archived_messages - 2,
          "the consumer lost its position");
  for (std::uint64_t sequence = 3; sequence <= 3 * archived_messages; sequence += 3) {
    const Frame got =
        world.request("$JS.API.DIRECT.GET.A", "{\"seq\":" + number_text(sequence) + "}");
    require(got.payload() == archived_payload(sequence), "a restored message differs");
  }
}

// Jobs that a NAK has postponed return when they are due, whether that is before or after ack_wait.
void restore_postponed_jobs(TaskWorld& world) {
  constexpr std::uint64_t jobs = 4;
  const std::string pull = "$JS.API.CONSUMER.MSG.NEXT.S.C";
  world.create_stream("S");
  store_messages(world, "S.job", jobs);
  world.subscribe("work");
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
            R"("ack_wait":)" +
                number_text(seconds(5 + draw(world, 60)).nanoseconds) + "}}");
  world.send({pull, "work", {}, number_text(jobs)});
  world.wait(seconds(1));
  std::map<std::uint64_t, Instant> due;
  for (const Frame& job : world.take_received()) {
    const std::int64_t delay = 40 + draw(world, 30);
    world.send({std::string(job.reply), {}, {}, "-NAK " + number_text(delay) + "s"});
    due[token_number(job.reply, 5)] = world.now() + seconds(delay);
  }
  require(due.size() == jobs, "a worker gets no jobs");
  world.wait(seconds(1));
  const Backup backup = take_backup(world, "$JS.API.", "S", 4096);
  world.api("STREAM.DELETE.S");
  world.wait(seconds(1));
  restore_backup(world, "$JS.API.", backup, 4096);
  if (one_in(world, 2)) {
    world.restart_all();
  }
  while (!due.empty()) {
    world.send({pull, "work", {}, R"({"batch":4,"expires":500000000})"});
    world.wait(seconds(1));
    for (const Frame& job : world.take_received()) {
      if (job.reply.starts_with("$JS.ACK.")) {
        const auto found = due.extract(token_number(job.reply, 5));
        require(!found.empty() && world.now() >= found.mapped(), "a postponed job returns early");
        world.send({std::string(job.reply), {}, {}, "+ACK"});
      }
    }
    for (const auto& [sequence, time] : due) {
      require(world.now() < time + seconds(3), "a postponed job returns late");
    }
  }
}

std::string schedule_headers(const std::string& pattern) {
  return "NATS/1.0\r\nNats-Schedule: " + pattern + "\r\nNats-Schedule-Target: S.run\r\n\r\n";
}

// A repeating schedule has run, and its message is gone. A restore repeats no occurrence, and makes
// up for one that was due after the backup.
void restore_schedule(TaskWorld& world) {
  world.create_stream("S", R"(,"allow_msg_schedules":true)");
  const auto last = [&world] { return number_in(world.api("STREAM.INFO.S"), "last_seq"); };
  const Instant start = world.now();
  world.send({"S.plan", {}, schedule_headers("@every 40s"), "job"});
  world.wait(seconds(42));
  require(last() == 2, "a schedule has not run once");
  world.api("STREAM.PURGE.S", R"({"filter":"S.run"})");
  world.wait(seconds(draw(world, 20)));
  store_messages(world, "S.other", 1);
  const Backup backup = take_backup(world, "$JS.API.", "S", 4096);
  world.api("STREAM.DELETE.S");
  const bool is_overdue = one_in(world, 3);
  world.wait(seconds(is_overdue ? 100 : 1));
  restore_backup(world, "$JS.API.", backup, 4096);
  if (one_in(world, 2)) {
    world.restart_all();
  } else if (world.nodes().size() > 1) {
    world.ask("$JS.API.STREAM.LEADER.STEPDOWN.S", {});
  }
  world.wait(seconds(3));
  const std::uint64_t expected = is_overdue ? 4 : 3;
  require(last() == expected, "a restore repeats or skips an occurrence");
  world.wait(is_overdue ? seconds(40) : start + seconds(82) - world.now());
  require(last() == expected + 1, "a restored schedule does not keep its interval");
}

// A backup starts while many schedules run at one time. Each has run once after the restore.
void restore_burst_of_schedules(TaskWorld& world) {
  constexpr std::uint64_t schedules = 300;
  world.create_stream("S", R"(,"allow_msg_schedules":true)");
  world.subscribe("first");
  world.api("CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"none",)"
            R"("filter_subject":"S.run","deliver_subject":"first"}})");
  for (std::uint64_t number = 0; number < schedules; ++number) {
    world.send({"S.plan." + number_text(number), {}, schedule_headers("@every 30s"), {}});
  }
  world.wait(seconds(29));
  for (int polls = 0; world.take_received().empty(); ++polls) {
    require(polls < 30'000, "no schedule runs");
    world.wait(microseconds(100));
  }
  const Backup backup = take_backup(world, "$JS.API.", "S", 65'536);
  world.api("STREAM.DELETE.S");
  world.wait(seconds(1));
  restore_backup(world, "$JS.API.", backup, 65'536);
  world.wait(seconds(15));
  const std::string info = world.api("STREAM.INFO.S");
  require(number_in(info, "messages") == 2 * schedules, "not every schedule ran once: " + info);
}

}  // namespace

std::vector<Task> restore_tasks() {
  return {
      {.name = "operations/restore",
       .play = restore_with_crashes,
       .nodes = {3},
       .has_random_faults = false},
      {.name = "restores/account", .play = restore_busy_account},
      {.name = "restores/burst", .play = restore_burst_of_schedules, .has_random_faults = false},
      {.name = "restores/postponed", .play = restore_postponed_jobs, .has_random_faults = false},
      {.name = "restores/scheduled", .play = restore_schedule, .has_random_faults = false},
      {.name = "restores/sequences", .play = repeat_sequences, .has_random_faults = false}};
}

}  // namespace rubus::sim

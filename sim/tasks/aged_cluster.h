// AgedCluster: what the aged/ tasks share. Three small pods hold the readings of a building in
// stream A, and a sensor goes on publishing to it while a task works on the old data.
//
// In a metered run no leader may change without a fault, and the sensor must get each
// acknowledgement in time; like a long step, these fail the run at its end. Other runs check only
// results. A wrong result throws TaskFailure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/model/reading_model.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {

// Gives tasks the pods, disks and network of a small cluster, of the first size that they name.
std::vector<Task> on_small_pods(std::vector<Task> tasks);

class AgedCluster : public Check {
 public:
  struct Message {
    std::string subject;
    std::string payload;
    std::string headers = {};  // lines that each end with CRLF
  };
  using MessageOf = std::function<Message(std::uint64_t number)>;

  // Creates stream A. `settings` are further JSON fields, each after a comma.
  explicit AgedCluster(TaskWorld& world, const std::string& settings = {});
  ~AgedCluster() override;
  AgedCluster(const AgedCluster&) = delete;
  AgedCluster& operator=(const AgedCluster&) = delete;

  TaskWorld& world() { return world_; }
  ReadingModel& model() { return model_; }
  std::uint64_t readings() const { return model_.last_sequence(); }
  bool is_metered() const { return world_.knobs().metered != 0; }
  std::uint64_t below(std::uint64_t end) { return world_.random().below(end); }

  // Names what follows in the reports of failures.
  void begin(const std::string& phase) { world_.stage().phase = phase; }
  void check(bool is_true, const std::string& otherwise) const;
  // In a metered run, fails the run at its end if more than `limit` has passed since `start`.
  void expect_within(Duration limit, Instant start, const std::string& what);
  void wait_until(const std::string& otherwise, const std::function<bool()>& is_done);

  // Stores the readings, and then starts the sensor.
  void store_readings(const std::function<std::string(std::uint64_t sequence)>& headers = {});
  // Stores the messages 1 to `count`.
  void store(std::uint64_t count, const MessageOf& message_of);
  // Creates the bucket B with a key B.<group>.<number> for every fourth reading.
  void store_bucket();
  std::uint64_t keys() const { return readings() / 4; }
  static constexpr std::uint64_t keys_per_group = 500;
  static std::string key_subject(std::uint64_t number);
  // Writes enough to make every log save a checkpoint.
  void cause_checkpoints();

  // Returns the inbox. The request leaves with the next wait.
  std::string ask(const std::string& subject, const std::string& body);
  // Of an inbox, or of a consumer by its name. Push consumers deliver to "push".
  const std::vector<Frame>& messages(const std::string& inbox) { return inboxes_[inbox]; }
  // Waits for the first message, and requires that it is no error.
  std::string answer(const std::string& inbox);
  std::string api(const std::string& name, const std::string& body = {});
  // The body of a request that creates or updates a stream with three replicas.
  static std::string stream_request(const std::string& name, const std::string& settings);
  std::string ask_for_consumer(const std::string& stream, const std::string& name,
                               const std::string& settings);

  // Waits until the stream reports the model's count for each device.
  void require_model();
  // Plays a fault, waits until the cluster is healthy again, and reconnects.
  void survive(const std::string& phase, const std::function<void()>& fault);
  // One of: a restart of all servers, a crash of A's leader, and the loss of a follower's volume.
  void restart_somehow();
  // Its replicas may lose their leaders from now on, as those do that leave their groups.
  void excuse(std::uint32_t node) { excused_.insert(node); }
  // Restarts a server in an orderly way. In a metered run it must hand over every stream.
  void restart_gracefully(std::uint32_t node);

  void on_step(std::uint32_t node, const ShardStep& step) override;

 private:
  Node& any_node() { return world_.nodes()[below(cluster_size(world_.stage().scenario))]; }
  std::string new_inbox();
  void connect();
  void disconnect();
  void poll_sensor();
  void schedule_sensor();
  void report(const std::string& kind, const std::string& details);

  TaskWorld& world_;
  ReadingModel model_;
  std::optional<LoadConnection> client_;  // none during a fault
  std::map<std::string, std::vector<Frame>> inboxes_;
  std::uint64_t inbox_count_ = 0;
  bool has_filler_ = false;
  std::uint64_t elections_ = 0;
  std::set<std::uint32_t> excused_;

  std::optional<LoadConnection> sensor_;
  bool has_readings_ = false;
  std::optional<Instant> sensor_sent_at_;  // of the message that has no acknowledgement yet
  Instant sensor_due_at_;
  std::uint64_t sensor_count_ = 0;
  std::shared_ptr<bool> is_alive_ = std::make_shared<bool>(true);  // for events on the agenda
  std::set<std::string> reported_;                                 // kinds of disturbance
};

}  // namespace rubus::sim

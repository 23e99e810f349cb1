// TaskWorld: the world as a task sees it (sim/tasks/task.h): clients that wait for their responses,
// the nodes, and faults. Each call lets the simulation run until it can return.
//
// Each disk is a third larger than max_file_store, as in the Helm chart. A failed check throws
// TaskFailure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/world/clients.h"
#include "sim/world/errands.h"
#include "sim/world/node.h"
#include "sim/world/stage.h"
#include "sim/world/task/fault_injector.h"

namespace rubus::sim {

struct TaskFailure : std::runtime_error {
  using std::runtime_error::runtime_error;
};

void require(bool is_true, const std::string& otherwise);

struct Publish {
  std::string subject;  // begins with the name of its stream, which is one letter
  std::size_t bytes = 0;
};

struct PublishCounts {
  std::size_t stored = 0;
  std::size_t refused = 0;  // for insufficient resources
  std::string failure;      // of the last one that was not stored
};

class TaskWorld {
 public:
  // `happen` plays the next entry of the agenda.
  TaskWorld(Stage& stage, Nodes& nodes, Errands& errands, Faults& faults, Clients& clients,
            std::function<void()> happen);

  Stage& stage() { return stage_; }
  const Knobs& knobs() const { return stage_.scenario.knobs; }
  RandomStream& random() { return random_; }
  Instant now() const { return stage_.now; }
  Nodes& nodes() { return nodes_; }
  std::uint64_t store_bytes() const { return static_cast<std::uint64_t>(knobs().store_mb) << 20U; }
  std::uint64_t volume_bytes() const { return store_bytes() / 3 * 4; }
  std::uint64_t most_used_bytes();

  void wait(Duration time);
  // Repeats `attempt` until it succeeds; fails with `what` after `limit`. Random faults pause
  // then, and the limit starts again when the last one has ended.
  void eventually(Duration limit, const std::string& what, const std::function<bool()>& attempt);
  void restart_all();
  void inject(const Fault& fault) { faults_.play(fault); }
  FaultInjector& faults() { return injector_; }
  // Stops the random faults, and waits until every node is up and healthy.
  void end_faults();
  // The body of a monitoring response; empty if none came.
  std::string monitor(Node& node, const std::string& path);
  // The first sample of a metric, which must exist.
  std::uint64_t metric(Node& node, const std::string& name);

  // The first answer; its subject is empty if none came.
  Frame request(const std::string& subject, const std::string& body, std::uint32_t client = 0);
  // Waits for another answer to the last request. A delivery does not name its pull request, so
  // this shows that the first one may belong to an earlier request.
  bool gets_second_answer();
  static constexpr std::uint32_t operator_client = 1;
  static constexpr std::uint32_t tenant_client = 2;
  // Does not wait. Returns the reply subject.
  std::string ask(const std::string& subject, const std::string& body, std::uint32_t client = 0);
  // Repeats a JetStream API request until it succeeds, and returns the answer.
  std::string api(const std::string& name, const std::string& body = {}, std::uint32_t client = 0);
  // The first client's messages outside requests. A subscription survives reconnects.
  void send(const ClientMessage& message) { clients_.publish(0, message); }
  void subscribe(const std::string& subject);
  std::vector<Frame> take_received() { return std::exchange(received_, {}); }
  // `settings`: further JSON fields, each after a comma.
  void create_stream(const std::string& name, const std::string& settings = {});
  std::uint32_t leader_of(const std::string& stream);
  // Sends the messages `spacing` apart, then waits for the answers.
  PublishCounts publish(const std::vector<Publish>& batch, Duration spacing = {});
  // Reads a sample of the acknowledged messages from `first` on, and compares their bytes.
  void verify(const std::string& stream, std::uint64_t first = 1);

 private:
  bool run_until(Duration limit, const std::function<bool()>& is_done);
  void wait_until_healthy();

  Stage& stage_;
  Nodes& nodes_;
  Errands& errands_;
  Faults& faults_;
  Clients& clients_;
  std::function<void()> happen_;
  FaultInjector injector_;
  RandomStream random_;
  std::uint64_t requests_ = 0;
  std::string answered_twice_;  // the last such inbox
  std::vector<Frame> received_;
  std::map<std::string, Frame> answers_;                                 // by subject
  std::map<std::string, std::map<std::uint64_t, std::uint64_t>> acked_;  // hash by stream, sequence
};

// The number after "key": in a JSON text; 0 if there is none.
std::uint64_t number_in(std::string_view text, std::string_view key);
bool mentions(std::string_view text, std::string_view part);
// A random number below `end`.
std::int64_t draw(TaskWorld& world, std::uint64_t end);
inline bool one_in(TaskWorld& world, std::uint64_t count) { return draw(world, count) == 0; }
// The number in one token of a subject, counted from 0.
std::uint64_t token_number(std::string_view subject, std::size_t index);
// Crashes a random node, if it is up, for up to three seconds.
void crash_any(TaskWorld& world);
// Repeats a step-down until `node` leads the stream.
void move_leader(TaskWorld& world, const std::string& stream, std::uint32_t node);
// Waits for three current replicas, none of them on the server `without`, and compares them.
void wait_for_replicas(TaskWorld& world, const std::string& stream,
                       const std::string& without = "no server");
// Publishes until that many messages are acknowledged.
void store_messages(TaskWorld& world, const std::string& subject, std::size_t count);

}  // namespace rubus::sim

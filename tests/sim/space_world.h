// SpaceWorld: simulated servers on finite disks, and one client that waits for its answers.
//
// Each disk is a third larger than max_file_store, as in the Helm chart. Unlike a scenario, a
// workload reacts to what the servers answer. Every failed check throws std::logic_error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/world/clients.h"
#include "sim/world/errands.h"
#include "sim/world/faults.h"
#include "sim/world/node.h"
#include "sim/world/stage.h"

namespace rubus::sim {

void require(bool is_true, const std::string& otherwise);

struct SpaceSetup {
  std::uint64_t seed = 0;
  std::uint32_t nodes = 1;
  bool append_only = false;
  std::uint64_t store_bytes = std::uint64_t{4} << 20U;
  bool prints_logs = false;
  bool has_operator = false;   // a second client, in the system account
  std::int64_t memory_mb = 0;  // 0: no limit
  bool has_tenant = false;     // with has_operator: a third client, in the account TENANT
  std::int64_t zones = 0;      // see Knobs::zones
};

struct Publish {
  std::string subject;  // begins with the name of its stream, which is one letter
  std::size_t bytes = 0;
};

struct PublishCounts {
  std::size_t stored = 0;
  std::size_t refused = 0;  // for insufficient resources
  std::string failure;      // of the last one that was not stored
};

class SpaceWorld {
 public:
  explicit SpaceWorld(const SpaceSetup& setup);

  const SpaceSetup& setup() const { return setup_; }
  RandomStream& random() { return random_; }
  Instant now() const { return stage_.now; }
  Nodes& nodes() { return nodes_; }
  std::uint64_t volume_bytes() const { return setup_.store_bytes / 3 * 4; }
  std::uint64_t most_used_bytes();

  void wait(Duration time);
  // Repeats `attempt` until it succeeds; fails with `what` after `limit`.
  void eventually(Duration limit, const std::string& what, const std::function<bool()>& attempt);
  void restart_all();
  void inject(const Fault& fault) { faults_.play(fault); }

  // The first answer; its subject is empty if none came.
  Frame request(const std::string& subject, const std::string& body, std::uint32_t client = 0);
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

  SpaceSetup setup_;
  Stage stage_;
  Nodes nodes_;
  Errands errands_;
  Faults faults_;
  Clients clients_;
  RandomStream random_;
  std::uint64_t requests_ = 0;
  std::vector<Frame> received_;
  std::map<std::string, Frame> answers_;                                 // by subject
  std::map<std::string, std::map<std::uint64_t, std::uint64_t>> acked_;  // hash by stream, sequence
};

// The number after "key": in a JSON text; 0 if there is none.
std::uint64_t json_number(std::string_view text, const std::string& key);
bool mentions(std::string_view text, std::string_view part);
// A random number below `end`.
std::int64_t draw(SpaceWorld& world, std::uint64_t end);
// Publishes until that many messages are acknowledged.
void store_messages(SpaceWorld& world, const std::string& subject, std::size_t count);

}  // namespace rubus::sim

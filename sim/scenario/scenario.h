// Scenario: one run of the simulator as a plain value with a text form.
//
// It says which servers are run (nodes, knobs, users; without a word a single plain one), what the
// links of clients look like, and what happens when. The
// steps do not depend on each other: a step that makes no sense (a publish on a closed connection)
// does nothing, so any subset of the steps is again a scenario; that is what makes shrinking work.
// The text form is strict: an unknown word is an error with its line. Grammar: README.md.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/workload.h"

namespace rubus {
struct Options;
}

namespace rubus::sim {

// Numbers of the server and of the world around it; knob_names has the names of the text form.
struct Knobs {
  std::int64_t max_payload = 1'048'576;
  std::int64_t max_pending = 67'108'864;
  std::int64_t max_control_line = 4096;
  std::int64_t max_connections = 65'536;
  std::int64_t max_subscriptions = 0;
  std::int64_t ping_interval_ms = 120'000;
  std::int64_t ping_max = 2;
  std::int64_t write_deadline_ms = 10'000;
  std::int64_t auth_timeout_ms = 2'000;
  std::int64_t match_cache = 1;
  std::int64_t headers = 1;
  std::int64_t fast_producer_stall = 1;
  std::int64_t turn_us = 20;        // how long the shell collects inputs, at most
  std::int64_t job_us = 50'000;     // how long a password check takes, at most
  std::int64_t batch_inputs = 256;  // inputs per batch, at most
  // Resource limits of each node; 0 means none.
  std::int64_t cpu_millicores = 0;  // 0: computing takes no time
  std::int64_t memory_mb = 0;       // also determines the engine's memory budget
  std::int64_t read_bytes = 0;      // one read of this size per connection and turn; 0: by segment
  std::int64_t batch_limit = 0;     // 1: BatchLimit lowers read_bytes and ends a turn's reads
  std::int64_t write_bytes = 65'536;  // per connection and turn
  std::int64_t write_pieces = 0;      // iovecs per write
  // Of clusters: pings, links between servers, and what surrounds them.
  std::int64_t peer_ping_ms = 1'000;
  std::int64_t peer_ping_max = 2;
  std::int64_t peer_write_deadline_ms = 2'000;
  std::int64_t peer_latency_us = 200;
  std::int64_t peer_jitter_us = 0;
  std::int64_t peer_split = 0;  // SplitMode
  std::int64_t peer_socket_bytes = 262'144;
  std::int64_t connect_backoff = 0;
  std::int64_t dial_timeout_ms = 1'000;  // of a dial that nobody answers
  std::int64_t resolve_us = 2'000;       // how long a resolver takes, at most
  std::int64_t lame_duck_ms = 300;
  // Of servers that keep streams.
  std::int64_t streams = 0;      // 1: JetStream is on
  std::int64_t disk_us = 200;    // how long an operation of a disk takes, on average
  std::int64_t infer_peers = 0;  // 1: no jetstream_peers, so the routes decide the bootstrap
  std::int64_t append_only = 0;  // 1: a chunked disk like SeaweedFS, and the journal mode for it
  std::int64_t index_cache = 1;  // 0: every saved index page is evicted at once
  std::int64_t store_mb = -1;    // room for streams; the less, the sooner the journal is cleaned
  std::int64_t lifetimes = 0;    // 1: LifetimeCheck replaces the exact stream model
  std::int64_t grows = 0;        // 1: node 0 is standalone until its first restart
  std::int64_t leaf = 0;         // 1: the last node is a leaf node of the others, in its own domain
  std::int64_t plain_leaf = 0;   // 1: leaf connections lack rubus_paths, as with nats-server
  std::int64_t copies = 0;       // 1: CopyWorkload replaces the clients
  std::int64_t mqtt = 0;         // 1: MqttWorkload replaces the clients
  std::int64_t old_starts = 0;   // bit N - 1: the Nth process of each node has feature level 0
  std::int64_t zones = 0;        // N: node k has the tag zone:(k mod N), which is the unique_tag
  std::int64_t mqtt_queue = 0;   // max_queued_messages; 0: the default
  std::int64_t mqtt_discards_new = 0;
  static constexpr std::int64_t sparse_mix = 1;  // few live subscribers and no QoS 0
  static constexpr std::int64_t drawn_mix = 2;   // the seed chooses clients, servers and pace
  std::int64_t mqtt_mix = 0;                     // 0: all clients
  // Where slices end. 0: the default; varied_work: each process draws a tiny, small or usual value.
  std::int64_t work_per_step = 0;
  static constexpr std::int64_t varied_work = -1;
  std::int64_t metered = 0;   // 1: steps cost the work that they really do, and must be short
  std::int64_t readings = 0;  // the size of the aged/ tasks; 0: their default

  bool is_old_start(std::uint32_t nth) const {
    return nth >= 1 && nth < 64 && ((old_starts >> (nth - 1)) & 1) != 0;
  }
};

struct KnobName {
  std::string_view name;
  std::int64_t Knobs::*value;
};
inline constexpr auto knob_names = std::to_array<KnobName>({
    {"max_payload", &Knobs::max_payload},
    {"max_pending", &Knobs::max_pending},
    {"max_control_line", &Knobs::max_control_line},
    {"max_connections", &Knobs::max_connections},
    {"max_subscriptions", &Knobs::max_subscriptions},
    {"ping_interval_ms", &Knobs::ping_interval_ms},
    {"ping_max", &Knobs::ping_max},
    {"write_deadline_ms", &Knobs::write_deadline_ms},
    {"auth_timeout_ms", &Knobs::auth_timeout_ms},
    {"match_cache", &Knobs::match_cache},
    {"headers", &Knobs::headers},
    {"fast_producer_stall", &Knobs::fast_producer_stall},
    {"turn_us", &Knobs::turn_us},
    {"job_us", &Knobs::job_us},
    {"batch_inputs", &Knobs::batch_inputs},
    {"cpu_millicores", &Knobs::cpu_millicores},
    {"memory_mb", &Knobs::memory_mb},
    {"read_bytes", &Knobs::read_bytes},
    {"batch_limit", &Knobs::batch_limit},
    {"write_bytes", &Knobs::write_bytes},
    {"write_pieces", &Knobs::write_pieces},
    {"peer_ping_ms", &Knobs::peer_ping_ms},
    {"peer_ping_max", &Knobs::peer_ping_max},
    {"peer_write_deadline_ms", &Knobs::peer_write_deadline_ms},
    {"peer_latency_us", &Knobs::peer_latency_us},
    {"peer_jitter_us", &Knobs::peer_jitter_us},
    {"peer_split", &Knobs::peer_split},
    {"peer_socket_bytes", &Knobs::peer_socket_bytes},
    {"connect_backoff", &Knobs::connect_backoff},
    {"dial_timeout_ms", &Knobs::dial_timeout_ms},
    {"resolve_us", &Knobs::resolve_us},
    {"lame_duck_ms", &Knobs::lame_duck_ms},
    {"streams", &Knobs::streams},
    {"disk_us", &Knobs::disk_us},
    {"append_only", &Knobs::append_only},
    {"index_cache", &Knobs::index_cache},
    {"infer_peers", &Knobs::infer_peers},
    {"store_mb", &Knobs::store_mb},
    {"lifetimes", &Knobs::lifetimes},
    {"grows", &Knobs::grows},
    {"leaf", &Knobs::leaf},
    {"plain_leaf", &Knobs::plain_leaf},
    {"copies", &Knobs::copies},
    {"mqtt", &Knobs::mqtt},
    {"old_starts", &Knobs::old_starts},
    {"zones", &Knobs::zones},
    {"mqtt_queue", &Knobs::mqtt_queue},
    {"mqtt_discards_new", &Knobs::mqtt_discards_new},
    {"mqtt_mix", &Knobs::mqtt_mix},
    {"work_per_step", &Knobs::work_per_step},
    {"metered", &Knobs::metered},
    {"readings", &Knobs::readings},
});

struct ScenarioUser {
  std::string name;  // a public nkey (stand_ins.h): its logins take a job, too
  std::string password;
  bool is_hashed = false;  // the server holds a bcrypt hash: logins take a job
  bool has_permissions = false;
  std::vector<std::string> publish_allow;
  std::vector<std::string> publish_deny;
  std::vector<std::string> subscribe_allow;
  std::vector<std::string> subscribe_deny;
  bool may_respond = false;
  std::int64_t responses_max = 1;
  std::int64_t responses_ms = 120'000;
  std::string account;  // empty: the global one; only clusters look at it
};

enum class SplitMode : std::uint8_t { whole, random, byte };

struct LinkShape {
  std::int64_t latency_us = 100;
  std::int64_t jitter_us = 0;
  SplitMode split = SplitMode::whole;
  std::int64_t socket_bytes = 262'144;  // buffered on the way, per direction
  std::uint32_t home = 0;               // the node that the client connects to first
  bool returns = false;                 // comes back by itself after a loss, as libraries do
};

// A server, counted from 0. Its host is called "node0", its first address is 10.0.0.1;
// each change of address raises the last number.
struct ScenarioNode {
  std::int64_t shards = 1;
  std::vector<std::string> routes;  // "node1", the name of a service, or an address
  std::string server_name;          // empty: as the host
  std::string cluster = "SIM";
  std::string password;               // of the cluster port, and said when dialing; empty: none
  std::vector<std::string> accounts;  // that exist here; empty: all
  std::int64_t max_payload = 0;       // 0: the knob
  std::int64_t start_us = 0;          // comes up that much later
  bool no_advertise = false;
};

// A host name with an address for each of its nodes that is up: a headless service.
struct ScenarioService {
  std::string name;
  std::vector<std::uint32_t> nodes;
};

enum class FaultKind : std::uint8_t {
  crash,      // the process is gone, its host is not: peers are told by the host
  power_off,  // the host is gone without a word, with what its disk had not synced
  readdress,  // like power_off; it comes back with another address
  stop,       // orderly, then started again
  lame_duck,  // told to leave; started again when it has
  freeze,     // the process does not run
  reload,     // with options that end nothing
  ask,        // a monitoring question; `name` is the path
  partition,  // `nodes` from all others, both ways
  one_way,    // nothing passes from `nodes` to the others
  clog,       // nothing passes between the two
  slow,       // everything between the two takes `extra_us` longer
  half_open,  // connections between the two swallow all, and nobody is told
  cut,        // connections between the two are reset
  forget,     // a resolver does not know `name`
  stale,      // a resolver answers for `name` what was true at the beginning
  clock,      // the wall clock jumps by `us`, also backwards
  wipe,       // like crash, and its directory is gone
  rot,        // like power_off, and some bits of its files are others
  bad_write,  // its next write fails; `us` later the host is switched off, and started again
  full,       // its disk has no room for more
  // Of files that are in use (world/damage.h); `name` is one of damage_places.
  flip,      // some bits of them are others
  rewind,    // `us` later some of their pages are again what they are now
  truncate,  // one of them loses its end
  // With checks of the health probes (world/storage_faults.h).
  outage,        // every disk operation fails
  dead_mount,    // the same, and the directory is gone; `us` later the node is restarted
  lost_segment,  // like power_off, and one segment file is missing afterwards
  hang,          // no disk operation finishes; with the `name` "crash", a crash ends it
  unreadable,    // reads fail, but writes work; with the `name` "missing", they find no file
  // Like power_off; it boots with an earlier time, and its clock jumps forward some seconds later.
  stale_boot,
};
inline constexpr std::size_t fault_kinds = 30;
inline constexpr std::array<std::string_view, 6> damage_places = {
    "superblocks", "oldest", "newest", "heads", "ends", "anywhere"};  // segments, but for two

// Ends by itself after `us`, so that no step depends on another.
struct Fault {
  FaultKind kind = FaultKind::cut;
  std::vector<std::uint32_t> nodes;
  std::string name;
  std::int64_t us = 0;
  std::int64_t extra_us = 0;
};

enum class StepKind : std::uint8_t {
  open,  // connect and say CONNECT (unless bare)
  subscribe,
  unsubscribe,
  publish,
  ping,
  malformed,  // something that must end the connection
  close,
  reset,
  pause,  // the client stops reading
  resume,
  stall,      // the link carries nothing for a while
  half_open,  // the client's machine is gone without a word
  connect,    // CONNECT once more on an open connection
  fault,      // around the servers: see Fault
  // Of streams; said again until they are answered (world/stream_users.h).
  api,    // a request to $JS.API.`subject`
  store,  // a message that is to be acknowledged
  pull,   // messages of a consumer, "STREAM.NAME"
};
inline constexpr std::size_t step_kinds = 17;

// What a client says of a message that it has pulled.
enum class AckWish : std::uint8_t { none, plain, sync, refuse, end, progress, later };

enum class Malformed : std::uint8_t {
  unknown_verb,
  payload_too_large,
  line_too_long,
  missing_arguments,
  bad_json,
  wrong_payload_end,
  server_error,  // -ERR from a client
};

struct ConnectWish {
  bool is_bare = false;
  bool verbose = false;
  bool pedantic = false;
  bool echo = true;
  bool headers = true;
  bool no_responders = false;
  std::int64_t protocol = 1;
  std::string user;  // or a public nkey, which is told with a signature
  std::string password;
  std::string token;
};

struct ScenarioStep {
  std::int64_t at_us = 0;
  std::uint32_t client = 0;
  StepKind kind = StepKind::ping;
  ConnectWish connect;       // open, connect
  std::string subject;       // subscribe, publish
  std::string sid;           // subscribe, unsubscribe
  std::string queue;         // subscribe
  std::string reply;         // publish
  std::int64_t number = 0;   // publish, store: bytes; unsubscribe: max (0: none); stall: µs;
                             // pull: messages
  std::int64_t header = -1;  // publish: header bytes at least; negative: PUB
  Malformed malformed = Malformed::unknown_verb;
  Fault fault;
  std::string body;             // api: JSON; pull: more members; store: headers. No blanks
  std::string message_id;       // store: Nats-Msg-Id; without one it is said once
  bool is_conditional = false;  // store: only behind the last on its subject that the client knows
  bool rolls_up = false;        // store: in place of all others on its subject
  std::int64_t expires_ms = 0;  // pull; 0: does not wait
  AckWish ack = AckWish::none;  // pull
};

struct Script;
class TaskWorld;

struct Scenario {
  std::uint64_t seed = 0;
  Knobs knobs;
  std::vector<ScenarioUser> users;
  std::string no_auth_user;
  std::string token;  // without users: what everybody has to say
  bool is_token_hashed = false;
  std::vector<ScenarioNode> nodes = std::vector<ScenarioNode>(1);  // never empty
  std::vector<ScenarioService> services;
  std::vector<LinkShape> links;          // one per client
  std::vector<Workload> workloads;       // if there are any, the only steps are faults
  std::vector<ScenarioStep> steps;       // by time; ties in this order
  std::shared_ptr<const Script> script;  // of a `scenario 2` file, which has no steps
  // A task (sim/tasks/task.h) replaces steps and workloads. It has no text form.
  std::function<void(TaskWorld&)> task;
  std::string task_name;
  std::function<void(std::uint32_t node, Options&)> configure_node;    // of a task; may be empty
  std::function<void(std::uint32_t node, Options&)> reconfigure_node;  // after it, for a restart
};

std::string scenario_text(const Scenario& scenario);
std::string step_text(const ScenarioStep& step);
std::string_view fault_name(FaultKind kind);
// nullopt: `why` has the line number and what is wrong.
std::optional<Scenario> parse_scenario(std::string_view text, std::string& why);
inline bool is_of_streams(const ScenarioStep& step) {
  return step.kind == StepKind::api || step.kind == StepKind::store || step.kind == StepKind::pull;
}
bool has_streams(const Scenario& scenario);  // somebody uses them
// Without the leaf node.
inline std::size_t cluster_size(const Scenario& scenario) {
  return scenario.nodes.size() - (scenario.knobs.leaf != 0 && scenario.nodes.size() > 1 ? 1 : 0);
}
inline bool is_cluster(const Scenario& scenario) {
  return scenario.nodes.size() > 1 || scenario.nodes.front().shards > 1;
}

}  // namespace rubus::sim

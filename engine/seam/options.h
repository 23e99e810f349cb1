// Options: everything configurable that the engine decides by. A plain value; the shell builds it
// from flags and configuration file, hands it in at start and again with each reload.
//
// Not here: files, listeners, certificates, log targets. Those concern the shell alone and live in
// io/config/directives/server_config.h. Defaults are those of nats-server (reference: its
// configuration manual).
// Units: bytes, counts, Duration in nanoseconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/time.h"
#include "engine/seam/mqtt_options.h"
#include "engine/seam/operator_options.h"

namespace rubus {

struct ResponsePermission {
  std::int64_t messages_max = 1;         // -1: unlimited
  Duration time_to_live = seconds(120);  // negative: never expires
};

// An entry of a subscribe list may be "subject queue".
struct Permissions {
  std::vector<std::string> publish_allow;
  std::vector<std::string> publish_deny;
  std::vector<std::string> subscribe_allow;
  std::vector<std::string> subscribe_deny;
  std::optional<ResponsePermission> responses;
};

enum class ConnectionType : std::uint8_t {
  standard = 0,
  websocket,
  leafnode,
  leafnode_websocket,
  mqtt,
  mqtt_websocket,
  in_process,
};

struct User {
  std::string name;      // empty for nkey users
  std::string password;  // plain or bcrypt ("$2a$…"); empty matches an empty password only
  std::string nkey;      // public user nkey "U…", empty for name users
  std::string account;   // empty: the global account $G
  std::optional<Permissions> permissions;  // default_permissions are already folded in
  std::uint8_t connection_types = 0;       // bit set of ConnectionType; 0: all
};

// authorization.auth_callout, or the `authorization` claim of an account JWT.
struct CalloutOptions {
  std::string issuer;                   // account nkey that signs responses; unused in a JWT
  std::string account;                  // where the service listens; empty: $G; unused in a JWT
  std::vector<std::string> auth_users;  // log in without the service
  // Configured: the accounts whose users the service checks; empty: all.
  // In a JWT: the accounts in which the service may place users; "*": all.
  std::vector<std::string> allowed_accounts;
  std::string xkey;  // the service's public curve key; empty: requests are not encrypted
};

struct Authorization {
  std::string token;     // plain or bcrypt
  std::string username;  // the single user
  std::string password;
  std::vector<User> users;
  std::string no_auth_user;
  Duration timeout = seconds(2);
  bool admits_anonymous = false;  // to $G, although the system account has users
  // A client whose credentials name no configured user counts as one without credentials.
  bool ignores_unknown_credentials = false;
  OperatorOptions operators{};
  std::optional<CalloutOptions> callout = {};

  bool is_required() const {
    return !token.empty() || !username.empty() || !users.empty() || operators.is_enabled() ||
           callout.has_value();
  }
};

// Where another server listens, and what to say there.
struct RemoteUrl {
  std::string host;
  std::uint16_t port = 0;
  std::string username;  // username without password: a token (leaf nodes only)
  std::string password;
  bool tls = false;           // tls:// or a tls block
  bool is_websocket = false;  // ws:// or wss:// (leaf nodes only)
  std::string path{};         // of a WebSocket URL
};

// What may cross a link: of subjects that local clients want (import) or publish (export).
// An absent side allows all; in a present one an empty allow list allows all.
struct SubjectFilter {
  std::vector<std::string> allow;
  std::vector<std::string> deny;
};

// TLS of a peer port: always required where enabled.
struct PeerTls {
  bool enabled = false;
  bool verify = false;           // the certificate of who dials is asked for
  bool handshake_first = false;  // leaf nodes; routes always do
  Duration timeout = seconds(2);
};

struct ClusterOptions {
  bool enabled = false;  // a cluster port listens
  std::string name;
  bool is_name_dynamic = false;  // made up: another node's name is taken over when one is met
  std::string host;              // of the listener, as announced
  std::uint16_t port = 0;
  std::string advertise_host;        // cluster.advertise; empty: host
  std::uint16_t advertise_port = 0;  // 0: port
  bool no_advertise = false;         // clients are not told of other nodes
  std::vector<RemoteUrl> routes;
  std::string username;  // empty: no authorization
  std::string password;
  Duration authentication_timeout = seconds(2);
  PeerTls tls;
  std::optional<SubjectFilter> import_filter;
  std::optional<SubjectFilter> export_filter;
  std::uint32_t connect_retries = 0;  // of routes learned by gossip
  bool connect_backoff = false;
  Duration ping_interval = seconds(30);
  std::uint32_t ping_max = 2;
  Duration write_deadline = seconds(10);
  // Servers that first form the cluster's JetStream; 0: not told.
  std::uint32_t jetstream_peers = 0;
};

struct LeafUser {
  std::string username;
  std::string password;
  std::string nkey;
  std::string account;  // empty: $G
};

// One leafnodes.remotes entry.
struct LeafRemote {
  std::vector<RemoteUrl> urls;
  std::string account;  // local account that is joined; empty: $G
  std::vector<std::string> deny_imports;
  std::vector<std::string> deny_exports;
  bool is_hub = false;  // this side plays the hub
  bool no_randomize = false;
  bool ignores_discovered = false;  // dials the configured urls only
  PeerTls tls;
  Duration first_info_timeout = seconds(1);
  bool websocket_compression = false;
  bool websocket_no_masking = false;
  std::string credentials_file{};  // the shell reads it at each connect
  std::string nkey_seed{};
};

struct LeafOptions {
  bool enabled = false;  // a leaf node port listens
  std::string host;
  std::uint16_t port = 0;
  std::string advertise_host;
  std::uint16_t advertise_port = 0;
  bool no_advertise = false;
  std::vector<LeafUser> users;  // empty: the users of the server
  std::string account;          // without `users`: of connections that name no user; empty: $G
  Duration authentication_timeout = seconds(2);
  PeerTls tls;
  std::string min_version;  // "2.8.0"; empty: any
  bool isolate_leafnode_interest = false;
  std::vector<LeafRemote> remotes;
  Duration reconnect_interval = seconds(1);
  Duration ping_interval = seconds(120);
  std::uint32_t ping_max = 2;
  Duration write_deadline = seconds(10);
};

struct StreamExport {
  std::string subject;
  bool is_private = false;
  std::vector<std::string> accounts;         // who may import, if private
  std::uint32_t account_token_position = 0;  // 0: none
};

enum class ResponseType : std::uint8_t { singleton, stream, chunked };

struct ServiceExport {
  std::string subject;
  ResponseType response_type = ResponseType::singleton;
  bool is_private = false;
  std::vector<std::string> accounts;
  std::uint32_t account_token_position = 0;
  Duration response_threshold = seconds(120);
  bool allows_trace = false;
  std::string latency_subject = {};      // empty: no latency metrics
  std::uint32_t latency_sampling = 100;  // percent; 0: only requests with tracing headers
};

struct StreamImport {
  std::string account;  // who exports
  std::string subject;  // there
  std::string to;       // here; empty: the same subject (a prefix is already folded in)
  bool allows_trace = false;
};

struct ServiceImport {
  std::string account;
  std::string subject;  // there
  std::string to;       // here; empty: the same subject
  bool share = false;   // tells the service who asks
};

struct MappingDestination {
  std::string subject;
  std::uint32_t weight = 100;  // percent
  std::string cluster;         // empty: everywhere
};

struct MappingOptions {
  std::string source;
  std::vector<MappingDestination> destinations;
};

// Negative: unlimited.
struct AccountLimits {
  std::int64_t connections_max = -1;
  std::int64_t subscriptions_max = -1;
  std::int64_t payload_max = -1;
  std::int64_t leafnodes_max = -1;
};

// What the streams of one account may take. Negative: unlimited.
struct AccountJetstream {
  std::int64_t max_memory = -1;
  std::int64_t max_file = -1;
  std::int64_t max_streams = -1;
  std::int64_t max_consumers = -1;
  std::int64_t max_ack_pending = -1;          // of one consumer
  std::int64_t memory_max_stream_bytes = -1;  // of one stream; 0 too: unlimited
  std::int64_t disk_max_stream_bytes = -1;
  bool max_bytes_required = false;  // a stream must say how large it may become
};

// The limits of an account's streams that have this many replicas.
struct JetstreamTier {
  std::int64_t replicas = 1;
  AccountJetstream limits;
};

struct AccountOptions {
  std::string name;
  std::vector<StreamExport> stream_exports;
  std::vector<ServiceExport> service_exports;
  std::vector<StreamImport> stream_imports;
  std::vector<ServiceImport> service_imports;
  std::vector<MappingOptions> mappings;
  AccountLimits limits;
  std::optional<AccountJetstream> jetstream;     // none: the account has no streams
  std::vector<JetstreamTier> jetstream_tiers{};  // if any, they replace the limits of `jetstream`
  std::string trace_destination = {};            // for messages with a sampled traceparent header
  std::uint32_t trace_sampling = 100;            // percent
  std::optional<CalloutOptions> callout = {};    // operator mode only
};

enum class TlsPolicy : std::uint8_t { off, required, optional };

struct TlsOptions {
  TlsPolicy policy = TlsPolicy::off;  // optional = allow_non_tls
  bool verify = false;                // client certificate required
  bool map = false;                   // verify_and_map: the certificate names the user
  bool handshake_first = false;
  Duration handshake_first_fallback;  // 0: none, the client must start the handshake
  Duration timeout = seconds(2);
};

// What the websocket and mqtt blocks have in common.
struct ListenerOptions {
  bool enabled = false;
  std::string host;
  std::uint16_t port = 0;
  TlsOptions tls;  // off or required
  // If any of these four is set, they replace the server's for clients of this listener.
  std::string token;
  std::string username;
  std::string password;
  std::string no_auth_user;
  Duration authentication_timeout;  // 0: the server's
  MosquittoAccess mosquitto{};      // MQTT only
  bool is_mqtt_websocket = false;   // an MQTT listener with `websocket: true`
};

struct WebSocketOptions {
  ListenerOptions listener;
  std::string advertise;        // as configured
  std::string advertised_host;  // as INFO announces them
  std::uint16_t advertised_port = 0;
  std::vector<std::string> connect_urls;  // "host:port" of this server's listener
  Duration ping_interval;                 // 0: the server's
  // The shell applies the rest, and /varz shows it.
  Duration handshake_timeout;  // 0: the default
  bool compression = false;
  bool same_origin = false;
  std::vector<std::string> allowed_origins;
  std::string jwt_cookie;
};

struct Limits {
  std::int64_t max_payload = 1'048'576;  // -1: unlimited
  std::int64_t max_pending = 67'108'864;
  std::int64_t max_control_line = 4096;   // negative: every line with an argument is refused
  std::int64_t max_connections = 65'536;  // 0 or negative: every client is refused
  std::int64_t max_subscriptions = 0;     // per connection; 0: unlimited
  std::uint32_t max_subscription_tokens = 0;
  std::uint32_t max_closed_clients = 10'000;
  Duration ping_interval = seconds(120);
  std::uint32_t ping_max = 2;
  Duration write_deadline = seconds(10);
};

struct TraceOptions {
  bool debug = false;
  bool trace = false;
  bool headers_only = false;           // trace_headers
  std::int64_t message_bytes_max = 0;  // max_traced_msg_len; 0: all
};

// The JetStream API level that INFO and the API announce.
inline constexpr int jetstream_api_level = 4;

// What a request may ask for at most, whatever the account allows. 0: no limit.
struct JetstreamLimits {
  std::int64_t max_ack_pending = 0;
  std::int64_t max_request_batch = 0;  // of one pull
  Duration max_duplicate_window;
  std::int64_t default_max_consumers = 1000;  // where stream and account name none; -1: no limit
  std::int64_t max_batch_inflight_per_stream = 50;
  std::int64_t max_batch_inflight_total = 1000;
  std::int64_t max_batch_size = 1000;  // messages of one atomic publish
  Duration max_batch_timeout = seconds(10);
  std::int64_t max_ha_assets = 0;  // replicated streams per server
};

// Settings for streams or consumers whose metadata lacks them. In names, `*` stands for any text.
struct StreamPolicy {
  std::string account = "*";
  std::string stream;
  bool has_replicated_durability = false;
  std::string consumer{};  // empty: the policy is for streams
  std::string dead_letter{};
  std::string order_by{};

  bool operator==(const StreamPolicy&) const = default;
};

struct JetstreamOptions {
  bool enabled = false;
  bool strict = true;  // requests with unknown fields are refused
  std::string domain;
  std::int64_t max_memory_bytes = -1;     // of all accounts together; never -1 once a server runs:
  std::int64_t max_file_bytes = -1;       // what is not configured follows from the machine
  std::string store_dir;                  // as monitoring shows it
  Duration sync_interval = seconds(120);  // likewise: every acknowledged message is synced
  bool sync_always = false;
  JetstreamLimits limits;
  bool append_only = false;             // the journal never overwrites bytes
  std::int64_t max_feature_level = -1;  // -1: the highest that this build supports
  std::string unique_tag;        // replicas go to servers that differ in the tag with this prefix
  bool has_scoped_acks = false;  // the feature flag js_ack_fc_v2
  bool writes_tar_backups = false;  // backup_format: tar
  std::string time_zones{};         // the names that the system knows, each between spaces
  bool has_index_cache = true;      // tests turn it off, so that small streams page too
  bool balances_leaders = true;
  std::vector<StreamPolicy> policies{};  // the first that matches applies
  // See SpanCounts. The simulator lowers it, equally for all servers and their restarts.
  std::uint32_t span_sequences = 65'535;
};

// What clients and monitoring are told about this server; decides nothing.
struct ServerIdentity {
  std::string server_id;  // public server nkey, "N" + 55 characters
  std::string server_name;
  std::string version;  // the NATS version whose behaviour is implemented
  std::string git_commit;
  std::string toolchain;  // INFO "go"
  std::string xkey;       // curve25519 public key "X…"; may be empty
  std::string host;       // as told to clients
  std::uint16_t port = 0;
  std::string node_hash;                  // 8 characters of the hash of server_name
  std::vector<std::string> connect_urls;  // "host:port" of this server's client port
};

// Which of the engines of one process this is. Shard 0 speaks for all towards other servers.
struct ShardPlace {
  std::uint32_t index = 0;
  std::uint32_t count = 1;
};

// Configuration facts that only /varz shows.
struct MonitorOptions {
  std::string http_host;
  std::uint16_t http_port = 0;
  std::uint16_t https_port = 0;
  std::string http_base_path;
  WallTime config_load_time;
  std::string config_digest;
  std::string write_timeout;             // as configured; the one policy of clients is "close"
  WallTime tls_cert_not_after;           // 0: no certificate
  std::string metrics_prefix = "nats";   // of the families the stock exporter gives: core
  std::string metrics_prefix_jetstream;  // empty: metrics_prefix (else as "jetstream")
  std::string metrics_server_id;         // label; empty: the server name
  std::vector<std::string> tags;
  std::vector<std::pair<std::string, std::string>> metadata;
  // The earliest expiry of a certificate, by block of /varz.
  std::vector<std::pair<std::string, WallTime>> certificate_ends;
};

struct Options {
  ServerIdentity identity;
  Limits limits;
  Authorization authorization;
  // Configured accounts sorted by name; $G only if something is configured for it.
  std::vector<AccountOptions> accounts;
  std::string system_account = "$SYS";
  ClusterOptions cluster;
  LeafOptions leaf;
  JetstreamOptions jetstream;
  ShardPlace shard;
  TlsOptions tls;
  TraceOptions trace;
  MonitorOptions monitor;
  Duration lame_duck_duration = seconds(120);
  Duration lame_duck_grace_period = seconds(10);
  bool headers = true;              // false: no_header_support
  bool fast_producer_stall = true;  // false: no_fast_producer_stall
  bool match_cache = true;          // false: disable_sublist_cache
  std::uint64_t memory_budget = 0;  // of all shards together; 0: no limit
  WebSocketOptions websocket;
  ListenerOptions mqtt_listener;
  std::vector<ListenerOptions> more_mqtt_listeners{};
  MqttOptions mqtt;
  std::uint32_t work_per_step = 16'000;  // see WorkBudget; tests lower it to end slices anywhere

  // 0 is the first listener, whose settings also apply to MQTT over WebSocket.
  const ListenerOptions& mqtt_listener_at(std::size_t index) const {
    return index == 0 || index > more_mqtt_listeners.size() ? mqtt_listener
                                                            : more_mqtt_listeners[index - 1];
  }
};

}  // namespace rubus

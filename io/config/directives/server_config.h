// ServerConfig: all that command line and configuration file say, as one plain value.
//
// `engine` is what the engine decides by; the rest concerns the shell alone: listeners,
// certificates, log targets, files. Built by config_reader and command_line; consumed by
// server_process. Defaults are those of nats-server.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/seam/options.h"

namespace rubus::io {

struct ListenAddress {
  std::string host = "0.0.0.0";
  std::int32_t port = 4222;  // -1: any free port
};

struct TlsFiles {
  std::vector<std::pair<std::string, std::string>> certificates;  // (certificate, key) files
  std::string ca_file;
  std::vector<std::string> cipher_suites;  // as configured, Go or IANA names
  std::vector<std::string> curve_preferences;
  std::string min_version = "1.2";
  std::vector<std::string> pinned_certs;  // hex sha256 of the SPKI
  bool insecure = false;  // when dialing: the certificate of the other side is not verified
  bool present = false;   // a tls block exists
};

// The shell's part of the websocket and mqtt blocks; the rest is in ListenerOptions.
struct ListenerConfig {
  ListenAddress address{"", 0};
  TlsFiles tls;

  bool is_enabled() const { return address.port != 0; }
};

struct WebSocketHttp {
  std::string username_cookie;
  std::string password_cookie;
  std::string token_cookie;
  std::vector<std::pair<std::string, std::string>> headers;  // added to the 101 response
  bool serves_console = false;
  std::vector<std::string> console_hosts;  // its names besides localhost and IP addresses
};

struct LogTarget {
  std::string file;
  std::int64_t size_limit = 0;  // 0: no rotation
  std::int64_t files_max = 0;   // log_max_num; 0: keep all
  bool syslog = false;
  std::string remote_syslog;
  bool timestamps = true;
  bool utc = false;
};

struct MonitorListen {
  std::optional<ListenAddress> http;
  std::optional<ListenAddress> https;
  std::string base_path;
};

// A start-time remark: unsupported but harmless directive, integer duration, …
struct ConfigWarning {
  std::string text;  // "file:line:col: message"
};

// Why no server starts with a configuration that is well said.
struct StartRefusal {
  std::string text;
  // true: a line of the log with label FTL. false: "nats-server: " + text on standard error.
  bool logged = false;
};

// What a configuration was read from: its file, an included one, a certificate, a key.
struct ConfigFile {
  std::string path;
  std::uint64_t content = 0;  // hash of what stood there; 0: it could not be read
};

enum class JournalMode : std::uint8_t { automatic, in_place, append_only };

// The shell's part of the account resolver; OperatorOptions has the rest.
struct ResolverConfig {
  std::string directory;
  bool allows_delete = false;
  bool is_delete_hard = false;
  std::int64_t limit = 0;  // of stored JWTs; 0: none, or 1,000 in a cache
  RemoteUrl url;           // its path ends with a slash
  TlsFiles tls;
  std::map<std::string, std::string> preloads;  // JWTs by account key
};

struct ServerConfig {
  Options engine;
  ListenAddress client;
  std::uint16_t bound_port = 0;  // of the running server: what port -1 became; 0: not bound yet
  std::string client_advertise;  // as written
  std::string advertised_host;   // taken out of it; empty: as bound
  std::uint16_t advertised_port = 0;  // the same; 0: as bound
  TlsFiles tls;
  ListenerConfig websocket;
  WebSocketHttp websocket_http;
  ListenerConfig mqtt;
  std::vector<ListenerConfig> more_mqtt;  // one per engine.more_mqtt_listeners
  // Ports of other servers; what is said there is in engine.cluster and engine.leaf.
  std::optional<ListenAddress> cluster_listen;
  std::optional<ListenAddress> leaf_listen;
  std::string cluster_advertise;  // as written; taken apart in engine.cluster and engine.leaf
  std::string leaf_advertise;
  TlsFiles cluster_tls;  // both directions: routes are dialed with the listener's certificate
  TlsFiles leaf_tls;
  std::vector<TlsFiles> leaf_remote_tls;  // one per engine.leaf.remotes
  std::string store_dir;                  // as configured; streams are in its folder "jetstream"
  std::uint32_t shards = 1;               // engines, each on a thread of its own
  JournalMode journal_mode = JournalMode::automatic;
  ResolverConfig resolver;
  LogTarget log;
  MonitorListen monitor;
  std::optional<ListenAddress> metrics;  // Prometheus alone; none: only the monitoring port
  std::string config_file;               // as given; empty without one
  std::string config_digest;             // "sha256:…"
  std::vector<ConfigFile> files;         // as read, each once; also those of a refused one
  bool reload_on_change = false;         // of any of them
  std::string pid_file;
  std::string ports_file_dir;
  std::string record_file;  // --record: flight recording of every batch
  std::int64_t record_max_mb = 256;
  std::int64_t record_keep = 3;
  std::vector<ConfigWarning> warnings;
  std::vector<StartRefusal> start_errors;  // found while reading; `-t` passes over them

  std::size_t mqtt_listener_count() const { return mqtt.is_enabled() ? 1 + more_mqtt.size() : 0; }
  const ListenerConfig& mqtt_at(std::size_t index) const {
    return index == 0 ? mqtt : more_mqtt[index - 1];
  }
};

}  // namespace rubus::io

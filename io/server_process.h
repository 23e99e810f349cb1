// ServerProcess: one Rubus server from its configuration to its exit code.
//
// Start: log, keys, listeners (a taken port ends it here), shards, files, "Server is ready". Then
// signals: INT and TERM end it in order, HUP reads the configuration again (as a changed file does,
// where that is wanted), USR1 opens the log file again, USR2 begins lame duck mode. What the engine
// wishes beyond sockets (log lines, jobs, monitoring answers) is carried from here. No decision
// about clients is made here.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "io/config/directives/config_reader.h"
#include "io/config/directives/server_config.h"
#include "io/disk/data_directory.h"
#include "io/log/log_sink.h"
#include "io/monitor/monitor_http.h"
#include "io/process/config_watch.h"
#include "io/process/entropy_source.h"
#include "io/process/process_files.h"
#include "io/resolver/credential_jobs.h"
#include "io/shard/shard_group.h"
#include "io/socket/listener.h"
#include "io/socket/tls_context.h"
#include "io/transport_ports.h"

namespace rubus::io {

class ServerProcess {
 public:
  // Reads the configuration again, flags included.
  using Reread = std::function<ConfigOutcome()>;

  // `program` is the name it was started by; it names the ports file.
  ServerProcess(ServerConfig config, std::string program, Reread reread);
  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;
  ~ServerProcess();

  // Serves until told to stop; the exit code.
  int run();

 private:
  // server_process.cc: the start
  bool open_log();
  void name_server();
  void print_banner();
  bool open_tls();
  bool make_shards();
  bool open_resolver();
  bool take_job(Job& job, const JobPool::OnDone& on_done);
  bool write_files();
  void remove_files();
  void stop_hearing();

  // server_process_streams.cc
  bool open_streams();
  void choose_journal_mode();
  void print_streams();
  JetstreamOptions told_jetstream() const;

  // server_process_ports.cc
  std::string cluster_name() const;
  Options told_options() const;
  static TlsContexts make_tls(const ServerConfig& config, std::string& problem);
  static std::shared_ptr<const TlsContext> make_monitor_tls(const ServerConfig& config,
                                                            std::string& problem);
  bool refuse_monitor(const std::string& problem);
  bool open_monitor();
  bool open_documents();
  bool open_metrics();
  bool open_ports();
  void start_accepting();
  void start_accepting_routes();
  void stop_listening();
  PortsFile open_urls() const;

  // server_process_signals.cc
  void wait_signal();
  void on_signal(int number);
  void begin_shutdown();
  void reload();
  std::optional<std::string> take(const ConfigOutcome& outcome);
  void watch_files(const std::vector<ConfigFile>& files);
  std::optional<std::string> apply(const ServerConfig& fresh);
  void end_run();

  ServerConfig config_;      // as configured
  ServerIdentity identity_;  // as found out at start
  std::string made_up_cluster_name_;
  Reread reread_;
  std::string program_;
  LogSink log_;
  EntropySource entropy_;
  boost::asio::io_context context_;
  boost::asio::signal_set signals_;
  ConfigWatch watch_;
  Listener client_port_;
  Listener route_port_;
  Listener leaf_port_;
  TransportPorts transport_ports_;
  TlsContexts tls_;
  std::unique_ptr<MonitorHttp> monitor_;
  DataDirectory data_;  // outlives the shards, which write to it
  std::unique_ptr<CredentialJobs> credential_jobs_;
  ShardGroup shards_;
  // Where streams are kept, and what they may take if the configuration does not say.
  std::string streams_path_;
  std::int64_t memory_room_ = 0;
  std::int64_t file_room_ = 0;
  bool is_append_only_ = false;
  int start_failure_ = 1;  // the exit code
  WallTime config_load_time_;
  std::string ports_file_;
  bool lame_duck_ = false;
  bool stopping_ = false;
};

}  // namespace rubus::io

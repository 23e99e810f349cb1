// TransportPorts: the WebSocket and MQTT listeners. They hand a connection to a shard once its
// handshakes are complete.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "io/config/directives/server_config.h"
#include "io/log/log_sink.h"
#include "io/process/process_files.h"
#include "io/socket/handshake_pool.h"
#include "io/socket/listener.h"
#include "io/socket/tls_context.h"

namespace rubus::io {

class TransportPorts {
 public:
  using Adopt = std::function<void(int descriptor, const Address& remote, ConnectionKind kind,
                                   const std::shared_ptr<Negotiated>& negotiated)>;

  TransportPorts(boost::asio::io_context& context, LogSink& log)
      : context_(context), log_(log), websocket_(context), handshakes_(context) {}

  // Binds the configured ports. Logs the reason if it returns false.
  [[nodiscard]] bool open(const ServerConfig& config);
  // Applies to connections accepted from now on.
  void configure(const ServerConfig& config, const TlsContexts& tls);
  void start(const ServerConfig& config, Adopt adopt);
  void close();

  // These add what is known only once the ports are bound.
  void complete(Options& options) const;
  void add_urls(const ServerConfig& config, PortsFile& urls) const;

 private:
  void accept(int descriptor, const Address& remote, std::shared_ptr<const HandshakePlan> plan,
              std::uint32_t mqtt_listener);

  boost::asio::io_context& context_;
  LogSink& log_;
  Listener websocket_;
  std::deque<Listener> mqtt_;
  std::shared_ptr<const HandshakePlan> websocket_plan_;
  std::vector<std::shared_ptr<const HandshakePlan>> mqtt_plans_;
  HandshakePool handshakes_;
  Adopt adopt_;
};

}  // namespace rubus::io

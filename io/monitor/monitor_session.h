// MonitorSession: one HTTP connection of the monitoring port, plain or TLS.
//
// Lives by its own pending operation (shared ownership); ends when the peer leaves, breaks the
// protocol (which it is told) or is too slow. One request at a time: the next is read after the
// answer has left.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "io/socket/tls_context.h"

namespace rubus::io {

class MonitorHttp;
struct MonitorPatience;

struct MonitorAnswer {
  unsigned status = 200;
  std::string content_type;
  std::string body;
  bool is_shared = true;  // any web page may read it
  std::string policy;     // Content-Security-Policy of a page for people
  std::string location = {};
};

struct MonitorRequest {
  std::string_view target;
  std::string_view host;
  bool is_from_other_site = false;  // a browser says that another site's page has made it
};

class MonitorSession : public std::enable_shared_from_this<MonitorSession> {
 public:
  MonitorSession() = default;
  MonitorSession(const MonitorSession&) = delete;
  MonitorSession& operator=(const MonitorSession&) = delete;
  virtual ~MonitorSession() = default;

  virtual void start() = 0;
  virtual void respond(MonitorAnswer answer) = 0;
  virtual void give_way() = 0;  // ends it, whatever it does

  bool is_metrics_only = false;  // came in by the port for Prometheus
  bool waits_for_request = true;
  std::size_t answer_bytes = 0;     // kept until the last of them has left
  std::uint64_t answer_number = 0;  // who has been writing for longest has the lowest
};

// Those that are open; who began to wait for a request first stands first.
using MonitorSessions = std::vector<MonitorSession*>;

// Takes over `descriptor` unless it returns null; `tls` null: plain. The session stands in
// `sessions` while it is open.
std::shared_ptr<MonitorSession> make_monitor_session(MonitorHttp& owner,
                                                     boost::asio::io_context& context,
                                                     const MonitorPatience& patience,
                                                     int descriptor,
                                                     std::shared_ptr<const TlsContext> tls,
                                                     std::shared_ptr<MonitorSessions> sessions);

}  // namespace rubus::io

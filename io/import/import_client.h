// ImportClient: the importer's connection. It reconnects and retries while the target is
// unavailable.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "io/client/stream_api.h"

namespace rubus::io {

class ImportClient {
 public:
  ImportClient(ServerLogin login, Duration wait) : login_(std::move(login)), wait_(wait) {}

  // Runs `attempt` until it throws no TransientImportError, for at most the configured wait after
  // the first failure.
  void retry(const std::function<void()>& attempt);

  // Throws for any error but the JetStream error `expected`. An empty reply is a success.
  StreamAnswer request(const std::string& subject, std::string_view body, int expected = 0);
  // The most that one request may carry.
  std::size_t chunk_size();

 private:
  ServerConnection& connection();

  const ServerLogin login_;
  const Duration wait_;
  std::unique_ptr<ServerConnection> connection_;
};

}  // namespace rubus::io

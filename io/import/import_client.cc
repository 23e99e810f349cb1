#include "io/import/import_client.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "engine/stream/api_error.h"
#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/import/import_error.h"
#include "io/process/clock_source.h"

namespace rubus::io {

void ImportClient::retry(const std::function<void()>& attempt) {
  Instant deadline = Instant::never();
  std::string reported;
  for (std::chrono::milliseconds pause(50);;
       pause = std::min(2 * pause, std::chrono::milliseconds(1000))) {
    try {
      attempt();
      return;
    } catch (const TransientImportError& error) {
      deadline = std::min(deadline, now_monotonic() + wait_);
      if (now_monotonic() >= deadline) {
        throw;
      }
      if (std::exchange(reported, error.what()) != error.what()) {
        remark("import", "waiting: " + visible_text(reported));
      }
    }
    std::this_thread::sleep_for(pause);
  }
}

ServerConnection& ImportClient::connection() {
  if (connection_ == nullptr || !connection_->is_well()) {
    connection_ = std::make_unique<ServerConnection>(login_);
  }
  return *connection_;
}

StreamAnswer ImportClient::request(const std::string& subject, std::string_view body,
                                   int expected) {
  ServerConnection& server = connection();
  std::optional<ClientMessage> reply = server.is_well() ? server.ask(subject, body) : std::nullopt;
  if (reply.has_value() && reply->status() == 0 && reply->body.empty()) {
    return {};
  }
  if (reply.has_value() && reply->status() != 0 && server.server().has_streams) {
    throw TransientImportError("JetStream does not respond");
  }
  StreamAnswer answer = StreamApi(server).read(std::move(reply));
  if (answer.problem.empty() || (expected != 0 && answer.error == expected)) {
    return answer;
  }
  if ((answer.error == 0 && !server.is_unwanted()) ||
      answer.error == api_errors::cluster_not_available.error_code ||
      answer.error == api_errors::no_suitable_peers.error_code) {
    throw TransientImportError(answer.problem);
  }
  throw ImportError(answer.problem);
}

std::size_t ImportClient::chunk_size() {
  return std::clamp<std::size_t>(connection().server().publish_max / 2, 256,
                                 std::size_t{256} << 10U);
}

}  // namespace rubus::io

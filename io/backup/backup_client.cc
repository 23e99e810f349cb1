#include "io/backup/backup_client.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "engine/jetstream/context/backup_hold.h"
#include "engine/stream/api_error.h"
#include "engine/text/go_text.h"
#include "io/backup/backup_error.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/process/clock_source.h"
#include "io/version.h"

namespace rubus::io {

namespace {

void subscribe_to_marker(ServerConnection& server) {
  server.subscribe(2, "_INBOX.rubus-backup", {});
}

void subscribe_to_hold(ServerConnection& server, std::uint64_t number, const std::string& stream) {
  server.subscribe(number, std::string(backup_hold_prefix) + stream, {});
}

}  // namespace

CommandFlag backup_wait_flag(Duration& wait) {
  return {"", "--wait", "TIME", "Retry a failed or stalled transfer for this long (default 1m)",
          duration_into(wait)};
}

BackupClient::BackupClient(std::string command, ServerLogin login, Duration wait)
    : command_(std::move(command)), login_(std::move(login)), wait_(wait) {
  if (!connection().is_well()) {
    throw BackupError(connection_->trouble());
  }
}

void BackupClient::retry(const std::function<void(int)>& attempt) {
  constexpr int attempts_min = 3;
  Instant deadline = Instant::never();
  std::string reported;
  for (int number = 0;; ++number) {
    try {
      attempt(number);
      return;
    } catch (const TransientBackupError& error) {
      connection_.reset();  // the server then ends a transfer
      deadline = std::min(deadline, now_monotonic() + wait_);
      if (number + 1 >= attempts_min && now_monotonic() >= deadline) {
        throw BackupError(error.what());
      }
      if (std::exchange(reported, error.what()) != error.what()) {
        remark(command_, "retrying: " + visible_text(reported));
      }
    } catch (const BackupError&) {
      connection_.reset();
      throw;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100 << std::min(number, 4)));
  }
}

ServerConnection& BackupClient::connection() {
  if (connection_ == nullptr) {
    connection_ = std::make_unique<ServerConnection>(login_);
    chunk_subject_.clear();
    ++connection_number_;
    if (holds_redrives_) {
      subscribe_to_marker(*connection_);
    }
    for (const auto& [name, number] : held_streams_) {
      subscribe_to_hold(*connection_, number, name);
    }
  }
  return *connection_;
}

const std::string& BackupClient::chunk_subject() {
  ServerConnection& server = connection();
  if (chunk_subject_.empty()) {
    chunk_subject_ = server.answer_subject() + ".chunks";
    server.subscribe(1, chunk_subject_, {});
  }
  return chunk_subject_;
}

bool BackupClient::is_rubus() { return connection().server().toolchain == toolchain_name; }

StreamAnswer BackupClient::request(const std::string& endpoint, std::string_view body,
                                   int expected) {
  return read(connection().ask("$JS.API." + endpoint, body), expected);
}

StreamAnswer BackupClient::read(std::optional<ClientMessage> reply, int expected) {
  if (reply.has_value() && reply->status() != 0 && connection().server().has_streams) {
    throw TransientBackupError("JetStream does not respond");
  }
  StreamAnswer answer = StreamApi(connection()).read(std::move(reply));
  check(answer, expected);
  return answer;
}

void BackupClient::check(const StreamAnswer& answer, int expected) const {
  constexpr int no_replica_online = 10118;
  if (answer.problem.empty() || (expected != 0 && answer.error == expected)) {
    return;
  }
  const bool is_busy = answer.problem.find("in progress") != std::string::npos;
  const bool is_disabled =
      !connection_->server().has_streams && answer.problem.starts_with("JetStream is not enabled");
  if ((answer.error == 0 && !connection_->is_unwanted() && !is_disabled) || is_busy ||
      answer.error == api_errors::cluster_not_available.error_code ||
      answer.error == no_replica_online) {
    throw TransientBackupError(answer.problem);
  }
  throw BackupError(answer.problem);
}

ClientMessage BackupClient::next(Duration extra) {
  const Duration silence = std::max(nanoseconds(wait_.nanoseconds / 2), login_.patience) + extra;
  ServerConnection& server = connection();
  if (std::optional<ClientMessage> message = server.next(now_monotonic() + silence)) {
    return *std::move(message);
  }
  if (server.is_unwanted()) {
    throw BackupError(server.trouble());
  }
  throw TransientBackupError(server.is_well() ? "no progress for " + go_duration_text(silence)
                                              : server.trouble());
}

// On a connection of its own, which a permission violation would end.
std::string BackupClient::account_name() const {
  ServerConnection server(login_);
  const std::optional<ClientMessage> reply = server.ask("$SYS.REQ.USER.INFO", {});
  const std::optional<boost::json::object> info = object_in(reply ? reply->body : "");
  return info ? std::string(string_of(object_of(*info, "data"), "account")) : std::string();
}

bool BackupClient::hold_redrives() {
  subscribe_to_marker(connection());
  connection_->sync();
  holds_redrives_ = !connection_->is_unwanted();
  if (!connection_->is_well()) {
    connection_.reset();
  }
  return holds_redrives_;
}

void BackupClient::check_restore_permissions(const std::string& name) const {
  ServerConnection trial(login_);
  trial.publish("$JS.API.STREAM.RESTORE." + name, "not a request", {});
  trial.publish("$JS.SNAPSHOT.RESTORE." + name + ".trial", {}, {});
  if (trial.sync().has_value()) {
    return;
  }
  const std::string problem = "the existing stream is unchanged: " + trial.trouble();
  if (trial.is_unwanted()) {
    throw BackupError(problem);
  }
  throw TransientBackupError(problem);
}

bool BackupClient::hold_streams(const std::vector<std::string>& names) {
  ServerConnection trial(login_);  // a permission violation would end the connection
  std::uint64_t number = 0;
  for (const std::string& name : names) {
    subscribe_to_hold(trial, ++number, name);
  }
  if (!trial.sync().has_value()) {
    return false;
  }
  ServerConnection& server = connection();
  for (const std::string& name : names) {
    if (held_streams_.try_emplace(name, last_subscription_ + 1).second) {
      subscribe_to_hold(server, ++last_subscription_, name);
    }
  }
  return true;
}

void BackupClient::release_stream(const std::string& name) {
  const auto held = held_streams_.extract(name);
  if (!held.empty() && connection_ != nullptr) {
    connection_->unsubscribe(held.mapped());
    connection_->sync();
  }
}

}  // namespace rubus::io

// BackupClient: the connection of a backup or restore. No operation has a time limit as a whole: a
// transfer fails when it stalls, and an operation when its attempts keep failing.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "io/client/stream_api.h"

namespace rubus::io {

CommandFlag backup_wait_flag(Duration& wait);

class BackupClient {
 public:
  // Throws if it cannot connect. `command` names the program in messages.
  BackupClient(std::string command, ServerLogin login, Duration wait);

  // Repeats `attempt` on a new connection after a TransientBackupError: at least three times, and
  // until the configured wait has passed since the first failure. Its argument counts from 0.
  void retry(const std::function<void(int)>& attempt);
  // One attempt. Throws for any error but the JetStream error `expected`.
  StreamAnswer request(const std::string& endpoint, std::string_view body, int expected = 0);
  // The same for a reply that the caller has waited for.
  StreamAnswer read(std::optional<ClientMessage> reply, int expected = 0);
  void check(const StreamAnswer& answer, int expected = 0) const;
  // The next message. Throws if none arrives for half of the configured wait, plus `extra`.
  ClientMessage next(Duration extra = {});

  ServerConnection& connection();
  // A subject that this connection subscribes to without a wildcard, as servers expect for chunks.
  const std::string& chunk_subject();
  bool is_rubus();
  // After a failed operation: false if later ones would only wait for a server again.
  bool is_reachable() { return connection().is_well(); }
  // Empty if the server does not tell this user.
  std::string account_name() const;
  // From now on, Rubus refuses redrives in the account while this client is connected. False if the
  // user may not ask for that.
  bool hold_redrives();
  // Until they are released, Rubus moves no messages to these streams while this client is
  // connected. False if the user may not ask for that.
  bool hold_streams(const std::vector<std::string>& names);
  void release_stream(const std::string& name);
  // Throws if the user may not restore this stream. Changes nothing.
  void check_restore_permissions(const std::string& name) const;
  // Changes with every new connection.
  std::uint64_t connection_number() const { return connection_number_; }

 private:
  const std::string command_;
  const ServerLogin login_;
  const Duration wait_;
  std::unique_ptr<ServerConnection> connection_;
  std::string chunk_subject_;
  std::uint64_t connection_number_ = 0;
  bool holds_redrives_ = false;
  std::map<std::string, std::uint64_t> held_streams_;  // with their subscriptions
  std::uint64_t last_subscription_ = 2;                // after those for chunks and redrives
};

}  // namespace rubus::io

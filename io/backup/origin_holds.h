// OriginHolds: consumers that keep the messages of interest streams while their copy is replaced.
// Deleting the copy deletes its own consumers there.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "io/backup/backup_client.h"

namespace rubus::io {

class OriginHolds {
 public:
  explicit OriginHolds(BackupClient& client) : client_(client) {}

  // Does nothing unless `origin` has interest retention. Throws if its messages cannot be held.
  void add(const std::string& origin, const std::string& copy);
  // For a hold that a killed run may have left.
  void adopt(const std::string& origin, const std::string& copy) { holds_.emplace(origin, copy); }
  // Waits until the copies have connected. Reports the holds that must stay.
  void release_all();

 private:
  void release(const std::string& origin, const std::string& copy);
  void require_connected(const std::string& origin, const std::string& copy);

  BackupClient& client_;
  std::set<std::pair<std::string, std::string>> holds_;  // origin and copy
};

}  // namespace rubus::io

// BackupChecksum: XXH3 with 128 bits, of bytes that arrive in pieces.
#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace rubus::io {

class BackupChecksum {
 public:
  BackupChecksum();
  ~BackupChecksum();

  void add(std::string_view bytes);
  std::string text() const;  // as `rclone hashsum xxh128` prints it

 private:
  struct State;
  std::unique_ptr<State> state_;
};

std::string backup_checksum_of(std::string_view bytes);

}  // namespace rubus::io

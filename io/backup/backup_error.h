// The errors of `rubus backup` and `rubus restore`. Each ends one stream or the whole command.
#pragma once

#include <stdexcept>

namespace rubus::io {

struct BackupError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A later attempt can succeed: a server is unreachable, or an election or a cleanup is under way.
struct TransientBackupError : BackupError {
  using BackupError::BackupError;
};

}  // namespace rubus::io

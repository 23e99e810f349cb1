// The errors of `rubus import`. Each ends the import of one stream or the whole command.
#pragma once

#include <stdexcept>

namespace rubus::io {

struct ImportError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A later attempt can succeed: a server is unreachable, or an election or a cleanup is under way.
struct TransientImportError : ImportError {
  using ImportError::ImportError;
};

}  // namespace rubus::io

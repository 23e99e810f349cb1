#include "io/backup/job_step.h"

#include <fcntl.h>

#include <cstdlib>
#include <stdexcept>

#include "io/backup/backup_file.h"
#include "io/client/client_command.h"

namespace rubus::io {

namespace {

int exit_code_of(const std::string& command, const std::function<int()>& step) {
  try {
    return step();
  } catch (const std::runtime_error& error) {
    return complain(command, visible_text(error.what()), exit_failed);
  }
}

std::string file_named_by(const char* variable) {
  const char* const value = std::getenv(variable);
  return value == nullptr ? "" : value;
}

}  // namespace

int run_job_step(const std::string& command, const std::string& directory,
                 const std::function<int()>& step) {
  const int code = exit_code_of(command, step);
  return exit_code_of(command, [&]() -> int {
    if (const std::string file = file_named_by("RUBUS_COLLECT_FAILURES");
        !file.empty() && std::filesystem::exists(file)) {
      return complain(command, "earlier steps have failed:" + visible_text(read_backup_file(file)),
                      exit_failed);
    }
    if (const std::string file = file_named_by("RUBUS_DEFER_FAILURES");
        !file.empty() && code != exit_done) {
      BackupFile(file, O_WRONLY | O_CREAT | O_APPEND).write(" " + directory);
      return exit_done;
    }
    return code;
  });
}

}  // namespace rubus::io

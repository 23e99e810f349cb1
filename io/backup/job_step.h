// Runs `rubus backup` or `rubus restore` as one of several steps, such as the containers of the
// chart's Jobs, where a failure must not prevent the later steps but must fail the last one.
#pragma once

#include <functional>
#include <string>

namespace rubus::io {

// Returns the exit code. With $RUBUS_DEFER_FAILURES, a failure adds `directory` to that file and
// counts as success. With $RUBUS_COLLECT_FAILURES, the step fails if that file names a directory.
int run_job_step(const std::string& command, const std::string& directory,
                 const std::function<int()>& step);

}  // namespace rubus::io

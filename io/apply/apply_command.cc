#include "io/apply/apply_command.h"

#include <chrono>
#include <thread>
#include <utility>

#include "engine/text/go_text.h"
#include "io/apply/plan.h"
#include "io/apply/yaml_tree.h"
#include "io/client/client_command.h"
#include "io/config/language/config_world.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

constexpr int exit_refused = 3;
constexpr int exit_differs = 4;

CommandFlag cluster_wait_flag(Duration& wait) {
  return {"", "--wait", "DURATION", "How long to wait for the cluster (default: 1m)",
          duration_into(wait)};
}

// Repeats the whole attempt on a new connection: a request without a reply may have taken effect.
int with_retries(std::string_view command, const ServerLogin& login, Duration wait,
                 const std::function<int(AccountSession&)>& attempt) {
  const Instant deadline = now_monotonic() + wait;
  std::string last_problem;
  while (true) {
    try {
      AccountSession session(login);
      return attempt(session);
    } catch (const ApplyError& error) {
      if (!error.is_transient || now_monotonic() >= deadline) {
        return complain(command, visible_text(error.what()), exit_failed);
      }
      if (last_problem != error.what()) {
        last_problem = error.what();
        remark(command, "waiting: " + visible_text(last_problem));
      }
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
  }
}

int carry_out(AccountSession& session, const ApplyPlan& plan, bool is_dry, bool& has_written) {
  for (const std::string& refusal : plan.refusals) {
    remark("apply", "refused: " + visible_text(refusal));
  }
  if (!plan.refusals.empty() && !is_dry) {
    return has_written ? complain("apply", "stopped after earlier changes", exit_failed)
                       : complain("apply", "nothing was changed", exit_refused);
  }
  for (const PlannedRequest& request : plan.requests) {
    if (!is_dry) {
      has_written = true;
      session.request(request.endpoint, request.body);
    }
    print(request.description);
  }
  for (const std::string& label : plan.undeclared) {
    print("not declared, left alone: " + visible_text(label) + "\n");
  }
  if (!plan.refusals.empty()) {
    return exit_refused;
  }
  if (plan.requests.empty()) {
    return print("Nothing differs.\n");
  }
  return is_dry ? exit_differs : exit_done;
}

std::string read_declaration_file(const std::string& path) {
  constexpr std::size_t bytes_max = std::size_t{4} << 20U;
  FileReading reading = read_text_file(path == "-" ? "/dev/stdin" : path, bytes_max);
  if (reading.error) {
    throw std::runtime_error("cannot be read, or is larger than 4 MiB: " + *reading.error);
  }
  return std::move(reading.text);
}

}  // namespace

int run_apply(const std::vector<std::string>& arguments) {
  bool is_dry = false;
  bool only_checks = false;
  bool prints_schema = false;
  Duration wait = seconds(60);
  const ClientCommand command{
      "apply",
      "FILE",
      "Creates and updates the streams, consumers, buckets and object stores that FILE declares.\n"
      "FILE is YAML or JSON; - is standard input. Nothing is deleted.\n\n"
      "Exit codes: 0 success, 1 connection failed or request rejected, 2 invalid arguments or\n"
      "file, 3 a change was refused and nothing was changed, 4 --dry-run found a difference.\n",
      {{"", "--dry-run", "", "Only print the changes; exit with 4 if there are any",
        truth_into(is_dry)},
       {"", "--check", "", "Only check the file, without a server", truth_into(only_checks)},
       {"", "--schema", "", "Only print the JSON schema of the file", truth_into(prints_schema)},
       cluster_wait_flag(wait)},
      0,
      1};
  ServerLogin login;
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code.has_value()) {
    return *start.exit_code;
  }
  if (prints_schema) {
    return print(serialize(json_schema(file_fields())) + "\n");
  }
  if (start.words.empty()) {
    return refuse_arguments(command, "FILE is missing");
  }
  std::vector<Declaration> streams;
  try {
    streams = read_declarations(read_declaration_file(start.words.front()));
  } catch (const std::runtime_error& error) {
    return complain("apply", visible_text(start.words.front() + ": " + error.what()), exit_misused);
  }
  if (only_checks) {
    return exit_done;
  }
  bool has_written = false;
  return with_retries("apply", login, wait, [&](AccountSession& session) {
    return carry_out(session, plan_changes(session, streams), is_dry, has_written);
  });
}

int run_declarations(const std::vector<std::string>& arguments) {
  Duration wait = seconds(60);
  const ClientCommand command{"declarations",
                              "",
                              "Prints the account's set-up as a file for rubus apply.\n",
                              {cluster_wait_flag(wait)},
                              0,
                              0};
  ServerLogin login;
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code.has_value()) {
    return *start.exit_code;
  }
  return with_retries("declarations", login, wait, [](AccountSession& session) {
    return print(
        write_declarations(session.survey([](const std::string& /*name*/) { return true; })));
  });
}

}  // namespace rubus::io

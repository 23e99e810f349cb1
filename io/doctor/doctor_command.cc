#include "io/doctor/doctor_command.h"

#include <chrono>
#include <cstdio>
#include <future>
#include <optional>

#include "io/client/client_command.h"
#include "io/config/language/config_value.h"
#include "io/disk/data_directory.h"
#include "io/doctor/cluster_check.h"
#include "io/doctor/config_check.h"
#include "io/doctor/disk_probe.h"
#include "io/doctor/disk_verdict.h"
#include "io/doctor/findings.h"
#include "io/doctor/machine_check.h"
#include "io/doctor/store_survey.h"
#include "io/process/signals_blocked.h"

namespace rubus::io {

namespace {

constexpr Duration patience = seconds(2);  // for each size of a write

constexpr const char* doctor_help =
    "Usage: rubus doctor disk DIR [--json]\n"
    "       rubus doctor machine [DIR] [--json]\n"
    "       rubus doctor config FILE [--json]\n"
    "       rubus doctor cluster [options]\n\n"
    "disk     Measures fsync latency in DIR for a few seconds and estimates stream throughput.\n"
    "         Needs 16 MiB and removes its files afterwards.\n"
    "machine  Checks limits, throttling, clock and page size, and whether DIR is suitable\n"
    "         as a store_dir.\n"
    "config   Checks a configuration file, and lists the streams in its store_dir that no client\n"
    "         could use with it.\n"
    "cluster  Checks routes, clocks, names, versions, certificates, disks and streams.\n"
    "         See its --help.\n\n"
    "Exit codes: 0 all checks passed, 1 a check failed or could not run, 2 invalid arguments.\n";
constexpr const char* inspect_help =
    "Usage: rubus inspect DIR [--json]\n\n"
    "Verifies the store in DIR (a 'store_dir' or its 'jetstream' folder) without changing it.\n"
    "Lists its files, logs and any corruption. Stop the server first.\n";

struct Asked {
  std::vector<std::string> words;
  bool as_json = false;
  bool help = false;
  std::optional<std::string> error;
};

Asked read_arguments(const std::vector<std::string>& arguments) {
  Asked asked;
  for (const std::string& argument : arguments) {
    if (argument == "--json") {
      asked.as_json = true;
    } else if (argument == "-h" || argument == "--help") {
      asked.help = true;
    } else if (!argument.empty() && argument.front() == '-') {
      asked.error = "unknown option: " + go_quote(argument);
    } else {
      asked.words.push_back(argument);
    }
  }
  return asked;
}

int refuse(const char* command, const std::string& why, const char* help) {
  std::fprintf(stderr, "rubus %s: %s\n%s", command, why.c_str(), help);
  return 2;
}

int report(const std::vector<Finding>& findings, bool as_json) {
  const int printed = print(as_json ? findings_json(findings) : findings_text(findings));
  return is_healthy(findings) ? printed : 1;
}

// A system call on a hung disk cannot be interrupted, so another thread makes the calls.
std::optional<DiskProbe> probe_with_warning(const std::string& directory, std::string& trouble) {
  constexpr std::chrono::seconds usual_time_max(9);
  const SignalsBlocked blocked;  // as in probe_disk(), which must remove its files
  std::future<std::optional<DiskProbe>> probe =
      std::async(std::launch::async, [&] { return probe_disk(directory, patience, trouble); });
  if (probe.wait_for(usual_time_max) == std::future_status::timeout) {
    std::fprintf(stderr, "rubus doctor: the disk of %s hangs or is very slow; still waiting\n",
                 go_quote(directory).c_str());
  }
  return probe.get();
}

int examine_disk(const std::string& directory, bool as_json) {
  std::string trouble;
  const std::optional<DiskProbe> probe = probe_with_warning(directory, trouble);
  if (!probe) {
    std::fprintf(stderr, "rubus doctor: cannot write to %s: %s\n", go_quote(directory).c_str(),
                 trouble.c_str());
    return 1;
  }
  return print(as_json ? disk_report_json(directory, *probe) : disk_report(directory, *probe));
}

}  // namespace

int run_doctor(const std::vector<std::string>& arguments) {
  if (!arguments.empty() && arguments.front() == "cluster") {
    return run_cluster_check({arguments.begin() + 1, arguments.end()});
  }
  const Asked asked = read_arguments(arguments);
  if (asked.help) {
    return print(doctor_help);
  }
  const std::string what = asked.words.empty() ? "" : asked.words[0];
  if (!asked.error && what == "machine" && asked.words.size() <= 2) {
    return report(check_machine(asked.words.size() == 2 ? asked.words[1] : ""), asked.as_json);
  }
  if (!asked.error && what == "config" && asked.words.size() == 2) {
    return report(check_config(asked.words[1]), asked.as_json);
  }
  if (asked.error || what != "disk" || asked.words.size() != 2) {
    return refuse(
        "doctor",
        asked.error.value_or("expected 'disk DIR', 'config FILE', 'machine' or 'cluster'"),
        doctor_help);
  }
  return examine_disk(asked.words[1], asked.as_json);
}

int run_inspect(const std::vector<std::string>& arguments) {
  const Asked asked = read_arguments(arguments);
  if (asked.help) {
    return print(inspect_help);
  }
  if (asked.error || asked.words.size() != 1) {
    return refuse("inspect", asked.error.value_or("expected one directory"), inspect_help);
  }
  DataDirectory data;
  if (const auto trouble = data.open_to_read(asked.words[0])) {
    std::fprintf(stderr, "rubus inspect: %s\n", trouble->text.c_str());
    return static_cast<int>(trouble->kind);
  }
  std::vector<StoreSurvey> surveys;
  bool is_whole = true;
  for (std::uint32_t i = 0; i < data.shards(); ++i) {
    surveys.push_back(survey_store(data.shard_folder(i)));
    is_whole = is_whole && surveys.back().damage.empty();
  }
  const int printed = print(asked.as_json ? survey_json(surveys) : survey_text(surveys));
  return is_whole ? printed : 1;
}

}  // namespace rubus::io

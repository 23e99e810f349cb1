#include "io/process/machine_pace.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "engine/text/go_text.h"

namespace rubus::io {

namespace {

namespace fs = std::filesystem;

struct FirmwareBit {
  std::uint32_t bit;
  const char* reason;
};

// As `vcgencmd get_throttled` has them; the upper half tells of the past.
constexpr FirmwareBit firmware_bits[] = {
    {1U << 0U, "undervoltage: the power supply or its cable is too weak"},
    {1U << 1U, "the processor's frequency is capped"},
    {1U << 2U, "the processor is throttled"},
    {1U << 3U, "the soft temperature limit is active"},
};

std::vector<fs::path> entries_of(const fs::path& folder) {
  std::error_code problem;
  std::vector<fs::path> entries;
  for (fs::directory_iterator at(folder, problem), end; !problem && at != end;
       at.increment(problem)) {
    entries.push_back(at->path());
  }
  std::sort(entries.begin(), entries.end());
  return entries;
}

std::string first_word(const fs::path& file) {
  std::string word;
  std::ifstream(file) >> word;
  return word;
}

void ask_firmware(const fs::path& sys, MachinePace& pace) {
  for (const fs::path& device : entries_of(sys / "bus/platform/devices")) {
    const std::string name = device.filename();
    std::uint32_t bits = 0;
    if (name.ends_with("firmware") && std::ifstream(device / "get_throttled") >> std::hex >> bits) {
      pace.is_told = true;
      for (const FirmwareBit& known : firmware_bits) {
        if ((bits & known.bit) != 0) {
          pace.reasons.emplace_back(known.reason);
        }
      }
    }
  }
}

void ask_cooling(const fs::path& sys, MachinePace& pace) {
  bool is_hot = false;
  for (const fs::path& device : entries_of(sys / "class/thermal")) {
    const std::string kind = first_word(device / "type");
    if (kind.find("cpufreq") != std::string::npos || kind == "Processor") {
      pace.is_told = true;
      is_hot = is_hot || first_word(device / "cur_state") != "0";
    }
  }
  if (is_hot) {
    pace.reasons.emplace_back("thermal throttling: improve the cooling");
  }
}

// "throttled_usec 1200" (version 2), "throttled_time 1200000" (version 1, nanoseconds).
bool read_group(const fs::path& file, MachinePace& pace) {
  std::ifstream lines(file);
  std::string name;
  std::int64_t value = 0;
  while (lines >> name >> value) {
    if (name == "throttled_usec" || name == "throttled_time") {
      pace.is_told = true;
      pace.held_up = name == "throttled_usec" ? microseconds(value) : nanoseconds(value);
      return true;
    }
  }
  return false;
}

// "0::/kubepods/pod1" or "4:cpu,cpuacct:/docker/1": in a container mostly "/".
void ask_control_group(const fs::path& root, MachinePace& pace) {
  const fs::path groups = root / "sys/fs/cgroup";
  std::ifstream lines(root / "proc/self/cgroup");
  for (std::string line; std::getline(lines, line);) {
    const std::size_t first = std::min(line.find(':'), line.size());
    const std::size_t second = line.find(':', first + 1);
    if (second == std::string::npos) {
      continue;
    }
    const std::string kinds = "," + line.substr(first + 1, second - first - 1) + ",";
    const std::string group = line.substr(std::min(second + 2, line.size()));
    const fs::path folder = kinds == ",," ? groups : groups / "cpu";
    if ((kinds == ",," || kinds.find(",cpu,") != std::string::npos) &&
        (read_group(folder / group / "cpu.stat", pace) || read_group(folder / "cpu.stat", pace))) {
      return;
    }
  }
}

}  // namespace

MachinePace read_machine_pace(const std::string& root) {
  MachinePace pace;
  const fs::path top(root + "/");
  ask_firmware(top / "sys", pace);
  ask_cooling(top / "sys", pace);
  ask_control_group(top, pace);
  return pace;
}

std::string slowdown_text(const MachinePace& before, const MachinePace& after) {
  std::vector<std::string> reasons = before.reasons;
  for (const std::string& reason : after.reasons) {
    if (std::find(reasons.begin(), reasons.end(), reason) == reasons.end()) {
      reasons.push_back(reason);
    }
  }
  if (after.held_up > before.held_up) {
    reasons.push_back(
        "the container's CPU limit throttled it for " +
        go_duration_text(nanoseconds(after.held_up.nanoseconds - before.held_up.nanoseconds)));
  }
  std::string text;
  for (const std::string& reason : reasons) {
    text += (text.empty() ? "" : "; ") + reason;
  }
  return text;
}

}  // namespace rubus::io

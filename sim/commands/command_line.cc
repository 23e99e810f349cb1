#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "engine/base/text_number.h"
#include "sim/commands/commands.h"
#include "sim/scenario/source_text.h"

namespace rubus::sim {

bool Flags::read(const std::vector<std::string>& words, const std::vector<std::string_view>& known,
                 const std::vector<std::string_view>& switches) {
  const auto is_in = [](const std::vector<std::string_view>& names, std::string_view name) {
    return std::find(names.begin(), names.end(), name) != names.end();
  };
  for (std::size_t at = 0; at < words.size(); ++at) {
    const std::string_view word = words[at];
    if (!word.starts_with("--")) {
      operands_.push_back(words[at]);
      continue;
    }
    const std::size_t equal = word.find('=');
    const std::string name(word.substr(2, equal == word.npos ? word.npos : equal - 2));
    if (is_in(switches, name) && equal == word.npos) {
      values_.emplace_back(name, "yes");
    } else if (!is_in(known, name)) {
      why_ = "unknown flag " + words[at];
      return false;
    } else if (equal != word.npos) {
      values_.emplace_back(name, word.substr(equal + 1));
    } else if (at + 1 < words.size()) {
      values_.emplace_back(name, words[++at]);
    } else {
      why_ = "a value is missing after " + words[at];
      return false;
    }
  }
  return true;
}

const std::string* Flags::find(std::string_view name) const {
  for (const auto& [known, value] : values_) {
    if (known == name) {
      return &value;
    }
  }
  return nullptr;
}

std::optional<std::uint64_t> Flags::number(std::string_view name, std::uint64_t fallback) {
  const std::string* value = find(name);
  if (value == nullptr) {
    return fallback;
  }
  const std::optional<std::uint64_t> parsed = parse_unsigned(*value);
  if (!parsed) {
    why_ = "--" + std::string(name) + " needs a number, not \"" + *value + "\"";
  }
  return parsed;
}

int wrong_usage(const std::string& why) {
  std::cerr << "rubus-sim: " << why << "\nRun 'rubus-sim --help' for usage.\n";
  return 2;
}

namespace {

constexpr std::size_t read_piece_bytes = std::size_t{1} << 20U;
constexpr std::size_t text_file_bytes_max = std::size_t{64} << 20U;

bool begins_as_text_input(std::string_view head, Expected expected) {
  const std::size_t first = head.find_first_not_of(" \t\r\n\xEF\xBB\xBF");
  if (expected == Expected::anything && first != std::string_view::npos && head[first] == '{') {
    return true;
  }
  const std::vector<SourceLine> lines = source_lines(head);
  return expected != Expected::recording && !lines.empty() && lines[0].words[0] == "scenario";
}

// The simulator's operator new aborts when it fails.
bool can_allocate(std::size_t bytes) {
  void* const volatile probe = std::malloc(bytes);  // volatile, or the call is optimized away
  const bool is_possible = probe != nullptr;
  std::free(probe);
  return is_possible;
}

// False at the end of the file.
bool append_piece(std::ifstream& file, std::string& bytes) {
  const std::size_t before = bytes.size();
  bytes.resize(before + read_piece_bytes);
  file.read(&bytes[before], read_piece_bytes);
  bytes.resize(before + static_cast<std::size_t>(file.gcount()));
  return file.good();
}

}  // namespace

std::string read_file(const std::string& path, Expected expected, std::string& bytes) {
  std::ifstream file(path, std::ios::binary);
  std::error_code error;
  bytes.clear();
  if (!file || std::filesystem::is_directory(path, error)) {
    return "cannot read " + path;
  }
  if (!append_piece(file, bytes)) {
    return {};  // its parser says best what is wrong with it
  }
  const bool is_recording = expected != Expected::scenario && bytes.starts_with("RUBUSREC");
  if (!is_recording && !begins_as_text_input(bytes, expected)) {
    constexpr std::array names = {"a scenario", "a recording",
                                  "a scenario, an incident or a recording"};
    return path + ": this is not " + names.at(static_cast<std::size_t>(expected));
  }
  if (const std::uintmax_t size = std::filesystem::file_size(path, error); is_recording && !error) {
    if (!can_allocate(size + read_piece_bytes)) {
      return path + ": the recording does not fit in memory";
    }
    bytes.reserve(size + read_piece_bytes);
  }
  while (append_piece(file, bytes)) {
    if (!is_recording && bytes.size() >= text_file_bytes_max) {
      return path + ": a scenario or an incident must be smaller than 64 MiB";
    }
  }
  return {};
}

}  // namespace rubus::sim

// The flags of a sub-command as a table that reads arguments and makes the help.
//
// Strict: an unknown flag, a flag without its value and a value that makes no sense are named.
// "--name value", "--name=value" and, for one letter, "-n value"; behind "--" everything is a word.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"

namespace rubus::io {

struct CommandFlag {
  std::string_view letter;    // "-s"; may be empty
  std::string_view word;      // "--server"
  std::string_view argument;  // "URL"; empty: the flag takes no value, and `take` gets an empty one
  std::string help;
  std::function<std::optional<std::string>(const std::string&)> take;  // what the value must be
  bool is_secret = false;  // the value is not repeated in what is said
};

struct CommandWords {
  std::vector<std::string> words;  // what is no flag
  std::optional<std::string> error;
  bool wants_help = false;
};

CommandWords read_command_words(const std::vector<std::string>& arguments,
                                const std::vector<CommandFlag>& flags);
// A line for each.
std::string flags_help(const std::vector<CommandFlag>& flags);
// That of the flag which all commands have.
inline constexpr std::string_view help_line = "    -h, --help                Show this text\n";

// What `take` may be; `into` outlives the table.
using FlagTaker = std::function<std::optional<std::string>(const std::string&)>;
FlagTaker text_into(std::string& into);
FlagTaker truth_into(bool& into);
FlagTaker number_into(std::uint64_t& into, std::uint64_t least, std::uint64_t most);
FlagTaker duration_into(Duration& into);
// Without a limit, and also in days: "30d", "1d12h", "720h".
FlagTaker age_into(Duration& into);

}  // namespace rubus::io

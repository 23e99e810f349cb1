#include "io/client/command_flags.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "io/config/language/config_text.h"
#include "io/config/language/config_value.h"

namespace rubus::io {

namespace {

constexpr std::size_t help_column = 30;
constexpr Duration duration_max = seconds(24 * 3600);

}  // namespace

CommandWords read_command_words(const std::vector<std::string>& arguments,
                                const std::vector<CommandFlag>& flags) {
  CommandWords found;
  bool only_words = false;
  for (std::size_t at = 0; at < arguments.size() && !found.error; ++at) {
    const std::string& argument = arguments[at];
    if (only_words || argument.size() < 2 || argument.front() != '-') {
      found.words.push_back(argument);
      continue;
    }
    const std::size_t equals = argument.starts_with("--") ? argument.find('=') : std::string::npos;
    const std::string name = argument.substr(0, equals);
    const auto flag = std::find_if(flags.begin(), flags.end(), [&name](const CommandFlag& row) {
      return row.word == name || row.letter == name;
    });
    const std::string word(flag == flags.end() ? name : flag->word);
    if (argument == "--") {
      only_words = true;
    } else if (argument == "-h" || argument == "--help") {
      found.wants_help = true;
    } else if (flag == flags.end()) {
      found.error = "unknown option " + go_quote(name);
    } else if (flag->argument.empty()) {
      found.error = equals == std::string::npos ? flag->take("") : word + " takes no value";
    } else if (equals == std::string::npos && at + 1 == arguments.size()) {
      found.error = word + " needs a value";
    } else {
      const std::string value =
          equals == std::string::npos ? arguments[++at] : argument.substr(equals + 1);
      if (const std::optional<std::string> wanted = flag->take(value)) {
        found.error = word + (flag->is_secret ? "" : " " + go_quote(value)) + ": " + *wanted;
      }
    }
  }
  return found;
}

std::string flags_help(const std::vector<CommandFlag>& flags) {
  std::string text;
  for (const CommandFlag& flag : flags) {
    std::string line = "    " + (flag.letter.empty() ? "    " : std::string(flag.letter) + ", ");
    line.append(flag.word).append(flag.argument.empty() ? "" : " ").append(flag.argument);
    line.resize(std::max(line.size() + 1, help_column), ' ');
    text += line + flag.help + "\n";
  }
  return text;
}

FlagTaker text_into(std::string& into) {
  return [&into](const std::string& value) {
    into = value;
    return value.empty() ? std::optional<std::string>("empty") : std::nullopt;
  };
}

FlagTaker truth_into(bool& into) {
  return [&into](const std::string&) {
    into = true;
    return std::optional<std::string>();
  };
}

FlagTaker number_into(std::uint64_t& into, std::uint64_t least, std::uint64_t most) {
  return [&into, least, most](const std::string& value) -> std::optional<std::string> {
    const std::optional<std::uint64_t> number = parse_unsigned(value);
    if (!number || *number < least || *number > most) {
      return "not a number from " + std::to_string(least) + " to " + std::to_string(most);
    }
    into = *number;
    return std::nullopt;
  };
}

FlagTaker duration_into(Duration& into) {
  return [&into](const std::string& value) -> std::optional<std::string> {
    const DurationReading reading = parse_duration(value);
    if (reading.error || reading.value <= Duration{} || reading.value > duration_max) {
      return "not a duration up to 24h, like 5s or 500ms";
    }
    into = reading.value;
    return std::nullopt;
  };
}

FlagTaker age_into(Duration& into) {
  return [&into](const std::string& value) -> std::optional<std::string> {
    constexpr std::uint64_t days_max = 36'500;
    constexpr Duration day = seconds(86'400);
    const std::size_t mark = value.find('d');
    const bool has_days = mark != std::string::npos;
    const std::optional<std::uint64_t> days =
        parse_unsigned(has_days ? value.substr(0, mark) : "0");
    const std::string rest = has_days ? value.substr(mark + 1) : value;
    const DurationReading reading = parse_duration(rest.empty() ? "0" : rest);
    if (!days || *days > days_max || reading.error || reading.value < Duration{} ||
        reading.value > day * std::int64_t{days_max} ||
        (*days == 0 && reading.value == Duration{})) {
      return "not a duration like 30d, 12h or 90s";
    }
    into = day * static_cast<std::int64_t>(*days) + reading.value;
    return std::nullopt;
  };
}

}  // namespace rubus::io

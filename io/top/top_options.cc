#include "io/top/top_options.h"

#include <algorithm>
#include <charconv>

#include "io/client/command_flags.h"
#include "io/config/language/config_value.h"

namespace rubus::io {

namespace {

constexpr std::string_view default_monitor = "http://127.0.0.1:8222";
constexpr std::size_t rows_max = 1024;

std::optional<std::int64_t> whole_number(std::string_view text) {
  std::int64_t number = 0;
  const auto end = std::from_chars(text.data(), text.data() + text.size(), number);
  if (end.ec != std::errc() || end.ptr != text.data() + text.size()) {
    return std::nullopt;
  }
  return number;
}

std::optional<std::string> read_monitor(const std::string& url, TopAddress& address) {
  constexpr std::string_view scheme = "http://";
  constexpr const char* fault = "not of the form http://HOST[:PORT][/PATH]";
  const bool is_printable = std::all_of(
      url.begin(), url.end(), [](char letter) { return letter > ' ' && letter < '\x7f'; });
  if (!url.starts_with(scheme) || !is_printable ||
      url.find_first_of("@?#\"\\") != std::string::npos) {
    return fault;
  }
  const std::string rest = url.substr(scheme.size());
  const std::size_t slash = std::min(rest.find('/'), rest.size());
  std::string host = rest.substr(0, slash);
  address.base = rest.substr(slash);
  while (!address.base.empty() && address.base.back() == '/') {
    address.base.pop_back();
  }
  address.port = "8222";
  const std::size_t bracket = host.find(']');
  const std::size_t colon = host.find(':', bracket == std::string::npos ? 0 : bracket);
  if (colon != std::string::npos) {
    address.port = host.substr(colon + 1);
    host.resize(colon);
  }
  const std::optional<std::int64_t> port = whole_number(address.port);
  if (!port || *port < 1 || *port > 65535) {
    return fault;
  }
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  }
  if (host.empty() || host.find_first_of("[]") != std::string::npos) {
    return fault;
  }
  address.host = host;
  address.url = url;
  return std::nullopt;
}

// "2", "0.5": seconds, down to the millisecond.
std::optional<std::string> read_delay(const std::string& text, TopOptions& options) {
  const std::size_t point = std::min(text.find('.'), text.size());
  std::string thousandths = text.substr(std::min(point + 1, text.size()));
  const std::optional<std::int64_t> whole = whole_number(text.substr(0, point));
  thousandths.resize(std::max<std::size_t>(thousandths.size(), 3), '0');
  const std::optional<std::int64_t> part = whole_number(thousandths);
  const bool is_fine = whole && part && *whole >= 0 && *whole <= 3600 && *part >= 0 &&
                       thousandths.size() == 3 && (point == text.size() || point + 1 < text.size());
  if (is_fine) {
    options.delay = std::chrono::milliseconds(*whole * 1000 + *part);
  }
  if (!is_fine || options.delay < std::chrono::milliseconds(100)) {
    return "not a number of seconds from 0.1 to 3600";
  }
  return std::nullopt;
}

std::optional<std::string> read_sort(const std::string& text, TopOptions& options) {
  std::string known;
  for (const TopSortKey& row : top_sort_keys()) {
    if (row.name == text) {
      options.sort = row.sort;
      return std::nullopt;
    }
    known += (known.empty() ? "" : ", ") + std::string(row.name);
  }
  return "not one of " + known;
}

std::vector<CommandFlag> flags_for(TopOptions& options, std::uint64_t& rows) {
  return {
      {"-m", "--monitor", "URL", "The monitoring port (default http://127.0.0.1:8222)",
       [&options](const std::string& url) { return read_monitor(url, options.monitor); }},
      {"-d", "--delay", "SECONDS", "Refresh interval (default 2)",
       [&options](const std::string& text) { return read_delay(text, options); }},
      {"-n", "--rows", "COUNT", "At most this many connections (default: the screen; else 20)",
       [&options, read = number_into(rows, 0, rows_max), &rows](const std::string& text) {
         const std::optional<std::string> fault = read(text);
         options.rows = rows;
         return fault;
       }},
      {"", "--sort", "KEY", "Order of the connections (default traffic)",
       [&options](const std::string& text) { return read_sort(text, options); }},
      {"-o", "--once", "", "Print one sample, with rates over one delay, and exit",
       truth_into(options.once)},
  };
}

}  // namespace

const std::vector<TopSortKey>& top_sort_keys() {
  static const std::vector<TopSortKey> keys = {
      {TopSort::traffic, "traffic", 't', "last"}, {TopSort::in, "in", 'i', "last"},
      {TopSort::out, "out", 'o', "last"},         {TopSort::pending, "pending", 'p', "pending"},
      {TopSort::subs, "subs", 's', "subs"},       {TopSort::rtt, "rtt", 'r', "rtt"},
      {TopSort::idle, "idle", 'l', "idle"},       {TopSort::cid, "cid", 'c', "cid"},
      {TopSort::name, "name", 'n', "last"},
  };
  return keys;
}

const TopSortKey& top_sort_key(TopSort sort) {
  const auto found = std::find_if(top_sort_keys().begin(), top_sort_keys().end(),
                                  [sort](const TopSortKey& row) { return row.sort == sort; });
  return *found;
}

TopReading read_top_options(const std::vector<std::string>& arguments) {
  TopReading reading;
  TopOptions& options = reading.options;
  std::uint64_t rows = 0;
  read_monitor(std::string(default_monitor), options.monitor);
  const CommandWords found = read_command_words(arguments, flags_for(options, rows));
  options.show_help = found.wants_help;
  reading.error = found.error;
  if (!reading.error && !found.words.empty()) {
    reading.error = "unexpected argument " + go_quote(found.words.front());
  }
  return reading;
}

std::string top_help() {
  TopOptions unused;
  std::uint64_t rows = 0;
  std::string text =
      "Usage: rubus top [options]\n\n"
      "Shows live statistics from a server's monitoring port. Press 'q' to quit.\n\n" +
      flags_help(flags_for(unused, rows)) + std::string(help_line) + "\nSort keys:\n";
  for (const TopSortKey& row : top_sort_keys()) {
    text += std::string("    ") + row.key + "  " + std::string(row.name) + "\n";
  }
  return text + "    q  quit\n";
}

}  // namespace rubus::io

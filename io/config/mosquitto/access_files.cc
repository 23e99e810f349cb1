#include "io/config/mosquitto/access_files.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include "engine/routing/mqtt_topic.h"
#include "engine/text/quoted.h"
#include "io/config/mosquitto/password_hash.h"
#include "io/config/mosquitto/text_lines.h"

namespace rubus::io::mosquitto {

namespace {

// Longer names would be copied into each of the user's rules.
constexpr std::size_t user_name_bytes_max = 256;

void add_problem(std::vector<FileProblem>& problems, FileProblem problem) {
  constexpr std::ptrdiff_t each_max = 20;
  if (std::ranges::count(problems, problem.is_error, &FileProblem::is_error) < each_max) {
    problems.push_back(std::move(problem));
  }
}

// `rest` follows "topic" or "pattern". A single word is the topic, even if it is "read".
std::optional<std::string> read_acl_rule(std::string_view rest, AclRule& rule) {
  constexpr std::array<std::string_view, 4> names = {"deny", "read", "write", "readwrite"};
  const std::string_view first = take_first_word(rest);
  rule.filter = rest.empty() ? first : rest;
  const auto* const name = std::ranges::find(names, rest.empty() ? "readwrite" : first);
  if (name == names.end()) {
    return "the access type must be read, write, readwrite or deny, not " + in_quotes(first);
  }
  rule.access = static_cast<AclAccess>(name - names.begin());
  if (rule.filter.empty()) {
    return "the topic is missing";
  }
  if (!rule.filter.starts_with("$share/") && !mqtt::parse_filter(rule.filter).has_value()) {
    return in_quotes(rule.filter) + " is not a valid topic filter";
  }
  return std::nullopt;
}

void sort_acl_rules(std::vector<AclRule>& rules) {
  std::ranges::stable_sort(rules, {}, [](const AclRule& rule) {
    return std::pair(std::string_view(rule.user), rule.access != AclAccess::deny);
  });
}

}  // namespace

std::vector<FileProblem> read_password_file(std::string_view text, MosquittoAccess& access) {
  std::vector<FileProblem> problems;
  std::map<std::string_view, std::string_view> hashes;
  for (const TextLine& line : lines_of(text)) {
    const std::size_t colon = line.text.find(':');
    const std::string_view user = trim_blanks(line.text.substr(0, colon));
    if (colon == std::string_view::npos || user.empty()) {
      add_problem(problems, {line.number, "the line is ignored: it is not USER:HASH"});
      continue;
    }
    const std::string_view rest = line.text.substr(colon + 1);
    const std::string_view hash = trim_blanks(rest.substr(0, rest.find(':')));
    if (!is_usable_hash(hash)) {
      add_problem(problems,
                  {line.number, "user " + in_quotes(user) + " cannot log in: " +
                                    (hash.starts_with('$')
                                         ? "the hash is damaged, unknown or too expensive"
                                         : "the password is not hashed; run mosquitto_passwd -U")});
    } else if (!hashes.insert_or_assign(user, hash).second) {
      add_problem(problems, {line.number, "replaces the earlier line for " + in_quotes(user)});
    }
  }
  access.passwords.clear();
  for (const auto& [user, hash] : hashes) {
    access.passwords.push_back({std::string(user), std::string(hash)});
  }
  return problems;
}

std::vector<FileProblem> read_acl_file(std::string_view text, MosquittoAccess& access) {
  std::vector<FileProblem> problems;
  access.rules.clear();
  access.patterns.clear();
  std::string_view user;
  for (const TextLine& line : lines_of(text)) {
    std::string_view rest = line.text;
    const std::string_view keyword = take_first_word(rest);
    AclRule rule;
    if (keyword == "user" && !rest.empty() && rest.size() <= user_name_bytes_max) {
      user = rest;
    } else if (keyword == "user") {
      add_problem(problems, {line.number, "a user name has 1 to 256 bytes", true});
    } else if (keyword != "topic" && keyword != "pattern") {
      add_problem(problems, {line.number, "a line must begin with user, topic or pattern", true});
    } else if (std::optional<std::string> error = read_acl_rule(rest, rule)) {
      add_problem(problems, {line.number, *std::move(error), true});
    } else if (rule.filter.starts_with("$share/")) {
      add_problem(problems, {line.number, "has no effect: name the topics without $share/GROUP/"});
    } else if (keyword == "topic") {
      rule.user = user;
      access.rules.push_back(std::move(rule));
    } else {
      if (!user.empty() && rule.filter.find('%') == std::string::npos) {
        add_problem(problems, {line.number, "a pattern applies to every user; topic is for one"});
      }
      access.patterns.push_back(std::move(rule));
    }
  }
  sort_acl_rules(access.rules);
  sort_acl_rules(access.patterns);
  return problems;
}

}  // namespace rubus::io::mosquitto

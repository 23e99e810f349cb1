#include "sim/scenario/script.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <set>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/history/event.h"
#include "engine/text/go_text.h"
#include "sim/scenario/word_cursor.h"

namespace rubus::sim {

namespace {

using Effect = ScriptAction::Effect;

constexpr std::size_t script_faults_max = 10'000;
constexpr std::int64_t script_tail_us = 10'000'000;  // after the last fault, without a `run` line

constexpr auto script_actions = std::to_array<ScriptAction>({
    {"crash", Effect::on_nodes, FaultKind::crash},
    {"power_off", Effect::on_nodes, FaultKind::power_off},
    {"stop", Effect::on_nodes, FaultKind::stop},
    {"lame_duck", Effect::on_nodes, FaultKind::lame_duck},
    {"freeze", Effect::on_nodes, FaultKind::freeze},
    {"wipe", Effect::on_nodes, FaultKind::wipe},
    {"partition", Effect::on_nodes, FaultKind::partition},
    {"one_way", Effect::on_nodes, FaultKind::one_way},
    {"fill_disk", Effect::on_nodes, FaultKind::full},
    {"fail_disk", Effect::on_nodes, FaultKind::outage},
    {"unmount", Effect::on_nodes, FaultKind::dead_mount},
    {"cut_link", Effect::on_pair, FaultKind::clog},
    {"slow_link", Effect::on_pair, FaultKind::slow, true},
    {"shift_clock", Effect::clock, {}, true},
    {"slow_disk", Effect::slow_disk, {}, true},
    {"stall_disk", Effect::slow_disk},
});

bool is_script_name(std::string_view name) {
  return !name.empty() && name.size() <= 64 &&
         name.find_first_not_of(script_name_letters) == std::string_view::npos;
}

class ScriptParser {
 public:
  ScriptParser(std::span<const SourceLine> lines, std::string& error)
      : lines_(lines), error_(error) {}

  std::optional<Scenario> parse(std::string_view source);

 private:
  using Read = void (ScriptParser::*)(WordCursor&);

  void check_keywords();
  void read_lines(std::string_view keyword, Read read);
  void read_nodes(WordCursor& words);
  void read_setting(WordCursor& words);
  void read_load(WordCursor& words);
  void read_fault(WordCursor& words);
  ScriptTarget read_target(WordCursor& words);
  void add_faults(WordCursor& words, ScriptFault fault);
  void read_length(WordCursor& words);
  void read_expectation(WordCursor& words);
  void check_load(const SourceLine& line);
  void build_cluster();
  WordCursor::Words node_names() const { return {names_.begin(), names_.end()}; }

  std::span<const SourceLine> lines_;
  std::string& error_;
  std::string_view keyword_;  // of the current line
  Scenario scenario_;
  Script script_;
  std::vector<std::string> names_ = {"n1", "n2", "n3"};
  std::int64_t shards_ = 1;
  std::int64_t clock_changes_us_ = 0;
  std::int64_t faults_end_us_ = 0;
};

// Lines may come in any order: each kind is read after those that it refers to.
std::optional<Scenario> ScriptParser::parse(std::string_view source) {
  scenario_.seed = 1;
  scenario_.knobs.disk_us = 2'000;
  check_keywords();
  read_lines("nodes", &ScriptParser::read_nodes);
  for (const char* const name : {"seed", "disk", "network", "shards", "cpu", "memory", "journal"}) {
    read_lines(name, &ScriptParser::read_setting);
  }
  read_lines("publish", &ScriptParser::read_load);
  if (script_.loads.empty()) {
    WordCursor(lines_[0], error_)
        .fail({}, "the scenario needs a workload, such as \"publish 50/s to EVENTS\"");
  }
  read_lines("at", &ScriptParser::read_fault);
  script_.length_us = faults_end_us_ + script_tail_us;
  read_lines("run", &ScriptParser::read_length);
  read_lines("expect", &ScriptParser::read_expectation);
  if (error_.empty()) {
    check_load(*std::find_if(lines_.begin(), lines_.end(),
                             [](const SourceLine& line) { return line.words[0] == "publish"; }));
  }
  if (!error_.empty()) {
    return std::nullopt;
  }
  build_cluster();
  script_.source = source;
  scenario_.script = std::make_shared<const Script>(std::move(script_));
  return std::move(scenario_);
}

void ScriptParser::check_keywords() {
  constexpr std::size_t repeatable = 3;
  const WordCursor::Words keywords = {"at",   "publish", "expect", "nodes", "run",    "seed",
                                      "disk", "network", "shards", "cpu",   "memory", "journal"};
  std::set<std::size_t> seen;
  for (std::size_t at = 1; at < lines_.size() && error_.empty(); ++at) {
    WordCursor words(lines_[at], error_);
    const std::size_t keyword = words.choose("a keyword", keywords);
    if (keyword >= repeatable && !seen.insert(keyword).second) {
      words.fail({}, go_quoted(keywords[keyword]) + " may appear only once");
    }
  }
}

void ScriptParser::read_lines(std::string_view keyword, Read read) {
  keyword_ = keyword;
  for (const SourceLine& line : lines_) {
    if (error_.empty() && line.words[0] == keyword) {
      WordCursor words(line, error_);
      words.take();
      (this->*read)(words);
      if (!words.at_end()) {
        words.fail_expected(words.peek(), "the end of the line");
      }
    }
  }
}

void ScriptParser::read_nodes(WordCursor& words) {
  names_.clear();
  if (words.at_end() || parse_signed(words.peek())) {
    const std::int64_t count = words.number(1, script_nodes_max);
    for (std::int64_t number = 1; number <= count; ++number) {
      names_.push_back("n" + std::to_string(number));
    }
    return;
  }
  while (!words.at_end()) {
    std::string_view name = words.take();
    name.remove_suffix(name.ends_with(',') ? 1 : 0);
    if (!is_script_node_name(name)) {
      words.fail_expected(name, R"(a name of letters, digits, - and _ other than "all" and "the")");
    } else if (std::find(names_.begin(), names_.end(), name) != names_.end()) {
      words.fail(name, "two nodes are named " + go_quoted(name));
    } else if (names_.size() == script_nodes_max) {
      words.fail(name, "a scenario has at most " + number_text(script_nodes_max) + " nodes");
    }
    names_.emplace_back(name);
  }
}

void ScriptParser::read_setting(WordCursor& words) {
  Knobs& knobs = scenario_.knobs;
  if (keyword_ == "seed") {
    scenario_.seed = static_cast<std::uint64_t>(words.number(0, INT64_MAX));
  } else if (keyword_ == "disk") {
    knobs.disk_us = words.duration(1, 1'000'000);
  } else if (keyword_ == "network") {
    knobs.peer_latency_us = words.duration(1, 1'000'000);
  } else if (keyword_ == "shards") {
    shards_ = words.number(1, 8);
  } else if (keyword_ == "cpu") {
    knobs.cpu_millicores = words.number(10, 1000, "m");
    knobs.read_bytes = 262'144;
    knobs.write_bytes = 0;
  } else if (keyword_ == "memory") {
    knobs.memory_mb = words.number(32, 65'536, "Mi");
  } else {
    knobs.append_only = words.choose("a journal mode", {"in_place", "append_only"}) == 1 ? 1 : 0;
  }
}

void ScriptParser::read_load(WordCursor& words) {
  const auto nodes = static_cast<std::int64_t>(names_.size());
  ScriptLoad load;
  load.replicas = std::min<std::int64_t>(nodes, 3);
  load.per_minute = words.peek().ends_with("/min") ? words.number(1, script_rate_max * 60, "/min")
                                                   : words.number(1, script_rate_max, "/s") * 60;
  words.require({"to"});
  const std::string_view stream = words.take();
  load.stream = stream;
  if (!is_script_name(stream) || stream == meta_group_name) {
    words.fail_expected(stream, "a stream name of letters, digits, - and _");
  } else if (std::any_of(script_.loads.begin(), script_.loads.end(),
                         [stream](const ScriptLoad& each) { return each.stream == stream; })) {
    words.fail(stream, "stream " + load.stream + " has a publisher already");
  } else if (script_.loads.size() == script_streams_max) {
    words.fail(stream, "a scenario has at most " + number_text(script_streams_max) + " streams");
  }
  for (std::set<std::size_t> seen; !words.at_end();) {
    const std::string_view key = words.peek();
    const std::size_t option = words.choose("an option", {"bytes", "replicas", "via"});
    if (!seen.insert(option).second) {
      words.fail(key, go_quoted(key) + " may appear only once");
    } else if (key == "bytes") {
      load.bytes = words.number(script_payload_min, script_payload_max);
    } else if (key == "replicas") {
      load.replicas = words.number(1, std::min<std::int64_t>(nodes, 5));
    } else {
      load.via = static_cast<std::uint32_t>(words.choose("a node", node_names()));
    }
  }
  script_.loads.push_back(std::move(load));
}

ScriptTarget ScriptParser::read_target(WordCursor& words) {
  ScriptTarget target;
  WordCursor::Words known = node_names();
  known.insert(known.end(), {"all", "the", "a"});
  const std::size_t choice =
      words.choose(R"(a node, "all", "the leader of STREAM" or "a follower of STREAM")", known);
  const std::string_view word = known[choice];
  if (word == "all") {
    target.kind = ScriptTarget::Kind::all;
  } else if (choice < names_.size() && (word != "a" || words.peek() != "follower")) {
    target.node = static_cast<std::uint32_t>(choice);
  } else {
    target.kind = word == "the" ? ScriptTarget::Kind::leader : ScriptTarget::Kind::follower;
    if (word == "a" && names_.size() == 1) {
      words.fail(words.peek(), "a single node has no follower");
    }
    words.require({word == "the" ? "leader" : "follower", "of"});
    WordCursor::Words streams;
    for (const ScriptLoad& load : script_.loads) {
      streams.emplace_back(load.stream);
    }
    streams.push_back(meta_group_name);
    target.stream = streams[words.choose("a stream", streams)];
  }
  return target;
}

void ScriptParser::read_fault(WordCursor& words) {
  ScriptFault fault;
  fault.at_us = words.duration(0, script_length_max);
  WordCursor::Words actions;
  for (const ScriptAction& action : script_actions) {
    actions.push_back(action.name);
  }
  const std::string_view name = words.peek();
  fault.action = script_actions[words.choose("a fault", actions)];
  bool has_all = false;
  do {
    fault.targets.push_back(read_target(words));
    has_all = has_all || fault.targets.back().kind == ScriptTarget::Kind::all;
  } while (fault.targets.size() < names_.size() && words.accept("and"));
  if (fault.action.effect == Effect::on_pair && (fault.targets.size() != 2 || has_all)) {
    words.fail(name, std::string(name) + " needs two nodes, joined by \"and\"");
  }
  const bool is_clock = fault.action.effect == Effect::clock;
  if (fault.action.has_amount) {
    words.require({"by"});
    fault.by_us = is_clock ? words.duration(-script_clock_max, script_clock_max)
                           : words.duration(1, script_length_max);
  }
  if (!is_clock || (!words.at_end() && words.peek() != "every")) {
    words.require({"for"});
    fault.for_us = words.duration(1, script_length_max);
  }
  add_faults(words, std::move(fault));
}

void ScriptParser::add_faults(WordCursor& words, ScriptFault fault) {
  std::int64_t interval_us = 0;
  std::int64_t times = 1;
  if (!words.at_end()) {
    words.require({"every"});
    interval_us = words.duration(1000, script_length_max);
    times = words.number(1, 1000);
    words.require({"times"});
  }
  for (; times > 0 && error_.empty(); --times, fault.at_us += interval_us) {
    script_.faults.push_back(fault);
    faults_end_us_ = std::max(faults_end_us_, fault.at_us + fault.for_us);
    clock_changes_us_ += fault.action.effect == Effect::clock ? std::abs(fault.by_us) : 0;
    if (faults_end_us_ > script_length_max) {
      words.fail({}, "all faults must end within " + rounded_duration_text(script_length_max));
    } else if (clock_changes_us_ > script_clock_max) {
      words.fail({}, "clock shifts may add up to " + rounded_duration_text(script_clock_max));
    } else if (script_.faults.size() > script_faults_max) {
      words.fail({}, "a scenario has at most " + number_text(script_faults_max) + " faults");
    }
  }
}

void ScriptParser::read_length(WordCursor& words) {
  words.accept("for");
  const std::string_view word = words.peek();
  script_.length_us = words.duration(1000, script_length_max);
  if (script_.length_us < faults_end_us_) {
    words.fail(word, "the run must last until the last fault ends, at " +
                         go_duration_text(microseconds(faults_end_us_)));
  }
}

void ScriptParser::read_expectation(WordCursor& words) {
  using Kind = Expectation::Kind;
  Expectation& expectation = script_.expectations.emplace_back();
  expectation.text = words.rest();
  if (words.accept("no")) {
    const bool is_loss = words.choose(R"("acknowledged message lost" or "leader change")",
                                      {"acknowledged", "leader"}) == 0;
    expectation.kind = is_loss ? Kind::no_loss : Kind::no_leader_change;
    is_loss ? words.require({"message", "lost"}) : words.require({"change"});
  } else if (words.accept("a")) {
    expectation.kind = Kind::leader_change;
    words.require({"leader", "change"});
  } else if (words.accept("latency")) {
    expectation.kind = Kind::latency;
    words.require({"below"});
    expectation.limit_us = words.duration(1, script_length_max);
  } else if (words.accept("publishing")) {
    words.require({"resumes", "within"});
    expectation.limit_us = words.duration(1, script_length_max);
    expectation.kind = words.at_end() ? Kind::resumes : Kind::resumes_after_recovery;
    if (!words.at_end()) {
      words.require({"of", "recovery"});
    }
  } else {
    words.fail_expected(words.peek(),
                        R"("no acknowledged message lost", "publishing resumes within TIME", )"
                        R"("latency below TIME", "no leader change" or "a leader change")",
                        suggestion(words.peek(), WordCursor::Words{"no", "publishing", "latency"}));
  }
}

// The simulated disks are in memory.
void ScriptParser::check_load(const SourceLine& line) {
  std::int64_t messages = 0;
  std::int64_t bytes = 0;
  for (const ScriptLoad& load : script_.loads) {
    const std::int64_t count = load.per_minute * script_.length_us / 60'000'000;
    messages += count;
    bytes += count * load.bytes;
  }
  if (messages > script_messages_max || bytes > script_bytes_max) {
    WordCursor(line, error_)
        .fail(line.words[1], "the run would publish " + std::to_string(messages) +
                                 " messages and " + std::to_string(bytes >> 20U) +
                                 " MiB; the limits are " + std::to_string(script_messages_max) +
                                 " and " + std::to_string(script_bytes_max >> 20U) + " MiB");
  }
}

void ScriptParser::build_cluster() {
  scenario_.knobs.streams = 1;
  // The server's defaults.
  scenario_.knobs.peer_ping_ms = 30'000;
  scenario_.knobs.peer_write_deadline_ms = 10'000;
  scenario_.links.emplace_back();
  scenario_.nodes.resize(names_.size());
  for (std::size_t number = 0; number < names_.size(); ++number) {
    ScenarioNode& node = scenario_.nodes[number];
    node.server_name = names_[number];
    node.shards = shards_;
    for (std::size_t other = 0; other < names_.size(); ++other) {
      if (other != number) {
        node.routes.push_back("node" + number_text(other));
      }
    }
  }
}

}  // namespace

bool is_script_node_name(std::string_view name) {
  return is_script_name(name) && name != "all" && name != "the" && !parse_signed(name);
}

std::optional<Scenario> parse_script(std::string_view source, std::span<const SourceLine> lines,
                                     std::string& error) {
  error.clear();
  return ScriptParser(lines, error).parse(source);
}

}  // namespace rubus::sim

// The strict reader of the text form: every word must be known, every number must be a number and
// lie in its range, and every line is accounted for.
#include <algorithm>

#include "engine/base/text_number.h"
#include "sim/scenario/script.h"
#include "sim/scenario/words.h"

namespace rubus::sim {

namespace {

constexpr std::int64_t time_us_max = 1'000'000'000'000;  // eleven days
constexpr std::size_t clients_max = 64;
constexpr std::size_t nodes_max = 16;

// What may follow the name of a step.
struct Grammar {
  StepKind kind;
  bool has_operand;        // a word before the name=value words
  std::string_view words;  // allowed, with blanks around
};

constexpr std::string_view connect_words =
    " bare verbose pedantic no_echo no_headers no_responders protocol user password token ";
// Every other step is a word alone.
constexpr Grammar grammars[] = {
    {StepKind::open, false, connect_words},
    {StepKind::connect, false, connect_words},
    {StepKind::subscribe, true, " sid queue "},
    {StepKind::unsubscribe, false, " sid max "},
    {StepKind::publish, true, " bytes reply header "},
    {StepKind::malformed, true, ""},
    {StepKind::stall, false, " us "},
    {StepKind::api, true, " body "},
    {StepKind::store, true, " bytes id conditional rollup body "},
    {StepKind::pull, true, " batch expires_ms ack body "},
};

Grammar grammar_of(StepKind kind) {
  for (const Grammar& grammar : grammars) {
    if (grammar.kind == kind) {
      return grammar;
    }
  }
  return {kind, false, ""};
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(separator), text.size());
    if (end != 0) {
      words.push_back(text.substr(0, end));
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return words;
}

// For suggestions.
std::vector<std::string_view> vocabulary() {
  std::vector<std::string_view> words = split(
      "seed knob user no_auth_user token client node workload service hashed account permissions "
      "publish_allow publish_deny subscribe_allow subscribe_deny responses responses_ms latency_us "
      "jitter_us socket_bytes home split returns routes accounts server_name cluster shards "
      "start_us no_advertise nodes name extra_us flood trickle core_flood subscriber stalled via "
      "count replicas window wait_ms",
      ' ');
  const auto add = [&words](const auto& more) {
    words.insert(words.end(), more.begin(), more.end());
  };
  add(step_words);
  add(fault_words);
  add(ack_words);
  add(malformed_words);
  add(damage_places);
  for (const Grammar& grammar : grammars) {
    add(split(grammar.words, ' '));
  }
  for (const KnobName& knob : knob_names) {
    words.push_back(knob.name);
  }
  return words;
}

class Reader {
 public:
  explicit Reader(std::string& why) : why_(why) {}

  bool read_line(const std::vector<std::string_view>& words, Scenario& scenario);
  std::string_view invalid_word() const { return invalid_word_; }
  bool fail(std::string_view what, std::string_view word) {
    invalid_word_ = word;
    why_ = std::string(what) + " \"" + std::string(word) + "\"";
    return false;
  }

 private:
  using Words = std::vector<std::string_view>;

  bool read_knob(const Words& words, Scenario& scenario);
  bool read_user(const Words& words, Scenario& scenario);
  bool read_client(const Words& words, Scenario& scenario);
  bool read_node(const Words& words, Scenario& scenario);
  bool read_service(const Words& words, Scenario& scenario);
  bool read_workload(const Words& words, Scenario& scenario);
  bool read_fault(const Words& words, Scenario& scenario);
  bool read_nodes(std::string_view value, const Scenario& scenario,
                  std::vector<std::uint32_t>& nodes);
  bool add_step(ScenarioStep&& step, std::string_view time, Scenario& scenario);
  bool read_step(const Words& words, Scenario& scenario);
  bool read_step_word(std::string_view name, std::string_view value, ScenarioStep& step);
  bool read_operand(std::string_view word, ScenarioStep& step);
  bool read_number(std::string_view word, std::int64_t least, std::int64_t most,
                   std::int64_t& number);
  // "name=value" → name, value; "name" → name, "".
  static std::pair<std::string_view, std::string_view> halves(std::string_view word) {
    const std::size_t equal = word.find('=');
    return equal == std::string_view::npos
               ? std::pair(word, std::string_view())
               : std::pair(word.substr(0, equal), word.substr(equal + 1));
  }

  std::string& why_;
  std::string_view invalid_word_;
  bool has_nodes_ = false;
};

bool Reader::read_number(std::string_view word, std::int64_t least, std::int64_t most,
                         std::int64_t& number) {
  const std::optional<std::int64_t> parsed = parse_signed(word);
  if (!parsed || *parsed < least || *parsed > most) {
    return fail("not a number in range:", word);
  }
  number = *parsed;
  return true;
}

bool Reader::read_knob(const Words& words, Scenario& scenario) {
  if (words.size() == 3) {
    for (const KnobName& knob : knob_names) {
      if (knob.name == words[1]) {
        return read_number(words[2], -1, time_us_max, scenario.knobs.*knob.value);
      }
    }
  }
  return fail("not a knob and a value:", words.size() > 1 ? words[1] : words[0]);
}

bool Reader::read_user(const Words& words, Scenario& scenario) {
  if (words.size() < 2) {
    return fail("a user needs a name:", words[0]);
  }
  ScenarioUser user;
  user.name = words[1];
  for (std::size_t at = 2; at < words.size(); ++at) {
    const auto [name, value] = halves(words[at]);
    std::vector<std::string>* list = name == "publish_allow"     ? &user.publish_allow
                                     : name == "publish_deny"    ? &user.publish_deny
                                     : name == "subscribe_allow" ? &user.subscribe_allow
                                     : name == "subscribe_deny"  ? &user.subscribe_deny
                                                                 : nullptr;
    if (list != nullptr) {
      for (const std::string_view entry : split(value, ',')) {
        list->emplace_back(entry);
      }
      user.has_permissions = true;
    } else if (name == "password") {
      user.password = value;
    } else if (name == "account") {
      user.account = value;
    } else if (words[at] == "hashed") {
      user.is_hashed = true;
    } else if (words[at] == "permissions") {
      user.has_permissions = true;
    } else if (name == "responses") {
      user.may_respond = true;
      user.has_permissions = true;
      if (!read_number(value, -1, 1'000'000, user.responses_max)) {
        return false;
      }
    } else if (name == "responses_ms") {
      if (!read_number(value, -1, time_us_max, user.responses_ms)) {
        return false;
      }
    } else {
      return fail("a user has no", words[at]);
    }
  }
  scenario.users.push_back(std::move(user));
  return true;
}

bool Reader::read_client(const Words& words, Scenario& scenario) {
  LinkShape link;
  for (std::size_t at = 1; at < words.size(); ++at) {
    const auto [name, value] = halves(words[at]);
    bool is_good = true;
    if (name == "latency_us") {
      is_good = read_number(value, 0, time_us_max, link.latency_us);
    } else if (name == "jitter_us") {
      is_good = read_number(value, 0, time_us_max, link.jitter_us);
    } else if (name == "socket_bytes") {
      is_good = read_number(value, 1, std::int64_t{1} << 30U, link.socket_bytes);
    } else if (name == "home") {
      std::int64_t home = 0;
      is_good = read_number(value, 0, static_cast<std::int64_t>(nodes_max) - 1, home);
      link.home = static_cast<std::uint32_t>(home);
    } else if (const auto split = value_of<SplitMode>(split_words, value);
               name == "split" && split.has_value()) {
      link.split = *split;
    } else if (words[at] == "returns") {
      link.returns = true;
    } else {
      is_good = fail("a client has no", words[at]);
    }
    if (!is_good) {
      return false;
    }
  }
  scenario.links.push_back(link);
  return scenario.links.size() <= clients_max || fail("too many clients:", words[0]);
}

bool Reader::read_nodes(std::string_view value, const Scenario& scenario,
                        std::vector<std::uint32_t>& nodes) {
  for (const std::string_view word : split(value, ',')) {
    std::int64_t node = 0;
    if (!read_number(word, 0, static_cast<std::int64_t>(scenario.nodes.size()) - 1, node)) {
      return false;
    }
    nodes.push_back(static_cast<std::uint32_t>(node));
  }
  return true;
}

bool Reader::read_node(const Words& words, Scenario& scenario) {
  ScenarioNode node;
  for (std::size_t at = 1; at < words.size(); ++at) {
    const auto [name, value] = halves(words[at]);
    std::vector<std::string>* list = name == "routes"     ? &node.routes
                                     : name == "accounts" ? &node.accounts
                                                          : nullptr;
    std::string* text = name == "server_name" ? &node.server_name
                        : name == "cluster"   ? &node.cluster
                        : name == "password"  ? &node.password
                                              : nullptr;
    bool is_good = true;
    if (list != nullptr) {
      for (const std::string_view entry : split(value, ',')) {
        list->emplace_back(entry);
      }
    } else if (text != nullptr) {
      *text = value;
    } else if (name == "shards") {
      is_good = read_number(value, 1, 8, node.shards);
    } else if (name == "max_payload") {
      is_good = read_number(value, 1, time_us_max, node.max_payload);
    } else if (name == "start_us") {
      is_good = read_number(value, 0, time_us_max, node.start_us);
    } else if (words[at] == "no_advertise") {
      node.no_advertise = true;
    } else {
      is_good = fail("a node has no", words[at]);
    }
    if (!is_good) {
      return false;
    }
  }
  if (!has_nodes_) {
    scenario.nodes.clear();  // the single plain one that is there without a word
  }
  has_nodes_ = true;
  scenario.nodes.push_back(std::move(node));
  return scenario.nodes.size() <= nodes_max || fail("too many nodes:", words[0]);
}

bool Reader::read_service(const Words& words, Scenario& scenario) {
  if (words.size() != 3 || !words[2].starts_with("nodes=")) {
    return fail("a service is: service name nodes=…; not", words[0]);
  }
  ScenarioService service{std::string(words[1]), {}};
  if (!read_nodes(halves(words[2]).second, scenario, service.nodes)) {
    return false;
  }
  scenario.services.push_back(std::move(service));
  return true;
}

bool Reader::read_workload(const Words& words, Scenario& scenario) {
  if (scenario.links.empty() || !scenario.steps.empty()) {
    return fail("this line belongs after a client line and before the steps:", words[0]);
  }
  const std::optional<Workload> workload = parse_workload(words, why_);
  if (workload) {
    scenario.workloads.push_back(*workload);
  }
  for (const std::string_view word : words) {
    if (!workload && (invalid_word_.empty() || invalid_word_ == words[0] ||
                      why_.ends_with('"' + std::string(word) + '"'))) {
      invalid_word_ = word;  // the one that the error quotes, or else the kind
    }
  }
  return workload.has_value();
}

bool Reader::read_fault(const Words& words, Scenario& scenario) {
  ScenarioStep step;
  step.kind = StepKind::fault;
  if (!read_number(words[0], 0, time_us_max, step.at_us)) {
    return false;
  }
  const std::optional<FaultKind> kind = value_of<FaultKind>(fault_words, words[2]);
  if (!kind) {
    return fail("no such fault:", words[2]);
  }
  step.fault.kind = *kind;
  const std::int64_t least_us = *kind == FaultKind::clock ? -time_us_max : 0;
  for (std::size_t at = 3; at < words.size(); ++at) {
    const auto [name, value] = halves(words[at]);
    bool is_good = true;
    if (name == "nodes") {
      is_good = read_nodes(value, scenario, step.fault.nodes);
    } else if (name == "name") {
      step.fault.name = value;
    } else if (name == "us") {
      is_good = read_number(value, least_us, time_us_max, step.fault.us);
    } else if (name == "extra_us") {
      is_good = read_number(value, 0, time_us_max, step.fault.extra_us);
    } else {
      is_good = fail("a fault has no", words[at]);
    }
    if (!is_good) {
      return false;
    }
  }
  const bool is_damage = *kind >= FaultKind::flip && *kind <= FaultKind::truncate;
  if (is_damage && !value_of<std::size_t>(damage_places, step.fault.name)) {
    return fail("no such place in a directory:", step.fault.name);
  }
  return add_step(std::move(step), words[0], scenario);
}

bool Reader::add_step(ScenarioStep&& step, std::string_view time, Scenario& scenario) {
  if (!scenario.steps.empty() && scenario.steps.back().at_us > step.at_us) {
    return fail("steps are sorted by time; too late for", time);
  }
  scenario.steps.push_back(std::move(step));
  return true;
}

bool Reader::read_operand(std::string_view word, ScenarioStep& step) {
  if (step.kind != StepKind::malformed) {
    step.subject = word;
    return true;
  }
  if (const auto malformed = value_of<Malformed>(malformed_words, word)) {
    step.malformed = *malformed;
    return true;
  }
  return fail("no such malformed input:", word);
}

bool Reader::read_step_word(std::string_view name, std::string_view value, ScenarioStep& step) {
  ConnectWish& wish = step.connect;
  if (name == "bare" || name == "verbose" || name == "pedantic" || name == "no_responders") {
    bool& flag = name == "bare"       ? wish.is_bare
                 : name == "verbose"  ? wish.verbose
                 : name == "pedantic" ? wish.pedantic
                                      : wish.no_responders;
    flag = true;
    return value.empty() || fail("a flag has no value:", value);
  }
  if (name == "no_echo" || name == "no_headers") {
    (name == "no_echo" ? wish.echo : wish.headers) = false;
    return value.empty() || fail("a flag has no value:", value);
  }
  if (name == "conditional" || name == "rollup") {
    (name == "rollup" ? step.rolls_up : step.is_conditional) = true;
    return value.empty() || fail("a flag has no value:", value);
  }
  if (value.empty()) {
    return fail("a value is missing after", name);
  }
  if (name == "ack") {
    const auto ack = value_of<AckWish>(ack_words, value);
    step.ack = ack.value_or(AckWish::none);
    return ack.has_value() || fail("no such answer to a message:", value);
  }
  if (name == "expires_ms") {
    return read_number(value, 0, 1'000'000, step.expires_ms);
  }
  if (name == "bytes" || name == "max" || name == "us" || name == "batch") {
    return read_number(value, 0, time_us_max, step.number);
  }
  if (name == "header") {
    return read_number(value, 0, 1'000'000, step.header);
  }
  if (name == "protocol") {
    return read_number(value, 0, 9, wish.protocol);
  }
  std::string& text = name == "sid"     ? step.sid
                      : name == "queue" ? step.queue
                      : name == "body"  ? step.body
                      : name == "id"    ? step.message_id
                      : name == "reply" ? step.reply
                      : name == "user"  ? wish.user
                      : name == "token" ? wish.token
                                        : wish.password;
  text = value;
  return true;
}

bool Reader::read_step(const Words& words, Scenario& scenario) {
  ScenarioStep step;
  std::int64_t client = 0;
  if (words.size() < 3) {
    return fail("a step is: time client what; not", words[0]);
  }
  if (words[1] == "net") {
    return read_fault(words, scenario);
  }
  if (!scenario.workloads.empty()) {
    return fail("a scenario with workloads has no client steps:", words[2]);
  }
  if (!read_number(words[0], 0, time_us_max, step.at_us) ||
      !read_number(words[1], 0, static_cast<std::int64_t>(scenario.links.size()) - 1, client)) {
    return false;
  }
  step.client = static_cast<std::uint32_t>(client);
  const std::optional<StepKind> kind = value_of<StepKind>(step_words, words[2]);
  if (!kind || *kind == StepKind::fault) {
    return fail("no such step:", words[2]);
  }
  step.kind = *kind;
  const Grammar grammar = grammar_of(*kind);
  std::size_t at = 3;
  if (grammar.has_operand) {
    if (at == words.size()) {
      return fail("what follows is missing:", words[2]);
    }
    if (!read_operand(words[at++], step)) {
      return false;
    }
  }
  for (; at < words.size(); ++at) {
    const auto [name, value] = halves(words[at]);
    if (grammar.words.find(" " + std::string(name) + " ") == std::string_view::npos) {
      return fail(std::string(words[2]) + " has no", words[at]);
    }
    if (!read_step_word(name, value, step)) {
      return false;
    }
  }
  return add_step(std::move(step), words[0], scenario);
}

bool Reader::read_line(const Words& words, Scenario& scenario) {
  if (words[0] == "seed" && words.size() == 2) {
    const std::optional<std::uint64_t> seed = parse_unsigned(words[1]);
    scenario.seed = seed.value_or(0);
    return seed.has_value() || fail("not a seed:", words[1]);
  }
  if (words[0] == "knob") {
    return read_knob(words, scenario);
  }
  if (words[0] == "user") {
    return read_user(words, scenario);
  }
  if (words[0] == "no_auth_user" && words.size() == 2) {
    scenario.no_auth_user = words[1];
    return true;
  }
  if (words[0] == "token" && (words.size() == 2 || (words.size() == 3 && words[2] == "hashed"))) {
    scenario.token = words[1];
    scenario.is_token_hashed = words.size() == 3;
    return true;
  }
  if (words[0] == "client") {
    return read_client(words, scenario);
  }
  if (words[0] == "node") {
    return read_node(words, scenario);
  }
  if (words[0] == "workload") {
    return read_workload(words, scenario);
  }
  if (words[0] == "service") {
    return read_service(words, scenario);
  }
  if (words[0].front() >= '0' && words[0].front() <= '9') {
    return read_step(words, scenario);
  }
  return fail("no such line:", words[0]);
}

}  // namespace

std::optional<Scenario> parse_scenario(std::string_view text, std::string& why) {
  const std::vector<SourceLine> lines = source_lines(text);
  const auto has_version = [&lines](std::string_view version) {
    const std::vector<std::string_view>& words = lines[0].words;
    return words.size() >= 2 && words[0] == "scenario" && words[1] == version &&
           (words.size() == 2 || words[2].starts_with('#'));
  };
  if (text.substr(0, 4).find('\0') != std::string_view::npos) {
    why = "line 1, column 1: the file is binary or UTF-16; save it as UTF-8";
    return std::nullopt;
  }
  if (lines.empty() || !(has_version("1") || has_version("2"))) {
    why = (lines.empty() ? "line 1, column 1: " : lines[0].position({})) +
          R"(the first line must be "scenario 1" or "scenario 2")";
    return std::nullopt;
  }
  if (has_version("2")) {
    return parse_script(text, lines, why);
  }
  Scenario scenario;
  std::string wrong;
  Reader reader(wrong);
  for (const SourceLine& line : std::span(lines).subspan(1)) {
    if (!reader.read_line(line.words, scenario)) {
      const std::string_view word = reader.invalid_word();
      const bool is_script = word == "nodes" || word == "at" || word == "expect";
      why = line.position(word) + wrong;
      why += is_script ? R"(; this line needs "scenario 2")"
                       : suggestion(word.substr(0, word.find('=')), vocabulary());
      return std::nullopt;
    }
  }
  return scenario;
}

}  // namespace rubus::sim

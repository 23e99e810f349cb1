#include "sim/scenario/scenario.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "sim/scenario/script.h"
#include "sim/scenario/words.h"

namespace rubus::sim {

namespace {

void put(std::string& text, std::int64_t number) { append_number(text, number); }

void put_list(std::string& text, std::string_view name, const std::vector<std::string>& values) {
  if (values.empty()) {
    return;
  }
  text.append(" ").append(name).append("=");
  for (std::size_t at = 0; at < values.size(); ++at) {
    text.append(at == 0 ? "" : ",").append(values[at]);
  }
}

void put_user(std::string& text, const ScenarioUser& user) {
  text.append("user ").append(user.name).append(" password=").append(user.password);
  text.append(user.is_hashed ? " hashed" : "");
  text.append(user.has_permissions ? " permissions" : "");
  put_list(text, "publish_allow", user.publish_allow);
  put_list(text, "publish_deny", user.publish_deny);
  put_list(text, "subscribe_allow", user.subscribe_allow);
  put_list(text, "subscribe_deny", user.subscribe_deny);
  if (user.may_respond) {
    text.append(" responses=");
    put(text, user.responses_max);
    text.append(" responses_ms=");
    put(text, user.responses_ms);
  }
  if (!user.account.empty()) {
    text.append(" account=").append(user.account);
  }
  text.push_back('\n');
}

void put_connect(std::string& text, const ConnectWish& wish) {
  text.append(wish.is_bare ? " bare" : "");
  text.append(wish.verbose ? " verbose" : "");
  text.append(wish.pedantic ? " pedantic" : "");
  text.append(wish.echo ? "" : " no_echo");
  text.append(wish.headers ? "" : " no_headers");
  text.append(wish.no_responders ? " no_responders" : "");
  if (wish.protocol != 1) {
    text.append(" protocol=");
    put(text, wish.protocol);
  }
  if (!wish.user.empty()) {
    text.append(" user=").append(wish.user).append(" password=").append(wish.password);
  }
  if (!wish.token.empty()) {
    text.append(" token=").append(wish.token);
  }
}

void put_word(std::string& text, std::string_view name, std::string_view value) {
  if (!value.empty()) {
    text.append(" ").append(name).append("=").append(value);
  }
}

void put_number(std::string& text, std::string_view name, std::int64_t value) {
  text.append(" ").append(name).append("=");
  put(text, value);
}

void put_nodes(std::string& text, const std::vector<std::uint32_t>& nodes) {
  for (std::size_t at = 0; at < nodes.size(); ++at) {
    text.append(at == 0 ? " nodes=" : ",");
    append_number(text, std::uint64_t{nodes[at]});
  }
}

void put_fault(std::string& text, const Fault& fault) {
  text.append(" ").append(fault_name(fault.kind));
  put_nodes(text, fault.nodes);
  put_word(text, "name", fault.name);
  if (fault.us != 0) {
    put_number(text, "us", fault.us);
  }
  if (fault.extra_us != 0) {
    put_number(text, "extra_us", fault.extra_us);
  }
}

void put_node(std::string& text, const ScenarioNode& node) {
  text.append("node");
  put_number(text, "shards", node.shards);
  put_list(text, "routes", node.routes);
  put_word(text, "server_name", node.server_name);
  if (node.cluster != ScenarioNode().cluster) {
    put_word(text, "cluster", node.cluster);
  }
  put_word(text, "password", node.password);
  put_list(text, "accounts", node.accounts);
  if (node.max_payload != 0) {
    put_number(text, "max_payload", node.max_payload);
  }
  if (node.start_us != 0) {
    put_number(text, "start_us", node.start_us);
  }
  text.append(node.no_advertise ? " no_advertise" : "").push_back('\n');
}

}  // namespace

std::string_view fault_name(FaultKind kind) { return word_of(fault_words, kind); }

bool has_streams(const Scenario& scenario) {
  return std::any_of(scenario.steps.begin(), scenario.steps.end(), is_of_streams);
}

std::string step_text(const ScenarioStep& step) {
  std::string text;
  put(text, step.at_us);
  text.push_back(' ');
  if (step.kind != StepKind::fault) {
    put(text, step.client);
    text.push_back(' ');
  }
  text.append(word_of(step_words, step.kind));
  switch (step.kind) {
    case StepKind::open:
    case StepKind::connect:
      put_connect(text, step.connect);
      break;
    case StepKind::subscribe:
      text.append(" ").append(step.subject);
      put_word(text, "sid", step.sid);
      put_word(text, "queue", step.queue);
      break;
    case StepKind::unsubscribe:
      put_word(text, "sid", step.sid);
      if (step.number != 0) {
        put_number(text, "max", step.number);
      }
      break;
    case StepKind::publish:
      text.append(" ").append(step.subject);
      put_number(text, "bytes", step.number);
      put_word(text, "reply", step.reply);
      if (step.header >= 0) {
        put_number(text, "header", step.header);
      }
      break;
    case StepKind::malformed:
      text.append(" ").append(word_of(malformed_words, step.malformed));
      break;
    case StepKind::stall:
      put_number(text, "us", step.number);
      break;
    case StepKind::fault:
      put_fault(text, step.fault);
      break;
    case StepKind::api:
      text.append(" ").append(step.subject);
      break;
    case StepKind::store:
      text.append(" ").append(step.subject);
      put_number(text, "bytes", step.number);
      put_word(text, "id", step.message_id);
      text.append(step.is_conditional ? " conditional" : "").append(step.rolls_up ? " rollup" : "");
      break;
    case StepKind::pull:
      text.append(" ").append(step.subject);
      put_number(text, "batch", step.number);
      if (step.expires_ms != 0) {
        put_number(text, "expires_ms", step.expires_ms);
      }
      put_word(text, "ack", word_of(ack_words, step.ack));
      break;
    case StepKind::ping:
    case StepKind::close:
    case StepKind::reset:
    case StepKind::pause:
    case StepKind::resume:
    case StepKind::half_open:
      break;
  }
  put_word(text, "body", step.body);
  return text;
}

std::string scenario_text(const Scenario& scenario) {
  if (scenario.script != nullptr) {
    return scenario.script->source;
  }
  std::string text = "scenario 1\nseed ";
  append_number(text, scenario.seed);
  text.push_back('\n');
  const Knobs defaults;
  for (const KnobName& knob : knob_names) {
    if (scenario.knobs.*knob.value != defaults.*knob.value) {
      text.append("knob ").append(knob.name).append(" ");
      put(text, scenario.knobs.*knob.value);
      text.push_back('\n');
    }
  }
  for (const ScenarioUser& user : scenario.users) {
    put_user(text, user);
  }
  if (!scenario.no_auth_user.empty()) {
    text.append("no_auth_user ").append(scenario.no_auth_user).append("\n");
  }
  if (!scenario.token.empty()) {
    text.append("token ").append(scenario.token);
    text.append(scenario.is_token_hashed ? " hashed\n" : "\n");
  }
  for (const ScenarioNode& node : scenario.nodes) {
    put_node(text, node);
  }
  for (const ScenarioService& service : scenario.services) {
    text.append("service ").append(service.name);
    put_nodes(text, service.nodes);
    text.push_back('\n');
  }
  for (const LinkShape& link : scenario.links) {
    text.append("client");
    put_number(text, "latency_us", link.latency_us);
    put_number(text, "jitter_us", link.jitter_us);
    put_word(text, "split", word_of(split_words, link.split));
    put_number(text, "socket_bytes", link.socket_bytes);
    if (link.home != 0) {
      put_number(text, "home", link.home);
    }
    text.append(link.returns ? " returns\n" : "\n");
  }
  for (const Workload& workload : scenario.workloads) {
    text.append(workload_text(workload)).push_back('\n');
  }
  for (const ScenarioStep& step : scenario.steps) {
    text.append(step_text(step)).push_back('\n');
  }
  return text;
}

}  // namespace rubus::sim

// jetstream { policies }: settings that nats-server lacks, for streams chosen by name.
#include "io/config/directives/config_reading.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

struct PolicyBlock {
  StreamPolicy policy;
  bool has_setting = false;
};

void read_name_pattern(const Field& field, std::string& pattern) {
  // A name of digits, such as 2024, is an integer to the parser.
  const std::optional<std::string> text =
      field.value.kind == ConfigKind::integer ? go_print(field.value) : field.text();
  if (text && (text->empty() || text->find('>') != std::string::npos)) {
    field.error("a policy's " + field.lower_key() + " is a name, in which * stands for any text");
  }
  pattern = text.value_or(pattern);
}

void read_durability(PolicyBlock& block, const Field& field) {
  const std::string name = field.value.kind == ConfigKind::text ? lower_case(field.value.text) : "";
  if (name != "fsync" && name != "replicated") {
    field.error("durability must be fsync or replicated, got " + go_quote(go_print(field.value)));
  }
  block.policy.has_replicated_durability = name == "replicated";
  block.has_setting = true;
}

constexpr Directive<PolicyBlock> policy_table[] = {
    {"account", [](PolicyBlock& block,
                   const Field& field) { read_name_pattern(field, block.policy.account); }},
    {"stream",
     [](PolicyBlock& block, const Field& field) { read_name_pattern(field, block.policy.stream); }},
    {"durability", read_durability},
};

}  // namespace

std::vector<StreamPolicy> read_stream_policies(const Field& field) {
  std::vector<StreamPolicy> policies;
  if (field.value.kind != ConfigKind::array) {
    field.error("policies must be an array of maps, such as [{stream: S, durability: fsync}]");
    return policies;
  }
  for (const ConfigValue& item : field.value.items) {
    const Field entry{field.key, item, field.report, field.source};
    if (!expect_map(entry, "Expected a map to define a policy")) {
      continue;
    }
    PolicyBlock block;
    read_map(policy_table, block, item, field.report, field.source);
    if (block.policy.stream.empty() || !block.has_setting) {
      entry.error("a policy needs 'stream' (\"*\" for all) and a setting, such as 'durability'");
    }
    policies.push_back(std::move(block.policy));
  }
  return policies;
}

}  // namespace rubus::io

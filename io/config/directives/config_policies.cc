// jetstream { policies }: settings that nats-server lacks, for streams and consumers by name.
#include "engine/consumer/key_order.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/subject.h"
#include "io/config/directives/config_reading.h"
#include "io/config/language/config_text.h"

namespace rubus::io {

namespace {

struct PolicyBlock {
  StreamPolicy policy;
  bool has_durability = false;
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
  block.has_durability = true;
}

void read_dead_letter_subject(PolicyBlock& block, const Field& field) {
  block.policy.dead_letter = field.text().value_or("");
  if (!is_valid_literal(block.policy.dead_letter) ||
      !is_valid_destination(block.policy.dead_letter, false)) {
    field.error("dead_letter must be a subject without wildcards that is not reserved");
  }
}

// One position, or a list of them, is not text to the parser.
void read_order_by(PolicyBlock& block, const Field& field) {
  std::string& text = block.policy.order_by;
  text = field.value.kind == ConfigKind::array ? "" : go_print(field.value);
  for (const ConfigValue& item : field.value.items) {
    text += (text.empty() ? "" : ",") + go_print(item);
  }
  if (!read_order_tokens(text).has_value()) {
    field.error("order_by must be subject, or token positions from 1 to 64 such as \"2,3\"");
  }
}

constexpr Directive<PolicyBlock> policy_table[] = {
    {"account", [](PolicyBlock& block,
                   const Field& field) { read_name_pattern(field, block.policy.account); }},
    {"stream",
     [](PolicyBlock& block, const Field& field) { read_name_pattern(field, block.policy.stream); }},
    {"consumer", [](PolicyBlock& block,
                    const Field& field) { read_name_pattern(field, block.policy.consumer); }},
    {"durability", read_durability},
    {"dead_letter", read_dead_letter_subject},
    {"order_by", read_order_by},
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
    const bool is_for_consumers =
        !block.policy.dead_letter.empty() || !block.policy.order_by.empty();
    if (block.policy.stream.empty() || (!block.has_durability && !is_for_consumers)) {
      entry.error("a policy needs 'stream' (\"*\" for all) and a setting, such as 'durability'");
    } else if (block.has_durability && (is_for_consumers || !block.policy.consumer.empty())) {
      entry.error("'durability' applies to streams; give consumers a policy of their own");
    } else if (is_for_consumers && block.policy.consumer.empty()) {
      block.policy.consumer = "*";
    }
    policies.push_back(std::move(block.policy));
  }
  return policies;
}

}  // namespace rubus::io

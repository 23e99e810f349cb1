#include "sim/scenario/workload.h"

#include <algorithm>
#include <array>

#include "engine/base/random.h"
#include "engine/base/text_number.h"
#include "sim/scenario/words.h"

namespace rubus::sim {

namespace {

constexpr std::array<std::string_view, 5> kind_words = {"flood", "trickle", "core_flood",
                                                        "subscriber", "stalled"};
constexpr std::array<std::string_view, 3> via_words = {"leader", "follower", "other_follower"};

constexpr unsigned bit(WorkloadKind kind) { return 1U << static_cast<unsigned>(kind); }
constexpr unsigned flood = bit(WorkloadKind::flood);
constexpr unsigned trickle = bit(WorkloadKind::trickle);
constexpr unsigned core_flood = bit(WorkloadKind::core_flood);

struct NumberField {
  std::string_view name;
  std::int64_t Workload::*value;
  std::int64_t min;
  std::int64_t max;
  unsigned kinds;  // that have this field
};

constexpr std::array<NumberField, 5> number_fields = {{
    {"count", &Workload::count, 1, 100'000'000, flood | core_flood},
    {"bytes", &Workload::bytes, 1, 8'388'608, flood | core_flood | trickle},
    {"replicas", &Workload::replicas, 1, 5, flood | trickle},
    {"window", &Workload::window, 0, 100'000'000, flood},
    {"wait_ms", &Workload::wait_ms, 1, 3'600'000, trickle},
}};

bool parse_field(std::string_view word, Workload& workload) {
  const std::string_view name = word.substr(0, word.find('='));
  const std::string_view value = word.substr(std::min(name.size() + 1, word.size()));
  if (name == "via") {
    const std::optional<Via> via = value_of<Via>(via_words, value);
    workload.via = via.value_or(Via::leader);
    return via.has_value();
  }
  for (const NumberField& field : number_fields) {
    if (field.name == name && (field.kinds & bit(workload.kind)) != 0) {
      const std::int64_t number = parse_signed(value).value_or(-1);
      workload.*field.value = number;
      return number >= field.min && number <= field.max;
    }
  }
  return false;
}

}  // namespace

std::string workload_text(const Workload& workload) {
  std::string text = "workload ";
  text.append(word_of(kind_words, workload.kind)).append(" ").append(workload.name);
  text.append(" via=").append(word_of(via_words, workload.via));
  for (const NumberField& field : number_fields) {
    if ((field.kinds & bit(workload.kind)) != 0) {
      text.append(" ").append(field.name).append("=");
      append_number(text, workload.*field.value);
    }
  }
  return text;
}

std::optional<Workload> parse_workload(std::span<const std::string_view> words,
                                       std::string& error) {
  const auto kind = words.size() < 3 ? std::nullopt : value_of<WorkloadKind>(kind_words, words[1]);
  if (!kind || words[2].find_first_not_of(token_letters) != std::string_view::npos) {
    error =
        "expected \"workload flood|trickle|core_flood|subscriber|stalled NAME\" with an "
        "alphanumeric name";
    return std::nullopt;
  }
  Workload workload;
  workload.kind = *kind;
  workload.name = words[2];
  for (const std::string_view word : words.subspan(3)) {
    if (!parse_field(word, workload)) {
      error = "unknown field or invalid value for this workload: \"" + std::string(word) + "\"";
      return std::nullopt;
    }
  }
  return workload;
}

}  // namespace rubus::sim

#include "engine/accounts/subject_mapping.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/stable_order.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

constexpr std::uint32_t whole = 100;  // percent

bool check_weights(const MappingOptions& options, std::string& error) {
  const std::vector<MappingDestination>& all = options.destinations;
  for (std::size_t at = 0; at < all.size(); ++at) {
    std::uint32_t total = all[at].weight;
    for (std::size_t before = 0; before < at; ++before) {
      if (all[before].subject == all[at].subject) {
        error = "duplicate entry for \"" + all[at].subject + "\"";
        return false;
      }
      total += all[before].cluster == all[at].cluster ? all[before].weight : 0;
    }
    if (all[at].weight > whole) {
      error = "individual weights need to be <= 100";
      return false;
    }
    if (total > whole) {
      error = "total weight needs to be <= 100";
      return false;
    }
    if (!check_destination(all[at].subject, error) ||
        !SubjectTransform::make(options.source, all[at].subject, TransformUse::mapping, error)) {
      return false;
    }
  }
  return true;
}

// A pattern for all subjects that a destination can become. A function may make several tokens.
std::string pattern_of_destination(std::string_view destination) {
  std::string pattern = starred_placeholders(destination);
  if (const std::size_t function = pattern.find("{{"); function != std::string::npos) {
    const std::size_t dot = pattern.rfind('.', function);
    pattern.erase(dot == std::string::npos ? 0 : dot + 1).append(">");
  }
  return pattern;
}

}  // namespace

bool is_valid_mapping(const MappingOptions& options, std::string& error) {
  return SubjectMapping::make(options, {}, error).has_value();
}

std::optional<SubjectMapping> SubjectMapping::make(const MappingOptions& options,
                                                   std::string_view cluster, std::string& error) {
  if (!is_valid_subject(options.source)) {
    error = "invalid subject";
    return std::nullopt;
  }
  if (!check_weights(options, error)) {
    return std::nullopt;
  }
  // What the weights leave keeps its subject, so a source that reads like a placeholder is refused.
  // By every server, also where its own cluster leaves nothing (nats-server takes it if none does).
  const std::string kept = numbered_wildcards(options.source);
  if (!SubjectTransform::make(options.source, kept, TransformUse::mapping, error)) {
    return std::nullopt;
  }
  const std::vector<MappingDestination>& all = options.destinations;
  const bool has_own =
      !cluster.empty() && std::any_of(all.begin(), all.end(), [cluster](const auto& destination) {
        return destination.cluster == cluster;
      });
  const std::string_view filter = has_own ? cluster : std::string_view();
  SubjectMapping made;
  made.source_ = options.source;
  std::uint32_t total = 0;
  bool names_source = false;
  const auto add = [&made, &error](std::string_view destination, std::uint32_t weight) {
    std::optional<SubjectTransform> transform =
        SubjectTransform::make(made.source_, destination, TransformUse::mapping, error);
    if (transform.has_value()) {
      made.destinations_.push_back({std::move(*transform), weight});
    }
    return transform.has_value();
  };
  for (const MappingDestination& destination : all) {
    names_source = names_source || destination.subject == options.source;
    if (destination.cluster == filter) {
      ensure(add(destination.subject, destination.weight), "a checked destination can be made");
      total += destination.weight;
    }
  }
  if ((total != whole && !names_source) || made.destinations_.empty()) {
    // Destinations for other clusters alone leave this one as it is.
    ensure(add(kept, whole - total), "a checked source can be made");
  }
  order_stably(made.destinations_, [](const Destination& a, const Destination& b) {
    return a.share_end < b.share_end;
  });
  std::uint32_t end = 0;
  for (Destination& destination : made.destinations_) {
    end += destination.share_end;
    destination.share_end = end;
  }
  return made;
}

const SubjectTransform* SubjectMapping::choose(RandomStream& random) const {
  if (destinations_.size() == 1 && destinations_.front().share_end == whole) {
    return &destinations_.front().transform;
  }
  const std::uint64_t drawn = random.below(whole);
  for (const Destination& destination : destinations_) {
    if (drawn < destination.share_end) {
      return &destination.transform;
    }
  }
  return nullptr;
}

bool SubjectMapping::may_yield(std::string_view pattern) const {
  return std::ranges::any_of(destinations_, [pattern](const Destination& each) {
    return subjects_overlap(pattern_of_destination(each.transform.destination()), pattern);
  });
}

void SubjectMappings::set(const std::vector<MappingOptions>& options, std::string_view cluster) {
  mappings_.clear();
  std::string error;
  for (const MappingOptions& each : options) {
    if (std::optional<SubjectMapping> made = SubjectMapping::make(each, cluster, error)) {
      mappings_.push_back(std::move(*made));
    }
  }
}

bool SubjectMappings::concerns(std::string_view pattern) const {
  return std::any_of(mappings_.begin(), mappings_.end(), [pattern](const SubjectMapping& each) {
    return subjects_overlap(each.source(), pattern);
  });
}

bool SubjectMappings::diverts(std::string_view pattern) const {
  for (const SubjectMapping& each : mappings_) {
    if (subjects_overlap(each.source(), pattern) && each.may_yield(pattern)) {
      return false;
    }
    if (is_subset(pattern, each.source())) {
      return true;
    }
  }
  return false;
}

MappingOutcome SubjectMappings::map(std::string_view subject, RandomStream& random,
                                    std::string& result) {
  if (mappings_.empty()) {
    return MappingOutcome::unmapped;
  }
  split_tokens(subject, tokens_);
  for (const SubjectMapping& mapping : mappings_) {
    if (!mapping.takes(tokens_)) {
      continue;
    }
    const SubjectTransform* const chosen = mapping.choose(random);
    if (chosen == nullptr) {
      return MappingOutcome::lost;
    }
    result.clear();
    chosen->append(tokens_, random, result);
    return MappingOutcome::mapped;
  }
  return MappingOutcome::unmapped;
}

}  // namespace rubus

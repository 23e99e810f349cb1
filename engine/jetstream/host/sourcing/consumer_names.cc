#include "engine/jetstream/host/sourcing/consumer_names.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace rubus {

namespace {

std::string consumer_note_key(const SourceConfig& source) {
  return std::string(consumer_note) + source_key(source);
}

// The rule of nats-server and of release 268c6f26, whose consumers are therefore found again.
std::string default_suffix(const StreamConfig& config, const SourceConfig& source) {
  const bool is_shared = std::ranges::count(config.sources, source.name, &SourceConfig::name) > 1;
  return is_shared ? " " + source_key(source) : "";
}

// What identifies a source across an update: its key, and its origin if no other source has that.
// So the only source of an origin keeps its consumer when its filter changes.
std::vector<std::string> aliases_of(const StreamConfig& config, const SourceConfig& source) {
  const auto has_same_origin = [&source](const SourceConfig& other) {
    return other.name == source.name && other.api_prefix == source.api_prefix;
  };
  std::vector<std::string> aliases{source_key(source)};
  if (std::ranges::count_if(config.sources, has_same_origin) == 1) {
    aliases.push_back(source.name + "." + source.api_prefix);
  }
  return aliases;
}

// For each source of `after` that continues one of `before`, the suffix of that one.
std::vector<std::optional<std::string>> kept_suffixes(const StreamConfig& before,
                                                      const StreamConfig& after,
                                                      const SourcePositions& positions) {
  const std::vector<std::string> suffixes = consumer_suffixes(before, positions);
  SortedMap<std::string, std::size_t> by_alias;
  for (std::size_t at = 0; at < suffixes.size(); ++at) {
    for (std::string& alias : aliases_of(before, before.sources[at])) {
      by_alias.emplace(std::move(alias), at);
    }
  }
  std::vector<std::optional<std::string>> kept(after.sources.size());
  for (std::size_t at = 0; at < kept.size(); ++at) {
    for (const std::string& alias : aliases_of(after, after.sources[at])) {
      if (const auto found = by_alias.find(alias); found != by_alias.end()) {
        kept[at] = suffixes[found->second];
        break;
      }
    }
  }
  return kept;
}

}  // namespace

std::vector<std::string> consumer_suffixes(const StreamConfig& config,
                                           const SourcePositions& positions) {
  std::vector<std::string> suffixes;
  suffixes.reserve(config.sources.size());
  for (const SourceConfig& source : config.sources) {
    const SourcePosition note = positions.find(consumer_note_key(source));
    suffixes.push_back(note.sequence != 0 ? note.identity : default_suffix(config, source));
  }
  return suffixes;
}

std::vector<SourcePosition> notes_before_update(const StreamConfig& before,
                                                const StreamConfig& after,
                                                const SourcePositions& positions) {
  const std::vector<std::optional<std::string>> kept = kept_suffixes(before, after, positions);
  const std::vector<std::string> without_notes = consumer_suffixes(after, positions);
  SortedSet<std::string> taken;
  for (std::size_t at = 0; at < kept.size(); ++at) {
    if (const std::optional<std::string>& suffix = kept[at]; suffix.has_value()) {
      taken.insert(after.sources[at].name + *suffix);
    }
  }
  std::vector<SourcePosition> notes;
  for (std::size_t at = 0; at < kept.size(); ++at) {
    const SourceConfig& source = after.sources[at];
    std::string suffix = kept[at].value_or(default_suffix(after, source));
    while (!kept[at].has_value() && !taken.insert(source.name + suffix).second) {
      suffix.append(" +");
    }
    if (suffix != without_notes[at]) {
      notes.push_back({consumer_note_key(source), 1, std::move(suffix)});
    }
  }
  return notes;
}

std::vector<SourcePosition> notes_after_update(const StreamConfig& config,
                                               const SourcePositions& positions) {
  SortedSet<std::string> configured;
  for (const SourceConfig& source : config.sources) {
    configured.insert(consumer_note_key(source));
    configured.insert(std::string(start_note) + source_key(source));
  }
  std::vector<SourcePosition> erasures;
  for (const auto& [key, position] : positions.all()) {
    if ((key.starts_with(consumer_note) || key.starts_with(start_note)) &&
        !configured.contains(key)) {
      erasures.push_back({key, 0, {}});
    }
  }
  return erasures;
}

}  // namespace rubus

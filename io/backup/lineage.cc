#include "io/backup/lineage.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace rubus::io {

namespace {

void add_archive(Lineage& lineage, const SavedStream& stream, std::size_t generation) {
  const auto found = std::ranges::find_if(lineage.archives, [&](const Lineage::Archive& each) {
    return each.stream.folder == stream.folder;
  });
  if (found == lineage.archives.end()) {
    lineage.archives.push_back({stream, {generation}});
  } else {
    found->generations.push_back(generation);
  }
}

}  // namespace

std::vector<Lineage> lineages_of(const std::vector<Generation>& generations) {
  std::vector<Lineage> lineages;
  std::map<std::pair<std::string, std::string>, std::size_t> positions;
  // The lineage, and whether this is its newest mention.
  const auto mention = [&](const auto& stream) -> std::pair<Lineage&, bool> {
    const auto [found, is_new] =
        positions.try_emplace({stream.name, stream.lineage}, lineages.size());
    return {is_new ? lineages.emplace_back() : lineages[found->second], is_new};
  };
  for (std::size_t at = 0; at < generations.size(); ++at) {
    for (const SavedStream& stream : generations[at].streams) {
      add_archive(mention(stream).first, stream, at);
    }
    for (const VanishedStream& vanished : generations[at].vanished) {
      if (const auto [lineage, is_newest] = mention(vanished.stream); is_newest) {
        lineage.vanished = vanished;
        add_archive(lineage, vanished.stream, at);
      }
    }
    for (const ReleasedStream& released : generations[at].released) {
      if (const auto [lineage, is_newest] = mention(released); is_newest) {
        lineage.is_released = true;
      }
    }
  }
  std::erase_if(lineages, [](const Lineage& each) { return each.archives.empty(); });
  std::ranges::stable_sort(
      lineages, {}, [](const Lineage& each) -> const std::string& { return each.newest().name; });
  return lineages;
}

std::vector<Generation> remnants_of(const std::vector<Generation>& generations) {
  std::map<std::string, Generation, std::greater<>> by_name;
  for (const Lineage& lineage : lineages_of(generations)) {
    if (const std::optional<VanishedStream>& vanished = lineage.vanished) {
      Generation& remnant =
          by_name[generation_name(vanished->generation_number, vanished->generation_started)];
      remnant.number = vanished->generation_number;
      remnant.started = vanished->generation_started;
      remnant.streams.push_back(vanished->stream);
    }
  }
  for (const Generation& generation : generations) {
    by_name.erase(generation.name());
  }
  std::vector<Generation> remnants;
  remnants.reserve(by_name.size());
  for (auto& [name, remnant] : by_name) {
    remnants.push_back(std::move(remnant));
  }
  return remnants;
}

}  // namespace rubus::io

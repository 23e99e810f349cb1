#include "sim/world/replicas.h"

#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "engine/base/text_number.h"

namespace rubus::sim {

namespace {

constexpr std::string_view stream_mark = " stream=";

// What stands between `begin` and the next `end`; moves `text` behind it.
std::string_view take_between(std::string_view& text, std::string_view begin,
                              std::string_view end) {
  const std::size_t at = text.find(begin);
  if (at == std::string_view::npos) {
    text = {};
    return {};
  }
  text.remove_prefix(at + begin.size());
  const std::size_t size = std::min(text.find(end), text.size());
  const std::string_view taken = text.substr(0, size);
  text.remove_prefix(size);
  return taken;
}

struct Replica {
  std::uint32_t node = 0;
  std::string holds;
};

}  // namespace

std::string compare_replicas(Nodes& nodes, bool compares_ids) {
  // A node that got a stream back keeps another log of the same group.
  constexpr std::uint64_t groups_max = std::uint64_t{1} << 40U;
  // By cluster, group and last entry.
  std::map<std::tuple<std::string, std::uint64_t, std::uint64_t>, Replica> known;
  for (Node& node : nodes) {
    const ClusterOptions cluster = node.options(0).cluster;
    if (!node.is_up() || !cluster.enabled) {
      continue;
    }
    std::string all;
    node.shell(0).shard().describe(all);
    std::string_view text = std::string_view(all).substr(0, all.find('\n'));
    text = text.substr(0, text.find(" groups="));
    while (!text.empty()) {
      std::string_view stream = take_between(text, stream_mark, stream_mark);
      const std::uint64_t log = parse_unsigned(take_between(stream, " log=", " ")).value_or(0);
      const std::uint64_t last = parse_unsigned(take_between(stream, " last=", " ")).value_or(0);
      std::string holds(stream.substr(std::min(stream.find(" messages="), stream.size())));
      if (const std::size_t ids = holds.find(" ids="); !compares_ids && ids != std::string::npos) {
        holds.erase(ids, holds.find(' ', ids + 1) - ids);
      }
      if (log < groups_max) {
        continue;  // an adopted log does not tell its group
      }
      const auto [other, is_new] = known.try_emplace({cluster.name, log % groups_max, last},
                                                     Replica{node.number(), std::string(holds)});
      if (!is_new && other->second.holds != holds) {
        return "nodes " + number_text(std::uint64_t{other->second.node}) + " and " +
               number_text(std::uint64_t{node.number()}) + " differ in log " + number_text(log) +
               " after entry " + number_text(last) + ":" + other->second.holds + "and" +
               std::string(holds);
      }
    }
  }
  return "";
}

}  // namespace rubus::sim

// component_simulation PART [COUNT [FIRST [MODE]]] runs seeds, and tells the first that fails.
// component_simulation PART --seed N [MODE] tells one seed.
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "tests/sim/components.h"

int main(int count, char** arguments) {
  using namespace rubus::sim;
  const std::map<std::string, std::string (*)(const ComponentRun&)> parts = {
      {"raft", simulate_raft}, {"store", simulate_store}, {"recover", simulate_recover}};
  std::vector<std::string> words(arguments + 1, arguments + count);
  words.resize(4);
  const auto part = parts.find(words[0]);
  const bool is_single = words[1] == "--seed";
  const auto seeds = rubus::parse_unsigned(is_single ? "1" : words[1].empty() ? "1000" : words[1]);
  const auto first = rubus::parse_unsigned(words[2].empty() && !is_single ? "1" : words[2]);
  const std::string& mode = words[3];
  const bool is_mode = mode == "in_place" || mode == "append_only" || mode == "switching";
  if (count > 5 || part == parts.end() || !seeds || !first ||
      !(mode.empty() || (is_mode && part->first == "store"))) {
    std::cerr << "usage: component_simulation raft|store|recover [COUNT [FIRST [MODE]]]\n"
                 "       component_simulation raft|store|recover --seed N [MODE]\n"
                 "MODE, of the store's journal: in_place, append_only or switching\n";
    return 2;
  }
  for (std::uint64_t seed = *first; seed < *first + *seeds; ++seed) {
    const std::string failure = part->second({seed, mode, nullptr});
    if (failure.empty() && !is_single) {
      continue;
    }
    std::cout << "seed " << seed << ": " << (failure.empty() ? "passed" : failure) << '\n'
              << std::flush;
    std::string story;
    part->second({seed, mode, &story});
    std::cout << story;
    return failure.empty() ? 0 : 1;
  }
  std::cout << *seeds << " seeds passed\n";
  return 0;
}

// store_simulation [COUNT [FIRST]]: the store alone, on a disk that fails in every way that one
// may; thousands of crashes a second. Runs that many seeds; the history of the first that fails is
// made short and told. store_simulation --seed N: one seed, with its story. A last argument
// `in_place`, `append_only` or `switching` fixes the journal mode, which the seed picks otherwise.
#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/storage/store_moves.h"

namespace {

using rubus::RandomStream;
using rubus::test::Ending;
using rubus::test::JournalModes;
using rubus::test::Move;
using rubus::test::StoreWorld;

using Moves = std::vector<Move>;

JournalModes journal_modes = JournalModes::by_seed;

// False: there is no mode of that name.
bool choose_modes(const std::string& name) {
  journal_modes = name == "in_place"      ? JournalModes::in_place
                  : name == "append_only" ? JournalModes::append_only
                  : name == "switching"   ? JournalModes::switching
                                          : JournalModes::by_seed;
  return journal_modes != JournalModes::by_seed;
}

// Each history has a few kinds of moves that it prefers.
Moves moves_of(std::uint64_t seed) {
  RandomStream random(seed, "moves");
  std::array<std::uint8_t, 4> favourites{};
  for (std::uint8_t& each : favourites) {
    each = static_cast<std::uint8_t>(random.below(256));
  }
  Moves moves(20 + random.below(400));
  for (auto& [kind, detail] : moves) {
    kind = static_cast<std::uint8_t>(random.below(256));
    kind = random.below(2) == 0 ? favourites[random.below(favourites.size())] : kind;
    detail = static_cast<std::uint32_t>(random.next());
  }
  return moves;
}

std::string play(std::uint64_t seed, const Moves& moves, const StoreWorld::Listener& listener) {
  try {
    return rubus::test::play(seed, static_cast<Ending>(seed / 2 % 3), moves, listener,
                             journal_modes)
        .trouble;
  } catch (const std::logic_error& broken) {
    return std::string("broken ensure: ") + broken.what();
  }
}

void tell(std::uint64_t seed, const Moves& moves) {
  const std::string trouble =
      play(seed, moves, [](const std::string& line) { std::printf("%s\n", line.c_str()); });
  std::printf("seed %llu, %zu moves: %s\n", static_cast<unsigned long long>(seed), moves.size(),
              trouble.empty() ? "all is well" : trouble.c_str());
}

}  // namespace

int main(int count, char** arguments) {
  if (count > 3 && !choose_modes(arguments[3])) {
    std::puts("the journal mode is in_place, append_only or switching");
    return 2;
  }
  if (count >= 3 && std::strcmp(arguments[1], "--seed") == 0) {
    const std::uint64_t seed = std::strtoull(arguments[2], nullptr, 10);
    tell(seed, moves_of(seed));
    return 0;
  }
  const std::uint64_t seeds = count > 1 ? std::strtoull(arguments[1], nullptr, 10) : 1000;
  const std::uint64_t first = count > 2 ? std::strtoull(arguments[2], nullptr, 10) : 1;
  std::size_t played = 0;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    const Moves moves = moves_of(seed);
    const std::string trouble = play(seed, moves, {});
    played += moves.size();
    if (!trouble.empty()) {
      std::printf("seed %llu, number %llu of this run, fails: %s\n",
                  static_cast<unsigned long long>(seed),
                  static_cast<unsigned long long>(seed - first + 1), trouble.c_str());
      tell(seed, rubus::test::shrink(
                     moves, [seed](const Moves& fewer) { return !play(seed, fewer, {}).empty(); }));
      return 1;
    }
  }
  std::printf("%llu seeds, %zu moves, %.2f s of CPU\n", static_cast<unsigned long long>(seeds),
              played, static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
  return 0;
}

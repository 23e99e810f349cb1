// The store part of component_simulation: the store alone, on a disk that fails in every way.
#include <array>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/sim/components.h"
#include "tests/storage/store_moves.h"

namespace rubus::sim {
namespace {

using Moves = std::vector<test::Move>;

test::JournalModes modes_named(const std::string& name) {
  return name == "in_place"      ? test::JournalModes::in_place
         : name == "append_only" ? test::JournalModes::append_only
         : name == "switching"   ? test::JournalModes::switching
                                 : test::JournalModes::by_seed;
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

std::string play_moves(const ComponentRun& run, const Moves& moves,
                       const test::StoreWorld::Listener& listener = {}) {
  try {
    return test::play(run.seed, static_cast<test::Ending>(run.seed / 2 % 3), moves, listener,
                      modes_named(run.journal_mode))
        .trouble;
  } catch (const std::logic_error& broken) {
    return std::string("broken ensure: ") + broken.what();
  }
}

}  // namespace

std::string simulate_store(const ComponentRun& run) {
  Moves moves = moves_of(run.seed);
  std::string trouble = play_moves(run, moves);
  if (run.story != nullptr) {
    if (!trouble.empty()) {
      moves =
          test::shrink(moves, [&](const Moves& fewer) { return !play_moves(run, fewer).empty(); });
    }
    const std::string last =
        play_moves(run, moves, [&](const std::string& line) { *run.story += line + "\n"; });
    *run.story += std::to_string(moves.size()) + " moves\n" + last + "\n";
  }
  return trouble;
}

}  // namespace rubus::sim

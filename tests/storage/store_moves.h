// Moves: what may befall a store, each drawn as two numbers; and histories that are made of them.
// Laws draw them with RapidCheck, the simulation by seed.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "tests/storage/store_world.h"

namespace rubus::test {

using Move = std::tuple<std::uint8_t, std::uint32_t>;

// How the journal writes. `switching`: a crash may change between the two modes.
enum class JournalModes : std::uint8_t { by_seed, in_place, append_only, switching };

// What a history comes to, behind its moves and a crash.
enum class Ending : std::uint8_t {
  plain,      // all that was told durable is there, and nothing that was never appended
  flaw,       // one in the files: it is named or does no harm, and nobody is told wrong data
  brought_in  // likewise, where all logs are shared: others bring back what it took
};

struct Outcome {
  std::string trouble;  // empty: none
  bool is_refused = false;
  std::size_t lost_logs = 0;
  std::size_t damaged_messages = 0;
};

Outcome play(std::uint64_t seed, Ending ending, const std::vector<Move>& moves,
             const StoreWorld::Listener& listener = {}, JournalModes modes = JournalModes::by_seed);

// Leaves out moves for as long as the history still fails.
std::vector<Move> shrink(std::vector<Move> moves,
                         const std::function<bool(const std::vector<Move>&)>& fails);

}  // namespace rubus::test

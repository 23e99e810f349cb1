// Law: whatever is wished for and whenever the process or the power ends, what was told durable is
// there after the start, in order and byte by byte, and nothing that was never appended.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "tests/storage/store_moves.h"

namespace rubus::test {
namespace {

// Few moves may be of any kind, too.
std::vector<Move> some_moves() {
  return *rc::gen::container<std::vector<Move>>(
      rc::gen::resize(rc::kNominalSize, rc::gen::arbitrary<Move>()));
}

// Fails with a shrunk history, as a trace and as arguments for regression_test.cc.
Outcome play_or_fail(std::uint64_t seed, Ending ending) {
  std::vector<Move> moves = some_moves();
  Outcome outcome = play(seed, ending, moves);
  if (outcome.trouble.empty()) {
    return outcome;
  }
  moves =
      shrink(moves, [=](const auto& fewer) { return !play(seed, ending, fewer).trouble.empty(); });
  std::string text;
  outcome = play(seed, ending, moves, [&text](const std::string& line) { text += line + "\n"; });
  text += outcome.trouble + "\nseed " + std::to_string(seed) + ", moves ";
  for (const auto& [kind, detail] : moves) {
    text += "{" + std::to_string(kind) + ", " + std::to_string(detail) + "}, ";
  }
  RC_FAIL(text);
}

RC_GTEST_PROP(Store, keeps_what_it_promised_through_any_crash, (std::uint64_t seed)) {
  play_or_fail(seed, Ending::plain);
}

void classify(const Outcome& outcome) {
  RC_CLASSIFY(outcome.is_refused, "refused");
  RC_CLASSIFY(outcome.lost_logs > 0, "lost logs");
  RC_CLASSIFY(outcome.damaged_messages > 0, "damaged messages");
}

RC_GTEST_PROP(Store, names_a_flaw_or_is_not_hurt_by_it_and_never_tells_wrong_data,
              (std::uint64_t seed)) {
  classify(play_or_fail(seed, Ending::flaw));
}

RC_GTEST_PROP(Store, lets_other_nodes_bring_back_whatever_a_flaw_took_from_shared_logs,
              (std::uint64_t seed)) {
  classify(play_or_fail(seed, Ending::brought_in));
}

}  // namespace
}  // namespace rubus::test

// RecentCommits: tells which messages have been committed for some time, from a few samples.
#pragma once

#include <cstdint>

#include "engine/base/time.h"

namespace rubus {

class RecentCommits {
 public:
  // Messages up to `sequence` count as old.
  explicit RecentCommits(std::uint64_t sequence = 0)
      : last_old_(sequence), sample_{sequence, {}}, latest_(sample_) {}

  // Call at every commit. Returns the last old message. A message becomes old between `age` and
  // twice that after its commit.
  std::uint64_t advance(std::uint64_t committed, Instant now, Duration age) {
    while (sample_.sequence > last_old_ && now - sample_.at >= age) {
      last_old_ = sample_.sequence;
      sample_ = latest_;
    }
    if (committed > latest_.sequence) {
      latest_ = {committed, now};
      sample_ = sample_.sequence > last_old_ ? sample_ : latest_;
    }
    return last_old_;
  }

 private:
  struct Commit {
    std::uint64_t sequence = 0;
    Instant at;
  };

  std::uint64_t last_old_;
  Commit sample_;
  Commit latest_;
};

}  // namespace rubus

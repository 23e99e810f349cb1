// DeletionBarrier: keeps a mirror or source from passing an unread message whose deletion is not
// committed. The next leader may still have that message. See ADR 173.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace rubus {

class DeletionBarrier {
 public:
  // `index` never decreases.
  void add(std::uint64_t sequence, std::uint64_t index) {
    Deletions& group = older_.index == 0 ? older_ : newer_;
    group = {std::min(group.first, sequence), index};
  }
  void on_commit(std::uint64_t index) {
    while (older_.index != 0 && older_.index <= index) {
      older_ = std::exchange(newer_, Deletions());
    }
  }
  bool blocks(std::uint64_t sequence) const {
    return sequence > std::min(older_.first, newer_.first);
  }

 private:
  struct Deletions {
    std::uint64_t first = UINT64_MAX;
    std::uint64_t index = 0;
  };

  // Two groups, so that the barrier advances under steady deletions.
  Deletions older_;
  Deletions newer_;
};

}  // namespace rubus

#include "engine/stream/trim/disposal.h"

#include <utility>

namespace rubus {

void Disposal::add(std::uint64_t bytes, std::function<bool()> free_piece) {
  bytes_ += bytes;
  remains_.push_back({bytes, std::move(free_piece)});
  job_.schedule();
}

void Disposal::free_next() {
  if (remains_.front().free_piece()) {
    bytes_ -= remains_.front().bytes;
    remains_.pop_front();
  }
}

void Disposal::finish() {
  while (!remains_.empty()) {
    free_next();
  }
}

void Disposal::run() {
  constexpr std::uint64_t work_per_freed_entry = 4;
  while (!remains_.empty() && !work_.is_spent()) {
    free_next();
    work_.charge(piece_entries * work_per_freed_entry);
  }
  if (!remains_.empty()) {
    job_.schedule();
  }
}

}  // namespace rubus

#include "engine/jetstream/host/state/displaced_messages.h"

namespace rubus {

namespace {

constexpr std::size_t displaced_messages_max = 16'384;
constexpr std::uint64_t displaced_bytes_each = 40;

}  // namespace

void DisplacedMessages::add(std::uint64_t sequence, std::uint64_t successor, std::uint64_t index) {
  if (entries_.size() < displaced_messages_max) {
    entries_.push_back({sequence, successor, index});
    pin_.add(sequence);
    memory_.add(displaced_bytes_each);
  } else if (index != 0) {
    unlisted_index_ = index;
  }
}

void DisplacedMessages::on_commit(std::uint64_t committed, std::uint64_t index) {
  unlisted_index_ = unlisted_index_ > index ? unlisted_index_ : 0;
  SequenceSet gone;
  for (; !entries_.empty() && entries_.front().successor <= committed &&
         entries_.front().index <= index;
       entries_.pop_front()) {
    gone.add(entries_.front().sequence, entries_.front().sequence);
  }
  if (!gone.empty()) {
    pin_.remove(gone);
    memory_.set(entries_.size() * displaced_bytes_each);
  }
}

}  // namespace rubus

#include "engine/consumer/deferred_messages.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/stream/message_view.h"

namespace rubus {

void DeferredMessages::add_copy(std::uint64_t sequence, std::uint64_t position,
                                std::string_view bytes) {
  if (contains(sequence) || !read_message(bytes).has_value()) {
    return;
  }
  copies_[sequence] = {position, ++last_number_, std::string(bytes)};
  queued_[last_number_] = sequence;
  copy_bytes_ += bytes.size();
}

bool DeferredMessages::take(std::uint64_t sequence) {
  const Copy* const copy = find_copy(sequence);
  if (copy != nullptr) {
    queued_.erase(copy->number);
  }
  return copy != nullptr || release(sequence);
}

bool DeferredMessages::erase_copy(std::uint64_t sequence) {
  const Copy* const copy = find_copy(sequence);
  if (copy == nullptr) {
    return false;
  }
  queued_.erase(copy->number);
  copy_bytes_ -= copy->bytes.size();
  copies_.erase(sequence);
  return true;
}

void DeferredMessages::restart(const std::function<bool(std::uint64_t)>& is_repeated) {
  held_.clear();
  std::vector<std::uint64_t> repeated;
  for (const auto& [sequence, copy] : copies_) {
    queued_[copy.number] = sequence;
    if (is_repeated(sequence)) {
      repeated.push_back(sequence);
    }
  }
  for (const std::uint64_t sequence : repeated) {
    erase_copy(sequence);
  }
}

void DeferredMessages::write(PackWriter& writer) const {
  writer.number(held_.size());
  std::uint64_t previous = 0;
  for (const std::uint64_t sequence : held_) {
    writer.number(sequence - std::exchange(previous, sequence));
  }
  writer.number(copies_.size());
  for (const auto& [sequence, copy] : copies_) {
    writer.number(sequence);
    writer.number(copy.position);
    writer.number(copy.number);
    writer.truth(queued_.contains(copy.number));
    writer.text(copy.bytes);
  }
}

void DeferredMessages::read(PackReader& reader) {
  std::uint64_t sequence = 0;
  for (std::uint64_t left = reader.count(); left > 0 && !reader.failed(); --left) {
    sequence += reader.number();
    held_.insert(held_.end(), sequence);
  }
  for (std::uint64_t left = reader.count(); left > 0 && !reader.failed(); --left) {
    sequence = reader.number();
    Copy copy{reader.number(), reader.number(), {}};
    const bool is_queued = reader.truth();
    copy.bytes = reader.text();
    if (copy.number == 0 || contains(sequence) || !read_message(copy.bytes).has_value()) {
      reader.fail();
      return;
    }
    if (is_queued) {
      queued_[copy.number] = sequence;
    }
    last_number_ = std::max(last_number_, copy.number);
    copy_bytes_ += copy.bytes.size();
    copies_[sequence] = std::move(copy);
  }
}

}  // namespace rubus

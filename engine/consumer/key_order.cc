#include "engine/consumer/key_order.h"

#include <algorithm>

#include "engine/base/checksum.h"
#include "engine/base/text_number.h"
#include "engine/routing/subject.h"

namespace rubus {

std::optional<std::uint64_t> read_order_tokens(std::string_view text) {
  if (text == "subject") {
    return 0;
  }
  std::uint64_t tokens = 0;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    std::string_view item = text.substr(begin, end - begin);
    item.remove_prefix(std::min(item.find_first_not_of(' '), item.size()));
    const std::uint64_t position =
        parse_unsigned(item.substr(0, item.find_last_not_of(' ') + 1)).value_or(0);
    if (position < 1 || position > 64) {
      return std::nullopt;
    }
    tokens |= std::uint64_t{1} << (position - 1);
    begin = end + 1;
  }
  return tokens;
}

void KeyOrder::clear() { *this = KeyOrder(tokens_, seed_); }

// The chosen tokens that the subject has, joined by dots.
std::string_view KeyOrder::name_of(std::string_view subject) {
  if (tokens_ == 0) {
    return subject;
  }
  name_.clear();
  TokenCursor cursor(subject);
  std::string_view token;
  for (std::uint64_t left = tokens_; left != 0 && cursor.next(token); left >>= 1U) {
    if ((left & 1U) != 0) {
      name_.append(name_.empty() ? "" : ".").append(token);
    }
  }
  return name_;
}

KeyOrder::Key KeyOrder::key_of(std::string_view subject) {
  return hash_of(name_of(subject), seed_);
}

// Keeps ready_ and the counts in step with one key's state and line.
template <class Change>
void KeyOrder::change(Key key, const Change& apply) {
  const auto [slot, is_new] = keys_.insert(key, nullptr);
  if (is_new) {
    *slot = std::make_unique<State>();
    keys_peak_ = std::max(keys_peak_, keys_.size());
  }
  State& state = **slot;
  if (state.is_ready()) {
    ready_.erase(state.line.front().place);
  }
  contended_ -= state.is_contended() ? 1 : 0;
  const bool was_blocked = state.is_blocked();
  apply(state);
  contended_ += state.is_contended() ? 1 : 0;
  if (state.is_blocked() && !was_blocked) {
    state.blocked_at = static_cast<std::uint32_t>(blocked_.size());
    blocked_.push_back(&state);
  } else if (was_blocked && !state.is_blocked()) {
    blocked_.back()->blocked_at = state.blocked_at;
    blocked_[state.blocked_at] = blocked_.back();
    blocked_.pop_back();
  }
  if (state.is_ready()) {
    ready_.emplace(state.line.front().place, state.line.front().sequence);
  } else if (state.pending + state.uncommitted + state.waiting == 0) {
    forget(key, state);
  }
}

void KeyOrder::forget(Key key, const State& state) {
  name_bytes_ -= state.name.size();
  keys_.erase(key);
  if (keys_.empty()) {
    keys_.clear();
    blocked_.shrink_to_fit();
    keys_peak_ = 0;
  }
}

bool KeyOrder::leave_line(State& state, std::uint64_t sequence) {
  Place place{sequence, 0};
  if (const auto copy = copy_places_.find(sequence); copy != copy_places_.end()) {
    place = copy->second;
    copy_places_.erase(copy);
  }
  SlimDeque<Waiting>& line = state.line;
  const auto found = !line.empty() && line.front().place >= place
                         ? line.begin()
                         : std::ranges::lower_bound(line, place, {}, &Waiting::place);
  if (found == line.end() || found->sequence != sequence) {
    return false;
  }
  line[static_cast<std::size_t>(found - line.begin())].sequence = 0;
  --state.waiting;
  while (!line.empty() && line.front().sequence == 0) {
    line.pop_front();
  }
  if (line.size() > 2 * std::size_t{state.waiting}) {
    for (const Waiting& each : std::exchange(line, {})) {
      if (each.sequence != 0) {
        line.push_back(each);
      }
    }
  }
  return true;
}

void KeyOrder::add_waiting(std::uint64_t sequence, std::string_view subject, Place place) {
  constexpr std::size_t name_size_max = 256;
  const std::string_view name = name_of(subject);
  const Key key = hash_of(name, seed_);
  messages_.find_or_add(sequence) = key;
  if (place.second != 0) {
    copy_places_[sequence] = place;
    last_copy_ = place.second;
  }
  change(key, [&](State& state) {
    SlimDeque<Waiting>& line = state.line;
    line.push_back({place, sequence});
    // Under a new leader, a copy joins after the messages that it precedes.
    for (std::size_t at = line.size() - 1; at > 0 && place < line[at - 1].place; --at) {
      std::swap(line[at - 1], line[at]);
    }
    ++state.waiting;
    if (state.name.empty()) {
      state.name = name.substr(0, name_size_max);
      name_bytes_ += state.name.size();
    }
  });
}

void KeyOrder::add_pending(std::uint64_t sequence, Key key) {
  const std::size_t size = messages_.size();
  Key& known = messages_.find_or_add(sequence);
  const bool was_waiting = messages_.size() == size;
  known = was_waiting ? known : key;
  change(known, [this, sequence, was_waiting](State& state) {
    if (was_waiting) {
      leave_line(state, sequence);
    }
    state.blocker = sequence;
    ++state.pending;
  });
}

void KeyOrder::add_inherited(std::uint64_t sequence, Key key) {
  add_pending(sequence, key);
  inherited_.emplace(key, sequence);
}

// The oldest inherited message of the key, once the end of the previous one is committed; or 0.
std::uint64_t KeyOrder::redeliverable(Key key) const {
  const auto first = inherited_.lower_bound({key, 0});
  return first != inherited_.end() && first->first == key && (*keys_.find(key))->uncommitted == 0
             ? first->second
             : 0;
}

bool KeyOrder::postpone_redelivery(std::uint64_t sequence) {
  const Key* const key = inherited_.empty() ? nullptr : messages_.find(sequence);
  if (key == nullptr || !inherited_.contains({*key, sequence}) || redeliverable(*key) == sequence) {
    return false;
  }
  postponed_.insert(sequence);
  return true;
}

void KeyOrder::on_finished(std::uint64_t sequence) {
  const Key* const found = messages_.find(sequence);
  if (found == nullptr) {
    return;
  }
  const Key key = *found;
  messages_.erase(sequence);
  if (!inherited_.empty()) {
    inherited_.erase({key, sequence});
    postponed_.erase(sequence);
  }
  change(key, [&](State& state) {
    if (state.waiting == 0 || !leave_line(state, sequence)) {
      --state.pending;
      ++unsealed_.deliveries;
      ++ended_deliveries_;
    }
    ++state.uncommitted;
  });
  unsealed_.keys.push_back(key);
}

void KeyOrder::on_removed_unread(std::string_view subject) {
  constexpr std::size_t listed_max = 1024;
  if (unsealed_.keys.size() >= listed_max) {
    block_all();
    return;
  }
  unsealed_.keys.push_back(key_of(subject));
  change(unsealed_.keys.back(), [](State& state) { ++state.uncommitted; });
}

void KeyOrder::block_all() { blocks_all_ += std::exchange(unsealed_.blocks_all, true) ? 0 : 1; }

void KeyOrder::seal(std::uint64_t mark) {
  if (unsealed_.keys.empty() && !unsealed_.blocks_all) {
    return;
  }
  if (!sealed_.empty() && sealed_.back().mark == mark && !unsealed_.blocks_all) {
    std::vector<Key>& keys = sealed_.back().keys;
    keys.insert(keys.end(), unsealed_.keys.begin(), unsealed_.keys.end());
    unsealed_.keys.clear();
    sealed_.back().deliveries += std::exchange(unsealed_.deliveries, 0);
    return;
  }
  unsealed_.mark = mark;
  sealed_.push_back(std::exchange(unsealed_, {}));
}

void KeyOrder::release_oldest() {
  for (const Key key : sealed_.front().keys) {
    change(key, [](State& state) { --state.uncommitted; });
    if (!postponed_.empty() && postponed_.erase(redeliverable(key)) > 0) {
      resumed_.push_back(redeliverable(key));
    }
  }
  blocks_all_ -= sealed_.front().blocks_all ? 1 : 0;
  ended_deliveries_ -= sealed_.front().deliveries;
  sealed_.pop_front();
}

std::vector<KeyOrder::BlockedKey> KeyOrder::most_blocked(std::size_t count) const {
  const auto comes_first = [](const BlockedKey& a, const BlockedKey& b) {
    return a.waiting != b.waiting ? a.waiting > b.waiting : a.blocker < b.blocker;
  };
  std::vector<BlockedKey> found;
  for (const State* const state : blocked_) {
    const BlockedKey each{state->name, state->blocker, state->waiting};
    found.insert(std::ranges::upper_bound(found, each, comes_first), each);
    found.resize(std::min(found.size(), count));
  }
  return found;
}

}  // namespace rubus

// KeyOrder: which keys of a consumer with `rubus.order_by` are free, and what waits for the others.
//
// Only the leader has it, and derives it from the consumer's state. A key is blocked while one of
// its messages is pending, and after that until the log has committed the end of that message.
// Keys are hashes: two keys that collide are merely processed in turn. See ADR 96.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/lookup.h"
#include "engine/base/sequence_map.h"
#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"

namespace rubus {

// The token positions of an `order_by` value as bits, or 0 for "subject". Nullopt if it is invalid.
std::optional<std::uint64_t> read_order_tokens(std::string_view text);

class KeyOrder {
 public:
  static constexpr std::uint64_t message_bytes_each = 96;

  using Key = std::uint64_t;
  // A stored message is at {its sequence, 0}, and a redriven copy at {its position, its number}.
  using Place = std::pair<std::uint64_t, std::uint64_t>;
  struct BlockedKey {
    std::string_view name;
    std::uint64_t blocker = 0;  // the sequence of the pending message
    std::uint64_t waiting = 0;
  };

  KeyOrder(std::uint64_t tokens, std::uint64_t seed) : tokens_(tokens), seed_(seed) {}

  // After clear(), the owner adds the consumer's messages again, in ascending order.
  void clear();
  // The sequence at which it continues with that; nullopt when it is done.
  std::optional<std::uint64_t>& incomplete_from() { return incomplete_from_; }
  // The number of the last redriven copy that was added.
  std::uint64_t last_copy() const { return last_copy_; }

  Key key_of(std::string_view subject);
  bool is_unused(Key key) const { return keys_.find(key) == nullptr; }
  // True if the key will be unused after a commit.
  bool is_finishing(Key key) const {
    const auto* const state = keys_.find(key);
    return state != nullptr && (*state)->pending + (*state)->waiting == 0;
  }
  // The oldest waiting message whose key is free.
  std::optional<std::uint64_t> next_ready() const {
    return ready_.empty() ? std::nullopt : std::optional(ready_.begin()->second);
  }

  void add_waiting(std::uint64_t sequence, std::string_view subject, Place place);
  // `key` is used only if the message was not waiting.
  void add_pending(std::uint64_t sequence, Key key);
  // For a message that was delivered before this order existed, so that its key may have several.
  void add_inherited(std::uint64_t sequence, Key key);
  // True if this pending message has to wait for an earlier one. take_resumed() names it later.
  bool postpone_redelivery(std::uint64_t sequence);
  std::vector<std::uint64_t> take_resumed() { return std::exchange(resumed_, {}); }
  const SortedSet<std::uint64_t>& postponed() const { return postponed_; }
  // The message is acknowledged, given up or removed.
  void on_finished(std::uint64_t sequence);
  // The stream has removed a message that the consumer had not reached.
  void on_removed_unread(std::string_view subject);

  // What has finished since the last call is committed when the log reaches `mark`.
  void seal(std::uint64_t mark);
  std::optional<std::uint64_t> oldest_mark() const {
    return sealed_.empty() ? std::nullopt : std::optional(sealed_.front().mark);
  }
  void release_oldest();
  // Blocks every key until the next seal is released.
  void block_all();
  bool is_all_blocked() const { return blocks_all_ > 0; }
  // True if a commit would make a message ready.
  bool awaits_commit() const {
    return is_all_blocked() || contended_ > 0 ||
           (!postponed_.empty() && !(sealed_.empty() && unsealed_.keys.empty()));
  }
  // How many messages it would make ready.
  std::uint64_t contended_keys() const { return contended_; }
  // The delivered messages that have ended, but still block their keys.
  std::uint64_t ended_deliveries() const { return ended_deliveries_; }

  std::uint64_t blocked_keys() const { return blocked_.size(); }
  // Those with the most waiting messages. Visits every blocked key.
  std::vector<BlockedKey> most_blocked(std::size_t count) const;
  std::uint64_t memory_bytes() const {
    return messages_.size() * message_bytes_each + keys_.size() * 128 + keys_peak_ * 64 +
           inherited_.size() * 32 + postponed_.size() * 16 + name_bytes_;
  }

 private:
  struct Waiting {
    Place place;
    std::uint64_t sequence = 0;  // 0: it has left the line, which never begins with such a gap
  };
  struct State {
    SlimDeque<Waiting> line;  // by place
    std::uint32_t pending = 0;
    std::uint32_t uncommitted = 0;  // finished messages
    std::uint32_t waiting = 0;
    std::uint32_t blocked_at = 0;  // its index in blocked_, while it is blocked
    std::uint64_t blocker = 0;
    std::string name;  // set when a message first waits

    bool is_ready() const { return waiting > 0 && pending == 0 && uncommitted == 0; }
    bool is_contended() const { return waiting > 0 && pending == 0 && uncommitted > 0; }
    bool is_blocked() const { return waiting > 0 && pending > 0; }
  };
  struct Finished {
    std::uint64_t mark = 0;
    std::vector<Key> keys;
    std::uint64_t deliveries = 0;  // the other messages were removed undelivered
    bool blocks_all = false;
  };

  std::string_view name_of(std::string_view subject);
  template <class Change>
  void change(Key key, const Change& apply);
  void forget(Key key, const State& state);
  std::uint64_t redeliverable(Key key) const;
  bool leave_line(State& state, std::uint64_t sequence);

  std::uint64_t tokens_;
  std::uint64_t seed_;
  std::string name_;  // reused
  std::optional<std::uint64_t> incomplete_from_ = 0;
  std::uint64_t last_copy_ = 0;

  LookupMap<Key, std::unique_ptr<State>> keys_;
  std::size_t keys_peak_ = 0;  // the table does not shrink until it is empty
  std::vector<State*> blocked_;
  SequenceMap<Key> messages_;                           // pending and waiting
  SortedMap<std::uint64_t, Place> copy_places_;         // of the waiting copies
  SortedMap<Place, std::uint64_t> ready_;               // the first in line for each free key
  SortedSet<std::pair<Key, std::uint64_t>> inherited_;  // pending
  SortedSet<std::uint64_t> postponed_;                  // some of those
  std::vector<std::uint64_t> resumed_;
  Finished unsealed_;
  SlimDeque<Finished> sealed_;
  std::uint64_t blocks_all_ = 0;
  std::uint64_t contended_ = 0;
  std::uint64_t ended_deliveries_ = 0;
  std::uint64_t name_bytes_ = 0;
};

}  // namespace rubus

// DeadLetters: the messages that a consumer never delivers again, although they are not
// acknowledged. They stay in a work queue or interest stream, unless they leave.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/consumer/pending_messages.h"

namespace rubus {

// LeavingMessages: the messages that wait until a dead-letter stream has stored them. Each is
// pending, or set aside among the consumer's dead letters (ADR 108).
// Invariant: each one that begins to leave is still here, or counts as moved, lost or returned.
class LeavingMessages {
 public:
  static constexpr std::size_t detail_size_max = 200;
  static constexpr std::uint64_t checkpoint_bytes_each = 24;  // both without the detail
  static constexpr std::uint64_t bytes_each = 96 + 3 * checkpoint_bytes_each;

  struct Entry {
    std::uint64_t number = 0;    // unique, because a message can fail again after a redrive
    bool is_terminated = false;  // otherwise it has reached max_deliver
    std::string detail;          // the reason that the client gave
    bool is_spent = false;       // a leader has seen that it has no hops left; not logged
  };
  // `returned`: the consumer will deliver it again, or no longer has a destination.
  enum class End : std::uint8_t { moved, lost, returned };

  const SortedMap<std::uint64_t, Entry>& all() const { return entries_; }
  bool empty() const { return entries_.empty(); }
  bool contains(std::uint64_t sequence) const { return !empty() && entries_.contains(sequence); }
  std::size_t movable() const { return entries_.size() - spent_; }
  bool was_used() const { return begun_ > 0; }
  std::uint64_t moved() const { return moved_; }
  std::uint64_t lost() const { return lost_; }

  void begin(std::uint64_t sequence, bool is_terminated, std::string_view detail) {
    add(sequence, {++begun_, is_terminated, std::string(detail.substr(0, detail_size_max))});
  }
  // False if the message is not leaving.
  bool end(std::uint64_t sequence, End how) {
    if (!contains(sequence)) {
      return false;
    }
    const auto found = entries_.find(sequence);
    detail_bytes_ -= found->second.detail.size();
    spent_ -= found->second.is_spent ? 1U : 0U;
    entries_.erase(found);
    moved_ += how == End::moved ? 1 : 0;
    lost_ += how == End::lost ? 1 : 0;
    return true;
  }

  void mark_spent(std::uint64_t sequence) {
    spent_ += std::exchange(entries_[sequence].is_spent, true) ? 0U : 1U;
  }
  // For dead letters that were removed before it was their turn to leave.
  void count_lost(std::uint64_t count) { lost_ += was_used() ? count : 0; }

  std::uint64_t checkpoint_bytes() const {
    return entries_.size() * checkpoint_bytes_each + detail_bytes_;
  }
  std::uint64_t memory_bytes() const { return entries_.size() * bytes_each + 4 * detail_bytes_; }

  void write(PackWriter& writer) const {
    for (const std::uint64_t count : {begun_, moved_, lost_, std::uint64_t{entries_.size()}}) {
      writer.number(count);
    }
    for (const auto& [sequence, entry] : entries_) {
      writer.number(sequence);
      writer.number(entry.number);
      writer.truth(entry.is_terminated);
      writer.text(entry.detail);
    }
  }
  void read(PackReader& reader) {
    for (std::uint64_t* const count : {&begun_, &moved_, &lost_}) {
      *count = reader.number();
    }
    for (std::uint64_t left = reader.count(); left > 0 && !reader.failed(); --left) {
      const std::uint64_t sequence = reader.number();
      add(sequence, {reader.number(), reader.truth(), std::string(reader.text())});
    }
  }

 private:
  void add(std::uint64_t sequence, const Entry& entry) {
    detail_bytes_ += entries_.try_emplace(sequence, entry).second ? entry.detail.size() : 0;
  }

  SortedMap<std::uint64_t, Entry> entries_;
  std::uint64_t detail_bytes_ = 0;
  std::size_t spent_ = 0;
  std::uint64_t begun_ = 0;
  std::uint64_t moved_ = 0;
  std::uint64_t lost_ = 0;
};

class DeadLetters {
 public:
  static constexpr std::uint64_t checkpoint_bytes_each = 12;
  static constexpr std::uint64_t bytes_each = 40 + 2 * checkpoint_bytes_each;

  bool empty() const { return entries_.empty(); }
  std::size_t size() const { return entries_.size(); }
  bool contains(std::uint64_t sequence) const { return !empty() && entries_.contains(sequence); }
  std::uint64_t first() const { return entries_.begin()->first; }
  std::optional<PendingMessage> find(std::uint64_t sequence) const {
    const auto found = entries_.find(sequence);
    return found == entries_.end() ? std::nullopt : std::optional(describe(*found));
  }
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const auto& each : entries_) {
      visit(describe(each));
    }
  }
  const LeavingMessages& leaving() const { return leaving_; }
  LeavingMessages& leaving() { return leaving_; }
  std::size_t pending_leaving() const { return leaving_.all().size() - set_aside_; }
  std::size_t staying() const { return size() - set_aside_; }
  // What a consumer with a target has yet to move.
  std::uint64_t waiting() const { return size() + pending_leaving(); }
  // The first that is not leaving. Successive calls pass each leaving one once.
  std::optional<std::uint64_t> first_staying() {
    for (auto at = entries_.lower_bound(staying_from_); staying() > 0 && at != entries_.end();
         ++at) {
      staying_from_ = at->first;
      if (!leaving_.contains(at->first)) {
        return at->first;
      }
    }
    return std::nullopt;
  }

  void add(const PendingMessage& message) {
    entries_[message.sequence] = {message.consumer_sequence, message.deliveries};
    staying_from_ = std::min(staying_from_, message.sequence);
    changes_.record(row_bytes(), [&message](std::string& rows) { write_row(rows, message); });
  }
  // For one that was added and is not set aside yet.
  void set_aside(std::uint64_t sequence, bool is_terminated) {
    if (!leaving_.contains(sequence)) {
      leaving_.begin(sequence, is_terminated, {});
    }
    ++set_aside_;
  }
  // True if it was leaving.
  bool erase(std::uint64_t sequence, LeavingMessages::End how) {
    if (entries_.erase(sequence) == 0) {
      return false;
    }
    changes_.record(row_bytes(), [sequence](std::string& rows) { write_row(rows, {sequence}); });
    const bool was_leaving = leaving_.end(sequence, how);
    set_aside_ -= was_leaving ? 1U : 0U;
    return was_leaving;
  }
  void clear(Disposal* disposal) {
    Disposal::clear(disposal, entries_, size() * 40);
    set_aside_ = 0;
    changes_.stop();
  }

  // For a PartChain. A row without deliveries erases its message.
  ChangeRecorder& changes() { return changes_; }
  std::uint64_t row_bytes() const { return size() * checkpoint_bytes_each; }
  std::uint64_t copy_rows(std::uint64_t from, std::uint64_t bytes, std::string& rows) const {
    auto at = entries_.lower_bound(from);
    for (; at != entries_.end() && rows.size() < bytes; ++at) {
      write_row(rows, describe(*at));
    }
    return at == entries_.end() ? 0 : at->first;
  }
  bool apply_rows(std::string_view rows) {
    PackReader reader(rows);
    while (!reader.failed() && !reader.is_done()) {
      const std::uint64_t sequence = reader.number();
      const Entry entry{reader.number(), static_cast<std::uint32_t>(reader.number())};
      if (entry.deliveries == 0) {
        entries_.erase(sequence);
      } else if (entry.consumer_sequence == 0) {
        return false;
      } else {
        entries_[sequence] = entry;
        staying_from_ = 0;
      }
    }
    return !reader.failed();
  }

 private:
  static void write_row(std::string& rows, const PendingMessage& message) {
    PackWriter writer(rows);
    write_pending(writer, message);
  }

  struct Entry {
    std::uint64_t consumer_sequence = 0;
    std::uint32_t deliveries = 0;
  };

  static PendingMessage describe(const std::pair<const std::uint64_t, Entry>& each) {
    return {each.first, each.second.consumer_sequence, each.second.deliveries};
  }

  SortedMap<std::uint64_t, Entry> entries_;
  std::size_t set_aside_ = 0;       // how many of them are leaving
  std::uint64_t staying_from_ = 0;  // all before it are leaving
  LeavingMessages leaving_;
  ChangeRecorder changes_;
};

}  // namespace rubus

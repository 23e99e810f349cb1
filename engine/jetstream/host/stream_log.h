// StreamLog: the entries of one stream, numbered and on their way to the disk.
//
// The entry under way is written as a text and, for messages, the publisher's own bytes. What has
// become certain is told from outside; until then nothing that rests on it may be said. A log of
// this node alone is certain when it is on the disk; one that several nodes share, when it is on
// those of a quorum, and only its leader may write.
// Invariants: indexes rise, without gaps in a log of one node; durable() <= last().
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/packed.h"
#include "engine/meta/shared_log.h"
#include "engine/raft/group_table.h"
#include "engine/seam/store.h"
#include "engine/step_context.h"
#include "engine/stream/entry_kind.h"

namespace rubus {

class StreamLog {
 public:
  // `groups`: those of this node, if it shares logs with others.
  StreamLog(StepContext& step, GroupTable* groups, LogId id)
      : step_(step),
        groups_(groups != nullptr && groups->find_by_log(id) != nullptr ? groups : nullptr),
        group_(groups_ == nullptr ? nullptr : groups_->find_by_log(id)),
        id_(id) {
    ensure(id.value != 0, "a log has a name");
    ensure(!is_shared(id) || group_ != nullptr, "a shared log has a group, which outlives this");
  }

  LogId id() const { return id_; }
  std::uint64_t last() const { return last_; }
  std::uint64_t durable() const { return durable_; }
  bool is_settled() const { return durable_ == last_; }
  // Whether what was written leaves with the next flush.
  bool is_hurried() const { return urgent_ == last_ || is_settled(); }
  // Of all entries since the start of the process.
  std::uint64_t written_bytes() const { return written_bytes_; }

  // Null: no other node keeps it.
  const RaftGroup* group() const { return group_; }
  RaftGroup& use_group() { return *groups_->use(group_->id()); }
  bool may_append() const { return group_ == nullptr || group_->is_leading(); }
  // More than the disks of the others take in time is refused.
  bool has_room() const { return group_ == nullptr || group_->may_propose(); }

  void open(bool in_memory) { step_.store->list.emplace_back(OpenLog{id_, in_memory}); }

  // `write(text)` says what the entry is made of, `body` what follows it.
  template <class Write>
  std::uint64_t append(std::uint64_t sequence, Slice body, bool is_urgent, const Write& write) {
    if (groups_ != nullptr) {
      // Followers acknowledge after a flush. Lazy entries must not fill the replication window
      // (RaftSettings::in_flight_messages_max), or an urgent one would wait behind them.
      constexpr std::uint64_t lazy_entries_max = 48;
      is_urgent = is_urgent || last_ - std::max(urgent_, durable_) >= lazy_entries_max;
      text_.clear();
      write(text_);
      written_bytes_ += text_.size() + body.size();
      last_ = use_group().propose(text_, std::move(body), sequence, is_urgent);
      urgent_ = is_urgent ? last_ : urgent_;
      return last_;
    }
    std::string& text = step_.store->text;
    const std::size_t begin = text.size();
    write(text);
    AppendEntry entry;
    entry.log = id_;
    entry.index = ++last_;
    entry.term = 1;
    entry.sequence = sequence;
    entry.text_at = static_cast<std::uint32_t>(begin);
    entry.text_size = static_cast<std::uint32_t>(text.size() - begin);
    entry.body = std::move(body);
    entry.is_urgent = is_urgent;
    urgent_ = is_urgent ? last_ : urgent_;
    written_bytes_ += entry.text_size + entry.body.size();
    step_.store->list.emplace_back(std::move(entry));
    return last_;
  }
  // An entry without a message: its kind, then what `write(PackWriter&)` says.
  template <class Write>
  std::uint64_t append(EntryKind kind, bool is_urgent, const Write& write) {
    return append(0, {}, is_urgent, [&](std::string& text) {
      PackWriter writer(text);
      writer.byte(static_cast<std::uint8_t>(kind));
      write(writer);
    });
  }

  void on_durable(std::uint64_t index) {
    // A group has entries of its own, of which a stream knows nothing.
    ensure(index <= last_ || groups_ != nullptr, "only what was written becomes durable");
    durable_ = std::max(durable_, std::min(index, last_));
  }
  // Found on the disk, or committed by others. False: this cannot follow.
  bool take(std::uint64_t index) {
    if (groups_ == nullptr ? index != last_ + 1 : index <= last_) {
      return false;
    }
    restore(index);
    return true;
  }
  void restore(std::uint64_t index) { last_ = durable_ = index; }

 private:
  StepContext& step_;
  GroupTable* const groups_;  // null: a log of this node alone
  const RaftGroup* const group_;
  const LogId id_;
  std::uint64_t last_ = 0;
  std::uint64_t durable_ = 0;
  std::uint64_t urgent_ = 0;  // the last entry that somebody waits for
  std::uint64_t written_bytes_ = 0;
  std::string text_;  // reused
};

}  // namespace rubus

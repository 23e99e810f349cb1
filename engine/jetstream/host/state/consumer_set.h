// ConsumerSet: the replicated state of a stream's consumers. ConsumerHosts serves their clients.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/consumer/consumer.h"
#include "engine/jetstream/host/state/read_pins.h"
#include "engine/jetstream/readers/consumer_agenda.h"
#include "engine/stream/filter_index.h"

namespace rubus {

class ConsumerSet {
 public:
  using ByName = SortedMap<std::string, Consumer*>;
  struct Counts {
    std::uint64_t listed = 0;   // all but direct consumers
    std::uint64_t limited = 0;  // those that count towards max_consumers
  };
  struct Suspects {
    std::uint64_t first = 0;
    std::uint64_t end = 0;
    std::vector<std::string> subjects;  // empty: any
  };
  enum class Removal : std::uint8_t { other, deleted, erased, displaced };
  struct RemovalEffect {
    std::uint64_t work = 0;
    bool is_still_wanted = false;  // see UnreadMessages::displaced()
  };
  struct Change {
    std::uint32_t number = 0;
    std::shared_ptr<Consumer> added;  // null: removed
  };

  const ByName& by_name() const { return by_name_; }
  bool empty() const { return by_name_.empty(); }
  static constexpr std::size_t few = 16;
  bool has_many() const { return by_name_.size() > few; }
  const Counts& counts() const { return counts_; }
  bool feeds_streams() const { return counts_.limited < by_name_.size(); }
  Consumer* find(std::string_view name) const;
  Consumer* find(std::uint32_t number) const;
  // The highest number that a consumer ever had. Numbers are not reused.
  std::uint32_t last_number() const { return last_number_; }
  // Grows when a lasting consumer is added, configured or removed.
  std::uint64_t lasting_changes() const { return lasting_changes_; }
  // For the large tables of the whole stream.
  ChangeLimit& change_limit() { return change_limit_; }
  void restore_last_number(std::uint32_t number) { last_number_ = number; }
  std::vector<Consumer*> in_memory() const;
  // True if the filter of any consumer matches.
  bool wants(std::string_view subject) const;
  // True if any consumer has yet to receive or acknowledge the message. Charges its work.
  bool needs(const MessageTable& messages, std::uint64_t sequence) const;
  // True if any consumer has acknowledged it.
  bool has_acknowledged(std::uint64_t sequence, const StreamSubject& subject) const;
  // Bounds the messages that no consumer needs, by subjects and without reading the index. The
  // caller removes them all; until the next call the set tracks where further ones can arise.
  Suspects take_suspects(const MessageTable& messages);
  // For a change outside this class after which any message may be unneeded.
  void suspect_all_messages() { suspects_all_ = true; }
  // The same for those that match the consumer's present filter.
  void suspect_messages_of(const Consumer& consumer);

  void add(std::unique_ptr<Consumer> state);
  void configure(Consumer& consumer, const ConsumerConfig& config);
  void remove(const Consumer& consumer);
  // Both return the work that they took beyond that of a few consumers; see WorkBudget.
  std::uint64_t on_stored(std::uint64_t sequence, const StreamSubject& subject);
  void on_commit(std::uint64_t sequence) { committed_ = sequence; }
  // Unless the message is erased, pins it for the watchers that have yet to deliver it.
  RemovalEffect on_removed(const Stream::Removed& removed, std::string_view subject, Removal cause,
                           const std::shared_ptr<ReadPins>& pins);
  void on_emptied(std::uint64_t next_sequence);
  // Call when a watcher may have finished with its replaced first values.
  void update_pin(const Consumer& consumer) {
    if (!pins_.empty() && consumer.unread().replaced().empty()) {
      pins_.erase(consumer.number());
    }
  }
  // Call when a consumer may have begun to count its messages.
  void watch_count(const Consumer& consumer);
  bool is_counting() const { return !counting_.empty(); }
  void continue_counting();
  // While set, removals queue no advisories: the leader that wrote the entry has sent them.
  void set_replaying(bool is_replaying) { is_replaying_ = is_replaying; }

  // For ConsumerHosts, which empties both: the consumers that were added or removed, in order, and
  // those whose state has changed.
  std::vector<Change>& changes() { return changes_; }
  ConsumerAgenda& agenda() { return agenda_; }
  void mark_active(std::uint32_t number) { agenda_.activate(number); }

 private:
  static std::uint64_t work_of(std::size_t visits) { return visits > few ? 8 * visits : 0; }
  void index(const Consumer& consumer);
  void unindex(const Consumer& consumer);

  ChangeLimit change_limit_;
  SortedMap<std::uint32_t, std::shared_ptr<Consumer>> by_number_;
  mutable Consumer* recent_ = nullptr;      // of by_number_
  mutable std::uint32_t last_needing_ = 0;  // it probably needs the next message too
  ByName by_name_;
  std::vector<Change> changes_;
  FilterIndex by_filter_;
  SortedSet<std::uint32_t> counting_;
  std::uint32_t last_counted_ = 0;
  SortedMap<std::uint32_t, std::unique_ptr<ReadPin>> pins_;  // of UnreadMessages::replaced()
  ConsumerAgenda agenda_;
  std::uint32_t last_number_ = 0;
  std::uint64_t lasting_changes_ = 0;
  Counts counts_;
  // Unless suspects_all_, an interest stream has unneeded messages only on these patterns.
  std::vector<std::string> suspected_patterns_;
  bool suspects_all_ = true;
  std::uint64_t committed_ = 0;
  bool is_replaying_ = false;
};

}  // namespace rubus

// IndexCheckpoint: stores a MessageTable as checkpoint parts, and reads it back. See ADR 62, and
// storage/format.md for the parts.
//
// A subject with many messages is listed with its counts. Any other is named in the pages of its
// messages, and a start reads those pages to count it. Until then the table is loading, and only
// tells which sequences have a message.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/slim_deque.h"
#include "engine/base/sorted.h"
#include "engine/seam/store.h"
#include "engine/stream/message_table.h"

namespace rubus {

// A snapshot writes its rows under the other generation of keys while the old checkpoint holds.
namespace index_keys {
inline constexpr std::uint64_t second_generation = std::uint64_t{1} << 56U;
inline constexpr std::uint64_t first_offsets = std::uint64_t{2} << 56U;
inline constexpr std::uint64_t first_subjects = std::uint64_t{3} << 56U;
inline constexpr std::uint64_t gaps = std::uint64_t{4} << 56U;
inline constexpr std::uint64_t generation = gaps + 1;  // present if it is the second
// Plus a sequence: the pages before it are gone, although the store may still have their parts.
inline constexpr std::uint64_t purged_below = gaps + 2;
inline constexpr std::uint64_t first_summary_block = std::uint64_t{5} << 56U;
inline constexpr std::uint64_t first_span_counts = std::uint64_t{6} << 56U;
inline constexpr std::uint64_t end = std::uint64_t{7} << 56U;

constexpr std::uint64_t rows(std::uint64_t first) { return first << 1U; }
constexpr std::uint64_t summary(std::uint64_t first) { return first << 1U | 1U; }
constexpr bool is_summary_block(std::uint64_t key) {
  return key >= first_summary_block && key < first_span_counts;
}
// The sequence of a key from purged_below on; 0 for any other key.
constexpr std::uint64_t purge_bound(std::uint64_t key) {
  return key >= purged_below && key < first_summary_block ? key - purged_below : 0;
}
// Whether the key is that of the rows, summary or offsets of a page before `bound`.
constexpr bool is_purged(std::uint64_t key, std::uint64_t bound) {
  const std::uint64_t first =
      key < first_offsets ? (key & ~second_generation) >> 1U : key - first_offsets;
  return key < first_subjects && first != 0 && first < bound;
}
}  // namespace index_keys

class IndexCheckpoint {
 public:
  explicit IndexCheckpoint(MessageTable& table) : table_(table) {}

  // 0, or index_keys::second_generation.
  std::uint64_t generation() const { return generation_; }
  // Appends the changed parts. Without `is_extended` it adds none that older releases cannot read.
  // It rewrites about `merged_bytes_max` of older pages. If more than `erased_pages_max` are gone,
  // it leaves those before the first message to drop_purged_parts(). See ADR 148.
  void save(std::vector<CheckpointPart>& parts, bool is_extended, std::uint64_t merged_bytes_max,
            std::uint64_t erased_pages_max = UINT64_MAX);
  // In place of save(), for an index that is never read again: only merges its thin pages.
  void compact(std::uint64_t merged_bytes_max);
  // Call after the checkpoint's request, and after a restore() that has found such parts.
  void drop_purged_parts(LogId log, StoreWishes& store);
  bool has_purged_parts() const { return has_purged_parts_; }

  // Call after each save() from feature level 5 on, and at any level if counts were restored.
  void save_span_counts(std::vector<CheckpointPart>& parts) {
    table_.spans().save(parts, index_keys::first_span_counts);
  }

  // Takes the index parts that are not rows. `parts` and `deferred` are sorted by key. Then the
  // caller sets the table's end, and calls begin_loading(). Each returns false for malformed bytes.
  bool restore(std::span<const CheckpointPart> parts, std::span<const DeferredPart> deferred);
  bool begin_loading(std::span<const CheckpointPart> parts);
  // The same, one part per call. Sets `is_done` once the other rows have to be read from the disk.
  bool load_next(std::span<const CheckpointPart> parts, bool& is_done);
  // Until the rows of these pages are loaded, the table does not know which sequences it has.
  bool has_old_summaries() const { return !old_summaries_.empty(); }

  // Stops loading. The caller clears the table, and the next checkpoint then deletes every page.
  // Returns about how many messages the pages had.
  std::uint64_t abandon_loading();

  // The keys of the rows that the table waits for.
  std::vector<std::uint64_t> wanted_keys() const;
  // `key` is the first of wanted_keys() while the table is loading. An empty part is gone.
  bool on_rows(std::uint64_t key, std::string_view bytes);

 private:
  void merge_thin_pages(std::uint64_t bytes_max);
  void save_purge_bound(std::vector<CheckpointPart>& parts);
  void save_subjects(std::vector<CheckpointPart>& parts, bool may_list);
  void save_page(std::uint64_t first, std::vector<CheckpointPart>& parts);
  void save_summaries(std::vector<CheckpointPart>& parts, bool may_use_blocks);
  bool restore_subject(SubjectNumber number, std::string_view name);
  bool restore_subjects(std::uint64_t chunk, std::string_view bytes);
  bool restore_page(std::uint64_t first, std::span<const CheckpointPart> parts, bool has_rows);
  bool add_page(std::uint64_t first, MessagePage page, bool has_rows);
  bool load_unread(std::uint64_t first, PackReader& rows);
  bool count_subjects(std::uint64_t first, MessagePage& page, PackReader& names);
  bool has_known_subjects(const MessagePage& page) const;
  bool finish_loading();

  MessageTable& table_;
  std::uint64_t generation_ = 0;
  std::uint64_t purged_below_ = 0;
  bool has_purged_parts_ = false;          // which the store has not been told to drop
  std::vector<std::uint64_t> stale_keys_;  // of an interrupted snapshot
  SlimDeque<std::uint64_t> unread_;        // pages, ascending
  // Summaries of an older release, which cannot be decoded before their rows.
  SortedMap<std::uint64_t, std::string> old_summaries_;
  // Of the subjects that are loaded so far.
  std::uint64_t counted_messages_ = 0;
  std::vector<std::uint64_t> listed_lasts_;
  std::uint64_t next_subjects_ = index_keys::first_subjects;  // the key, for load_next()
};

}  // namespace rubus

#include "engine/stream/index/index_checkpoint.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/scratch_text.h"
#include "engine/stream/index/summary_blocks.h"

namespace rubus {

namespace {

std::string_view find_part(std::span<const CheckpointPart> parts, std::uint64_t key) {
  const auto found = std::ranges::lower_bound(parts, key, {}, &CheckpointPart::key);
  return found == parts.end() || found->key != key ? std::string_view() : found->bytes;
}

std::span<const CheckpointPart> parts_between(std::span<const CheckpointPart> parts,
                                              std::uint64_t first_key, std::uint64_t end_key) {
  return {std::ranges::lower_bound(parts, first_key, {}, &CheckpointPart::key),
          std::ranges::lower_bound(parts, end_key, {}, &CheckpointPart::key)};
}

std::uint64_t page_of_rows(std::uint64_t key) {
  return (key & ~index_keys::second_generation) >> 1U;
}

// Numbers are mostly dense, and then a bit for each sorts them in linear time.
void sort_distinct(std::vector<SubjectNumber>& numbers, SubjectNumber end) {
  if (end / 64 > numbers.size()) {
    std::ranges::sort(numbers);
    numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
    return;
  }
  std::vector<std::uint64_t> words(end / 64 + 1);
  for (const SubjectNumber number : numbers) {
    words[number / 64] |= std::uint64_t{1} << (number % 64);
  }
  auto next = numbers.begin();
  for (SubjectNumber word = 0; word < words.size(); ++word) {
    for (std::uint64_t bits = words[word]; bits != 0; bits &= bits - 1) {
      *next++ = word * 64 + static_cast<SubjectNumber>(std::countr_zero(bits));
    }
  }
  numbers.erase(next, numbers.end());
}

// The subjects of the page's messages that the checkpoint does not list, in ascending order.
std::vector<SubjectNumber> unlisted_subjects(const MessagePage& page,
                                             const SubjectTable& subjects) {
  std::vector<SubjectNumber> numbers(page.row_count());
  page.rows().copy_subjects(0, numbers);
  auto end = numbers.begin();
  std::uint32_t row = 0;
  for (const SubjectNumber number : numbers) {
    if (page.has(row) && !subjects.is_listed(number)) {
      *end++ = number;
    }
    ++row;
  }
  numbers.erase(end, numbers.end());
  sort_distinct(numbers, subjects.number_end());
  return numbers;
}

}  // namespace

// ---- saving -------------------------------------------------------------------------------------

// A merged page keeps four bytes per message in memory. That pays at once if few messages are left,
// or if the subjects cost more anyway.
void IndexCheckpoint::merge_thin_pages(std::uint64_t bytes_max) {
  const bool has_many_subjects =
      table_.messages() < table_.subjects().size() * SubjectTable::listed_messages_min;
  const std::uint64_t row_bytes =
      12 + table_.subjects().name_bytes() / std::max<std::size_t>(1, table_.subjects().size());
  table_.pages().merge_thin_pages(has_many_subjects ? MessagePage::rows_max * 3 / 8 : 32,
                                  bytes_max / row_bytes);
}

void IndexCheckpoint::compact(std::uint64_t merged_bytes_max) {
  merge_thin_pages(merged_bytes_max);
  table_.on_saved();
}

void IndexCheckpoint::save(std::vector<CheckpointPart>& parts, bool is_extended,
                           std::uint64_t merged_bytes_max, std::uint64_t erased_pages_max) {
  ensure(!table_.is_loading(), "a checkpoint is saved from a complete index");
  PageSet& pages = table_.pages();
  save_subjects(parts, is_extended);
  if (is_extended) {
    merge_thin_pages(merged_bytes_max);
  }
  if (is_extended && table_.gaps().take_change()) {
    parts.push_back({index_keys::gaps, table_.gaps().encode()});
  }
  for (const std::uint64_t key : std::exchange(stale_keys_, {})) {
    parts.push_back({key, {}});
  }
  if (pages.erased().size() > erased_pages_max) {
    save_purge_bound(parts);
  }
  for (const auto& [first, flags] : pages.erased()) {
    if (first < purged_below_) {
      continue;
    }
    parts.push_back({index_keys::rows(first) | generation_, {}});
    if (flags.has_saved_offsets) {
      parts.push_back({index_keys::first_offsets + first, {}});
    }
  }
  for (const std::uint64_t first : pages.changed()) {
    if (pages.at(first).flags().has_new_rows) {
      save_page(first, parts);
    }
  }
  save_summaries(parts, is_extended);  // after all rows, so that a start gets them with one read
  table_.on_saved();
}

// No later page can begin before the bound.
void IndexCheckpoint::save_purge_bound(std::vector<CheckpointPart>& parts) {
  const PageSet::Pages& pages = table_.pages().all();
  const std::uint64_t bound = pages.empty() ? table_.end() : pages.begin()->first;
  if (bound <= purged_below_ || bound >= index_keys::second_generation / 2) {
    return;
  }
  if (purged_below_ != 0) {
    parts.push_back({index_keys::purged_below + purged_below_, {}});
  }
  parts.push_back({index_keys::purged_below + bound, "1"});
  purged_below_ = bound;
  has_purged_parts_ = true;
}

void IndexCheckpoint::drop_purged_parts(LogId log, StoreWishes& store) {
  if (!std::exchange(has_purged_parts_, false)) {
    return;
  }
  for (const std::uint64_t generation : {std::uint64_t{0}, index_keys::second_generation}) {
    store.list.emplace_back(DropParts{log, generation + index_keys::rows(1),
                                      generation + index_keys::rows(purged_below_)});
  }
  store.list.emplace_back(
      DropParts{log, index_keys::first_offsets, index_keys::first_offsets + purged_below_});
}

void IndexCheckpoint::save_summaries(std::vector<CheckpointPart>& parts, bool may_use_blocks) {
  PageSet& pages = table_.pages();
  SortedSet<std::uint64_t> blocks;
  for (const auto& [first, flags] : pages.erased()) {
    if (flags.is_in_block) {
      blocks.insert(blocks.end(), first / summary_block_sequences);
    } else if (first >= purged_below_) {
      parts.push_back({index_keys::summary(first), {}});
    }
  }
  for (const std::uint64_t first : pages.changed()) {
    MessagePage& page = pages.at(first);
    MessagePage::Flags& flags = page.flags();
    const bool was_in_block = flags.is_in_block;
    flags.is_in_block = may_use_blocks && page.is_dense();
    if (was_in_block || flags.is_in_block) {
      blocks.insert(first / summary_block_sequences);
    }
    if (!flags.is_in_block) {
      parts.push_back({index_keys::summary(first), page.encode_summary()});
    } else if (flags.is_saved && !was_in_block) {
      parts.push_back({index_keys::summary(first), {}});
    }
    if (flags.has_new_rows && page.is_merged()) {
      parts.push_back({index_keys::first_offsets + first, page.encode_offsets()});
    }
  }
  for (const std::uint64_t block : blocks) {
    parts.push_back({index_keys::first_summary_block + block, encode_summary_block(pages, block)});
  }
}

void IndexCheckpoint::save_subjects(std::vector<CheckpointPart>& parts, bool may_list) {
  SubjectTable& subjects = table_.mutable_subjects();
  for (const std::uint32_t chunk : subjects.take_changed_chunks(may_list)) {
    std::string bytes;
    PackWriter writer(bytes);
    for (SubjectNumber at = 0; at < SubjectTable::chunk_size; ++at) {
      if (const SubjectNumber number = chunk * SubjectTable::chunk_size + at;
          subjects.is_listed(number)) {
        const StreamSubject& subject = subjects.at(number);
        writer.number(at);
        writer.text(subject.name());
        writer.number(subject.messages);
        writer.number(subject.last);
        writer.number(subject.last - subject.not_before);
      }
    }
    parts.push_back({index_keys::first_subjects + chunk, std::move(bytes)});
  }
}

void IndexCheckpoint::save_page(std::uint64_t first, std::vector<CheckpointPart>& parts) {
  MessagePage& page = table_.pages().at(first);
  const SubjectTable& subjects = table_.subjects();
  const std::vector<SubjectNumber> named = unlisted_subjects(page, subjects);
  std::string bytes;
  PackWriter writer(bytes);
  page.rows().write(writer);
  writer.number(named.size());
  constexpr std::size_t two_numbers_max = 10;  // of 32 bits
  std::size_t size = packed_number_size_max;
  for (const SubjectNumber number : named) {
    size += subjects.at(number).name().size() + two_numbers_max;
  }
  const auto names = std::make_unique_for_overwrite<char[]>(size);
  char* end = names.get();
  for (const SubjectNumber number : named) {
    const std::string_view name = subjects.at(number).name();
    end = put_short_text(put_packed_number(put_packed_number(end, number), name.size()), name);
  }
  bytes.append(text_between(names.get(), end));
  page.flags().names_subjects = !named.empty();
  parts.push_back({index_keys::rows(first) | generation_, std::move(bytes)});
}

// ---- restoring ----------------------------------------------------------------------------------

bool IndexCheckpoint::restore(std::span<const CheckpointPart> parts,
                              std::span<const DeferredPart> deferred) {
  table_.set_loading(true);
  counted_messages_ = 0;
  generation_ =
      find_part(parts, index_keys::generation).empty() ? 0 : index_keys::second_generation;
  if (!table_.gaps().decode(find_part(parts, index_keys::gaps))) {
    return false;
  }
  const auto bound =
      std::ranges::lower_bound(parts, index_keys::purged_below, {}, &CheckpointPart::key);
  purged_below_ = bound == parts.end() ? 0 : index_keys::purge_bound(bound->key);
  const auto skips = [this](std::uint64_t key) {
    const bool is_purged = index_keys::is_purged(key, purged_below_);
    has_purged_parts_ = has_purged_parts_ || is_purged;
    return is_purged;
  };
  std::size_t summaries = 0;
  for (const CheckpointPart& part : parts) {
    const bool is_summary = part.key < index_keys::second_generation && part.key % 2 == 1;
    summaries += !skips(part.key) && is_summary ? 1U : 0U;
  }
  SummaryBlockReader blocks(
      parts_between(parts, index_keys::first_summary_block, index_keys::first_span_counts),
      index_keys::first_summary_block);
  const auto take_rows = [&](std::uint64_t key, bool has_rows) {
    if (!is_deferrable_part(key) || skips(key)) {
      return true;
    }
    if ((key & index_keys::second_generation) != generation_) {
      stale_keys_.push_back(key);
      return true;
    }
    const std::uint64_t first = page_of_rows(key);
    if (first == 0 || (!unread_.empty() && unread_.back() >= first)) {
      return false;
    }
    if (first == blocks.first()) {
      return add_page(first, blocks.take(), has_rows);
    }
    summaries -= find_part(parts, index_keys::summary(first)).empty() ? 0U : 1U;
    return restore_page(first, parts, has_rows);
  };
  // The store defers all rows of a checkpoint, or none.
  return std::ranges::all_of(parts, [&](const auto& each) { return take_rows(each.key, true); }) &&
         std::ranges::all_of(deferred,
                             [&](const auto& each) { return take_rows(each.key, false); }) &&
         summaries == 0 && blocks.is_done() &&
         table_.spans().restore(
             parts_between(parts, index_keys::first_span_counts, index_keys::end),
             index_keys::first_span_counts);
}

// Each number was once that of a message's subject, which bounds the table that it indexes.
bool IndexCheckpoint::restore_subject(SubjectNumber number, std::string_view name) {
  return number < table_.end() && table_.mutable_subjects().restore(number, name);
}

bool IndexCheckpoint::restore_subjects(std::uint64_t chunk, std::string_view bytes) {
  SubjectTable& subjects = table_.mutable_subjects();
  for (PackReader reader(bytes); !reader.is_done();) {
    const std::uint64_t at = reader.number();
    const std::string_view name = reader.text();
    const std::uint64_t messages = reader.number();
    const std::uint64_t last = reader.number();
    const std::uint64_t span = reader.number();
    const auto number = static_cast<SubjectNumber>(chunk * SubjectTable::chunk_size + at);
    if (reader.failed() || at >= SubjectTable::chunk_size ||
        number / SubjectTable::chunk_size != chunk || messages == 0 || span >= last ||
        !restore_subject(number, name)) {
      return false;
    }
    StreamSubject& subject = subjects.at(number);
    subject.messages = messages;
    subject.last = last;
    subject.not_before = last - span;
    subjects.restore_listed(number);
    counted_messages_ += messages;
    listed_lasts_.push_back(last);
  }
  return true;
}

bool IndexCheckpoint::restore_page(std::uint64_t first, std::span<const CheckpointPart> parts,
                                   bool has_rows) {
  const std::string_view summary = find_part(parts, index_keys::summary(first));
  if (!MessagePage::is_complete_summary(summary)) {
    old_summaries_.emplace(first, summary);
    unread_.push_back(first);
    return true;
  }
  MessagePage page;
  const std::string_view offsets = find_part(parts, index_keys::first_offsets + first);
  return page.decode_summary(summary) && (offsets.empty() || page.decode_offsets(offsets)) &&
         add_page(first, std::move(page), has_rows);
}

bool IndexCheckpoint::add_page(std::uint64_t first, MessagePage page, bool has_rows) {
  if (page.flags().names_subjects || has_rows || !table_.pages().is_paged()) {
    unread_.push_back(first);
  }
  return table_.pages().restore(first, std::move(page));
}

bool IndexCheckpoint::begin_loading(std::span<const CheckpointPart> parts) {
  for (bool is_done = false; !is_done;) {
    if (!load_next(parts, is_done)) {
      return false;
    }
  }
  return true;
}

bool IndexCheckpoint::load_next(std::span<const CheckpointPart> parts, bool& is_done) {
  const auto subjects = std::ranges::lower_bound(parts, next_subjects_, {}, &CheckpointPart::key);
  if (subjects != parts.end() && subjects->key < index_keys::gaps) {
    next_subjects_ = subjects->key + 1;
    table_.searches().charge(subjects->bytes.size());
    return restore_subjects(subjects->key - index_keys::first_subjects, subjects->bytes);
  }
  if (unread_.empty()) {
    is_done = true;
    return !table_.is_loading() || finish_loading();
  }
  const std::uint64_t key = index_keys::rows(unread_.front()) | generation_;
  const std::string_view rows = find_part(parts, key);
  is_done = rows.empty();  // deferred
  table_.searches().charge(rows.size());
  return is_done || on_rows(key, rows);
}

bool IndexCheckpoint::finish_loading() {
  table_.set_loading(false);
  table_.mutable_subjects().end_restore();
  const std::vector<std::uint64_t> lasts = std::exchange(listed_lasts_, {});
  return std::ranges::all_of(lasts, [this](std::uint64_t last) { return table_.has(last); }) &&
         purged_below_ <= table_.end() && table_.restore_end(table_.end()) &&
         counted_messages_ == table_.messages();
}

std::uint64_t IndexCheckpoint::abandon_loading() {
  std::uint64_t messages = 0;
  for (const auto& [first, page] : table_.pages().all()) {
    messages += page.live();
  }
  for (const auto& [first, summary] : std::exchange(old_summaries_, {})) {
    stale_keys_.push_back(index_keys::rows(first) | generation_);
    stale_keys_.push_back(index_keys::summary(first));
    messages += MessagePage::live_bound(
        summary, std::min<std::uint64_t>(MessagePage::rows_max, table_.end() - first));
  }
  unread_ = {};
  std::vector<std::uint64_t>().swap(listed_lasts_);
  return messages;
}

// ---- loading rows -------------------------------------------------------------------------------

std::vector<std::uint64_t> IndexCheckpoint::wanted_keys() const {
  constexpr std::size_t unread_at_once = 64;
  std::vector<std::uint64_t> keys = table_.pages().wanted();
  if (table_.is_loading()) {
    keys.assign(unread_.begin(), unread_.begin() + static_cast<std::ptrdiff_t>(
                                                       std::min(unread_.size(), unread_at_once)));
  }
  for (std::uint64_t& key : keys) {
    key = index_keys::rows(key) | generation_;
  }
  return keys;
}

bool IndexCheckpoint::on_rows(std::uint64_t key, std::string_view bytes) {
  const std::uint64_t first = page_of_rows(key);
  PackReader reader(bytes);
  if (table_.is_loading()) {
    ensure(unread_.front() == first, "the pages of a start are read in order");
    unread_.pop_front();
    return load_unread(first, reader) && (!unread_.empty() || finish_loading());
  }
  MessagePage* const page = table_.pages().take_wanted(first);
  if (page == nullptr) {
    return true;  // purged meanwhile
  }
  if (!page->load(reader)) {
    return false;
  }
  table_.pages().on_loaded(first, *page);
  return has_known_subjects(*page);
}

bool IndexCheckpoint::load_unread(std::uint64_t first, PackReader& rows) {
  PageSet& pages = table_.pages();
  if (const auto old = old_summaries_.extract(first)) {
    MessagePage page;
    if (!page.load(rows) || !page.decode_old_summary(old.mapped()) ||
        !pages.restore(first, std::move(page))) {
      return false;
    }
    pages.note_new_summary(first, pages.at(first));
  } else if (MessagePage& page = pages.at(first); page.load(rows)) {
    pages.on_loaded(first, page);
  } else {
    return false;
  }
  return count_subjects(first, pages.at(first), rows);
}

bool IndexCheckpoint::count_subjects(std::uint64_t first, MessagePage& page, PackReader& names) {
  using Name = std::pair<std::uint64_t, std::string_view>;
  std::vector<Name> named(names.count());
  for (Name& name : named) {
    name.first = names.number();
    name.second = names.text();
  }
  SubjectTable& subjects = table_.mutable_subjects();
  const PageRows& rows = page.rows();
  bool names_subjects = false;
  for (std::uint32_t row = page.next_live(0); row < page.row_count();
       row = page.next_live(row + 1)) {
    const SubjectNumber number = rows.subject_at(row);
    if (subjects.is_listed(number)) {
      continue;
    }
    // Only for a live row: the number in a removed one may belong to another subject by now.
    if (!subjects.has(number)) {
      const auto name = std::ranges::lower_bound(named, number, {}, &Name::first);
      if (name == named.end() || name->first != number || !restore_subject(number, name->second)) {
        return false;
      }
    }
    table_.count(subjects.at(number), first + page.offset_of(row));
    ++counted_messages_;
    names_subjects = true;
  }
  if (page.flags().names_subjects != names_subjects) {
    page.flags().names_subjects = names_subjects;
    table_.pages().note_new_summary(first, page);
  }
  return !names.failed();
}

bool IndexCheckpoint::has_known_subjects(const MessagePage& page) const {
  const PageRows& rows = page.rows();
  for (std::uint32_t row = 0; row < page.row_count(); ++row) {
    if (page.has(row) && !table_.subjects().has(rows.subject_at(row))) {
      return false;
    }
  }
  return true;
}

}  // namespace rubus

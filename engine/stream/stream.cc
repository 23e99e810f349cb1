#include "engine/stream/stream.h"

#include <algorithm>
#include <limits>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr WallTime far{std::numeric_limits<std::int64_t>::max()};
constexpr std::uint64_t beyond_all_sequences = std::numeric_limits<std::uint64_t>::max();

// Ages and times to live may be as long as numbers go.
WallTime later(WallTime time, Duration by) {
  return by.nanoseconds >= far.nanoseconds - time.nanoseconds ? far : time + by;
}

}  // namespace

std::optional<Duration> read_time_to_live(std::string_view text) {
  if (text.size() == 5 && std::equal(text.begin(), text.end(), "never",
                                     [](char a, char b) { return (a | 0x20) == b; })) {
    return Duration{far.nanoseconds};
  }
  Duration length;
  constexpr std::int64_t seconds_max = far.nanoseconds / seconds(1).nanoseconds;
  if (const std::optional<std::int64_t> whole = parse_signed(text)) {
    length = *whole > 0 && *whole < seconds_max ? seconds(*whole) : Duration();
  } else if (!go_parse_duration(text, length)) {
    return std::nullopt;
  }
  if (length < seconds(1)) {
    return std::nullopt;
  }
  return seconds(length.nanoseconds / seconds(1).nanoseconds);
}

bool exceeds_totals(const StreamConfig& config, std::uint64_t messages, std::uint64_t bytes) {
  const auto exceeds = [](std::uint64_t value, std::int64_t most) {
    return most > 0 && value > static_cast<std::uint64_t>(most);
  };
  return exceeds(messages, config.max_messages) ||
         (exceeds(bytes, config.max_bytes) && messages > 0);
}

Stream::Stream(StreamConfig config, WallTime created, std::uint64_t table_seed)
    : config_(std::move(config)), created_(created), duplicates_(table_seed) {
  ensure(!config_.name.empty(), "a stream has a name");
  if (config_.first_sequence > 1) {
    messages_.begin_at(config_.first_sequence);
  }
}

std::uint64_t Stream::store(const MessageView& message, const PublishHeaders& headers) {
  ensure(message.time >= last_time_, "time does not run backwards in a stream");
  ensure(!is_removing(), "earlier removals finish before a message is stored");
  const std::uint32_t size = size_of(message);
  // A trim may make the space that a message needs, so the limits wait for its end.
  const bool keeps_excess =
      config_.discard == Discard::new_messages ? exceeds_limits() : !trims_.empty();
  if (config_.allow_counters) {
    counters_.before_store(messages_, message);
  }
  const StreamSubject& subject =
      messages_.push(message.subject, size, message.time,
                     config_.max_messages_per_subject == 1 && !config_.is_restoring);
  const std::uint64_t sequence = subject.last;
  bytes_ += size;
  last_time_ = message.time;
  if (!headers.message_id.empty() || !last_message_id_.empty() || duplicates_.size() > 0) {
    record_message_id(headers.message_id);
  }
  if (!headers.time_to_live.empty() && config_.allow_message_ttl) {
    note_time_to_live(sequence, message.time, headers.time_to_live);
  }
  // A mirror can gain the setting when it is promoted.
  if ((config_.delete_marker_ttl.nanoseconds > 0 || config_.mirror.has_value()) &&
      (!headers.marker_reason.empty() || headers.key_operation == "PURGE")) {
    markers_.insert(sequence);
    blocks_.note_change(sequence);
  }
  const StreamSubject* const ended_schedule =
      config_.allow_schedules ? schedules_.on_stored(messages_, subject, message, headers)
                              : nullptr;
  if (config_.is_restoring) {
    return sequence;  // the archive says what was removed
  }
  if (ended_schedule != nullptr && ended_schedule != &subject) {
    order({RemovalQueue::OfSubject{ended_schedule->number, {beyond_all_sequences, 0}}});
  }
  if (!headers.rollup.empty() && config_.allow_rollup) {
    roll_up(subject, sequence, headers.rollup);
  }
  if (config_.max_messages_per_subject > 0) {
    keep_subject_limit(subject);
  }
  if (!keeps_excess && exceeds_limits()) {
    keep_limits();
  }
  return sequence;
}

void Stream::record_message_id(std::string_view id) {
  if (!id.empty() || !last_message_id_.empty()) {
    last_message_id_ = id;
  }
  if (config_.duplicate_window.nanoseconds > 0) {
    if (duplicates_.has_id_after(last_time_)) {  // they were shifted for a faster clock
      duplicates_.limit_times_to(last_time_);
    }
    duplicates_.forget_before(last_time_ - config_.duplicate_window);
    if (!id.empty()) {
      duplicates_.add(id, last_sequence(), last_time_);
    }
  }
}

void Stream::skip(WallTime time) {
  ensure(time >= last_time_, "time does not run backwards in a stream");
  messages_.push_absent(time);
  last_time_ = time;
}

void Stream::set_clock_back(WallTime time) {
  ensure(time < last_time_, "a clock correction lowers the time of the stream");
  last_time_ = time;
  duplicates_.limit_times_to(time);
  runs_.push_back({messages_.end(), messages_.end()});
  advance_runs();
}

std::vector<std::pair<std::uint64_t, Duration>> Stream::times_to_live(std::uint64_t first,
                                                                      std::uint64_t end) const {
  std::vector<std::pair<std::uint64_t, Duration>> found;
  for (auto at = own_expiries_.lower_bound(first); at != own_expiries_.end() && at->first < end;
       ++at) {
    if (at->second != far && messages_.has(at->first)) {
      found.emplace_back(at->first, at->second - messages_.time_bound(at->first));
    }
  }
  return found;
}

void Stream::note_time_to_live(std::uint64_t sequence, WallTime time, std::string_view value) {
  if (const std::optional<Duration> length = read_time_to_live(value)) {
    const WallTime at = later(time, *length);
    blocks_.note_change(sequence);
    own_expiries_.emplace(sequence, at);
    if (at != far) {
      expiries_.insert({at, sequence});
    }
  }
}

bool Stream::load_oldest_of_subjects(const MessageView& message,
                                     const PublishHeaders& headers) const {
  const auto load_oldest = [this](std::string_view name) {
    const StreamSubject* const subject = messages_.subjects().find(name);
    if (subject == nullptr) {
      return true;
    }
    const std::uint64_t oldest = messages_.first_of(*subject);
    return messages_.load_result(*subject, oldest) && messages_.load(oldest);
  };
  const bool compares_sizes =
      config_.discard == Discard::new_messages && config_.max_messages_per_subject > 0 &&
      config_.max_bytes > 0 &&
      std::cmp_greater_equal(bytes_ + size_when_stored(message, headers), config_.max_bytes);
  return (!(compares_sizes || config_.allow_schedules) || load_oldest(message.subject)) &&
         (!config_.allow_schedules || load_oldest(headers.scheduler));
}

void Stream::order(RemovalQueue::Job job) {
  const bool was_idle = removals_.empty();
  removals_.push(std::move(job));
  if (was_idle) {
    continue_removing();
  }
}

void Stream::continue_removing() {
  using Kind = RemovalQueue::Next::Kind;
  while (!removals_.empty()) {
    RemovalQueue::Job& job = removals_.front();
    const std::size_t before = removed_.size();
    RemovalQueue::Next next = removals_.next(messages_, exceeds_limits());
    while (next.kind == Kind::remove && !has_removed_enough() && take(next.sequence)) {
      ++job.removed;
      next = removals_.next(messages_, exceeds_limits());
    }
    const bool is_several = job.removed > 1 || next.kind != Kind::done;
    for (std::size_t at = before; at < removed_.size(); ++at) {
      removed_[at].is_purged = job.purge == RemovalQueue::Purge::always ||
                               (job.purge == RemovalQueue::Purge::if_several && is_several);
    }
    if (next.kind != Kind::done) {
      return;
    }
    removals_.pop();
  }
}

void Stream::keep_subject_limit(const StreamSubject& subject) {
  const auto limit = static_cast<std::uint64_t>(config_.max_messages_per_subject);
  if (subject.messages > limit + 1 && trims_.find(Trim::Kind::subject_limit) != nullptr) {
    return;  // the trim has yet to reach its oldest message
  }
  if (subject.messages == limit + 1 && !is_removing()) {
    const std::uint64_t oldest = messages_.first_of(subject);
    if (messages_.is_loaded(oldest) && take(oldest)) {
      return;
    }
  }
  if (subject.messages > limit) {
    order({RemovalQueue::OfSubject{subject.number, {beyond_all_sequences, limit}}});
  }
}

void Stream::roll_up(const StreamSubject& subject, std::uint64_t kept, std::string_view value) {
  const RemovalQueue::Oldest earlier{kept, 0};
  const bool is_of_subject = value.size() == 3 && (value[0] | 0x20) == 's';
  // A schedule has to be the first message of its subject at once.
  if (trims_.defers_next() && !config_.allow_schedules && !has_wildcard(subject.name())) {
    trims_.take_deferral();
    trims_.push({Trim::Kind::purge, {kept, 0, std::string(is_of_subject ? subject.name() : "")}});
  } else if (is_of_subject) {
    order({RemovalQueue::OfSubject{subject.number, earlier}, RemovalQueue::Purge::if_several});
  } else {
    order({earlier, RemovalQueue::Purge::if_several});
  }
}

// The message goes, whoever decided that. Returns false after requesting an index page.
bool Stream::take(std::uint64_t sequence) {
  if (config_.allow_counters) {
    if (!messages_.load_for_removal(sequence)) {
      return false;
    }
    counters_.before_remove(messages_, sequence);
  }
  const std::optional<MessageFacts> removed = messages_.remove(sequence);
  if (!removed.has_value()) {
    return false;
  }
  if (config_.allow_schedules) {
    schedules_.erase(sequence);
  }
  const MessageFacts facts = *removed;
  ensure(bytes_ >= facts.size, "what leaves a stream was counted");
  bytes_ -= facts.size;
  if (!own_expiries_.empty()) {
    if (const auto own = own_expiries_.find(sequence); own != own_expiries_.end()) {
      expiries_.erase({own->second, sequence});
      own_expiries_.erase(own);
      messages_.pages().charge(work_per_ttl);
      blocks_.note_removal(sequence);
    }
  }
  if (!markers_.empty() && markers_.erase(sequence) > 0) {
    blocks_.note_removal(sequence);
  }
  messages_.pages().charge(work_per_removal);
  removed_.push_back({sequence, facts.subject});
  return true;
}

bool Stream::exceeds_limits() const {
  return exceeds_totals(config_, messages_.messages(), bytes_);
}

void Stream::keep_limits() {
  constexpr int direct_removals_max = 4;  // the usual case needs no job
  for (int count = 0; exceeds_limits(); ++count) {
    if (is_removing() || count == direct_removals_max || !take(messages_.first())) {
      order({RemovalQueue::Excess{}});
      return;
    }
  }
}

bool Stream::lowers_subject_limit(const StreamConfig& config) const {
  const std::int64_t before = config_.max_messages_per_subject;
  const std::int64_t limit = config.max_messages_per_subject;
  return limit > 0 && (before <= 0 || limit < before || config_.is_restoring) &&
         std::cmp_greater_equal(messages_.messages() - messages_.subjects().size(), limit);
}

void Stream::configure(StreamConfig config, std::optional<WallTime> time) {
  ensure(config.name == config_.name, "a stream keeps its name");
  if (time.has_value()) {  // a longer window must not revive ids
    duplicates_.forget_before(*time - config_.duplicate_window);
  }
  const bool is_lowered = lowers_subject_limit(config);
  const bool gains_interest =
      config.retention == Retention::interest && config_.retention != Retention::interest;
  const bool is_deferred = trims_.take_deferral();
  config_ = std::move(config);
  if (is_lowered && is_deferred) {
    trims_.push({Trim::Kind::subject_limit});
  } else if (is_lowered) {
    const auto limit = static_cast<std::uint64_t>(config_.max_messages_per_subject);
    order({RemovalQueue::Matching{">", {beyond_all_sequences, limit}}});
  }
  const bool applies_limits = !time.has_value() || config_.discard == Discard::old_messages;
  if (applies_limits && is_deferred && exceeds_limits()) {
    trims_.push({Trim::Kind::excess});
  } else if (applies_limits && trims_.empty()) {
    keep_limits();
  }
  if (gains_interest && is_deferred) {
    trims_.push({Trim::Kind::unneeded, {messages_.end(), 0, {}}});
  }
}

void Stream::trim(std::vector<std::uint64_t> sequences, bool is_last) {
  using Purge = RemovalQueue::Purge;
  if (trims_.empty()) {
    return;  // a repair has undone the purge
  }
  trims_.front().outcome->removed += sequences.size();
  order({RemovalQueue::Listed{std::move(sequences)},
         trims_.front().kind == Trim::Kind::purge ? Purge::always : Purge::no});
  if (is_last) {
    trims_.pop();
  }
  if (trims_.empty() && config_.discard == Discard::old_messages) {
    keep_limits();
  }
}

bool Stream::remove(std::uint64_t sequence) {
  if (!messages_.has(sequence)) {
    return false;
  }
  if (is_removing() || has_removed_enough() || !take(sequence)) {
    removals_.push_sequence(sequence);
  }
  return true;
}

void Stream::purge(const PurgeCommand& command) {
  using Purge = RemovalQueue::Purge;
  const RemovalQueue::Oldest oldest{command.below == 0 ? beyond_all_sequences : command.below,
                                    command.keep};
  if (command.removes_all_below(messages_.end())) {
    trims_.clear();
  } else if (trims_.take_deferral()) {
    trims_.push({Trim::Kind::purge,
                 {std::min(oldest.below, messages_.end()), command.keep, command.filter}});
    return;
  }
  if (command.has_filter()) {
    order({RemovalQueue::Matching{command.filter, oldest}, Purge::if_several});
    return;
  }
  if (command.keep > 0 || oldest.below < messages_.end()) {
    order({oldest, command.keep == 0 ? Purge::always : Purge::if_several});
  } else if (!messages_.empty()) {
    empty_at_once();
  }
  // A stream can be moved beyond its end.
  if (command.below > messages_.end() && messages_.empty()) {
    messages_.begin_at(command.below);
  }
}

void Stream::empty_at_once() {
  emptied_from_ = messages_.first();
  messages_.clear();
  bytes_ = 0;
  clear_tables();
  blocks_.note_all_changed();
}

void Stream::set_disposal(Disposal& disposal) {
  disposal_ = &disposal;
  messages_.mutable_subjects().set_disposal(disposal);
}

void Stream::clear_tables() {
  Disposal::clear(disposal_, expiries_, expiries_.size() * 28);
  Disposal::clear(disposal_, own_expiries_, own_expiries_.size() * 28);
  Disposal::clear(disposal_, markers_, markers_.size() * 16);
  counters_.clear(disposal_);
  schedules_.clear(disposal_);
}

bool Stream::stays_for_ever(std::uint64_t sequence) const {
  const auto own = own_expiries_.find(sequence);
  return own != own_expiries_.end() && own->second == far;
}

// Passes each message that stays for ever only once, and drops runs with nothing left to expire.
void Stream::advance_runs() {
  std::size_t kept = 0;
  for (std::size_t at = 0; at < runs_.size(); ++at) {
    Run run = runs_[at];
    run.aging = messages_.next(run.aging);
    while (stays_for_ever(run.aging)) {
      run.aging = messages_.next(run.aging + 1);
    }
    if (at + 1 == runs_.size() || run.aging < runs_[at + 1].start) {
      runs_[kept++] = run;
    }
  }
  runs_.resize(kept);
}

std::vector<std::uint64_t> Stream::expired(WallTime now, std::size_t count_max,
                                           std::uint64_t aged_end, Duration age_lead) {
  std::vector<std::uint64_t> sequences;
  if (config_.max_age.nanoseconds > 0) {
    const WallTime limit = now + age_lead - config_.max_age;
    advance_runs();
    for (std::size_t run = 0; run < runs_.size(); ++run) {
      const std::uint64_t end = run + 1 < runs_.size() ? runs_[run + 1].start : messages_.end();
      for (std::uint64_t at = runs_[run].aging; at < end && sequences.size() < count_max;
           at = messages_.next(at + 1)) {
        if ((at >= aged_end && messages_.time_bound(at) > limit) ||
            !messages_.load(at, Prefetch::later)) {
          break;
        }
        if (!stays_for_ever(at)) {
          sequences.push_back(at);
        }
      }
    }
  }
  for (const Expiry& expiry : expiries_) {
    if (expiry.at > now || sequences.size() >= count_max || !messages_.load(expiry.sequence)) {
      break;
    }
    sequences.push_back(expiry.sequence);
  }
  std::sort(sequences.begin(), sequences.end());
  sequences.erase(std::unique(sequences.begin(), sequences.end()), sequences.end());
  return sequences;
}

std::optional<WallTime> Stream::next_expiry(Duration age_lead) {
  std::optional<WallTime> next;
  if (!expiries_.empty()) {
    next = expiries_.begin()->at;
  }
  if (config_.max_age.nanoseconds > 0) {
    advance_runs();
    for (const Run& run : runs_) {
      if (run.aging < messages_.end()) {
        const WallTime due = later(messages_.time_bound(run.aging), config_.max_age) - age_lead;
        next = next.has_value() ? std::min(*next, due) : due;
      }
    }
  }
  return next;
}

void Stream::write(PackWriter& writer) const {
  writer.signed_number(created_.nanoseconds);
  writer.number(messages_.end());
  writer.number(bytes_);
  writer.signed_number(last_time_.nanoseconds);
  writer.text(last_message_id_);
  duplicates_.write(writer);
  write_tables(writer, 0, blocks_.is_used() ? 0 : messages_.end());
}

std::uint64_t Stream::write_tables(PackWriter& writer, std::uint64_t first,
                                   std::uint64_t end) const {
  const TableRange expiries(own_expiries_, first, end);
  const TableRange markers(markers_, first, end);
  const std::uint64_t expiry_count = expiries.size();
  writer.number(expiry_count);
  for (const auto& [sequence, at] : expiries) {
    writer.number(sequence);
    writer.signed_number(at.nanoseconds);
  }
  writer.number(markers.size());
  for (const std::uint64_t sequence : markers) {
    writer.number(sequence);
  }
  if (config_.allow_counters) {
    counters_.write(writer, first, end);
  } else if (config_.allow_schedules) {
    schedules_.write(writer, first, end);
  }
  return expiry_count + markers.size();
}

std::vector<Stream::Block> Stream::take_changed_blocks(bool allows_blocks) {
  constexpr std::uint64_t size = TableBlocks::sequences;
  if (blocks_.is_used() != allows_blocks) {
    blocks_.set_used(allows_blocks);
    blocks_.note_all_changed();
    const bool has_tables = !own_expiries_.empty() || !markers_.empty() || config_.allow_counters ||
                            config_.allow_schedules;
    for (std::uint64_t at = messages_.first(); has_tables && at < messages_.end();
         at = messages_.next((at / size + 1) * size)) {
      blocks_.note_change(at);
    }
  }
  std::vector<Block> changed;
  for (const std::uint64_t number : blocks_.take_changed()) {
    std::string bytes;
    PackWriter writer(bytes);
    const std::uint64_t removable =
        allows_blocks ? write_tables(writer, number * size, (number + 1) * size) : 0;
    if (bytes.find_first_not_of('\0') != std::string::npos) {  // not only counts of 0
      blocks_.on_saved(number, removable);
      changed.push_back({number, std::move(bytes)});
    } else if (blocks_.on_emptied(number)) {
      changed.push_back({number, {}});
    }
  }
  return changed;
}

bool Stream::restore_block(std::uint64_t number, std::string_view bytes) {
  const std::size_t before = own_expiries_.size() + markers_.size();
  PackReader reader(bytes);
  blocks_.set_used(false);  // reading changes nothing
  const std::uint64_t saved = read_tables(reader, true);
  blocks_.set_used(true);
  blocks_.on_saved(number, saved);
  for (std::uint64_t live = own_expiries_.size() + markers_.size() - before; live < saved; ++live) {
    blocks_.note_removal(number * TableBlocks::sequences);
  }
  return reader.is_done();
}

void Stream::find_clock_corrections() {
  for (const std::uint64_t start : messages_.time_decreases(last_time_)) {
    runs_.push_back({start, start});
  }
}

bool Stream::read(PackReader& reader) {
  created_ = {reader.signed_number()};
  const std::uint64_t end = reader.number();
  bytes_ = reader.number();
  last_time_ = {reader.signed_number()};
  last_message_id_ = reader.text();
  if (!duplicates_.read(reader) || !messages_.restore_end(end)) {
    return false;
  }
  read_tables(reader, false);
  return !reader.failed();
}

// A block may name removed messages, and may be older than the setting that allows schedules.
std::uint64_t Stream::read_tables(PackReader& reader, bool is_block) {
  const std::uint64_t count = reader.count();
  for (std::uint64_t i = 0; i < count && !reader.failed(); ++i) {
    const std::uint64_t sequence = reader.number();
    const WallTime at{reader.signed_number()};
    if (!is_block || messages_.has(sequence)) {
      own_expiries_.emplace_hint(own_expiries_.end(), sequence, at);
      if (at != far) {
        expiries_.insert({at, sequence});
      }
    }
  }
  const std::uint64_t marker_count = reader.count();
  for (std::uint64_t left = marker_count; left > 0; --left) {
    if (const std::uint64_t sequence = reader.number(); !is_block || messages_.has(sequence)) {
      markers_.insert(sequence);
    }
  }
  if (config_.allow_counters) {
    counters_.read(reader);
  } else if (config_.allow_schedules && !(is_block && reader.is_done())) {
    schedules_.read(reader);
  }
  return count + marker_count;
}

}  // namespace rubus

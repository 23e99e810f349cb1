#include "engine/jetstream/host/state/replica_state.h"

#include <memory>
#include <utility>

#include "engine/jetstream/host/state/displaced_messages.h"
#include "engine/mqtt_state/session_table.h"

namespace rubus {

struct BatchHandover {
  explicit BatchHandover(MemoryBudget& budget) : memory(budget, MemoryUse::streams) {}

  BatchHandoverEntry entry;
  MemoryCharge memory;
};

ReplicaState::ReplicaState(JetStreamContext& context, AccountStreams& account, StreamConfig config,
                           WallTime created, const StreamLog& log)
    : step_(context.step),
      log_(log),
      may_fail_over_(log.may_fail_over()),
      stream_(std::move(config), created, context.step.table_seed),
      backlog_(context.step.memory),
      usage_(context, account, stream_, log.is_in_memory()) {}

ReplicaState::~ReplicaState() = default;

mqtt_state::SessionTable& ReplicaState::mqtt_sessions() {
  if (mqtt_sessions_ == nullptr) {
    mqtt_sessions_ = std::make_unique<mqtt_state::SessionTable>(step_.table_seed);
    mqtt_sessions_->changes().set_limit(consumers_.change_limit());
  }
  return *mqtt_sessions_;
}

bool ReplicaState::is_outstanding(const Consumer& consumer, std::uint64_t sequence) const {
  const MessageTable& messages = stream_.messages();
  return messages.has(sequence) &&
         !consumer.is_done_with(
             sequence, consumer.filter().matches_all() ? 0 : messages.at(sequence).subject);
}

bool ReplicaState::is_unneeded(std::uint64_t sequence) const {
  const Retention retention = stream_.config().retention;
  return retention != Retention::limits && !is_needed(sequence) &&
         (retention == Retention::interest ||
          consumers_.has_acknowledged(sequence, stream_.messages().subject_of(sequence)));
}

bool ReplicaState::execute(const MessageEntry& entry) {
  if (entry.sequence != stream_.last_sequence() + 1 || entry.message.time < stream_.last_time()) {
    return false;
  }
  if (!entry.headers.stream_source.empty()) {
    source_positions_.on_header(entry.headers.stream_source, stream_.config());
  }
  if (!entry.headers.rollup.empty()) {
    uploads_.note(entry.message);
  }
  const std::uint64_t sequence = stream_.store(entry.message, entry.headers);
  if (consumers_.empty()) {
    return true;
  }
  const MessageTable& messages = stream_.messages();
  if (messages.has(sequence)) {
    messages.searches().charge(consumers_.on_stored(sequence, messages.newest_subject()));
  } else {
    // The message alone exceeds the stream's limits, so consumers never count it.
    std::erase_if(stream_.removed(), [sequence](const Stream::Removed& removed) {
      return removed.sequence == sequence;
    });
    release(sequence, sequence);
  }
  return true;
}

bool ReplicaState::execute(const DiscardedMessage& message) {
  stream_.skip(stream_.last_time());
  release(message.sequence, message.sequence);
  return true;
}

bool ReplicaState::execute(const SkippedEntry& entry) {
  if (entry.time < stream_.last_time()) {
    return false;
  }
  stream_.skip(entry.time);
  if (entry.message_id.has_value()) {
    stream_.record_message_id(*entry.message_id);
  }
  return true;
}

bool ReplicaState::execute(const SourcePosition& entry) {
  source_positions_.set(entry, stream_.config());
  return true;
}

bool ReplicaState::execute(const SkipToEntry& entry) {
  if (entry.number <= stream_.last_sequence() || entry.number > 2 * chosen_sequence_max) {
    return false;
  }
  stream_.saved_messages().skip_to(entry.number, stream_.last_time());
  return true;
}

bool ReplicaState::execute(const ClockSetBackEntry& entry) {
  if (entry.time >= stream_.last_time()) {
    return false;
  }
  stream_.set_clock_back(entry.time);
  return true;
}

bool ReplicaState::execute(const IdsShiftedEntry& entry) {
  stream_.message_ids().shift_times(entry.shift, entry.limit);
  return true;
}

bool ReplicaState::execute(const BatchHandoverEntry& entry) {
  if (entry.batches.empty()) {
    batch_handover_.reset();
    return true;
  }
  batch_handover_ = std::make_unique<BatchHandover>(step_.memory);
  batch_handover_->entry = entry;
  for (const BatchHandoverEntry::Batch& batch : entry.batches) {
    batch_handover_->memory.add(sizeof batch + batch.id.size());
  }
  return true;
}

const BatchHandoverEntry* ReplicaState::batch_handover() const {
  return batch_handover_ == nullptr ? nullptr : &batch_handover_->entry;
}

bool ReplicaState::execute(const StreamUpdateEntry& entry) {
  if (entry.identity.config.name != stream_.config().name) {
    return false;
  }
  stream_.configure(entry.identity.config, entry.time);
  consumers_.suspect_all_messages();
  return true;
}

bool ReplicaState::execute(const PurgedEntry& entry) {
  if (std::exchange(has_unindexed_messages_, false)) {
    stream_.discard_messages();
  }
  stream_.purge(entry.command);
  return true;
}

bool ReplicaState::execute(const RemovalDeferredEntry& /*entry*/) {
  stream_.trims().defer_next();
  return true;
}

bool ReplicaState::execute(const TrimmedEntry& entry) {
  count_trimmed_pages(entry.sequences);
  stream_.trim(entry.sequences, entry.is_last);
  return true;
}

void ReplicaState::count_trimmed_pages(const std::vector<std::uint64_t>& sequences) {
  // The store writes the removed sequences of each changed chunk again.
  constexpr std::uint64_t pages_per_chunk = SequenceChunk::size / MessagePage::rows_max;
  constexpr std::uint64_t chunk_weight = 16;
  for (const std::uint64_t sequence : sequences) {
    const std::uint64_t page = sequence / MessagePage::rows_max;
    const std::uint64_t before = std::exchange(last_trimmed_page_, page);
    trimmed_pages_ += page == before                                       ? 0
                      : page / pages_per_chunk == before / pages_per_chunk ? 1
                                                                           : chunk_weight;
  }
}

bool ReplicaState::execute(const DeletedEntry& entry) {
  if (stream_.remove(entry.sequence) && entry.is_erased) {
    released_.erased.push_back(entry.sequence);
    pin_.on_erased(entry.sequence);
  }
  return true;
}

bool ReplicaState::execute(const ExpiredEntry& entry) {
  if (entry.sequences.size() >= removals_per_slice_min) {
    count_trimmed_pages(entry.sequences);
  }
  for (const std::uint64_t sequence : entry.sequences) {
    stream_.remove(sequence);
  }
  return true;
}

bool ReplicaState::execute(const StreamDeletedEntry& /*entry*/) {
  is_deleted_ = true;
  return true;
}

bool ReplicaState::execute(const ConsumerEntry& entry) {
  if (Consumer* const consumer = consumers_.find(entry.number)) {
    consumers_.configure(*consumer, entry.config);
    return true;
  }
  if (consumers_.find(entry.name) != nullptr) {
    return false;
  }
  consumers_.add(
      std::make_unique<Consumer>(entry.number, entry.name, entry.config, entry.created, stream_));
  return true;
}

bool ReplicaState::execute(const RestoredConsumerEntry& entry) {
  const auto& [number, name, created, config] = entry.consumer;
  if (consumers_.find(number) != nullptr || consumers_.find(name) != nullptr) {
    return false;
  }
  auto consumer =
      std::make_unique<Consumer>(number, name, config, created, stream_, Consumer::Start::saved);
  consumer->restore(entry.position, step_.now, step_.wall);
  consumers_.add(std::move(consumer));
  return true;
}

bool ReplicaState::execute(const ConsumerDeletedEntry& entry) {
  const Consumer* const consumer = consumers_.find(static_cast<std::uint32_t>(entry.number));
  if (consumer == nullptr) {
    return false;
  }
  if (holds_acknowledged(*consumer) && is_logged(consumer->config()) &&
      stream_.trims().take_deferral()) {
    stream_.trims().push({Trim::Kind::unneeded, {stream_.messages().end(), 0, {}}});
  }
  consumers_.remove(*consumer);
  remove_without_interest();
  return true;
}

// Their messages stay for a client that creates its consumer again, but nothing protects them from
// the next retention check that another consumer causes.
bool ReplicaState::execute(const MemoryConsumersLostEntry& /*entry*/) {
  for (const Consumer* const consumer : consumers_.in_memory()) {
    consumers_.remove(*consumer);
  }
  stream_.trims().cancel_unneeded();
  return true;
}

bool ReplicaState::execute(const MqttEntry& entry) {
  if (!entry.is_in_table && !mqtt_sessions().replay(entry.changes)) {
    return false;
  }
  for (const std::uint64_t sequence : mqtt_sessions().take_unreferenced()) {
    stream_.remove(sequence);
  }
  return true;
}

bool ReplicaState::execute(const DeliveryStep& step) {
  finished_.clear();
  step.consumer.deliver(step.message, EventTime::recorded(step.wall, step_.now, step_.wall));
  consumers_.update_pin(step.consumer);
  if (step.consumer.config().ack_policy == AckPolicy::none) {
    finished_.push_back(step.message.sequence);
    apply_retention(step.message.sequence);
  }
  return true;
}

bool ReplicaState::execute(const AckStep& step) {
  finished_.clear();
  step.consumer.acknowledge(step.sequence, step.wall, finished_);
  for (const std::uint64_t sequence : finished_) {
    apply_retention(sequence);
  }
  return true;
}

bool ReplicaState::execute(const EventStep& step) {
  step.consumer.apply(step.event, EventTime::recorded(step.wall, step_.now, step_.wall));
  consumers_.mark_active(step.consumer.number());
  consumers_.watch_count(step.consumer);
  consumers_.update_pin(step.consumer);
  if (step.event.kind == ConsumerEvent::Kind::keep_first_values) {
    open_read_pins();
  }
  if (step.event.kind == ConsumerEvent::Kind::finished) {
    finished_.assign(1, step.event.sequence);
    apply_retention(step.event.sequence);
  }
  if (step.event.may_release_messages()) {
    consumers_.suspect_messages_of(step.consumer);
    remove_without_interest();
  }
  return true;
}

// Removes a message that a consumer has finished, if the retention policy says so.
void ReplicaState::apply_retention(std::uint64_t sequence) {
  const Retention retention = stream_.config().retention;
  if (retention == Retention::limits || !stream_.messages().has(sequence)) {
    return;
  }
  // In a work queue only the consumers of mirrors and sources overlap with others.
  const bool is_exclusive = retention == Retention::workqueue && !consumers_.feeds_streams();
  const bool is_long = consumers_.has_many() && finished_.size() > removals_per_slice_min;
  if (!is_exclusive &&
      (!unchecked_.empty() || (is_long && !stream_.messages().pages().may_work()) ||
       !stream_.messages().load(sequence, Prefetch::later))) {
    unchecked_.push_back({stream_.messages(), sequence, sequence + 1, {}});
  } else if (is_exclusive || !is_needed(sequence)) {
    stream_.remove(sequence);
  }
}

void ReplicaState::remove_without_interest() {
  if (stream_.config().retention == Retention::interest) {
    auto [first, end, subjects] = consumers_.take_suspects(stream_.messages());
    unchecked_.push_back({stream_.messages(), first, end, std::move(subjects)});
    check_interest();
  }
}

void ReplicaState::check_interest() {
  const MessageTable& messages = stream_.messages();
  constexpr std::uint64_t work_per_check = 8;
  for (std::uint64_t checked = 0; !unchecked_.empty(); unchecked_.pop_front()) {
    RetentionCheck& check = unchecked_.front();
    for (;; check.pass()) {
      if (!check.seek(messages)) {
        return;
      }
      const std::uint64_t at = check.position();
      if (check.is_done(messages)) {
        break;
      }
      messages.pages().charge(work_per_check);
      if (stream_.is_removing() ||
          (++checked > removals_per_slice_min && !messages.pages().may_work()) ||
          !messages.load(at, Prefetch::later)) {
        return;
      }
      if (!is_needed(at)) {
        stream_.remove(at);
      }
    }
  }
}

std::uint64_t ReplicaState::discard_index() {
  const std::uint64_t messages = index_.abandon_loading();
  stream_.discard_messages();
  stream_.take_emptied();  // the payloads stay until a purge
  stream_.saved_messages().set_loading(true);
  has_unindexed_messages_ = true;
  consumers_.set_replaying(true);
  consumers_.on_emptied(stream_.last_sequence() + 1);
  consumers_.set_replaying(false);
  usage_.update();
  return messages;
}

void ReplicaState::continue_entry() {
  if (is_loading()) {
    return;
  }
  if (is_executing()) {
    stream_.continue_removing();
    check_interest();
    propagate_removals();
  }
  consumers_.continue_counting();
}

void ReplicaState::propagate_removals(bool needs_commit) {
  if (const std::uint64_t first = stream_.take_emptied();
      first != 0 || !stream_.removed().empty()) {
    report_removals(first, needs_commit);
  }
  stream_.saved_messages().release_dropped_subjects();
  // An excess that only waits for an index page must not use the capacity of other streams.
  const std::int64_t limit = stream_.config().max_bytes;
  if (!stream_.is_removing() || limit <= 0 || std::cmp_less_equal(stream_.bytes(), limit)) {
    usage_.update();
  }
}

// `first` is that of Stream::take_emptied().
[[gnu::noinline]] void ReplicaState::report_removals(std::uint64_t first, bool needs_commit) {
  // Consumer progress is applied before it is appended.
  const std::uint64_t index = needs_commit ? log_.last() + 1 : 0;
  if (first != 0) {
    consumers_.on_emptied(stream_.last_sequence() + 1);
    if (read_pins_ != nullptr) {
      read_pins_->on_removed(0, {});
    }
    removal_index_ = last_message_removal_index_ = std::max(removal_index_, index);
    release(first, stream_.last_sequence());
  }
  for (const Stream::Removed& removed : stream_.removed()) {
    const StreamSubject& subject = stream_.messages().subjects().at(removed.subject);
    const bool is_erased = !released_.erased.empty() && released_.erased.back() == removed.sequence;
    const ConsumerSet::RemovalEffect effect = consumers_.on_removed(
        removed, subject.name(), is_erased ? ConsumerSet::Removal::erased : cause_, read_pins_);
    stream_.messages().searches().charge(effect.work);
    if (effect.is_still_wanted) {
      keep_displaced(removed.sequence);
    }
    if (read_pins_ != nullptr) {
      read_pins_->on_removed(removed.sequence, subject.name());
    }
    removal_index_ = std::max(removal_index_, index);
    if (subject.messages == 0 || subject.last < removed.sequence) {
      last_message_removal_index_ = std::max(last_message_removal_index_, index);
    }
    release(removed.sequence, removed.sequence);
  }
  stream_.clear_removed();
}

void ReplicaState::keep_displaced(std::uint64_t sequence) {
  if (displaced_ == nullptr) {
    displaced_ = std::make_unique<DisplacedMessages>(step_.memory, open_read_pins());
  }
  displaced_->add(sequence, stream_.last_sequence(),
                  cause_ == ConsumerSet::Removal::displaced ? 0 : log_.last());
}

const SequenceSet* ReplicaState::displaced() const {
  return displaced_ == nullptr ? nullptr : &displaced_->sequences();
}

bool ReplicaState::has_unlisted_deletions() const {
  return displaced_ != nullptr && displaced_->has_unlisted_deletions();
}

void ReplicaState::on_commit(std::uint64_t sequence) {
  consumers_.on_commit(sequence);
  if (displaced_ != nullptr) {
    displaced_->on_commit(sequence, log_.durable());
    if (displaced_->empty()) {
      displaced_.reset();
    }
  }
}

// A backup's pin comes first, because the backup looks for removed messages among its own.
void ReplicaState::release(std::uint64_t first, std::uint64_t last) {
  pin_.on_removed(first, last,
                  [this](std::uint64_t from, std::uint64_t to) { drop_unless_read(from, to); });
}

void ReplicaState::unpin_below(std::uint64_t sequence) {
  pin_.advance(sequence,
               [this](std::uint64_t from, std::uint64_t to) { drop_unless_read(from, to); });
}

const std::shared_ptr<ReadPins>& ReplicaState::open_read_pins() {
  if (read_pins_ == nullptr) {
    read_pins_ = std::make_shared<ReadPins>([this](std::uint64_t first, std::uint64_t last) {
      drop(first, last);
      on_unpinned_();
    });
  }
  return read_pins_;
}

void ReplicaState::drop_unless_read(std::uint64_t first, std::uint64_t last) {
  if (read_pins_ == nullptr || read_pins_->empty()) [[likely]] {
    drop(first, last);
    return;
  }
  read_pins_->filter(first, last, [this](std::uint64_t from, std::uint64_t to) { drop(from, to); });
}

void ReplicaState::drop(std::uint64_t first, std::uint64_t last) {
  std::vector<ReleasedPayloads::Range>& dropped = released_.dropped;
  if (!dropped.empty() && first == dropped.back().last + 1) {
    dropped.back().last = last;
  } else {
    dropped.push_back({first, last});
  }
}

}  // namespace rubus

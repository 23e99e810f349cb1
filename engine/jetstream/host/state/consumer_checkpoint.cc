#include "engine/jetstream/host/state/consumer_checkpoint.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/state/stream_entries.h"

namespace rubus {

namespace {

constexpr std::size_t inline_definition_bytes_max = 1024;
constexpr std::size_t inline_consumers_max = 8;

std::string encode_definition(const Consumer& consumer) {
  std::string bytes;
  PackWriter writer(bytes);
  ConsumerEntry{consumer.number(), consumer.name(), consumer.created(), consumer.config()}.write(
      writer);
  return bytes;
}

void restart_recorders(Consumer& consumer, bool will_record) {
  consumer.pending().changes().restart(consumer.pending().row_bytes(), will_record);
  consumer.dead_letters().changes().restart(consumer.dead_letters().row_bytes(), will_record);
}

std::uint64_t outdated_table_bytes(Consumer& consumer) {
  return consumer.pending().changes().outdated_bytes(consumer.pending().row_bytes()) +
         consumer.dead_letters().changes().outdated_bytes(consumer.dead_letters().row_bytes());
}

}  // namespace

std::uint64_t ConsumerCheckpoint::progress_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [name, consumer] : state_.consumers().by_name()) {
    bytes += has_tables_in_root(*consumer) ? consumer->checkpoint_bytes() : 0;
  }
  return bytes;
}

// Each checkpoint has the progress of all consumers, so a stream with many waits for more new ones.
bool ConsumerCheckpoint::has_many_new() const {
  constexpr std::uint64_t new_consumers_max = 32;
  const std::uint64_t made = state_.consumers().last_number() - saved_last_number_;
  const std::uint64_t count = state_.consumers().by_name().size();
  return std::min(made, count) >= std::max(new_consumers_max, count / 32);
}

// The sum visits every consumer, so it waits for as many changes.
bool ConsumerCheckpoint::has_many_changes() const {
  ChangeLimit& limit = state_.consumers().change_limit();
  const ConsumerSet::ByName& consumers = state_.consumers().by_name();
  if (limit.is_reached || limit.changed_rows < std::max(limit.bytes / 256, consumers.size())) {
    return limit.is_reached;
  }
  std::uint64_t small = 0;
  std::uint64_t outdated = 0;
  for (const auto& [name, consumer] : consumers) {
    if (state_.is_logged(consumer->config())) {
      small += chains_.contains(consumer->number()) ? 0 : table_bytes(*consumer);
      outdated += has_tables_in_root(*consumer) ? 0 : outdated_table_bytes(*consumer);
    }
  }
  limit.changed_rows = 0;
  limit.is_reached = std::max(outdated, shared_.shrinkage(small)) > limit.bytes ||
                     (!shared_.is_used() && small > SharedChain::whole_bytes_max(limit));
  return limit.is_reached;
}

// A move between chains encodes the tables whole, so each checkpoint makes only a few.
bool ConsumerCheckpoint::gets_own_chains(Consumer& consumer, std::uint64_t& moved_bytes) const {
  const ChangeLimit& limit = state_.consumers().change_limit();
  const bool has_own = chains_.contains(consumer.number());
  const bool is_large = PartChain::is_worthwhile(table_bytes(consumer), limit);
  if (is_large == has_own ||
      (moved_bytes >= limit.bytes / 2 && consumer.pending().changes().is_recording() &&
       table_bytes(consumer) < limit.bytes)) {
    return has_own;
  }
  moved_bytes += table_bytes(consumer);
  restart_recorders(consumer, false);
  return is_large;
}

void ConsumerCheckpoint::save_tables(bool allows_chains, std::vector<CheckpointPart>& parts) {
  std::vector<Consumer*> small;
  SortedSet<std::uint32_t> large;
  std::uint64_t moved_bytes = 0;
  for (const auto& [name, consumer] : state_.consumers().by_name()) {
    if (!state_.is_logged(consumer->config())) {
      consumer->pending().changes().stop();
      consumer->dead_letters().changes().stop();
    } else if (!allows_chains) {
      restart_recorders(*consumer, false);
    } else if (gets_own_chains(*consumer, moved_bytes)) {
      save_own_chains(*consumer, parts);
      large.insert(consumer->number());
    } else {
      small.push_back(consumer);
    }
  }
  erase_if(chains_, [&](auto& each) {
    const bool is_unused = !large.contains(each.first);
    if (is_unused) {
      each.second.pending.discard(parts);
      each.second.dead_letters.discard(parts);
    }
    return is_unused;
  });
  shared_.save(small, state_.consumers().change_limit(), parts);
  if (!shared_.is_used()) {
    std::ranges::for_each(small, [](Consumer* each) { restart_recorders(*each, false); });
  }
}

void ConsumerCheckpoint::save_own_chains(Consumer& consumer, std::vector<CheckpointPart>& parts) {
  const ChangeLimit& limit = state_.consumers().change_limit();
  PendingMessages& pending = consumer.pending();
  DeadLetters& dead = consumer.dead_letters();
  Chains& chains = chains_.try_emplace(consumer.number(), consumer.number()).first->second;
  chains.pending.save({pending.changes(), pending.row_bytes(),
                       std::bind_front(&PendingMessages::copy_rows, &pending)},
                      limit, parts);
  chains.dead_letters.save(
      {dead.changes(), dead.row_bytes(), std::bind_front(&DeadLetters::copy_rows, &dead)}, limit,
      parts);
}

// An empty text announces the manifests, because progress is never empty.
void ConsumerCheckpoint::write_progress(const Consumer& consumer, std::string& bytes,
                                        PackWriter& root) const {
  const auto chains = chains_.find(consumer.number());
  bytes.clear();
  const bool has_tables = has_tables_in_root(consumer);
  if (has_tables) {
    bytes.reserve(consumer.checkpoint_bytes());
  } else if (chains != chains_.end()) {
    root.text({});
    chains->second.pending.write_manifest(root);
    chains->second.dead_letters.write_manifest(root);
  }
  PackWriter writer(bytes);
  consumer.write(writer, has_tables);
  root.text(bytes);
}

void ConsumerCheckpoint::save(PackWriter& root, std::vector<CheckpointPart>& parts,
                              bool allows_chains) {
  const bool allows_parts = feature_level(context_) >= feature::paged_index;
  std::vector<const Consumer*> inline_consumers;
  std::vector<const Consumer*> large_consumers;
  save_tables(allows_chains, parts);
  for (const auto& [name, each] : state_.consumers().by_name()) {
    const Consumer& consumer = *each;
    if (!state_.is_logged(consumer.config())) {
      continue;
    }
    const auto saved = saved_definitions_.find(consumer.number());
    if (!allows_parts || saved == saved_definitions_.end() ||
        saved->second != consumer.config_changes()) {
      const std::string definition = allows_parts ? encode_definition(consumer) : std::string();
      if (!allows_parts || (definition.size() <= inline_definition_bytes_max &&
                            inline_consumers.size() < inline_consumers_max)) {
        inline_consumers.push_back(&consumer);
        continue;
      }
      parts.push_back({first_key + consumer.number(), definition});  // without spare capacity
      saved_definitions_[consumer.number()] = consumer.config_changes();
    }
    large_consumers.push_back(&consumer);
  }
  if (saved_definitions_.size() > large_consumers.size()) {
    erase_other_definitions(large_consumers, parts);
  }

  saved_last_number_ = state_.consumers().last_number();
  std::string progress;
  root.number(saved_last_number_);
  root.number(inline_consumers.size());
  for (const Consumer* const each : inline_consumers) {
    ConsumerEntry{each->number(), each->name(), each->created(), each->config()}.write(root);
    write_progress(*each, progress, root);
  }
  for (const Consumer* const each : large_consumers) {
    root.number(each->number());
    write_progress(*each, progress, root);
  }
}

void ConsumerCheckpoint::erase_other_definitions(const std::vector<const Consumer*>& kept,
                                                 std::vector<CheckpointPart>& parts) {
  SortedSet<std::uint32_t> numbers;
  for (const Consumer* const each : kept) {
    numbers.insert(each->number());
  }
  erase_if(saved_definitions_, [&](const auto& saved) {
    const bool is_gone = !numbers.contains(saved.first);
    if (is_gone) {
      parts.push_back({first_key + saved.first, {}});
    }
    return is_gone;
  });
}

bool ConsumerCheckpoint::restore(std::string_view root, TableLoader& loader) {
  if (!shared_.restore(loader)) {
    return false;
  }
  PackReader reader(root);
  saved_last_number_ = static_cast<std::uint32_t>(reader.number());
  state_.consumers().restore_last_number(saved_last_number_);
  const std::uint64_t count = reader.count();
  loader.add(0, [=, this, &loader] { return restore_next(reader, count, loader); });
  return true;
}

// Adds the tasks of one consumer, and then one for the rest.
bool ConsumerCheckpoint::restore_next(PackReader root, std::uint64_t inline_left,
                                      TableLoader& loader) {
  if (inline_left > 0) {
    --inline_left;
    if (!restore_consumer(root, root, loader)) {
      return false;
    }
  } else if (root.rest().empty()) {
    shared_.end_restore();
    return root.is_done();
  } else {
    const auto number = static_cast<std::uint32_t>(root.number());
    const std::string* const part = loader.find(first_key + number);
    if (part == nullptr) {
      return false;
    }
    PackReader definition(*part);
    if (!restore_consumer(definition, root, loader) || !definition.is_done()) {
      return false;
    }
    saved_definitions_[number] = 0;
    context_.step.work.charge(part->size());
  }
  constexpr std::uint64_t work_per_definition = 800;
  context_.step.work.charge(work_per_definition);
  loader.add(0, [=, this, &loader] { return restore_next(root, inline_left, loader); });
  return true;
}

bool ConsumerCheckpoint::restore_tables(Consumer& consumer, PackReader& root, TableLoader& loader) {
  PendingMessages& pending = consumer.pending();
  DeadLetters& dead = consumer.dead_letters();
  const auto apply_pending = [this, &pending](std::string_view bytes, bool /*are_rows*/) {
    return pending.apply_rows(bytes, context_.step.now, context_.step.wall);
  };
  const auto apply_dead = [&dead](std::string_view bytes, bool /*are_rows*/) {
    return dead.apply_rows(bytes);
  };
  Chains& chains = chains_.try_emplace(consumer.number(), consumer.number()).first->second;
  return chains.pending.restore(root, loader, apply_pending) &&
         chains.dead_letters.restore(root, loader, apply_dead);
}

bool ConsumerCheckpoint::restore_consumer(PackReader& definition, PackReader& root,
                                          TableLoader& loader) {
  const ConsumerSet& consumers = state_.consumers();
  ConsumerEntry entry;
  if (!entry.read(definition) || definition.failed() || entry.number > consumers.last_number() ||
      consumers.find(entry.name) != nullptr) {
    return false;
  }
  loading_ =
      std::make_unique<Consumer>(entry.number, std::move(entry.name), std::move(entry.config),
                                 entry.created, state_.stream(), Consumer::Start::saved);
  std::string_view saved = root.text();
  if (saved.empty()) {
    if (!restore_tables(*loading_, root, loader)) {
      return false;
    }
    saved = root.text();
  } else if (shared_.is_used()) {
    shared_.load(*loading_, loader);
  }
  loader.add(saved.size(), [this, saved] {
    restart_recorders(*loading_, !has_tables_in_root(*loading_));
    PackReader progress(saved);
    if (!loading_->read(progress, context_.step.now, context_.step.wall)) {
      return false;
    }
    state_.consumers().add(std::move(loading_));
    return true;
  });
  return true;
}

}  // namespace rubus

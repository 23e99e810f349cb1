#include "engine/jetstream/host/state/consumer_checkpoint.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/state/stream_entries.h"

namespace rubus {

namespace {

constexpr std::size_t inline_definition_bytes_max = 1024;

std::string encode_definition(const Consumer& consumer) {
  std::string bytes;
  PackWriter writer(bytes);
  ConsumerEntry{consumer.number(), consumer.name(), consumer.created(), consumer.config()}.write(
      writer);
  return bytes;
}

void write_progress(const Consumer& consumer, PackWriter& root) {
  std::string bytes;
  bytes.reserve(consumer.checkpoint_bytes());
  PackWriter writer(bytes);
  consumer.write(writer);
  root.text(bytes);
}

}  // namespace

std::uint64_t ConsumerCheckpoint::progress_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [name, consumer] : state_.consumers().by_name()) {
    bytes += consumer->checkpoint_bytes();
  }
  return bytes;
}

void ConsumerCheckpoint::save(PackWriter& root, std::vector<CheckpointPart>& parts) {
  const bool allows_parts = feature_level(context_) >= feature::paged_index;
  std::vector<const Consumer*> inline_consumers;
  std::vector<const Consumer*> large_consumers;
  SortedMap<std::uint32_t, std::uint64_t> hashes;
  for (const auto& [name, each] : state_.consumers().by_name()) {
    const Consumer& consumer = *each;
    if (!state_.is_logged(consumer.config())) {
      continue;
    }
    const std::string definition = allows_parts ? encode_definition(consumer) : std::string();
    if (definition.size() <= inline_definition_bytes_max) {
      inline_consumers.push_back(&consumer);
      continue;
    }
    large_consumers.push_back(&consumer);
    const std::uint64_t hash = hashes[consumer.number()] = hash_of(definition);
    const auto saved = saved_hashes_.find(consumer.number());
    if (saved == saved_hashes_.end() || saved->second != hash) {
      parts.push_back({first_key + consumer.number(), definition});  // without spare capacity
    }
  }
  for (const auto& [number, hash] : saved_hashes_) {
    if (!hashes.contains(number)) {
      parts.push_back({first_key + number, {}});
    }
  }
  saved_hashes_ = std::move(hashes);

  root.number(state_.consumers().last_number());
  root.number(inline_consumers.size());
  for (const Consumer* const each : inline_consumers) {
    ConsumerEntry{each->number(), each->name(), each->created(), each->config()}.write(root);
    write_progress(*each, root);
  }
  for (const Consumer* const each : large_consumers) {
    root.number(each->number());
    write_progress(*each, root);
  }
}

bool ConsumerCheckpoint::restore(PackReader& root, std::span<const CheckpointPart> parts) {
  state_.consumers().restore_last_number(static_cast<std::uint32_t>(root.number()));
  for (std::uint64_t left = root.count(); left > 0; --left) {
    if (!restore_consumer(root, root)) {
      return false;
    }
  }
  while (!root.failed() && !root.is_done()) {
    const auto number = static_cast<std::uint32_t>(root.number());
    const auto part = std::ranges::lower_bound(parts, first_key + number, {}, &CheckpointPart::key);
    if (part == parts.end() || part->key != first_key + number) {
      return false;
    }
    PackReader definition(part->bytes);
    if (!restore_consumer(definition, root) || !definition.is_done()) {
      return false;
    }
    saved_hashes_[number] = hash_of(part->bytes);
  }
  return root.is_done();
}

bool ConsumerCheckpoint::restore_consumer(PackReader& definition, PackReader& root) {
  ConsumerSet& consumers = state_.consumers();
  ConsumerEntry entry;
  if (!entry.read(definition) || definition.failed() || entry.number > consumers.last_number() ||
      consumers.find(entry.name) != nullptr) {
    return false;
  }
  auto consumer =
      std::make_unique<Consumer>(entry.number, std::move(entry.name), std::move(entry.config),
                                 entry.created, state_.stream(), Consumer::Start::saved);
  PackReader progress(root.text());
  if (!consumer->read(progress, context_.step.now, context_.step.wall)) {
    return false;
  }
  consumers.add(std::move(consumer));
  return true;
}

}  // namespace rubus

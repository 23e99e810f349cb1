#include "engine/jetstream/backup/saved_positions.h"

#include <algorithm>
#include <string>

#include "engine/archive/message_block.h"
#include "engine/jetstream/host/sourcing/origin_protocol.h"

namespace rubus {

std::vector<archive::SourceState> save_positions(const StreamHost& host) {
  const Stream& stream = host.stream();
  // First, because a restore keeps only some ancestors.
  std::vector<archive::SourceState> saved{
      {std::string(ancestor_note) + stream_identity_text(stream.created()),
       stream.last_sequence(),
       {}}};
  const SortedSet<std::string> configured = keys_in_use(stream.config());
  for (const auto& [key, position] : host.state().source_positions().all()) {
    if (configured.contains(key) || key.starts_with(ancestor_note)) {
      saved.push_back({key, std::min(position.sequence, archive::sequence_max), position.identity});
    }
  }
  if (const ScheduleTable::Queue& queue = stream.schedules().queue(); !queue.empty()) {
    const std::string key(schedules_note);
    saved.push_back({key,
                     std::max(schedules_finished_before(queue.begin()->first),
                              host.state().source_positions().find(key).sequence),
                     {}});
  }
  return saved;
}

void restore_schedules(StreamHost& host, const std::vector<archive::SourceState>& saved,
                       WallTime wall) {
  if (host.stream().schedules().queue().empty()) {
    return;
  }
  const auto note = std::ranges::find(saved, schedules_note, &archive::SourceState::key);
  const std::uint64_t finished =
      note != saved.end() ? note->sequence : schedules_finished_before(host.stream().last_time());
  host.writer().submit(SourcePosition{
      std::string(schedules_note), std::min(finished, schedules_finished_before(wall)), {}});
}

void restore_positions(StreamHost& host, const std::vector<archive::SourceState>& saved) {
  constexpr std::size_t ancestors_max = 16;
  constexpr std::size_t suffix_slack = 4096;  // a suffix is usually the key
  const SortedSet<std::string> configured = keys_in_use(host.stream().config());
  std::size_t ancestors = 0;
  for (const auto& [key, sequence, identity] : saved) {
    if (key.starts_with(ancestor_note)) {
      if (is_valid_identity(key.substr(ancestor_note.size())) && ++ancestors <= ancestors_max) {
        host.writer().submit(
            SourcePosition{key, std::min(sequence, host.stream().last_sequence()), {}});
      }
    } else if (configured.contains(key) &&
               (key.starts_with(consumer_note) || key.starts_with(earlier_note) ||
                is_valid_identity(identity))) {
      host.writer().submit(
          SourcePosition{key, sequence, identity.substr(0, key.size() + suffix_slack)});
    }
  }
}

}  // namespace rubus

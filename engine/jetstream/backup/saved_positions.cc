#include "engine/jetstream/backup/saved_positions.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "engine/archive/message_block.h"
#include "engine/jetstream/host/sourcing/origin_protocol.h"

namespace rubus {

namespace {

// After a restore, the table keeps an inactive schedule until it is due.
archive::SourceState save_schedules(const StreamHost& host) {
  const Stream& stream = host.stream();
  const ScheduleTable::Queue& queue = stream.schedules().queue();
  const SourcePosition note = host.state().source_positions().find(std::string(schedules_note));
  const ActiveSchedules restored = ActiveSchedules::read(note.identity);
  SortedSet<std::uint64_t> oldest;
  oldest.insert(stream.last_sequence() + 1);
  for (const auto& [due, sequence] : queue) {
    const bool is_full = oldest.size() == ActiveSchedules::size_max;
    if ((!is_full || sequence < *oldest.rbegin()) && !restored.excludes(sequence)) {
      if (is_full) {
        oldest.erase(std::prev(oldest.end()));
      }
      oldest.insert(sequence);
    }
  }
  const WallTime first_due = queue.empty() ? stream.last_time() : queue.begin()->first;
  const ActiveSchedules active{std::vector<std::uint64_t>(oldest.begin(), oldest.end())};
  return {note.key, std::max(schedules_finished_before(first_due), note.sequence), active.text()};
}

}  // namespace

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
  if (stream.config().allow_schedules) {
    saved.push_back(save_schedules(host));
  }
  return saved;
}

void restore_schedules(StreamHost& host, const std::vector<archive::SourceState>& saved,
                       WallTime wall) {
  const ScheduleTable::Queue& queue = host.stream().schedules().queue();
  if (queue.empty()) {
    return;
  }
  const auto note = std::ranges::find(saved, schedules_note, &archive::SourceState::key);
  const std::uint64_t finished =
      note != saved.end() ? note->sequence : schedules_finished_before(host.stream().last_time());
  const ActiveSchedules active =
      note != saved.end() ? ActiveSchedules::read(note->identity) : ActiveSchedules();
  const auto is_inactive = [&active](const auto& each) { return active.excludes(each.second); };
  // A list that extends beyond the archive would stop new schedules.
  const bool is_needed = std::ranges::any_of(queue, is_inactive) &&
                         active.sequences.back() <= host.state().last_sequence() + 1;
  host.writer().submit(SourcePosition{std::string(schedules_note),
                                      std::min(finished, schedules_finished_before(wall)),
                                      is_needed ? active.text() : std::string()});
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

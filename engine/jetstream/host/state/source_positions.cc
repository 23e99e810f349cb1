#include "engine/jetstream/host/state/source_positions.h"

#include <algorithm>
#include <array>

#include "engine/base/text_number.h"
#include "engine/jetstream/context/short_hash.h"
#include "engine/stream/source_rules.h"

namespace rubus {

namespace {

constexpr std::uint64_t unused_bytes_max = std::uint64_t{256} << 10U;
constexpr std::uint64_t check_interval_bytes = std::uint64_t{64} << 10U;

std::uint64_t bytes_of(const SourcePosition& position) {
  constexpr std::uint64_t overhead = 128;
  return overhead + 2 * position.key.size() + position.identity.size();
}

bool is_note(std::string_view key) {
  return key.starts_with(consumer_note) || key.starts_with(ancestor_note) ||
         key.starts_with(start_note) || key == expiry_note || key == schedules_note;
}

// The end of the first word. A function such as `{{ partition(3, 1) }}` may contain spaces.
std::size_t end_of_destinations(std::string_view text) {
  std::size_t at = 0;
  for (;; ++at) {
    if (text.substr(at).starts_with("{{")) {
      const std::string_view token = text.substr(at, text.find_first_of(".\f", at) - at);
      const std::size_t close = token.find("}}", token.find(')', token.find('(')));
      if (close != std::string_view::npos) {
        at += close;
      }
    }
    at = text.find_first_of(" .\f", at);
    if (at == std::string_view::npos || text[at] == ' ') {
      return at;
    }
  }
}

}  // namespace

void SourcePosition::write(PackWriter& writer) const {
  writer.text(key);
  writer.number(sequence);
  writer.text(identity);
}

bool SourcePosition::read(PackReader& reader) {
  key = reader.text();
  sequence = reader.number();
  identity = reader.text();
  return !reader.failed();
}

std::uint64_t schedules_finished_before(WallTime first_due) {
  constexpr std::int64_t unit = milliseconds(1).nanoseconds;
  return static_cast<std::uint64_t>((std::max(first_due.nanoseconds, unit + 1) - 1) / unit);
}

ActiveSchedules ActiveSchedules::read(std::string_view text) {
  ActiveSchedules active;
  for (std::uint64_t previous = 0; !text.empty();) {
    const std::string_view word = text.substr(0, text.find(' '));
    const std::uint64_t sequence = parse_unsigned(word).value_or(0);
    if (sequence <= previous || active.sequences.size() == size_max) {
      return {};
    }
    active.sequences.push_back(sequence);
    previous = sequence;
    text.remove_prefix(std::min(text.size(), word.size() + 1));
  }
  return active;
}

std::string ActiveSchedules::text() const {
  std::string list;
  for (const std::uint64_t sequence : sequences) {
    append_number(list.append(list.empty() ? "" : " "), sequence);
  }
  return list;
}

bool ActiveSchedules::excludes(std::uint64_t sequence) const {
  const auto next = std::ranges::lower_bound(sequences, sequence);
  return next != sequences.end() && *next != sequence;
}

std::string source_key(const SourceConfig& source) {
  std::string key = source.name;
  if (source.is_external) {
    key.append(":").append(short_hash(source.api_prefix));
  }
  if (source.has_consumer) {
    key.append(":C=").append(short_hash(source.consumer));
  }
  return key.append(" ").append(source_selection(source));
}

void append_source_header(std::string& text, const SourcePosition& position,
                          std::string_view subject) {
  const std::size_t space = position.key.find(' ');
  text.append(position.key, 0, space + 1);
  append_number(text, position.sequence);
  text.append(position.key, space).append(" ").append(subject);
  if (!position.identity.empty()) {
    text.append(" ").append(position.identity);
  }
}

std::optional<SourcePosition> read_source_header(std::string_view value) {
  std::array<std::string_view, 6> words;
  for (std::string_view& word : words) {
    word = value.substr(0, &word == &words[3] ? end_of_destinations(value) : value.find(' '));
    value.remove_prefix(std::min(value.size(), word.size() + 1));
  }
  const std::optional<std::uint64_t> sequence = parse_unsigned(words[1]);
  if (!sequence.has_value() || words[3].empty() || is_note(words[0])) {
    return std::nullopt;
  }
  SourcePosition position{std::string(words[0]), *sequence, std::string(words[5])};
  position.key.append(" ").append(words[2]).append(" ").append(words[3]);
  return position;
}

SortedSet<std::string> keys_in_use(const StreamConfig& config) {
  SortedSet<std::string> keys;
  for (const SourceConfig& source : config.sources) {
    const std::string key = source_key(source);
    for (const std::string_view prefix :
         {std::string_view(), consumer_note, start_note, earlier_note}) {
      keys.insert(std::string(prefix) + key);
    }
  }
  if (config.mirror.has_value()) {
    keys.emplace(mirror_note);
  }
  return keys;
}

SourcePosition SourcePositions::find(const std::string& key) const {
  const auto found = positions_.find(key);
  return found == positions_.end() ? SourcePosition{key, 0, {}} : found->second;
}

void SourcePositions::put(const SourcePosition& position) {
  const auto [place, is_new] = positions_.try_emplace(position.key);
  bytes_ = bytes_ + bytes_of(position) - (is_new ? 0 : bytes_of(place->second));
  place->second = position;
}

void SourcePositions::set(const SourcePosition& position, const StreamConfig& config) {
  if (position.sequence == 0 && is_note(position.key)) {
    if (const auto erased = positions_.extract(position.key)) {
      bytes_ -= bytes_of(erased.mapped());
    }
    return;
  }
  const std::uint64_t before = bytes_;
  put(position);
  if (bytes_ > unused_bytes_max && bytes_ / check_interval_bytes > before / check_interval_bytes) {
    limit_unused(config);
  }
}

void SourcePositions::on_header(std::string_view value, const StreamConfig& config) {
  if (config.sources.empty() && !config.mirror.has_value()) {
    return;
  }
  if (const std::optional<SourcePosition> position = read_source_header(value)) {
    set(*position, config);
  }
}

void SourcePositions::limit_unused(const StreamConfig& config) {
  const SortedSet<std::string> used = keys_in_use(config);
  const auto is_unused = [&used](const auto& each) {
    return !used.contains(each.first) && !is_note(each.first);
  };
  std::uint64_t unused_bytes = 0;
  for (const auto& each : positions_) {
    unused_bytes += is_unused(each) ? bytes_of(each.second) : 0;
  }
  if (unused_bytes > unused_bytes_max) {
    erase_if(positions_, is_unused);
    bytes_ -= unused_bytes;
  }
}

std::string SourcePositions::encode() const {
  std::string bytes;
  PackWriter writer(bytes);
  for (const auto& [key, position] : positions_) {
    position.write(writer);
  }
  return bytes;
}

bool SourcePositions::decode(std::string_view bytes) {
  PackReader reader(bytes);
  for (SourcePosition position; !reader.is_done() && position.read(reader);) {
    put(position);
  }
  return reader.is_done();
}

}  // namespace rubus

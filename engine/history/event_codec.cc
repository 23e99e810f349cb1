#include "engine/history/event_codec.h"

#include <algorithm>
#include <array>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/base/packed.h"

namespace rubus {

namespace {

constexpr char event_marker = '\xE7';
constexpr std::size_t event_text_max = 255;
constexpr std::size_t event_body_max = 2048;
constexpr std::size_t first_text_tag = 128;
// Exact in JSON, and sums of a few such numbers cannot overflow.
constexpr std::int64_t event_number_max = std::int64_t{1} << 53U;

template <class T>
struct EventField {
  std::string_view name;
  T HistoryEvent::*member;
  bool is_signed = false;
};

// The position in a table is the tag on disk: only append.
constexpr std::array<EventField<std::int64_t>, 17> event_numbers = {{
    {"sequence", &HistoryEvent::sequence},
    {"run", &HistoryEvent::run},
    {"uptime_us", &HistoryEvent::uptime_us},
    {"wall_us", &HistoryEvent::wall_us, true},
    {"duration_us", &HistoryEvent::duration_us},
    {"group", &HistoryEvent::group},
    {"term", &HistoryEvent::term},
    {"index", &HistoryEvent::index},
    {"replicas", &HistoryEvent::replicas},
    {"count", &HistoryEvent::count},
    {"bytes", &HistoryEvent::bytes},
    {"latency_us", &HistoryEvent::latency_us},
    {"fsync_us", &HistoryEvent::fsync_us},
    {"step_us", &HistoryEvent::step_us, true},
    {"link", &HistoryEvent::link},
    {"peer_run", &HistoryEvent::peer_run},
    {"peer_store", &HistoryEvent::peer_store},
}};
constexpr std::array<EventField<std::string>, 4> event_texts = {{
    {"account", &HistoryEvent::account},
    {"stream", &HistoryEvent::stream},
    {"peer", &HistoryEvent::peer},
    {"detail", &HistoryEvent::detail},
}};

void set_event_number(HistoryEvent& event, const EventField<std::int64_t>& field,
                      std::int64_t value) {
  event.*field.member =
      std::clamp<std::int64_t>(value, field.is_signed ? -event_number_max : 0, event_number_max);
}

std::optional<HistoryEvent> read_event_body(std::string_view body) {
  PackReader reader(body);
  const std::uint8_t kind = reader.byte();
  HistoryEvent event;
  while (!reader.rest().empty()) {
    const std::size_t tag = reader.byte();
    if (tag >= first_text_tag) {
      const std::string_view text = reader.text();
      if (tag - first_text_tag < event_texts.size()) {
        event.*event_texts[tag - first_text_tag].member = text.substr(0, event_text_max);
      }
    } else if (const std::int64_t number = reader.signed_number(); tag < event_numbers.size()) {
      set_event_number(event, event_numbers[tag], number);
    }
  }
  if (reader.failed() || kind >= event_kinds) {
    return std::nullopt;
  }
  event.kind = static_cast<EventKind>(kind);
  return event;
}

bool read_event_member(JsonReader& reader, std::string_view key, HistoryEvent& event) {
  for (const auto& field : event_numbers) {
    if (field.name == key) {
      std::int64_t number = 0;
      const bool is_number = reader.read_integer(number);
      set_event_number(event, field, number);
      return is_number;
    }
  }
  for (const auto& field : event_texts) {
    if (field.name == key) {
      return reader.read_string(event.*field.member);
    }
  }
  return reader.skip_value();
}

}  // namespace

void append_event_record(const HistoryEvent& event, std::string& bytes) {
  std::string body;
  PackWriter writer(body);
  writer.byte(static_cast<std::uint8_t>(event.kind));
  for (std::size_t tag = 0; tag < event_numbers.size(); ++tag) {
    if (const std::int64_t number = event.*event_numbers[tag].member; number != 0) {
      writer.byte(static_cast<std::uint8_t>(tag));
      writer.signed_number(number);
    }
  }
  for (std::size_t tag = 0; tag < event_texts.size(); ++tag) {
    if (const std::string_view text = event.*event_texts[tag].member; !text.empty()) {
      writer.byte(static_cast<std::uint8_t>(first_text_tag + tag));
      writer.text(text.substr(0, event_text_max));
    }
  }
  bytes.push_back(event_marker);
  PackWriter record(bytes);
  record.number(static_cast<std::uint32_t>(hash_of(body)));
  record.text(body);
}

std::optional<HistoryEvent> take_event_record(std::string_view& bytes) {
  for (std::size_t at = bytes.find(event_marker); at != std::string_view::npos;
       at = bytes.find(event_marker)) {
    bytes.remove_prefix(at + 1);
    PackReader reader(bytes);
    const std::uint64_t checksum = reader.number();
    const std::string_view body = reader.text();
    if (reader.failed() || body.size() > event_body_max ||
        checksum != static_cast<std::uint32_t>(hash_of(body))) {
      continue;
    }
    bytes = reader.rest();
    if (std::optional<HistoryEvent> event = read_event_body(body)) {
      return event;
    }
  }
  bytes = {};
  return std::nullopt;
}

void write_event_json(JsonWriter& json, const HistoryEvent& event) {
  json.begin_object({});
  json.text("kind", event_name(event.kind));
  for (const auto& field : event_texts) {
    json.text_if_set(field.name, event.*field.member);
  }
  for (const auto& field : event_numbers) {
    json.number_if_set(field.name, event.*field.member);
  }
  json.end_object();
}

bool read_event_json(JsonReader& reader, std::optional<HistoryEvent>& event) {
  HistoryEvent read;
  std::string key;
  std::string name;
  bool is_valid = reader.begin_object();
  while (is_valid && reader.next_member(key)) {
    is_valid = key == "kind" ? reader.read_string(name) : read_event_member(reader, key, read);
  }
  if (const std::optional<EventKind> kind = event_kind_named(name)) {
    read.kind = *kind;
    event = std::move(read);
  }
  return is_valid && !reader.failed() && !name.empty();
}

}  // namespace rubus

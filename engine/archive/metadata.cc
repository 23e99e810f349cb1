#include "engine/archive/metadata.h"

#include <algorithm>
#include <utility>

#include "engine/archive/little_endian.h"
#include "engine/archive/message_block.h"
#include "engine/base/json_reader.h"
#include "engine/base/packed.h"
#include "engine/base/text_number.h"
#include "engine/text/go_json.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

namespace rubus::archive {

namespace {

constexpr std::string_view consumer_file_header = "\x16\x02";  // magic and version
constexpr char sources_file_version = 1;
constexpr char schedules_file_version = 1;
constexpr std::int64_t nanoseconds_per_second = seconds(1).nanoseconds;

WallTime valid_or_zero(WallTime time) { return is_valid_time(time) ? time : WallTime(); }

// Calls `use(key, JSON text of the value)` for each member, until it returns false.
template <class Use>
bool read_members(std::string_view json, const Use& use) {
  JsonReader reader(json);
  if (reader.peek() == JsonKind::null) {
    return true;
  }
  reader.begin_object();
  std::string key;
  for (std::string_view value; reader.next_member(key);) {
    if (!reader.read_raw(value) || !use(key, value)) {
      return false;
    }
  }
  return !reader.failed() && reader.at_end();
}

bool read_time(std::string_view json, WallTime& time) {
  std::string text;
  const bool is_valid = JsonReader(json).read_string(text) && go_parse_time(text, time).empty();
  time = valid_or_zero(time);
  return is_valid;
}

bool read_sequence(std::string_view digits, std::uint64_t& sequence) {
  sequence = parse_unsigned(digits).value_or(sequence_max + 1);
  return sequence <= sequence_max;
}

// A consumer may start at any sequence, however far beyond its stream's end.
bool read_sequences(std::string_view json, ConsumerState::Sequences& sequences) {
  return read_members(json, [&sequences](std::string_view key, std::string_view value) {
    if (key == "stream_seq") {
      const std::optional<std::uint64_t> sequence = parse_unsigned(value);
      sequences.stream = std::min(sequence.value_or(0), sequence_max);
      return sequence.has_value();
    }
    return key != "consumer_seq" || read_sequence(value, sequences.consumer);
  });
}

bool read_pending(std::string_view json, DeliveryList::Row& row) {
  return read_members(json, [&row](std::string_view key, std::string_view value) {
    if (key == "Timestamp") {
      row.since = valid_or_zero({parse_signed(value).value_or(0)});
    }
    return key != "Sequence" || read_sequence(value, row.number);
  });
}

}  // namespace

// ---- meta.inf -----------------------------------------------------------------------------------

std::optional<Asset> read_asset(std::string_view json) {
  Asset asset;
  const bool is_valid = read_members(json, [&asset](std::string_view key, std::string_view value) {
    if (key == "Created") {
      return read_time(value, asset.created);
    }
    if (key != "Name") {
      asset.config.push_back(asset.config.empty() ? '{' : ',');
      append_json_string(asset.config, key);
      asset.config.append(":").append(value);
    }
    return key != "name" || JsonReader(value).read_string(asset.name);
  });
  if (!is_valid || asset.config.empty()) {
    return std::nullopt;
  }
  asset.config.push_back('}');
  return asset;
}

std::string stream_metadata(const Asset& stream) {
  return R"({"Created":")" + go_time_text(stream.created) + "\"," + stream.config.substr(1);
}

std::string consumer_metadata(const Asset& consumer) {
  std::string json = R"({"Name":)";
  append_json_string(json, consumer.name);
  return json + "," + stream_metadata(consumer).substr(1);
}

// ---- sources.db ---------------------------------------------------------------------------------

std::optional<SourcesFile> read_sources_file(std::string_view file) {
  PackReader reader(file);
  const std::string_view header = reader.take(1 + 2 * sizeof(std::uint64_t));
  if (reader.failed() || header.front() != sources_file_version) {
    return std::nullopt;
  }
  const auto count = load<std::uint64_t>(header.data() + 1);
  SourcesFile content{load<std::uint64_t>(header.data() + 1 + sizeof count), {}};
  while (content.sources.size() < count && !reader.failed()) {
    content.sources.push_back(
        {std::string(reader.text()), reader.number(), std::string(reader.text())});
    if (count > source_states_max || content.sources.back().sequence > sequence_max) {
      reader.fail();
    }
  }
  return reader.is_done() ? std::optional(std::move(content)) : std::nullopt;
}

std::string sources_file(const SourcesFile& content) {
  std::string file(1, sources_file_version);
  append(file, std::uint64_t{content.sources.size()});
  append(file, content.next_sequence);
  PackWriter writer(file);
  for (const SourceState& source : content.sources) {
    writer.text(source.key);
    writer.number(source.sequence);
    writer.text(source.identity);
  }
  return file;
}

// ---- sched.db -----------------------------------------------------------------------------------

std::optional<SchedulesFile> read_schedules_file(std::string_view file) {
  PackReader reader(file);
  const std::string_view header = reader.take(1 + 2 * sizeof(std::uint64_t));
  if (reader.failed() || header.front() != schedules_file_version) {
    return std::nullopt;
  }
  auto left = load<std::uint64_t>(header.data() + 1);
  SchedulesFile content{load<std::uint64_t>(header.data() + 1 + sizeof left), std::nullopt};
  for (; left > 0; --left) {
    const std::string_view subject_size = reader.take(sizeof(std::uint16_t));
    if (reader.failed()) {
      return std::nullopt;
    }
    reader.take(load<std::uint16_t>(&subject_size.front()));
    const WallTime due{reader.signed_number()};
    reader.number();  // the schedule's sequence
    content.first_due = std::min(due, content.first_due.value_or(due));
  }
  return reader.is_done() ? std::optional(content) : std::nullopt;
}

// ---- stream state -------------------------------------------------------------------------------

void StreamState::extend_to(std::uint64_t sequence, WallTime time) {
  if (sequence >= last_sequence) {
    last_sequence = sequence;
    last_time = valid_or_zero(time) == WallTime() ? last_time : time;
  }
}

std::optional<StreamState> read_stream_state(std::string_view json) {
  StreamState state;
  std::optional<WallTime> last_time;
  bool has_valid_sources = true;
  const GoElements sources{
      "[]SourceState", [&](const GoElements::Read& read) {
        SourceState source;
        const GoField members[] = {
            {"key", &source.key}, {"seq", &source.sequence}, {"identity", &source.identity}};
        read({"SourceState", members});
        has_valid_sources = has_valid_sources && source.sequence <= sequence_max &&
                            state.sources.size() < source_states_max;
        if (has_valid_sources) {
          state.sources.push_back(std::move(source));
        }
      }};
  const GoField fields[] = {{"messages", &state.messages},
                            {"bytes", &state.bytes},
                            {"first_seq", &state.first_sequence},
                            {"last_seq", &state.last_sequence},
                            {"last_ts", &last_time},
                            {"consumer_count", &state.consumers},
                            {"rubus_sources", &sources}};
  if (!read_go_json(json, false, {"StreamState", fields}).empty() || !has_valid_sources ||
      state.bytes > sequence_max || state.last_sequence > sequence_max ||
      state.first_sequence > state.last_sequence + 1) {
    return std::nullopt;
  }
  state.last_time = valid_or_zero(last_time.value_or(WallTime()));
  return state;
}

std::string stream_state_json(const StreamState& state) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.number("messages", state.messages);
  json.number("bytes", state.bytes);
  json.number("first_seq", state.first_sequence);
  json.number("last_seq", state.last_sequence);
  json.text("last_ts", go_time_text(state.last_time));
  json.number("consumer_count", state.consumers);
  if (!state.sources.empty()) {
    json.begin_array("rubus_sources");  // nats-server ignores it
    for (const SourceState& source : state.sources) {
      json.begin_object({});
      json.text("key", source.key);
      json.number("seq", source.sequence);
      json.text_if_set("identity", source.identity);
      json.end_object();
    }
    json.end_array();
  }
  json.end_object();
  return text;
}

// ---- consumer state -----------------------------------------------------------------------------

// Sequences in the lists are relative to the ack floor, modulo 2^64. Times count back from a base.
std::optional<ConsumerState> read_consumer_file(std::string_view file, std::size_t entries_max) {
  ConsumerState state;
  if (file.empty()) {
    return state;  // the consumer has not saved a state yet
  }
  PackReader reader(file);
  const auto at_most = [&reader](std::uint64_t limit, std::uint64_t base = 0) {
    const std::uint64_t value = base + reader.number();
    if (value > limit) {
      reader.fail();
    }
    return value;
  };
  if (reader.take(consumer_file_header.size()) != consumer_file_header) {
    return std::nullopt;
  }
  state.ack_floor = {at_most(sequence_max), std::min(reader.number(), sequence_max)};
  state.delivered = {at_most(sequence_max), std::min(reader.number(), sequence_max)};
  std::uint64_t left = at_most(entries_max);
  const auto base_time = static_cast<std::uint64_t>(left > 0 ? reader.signed_number() : 0);
  for (; left > 0 && !reader.failed(); --left) {
    DeliveryList::Row row{at_most(sequence_max, state.ack_floor.stream),
                          at_most(sequence_max, state.ack_floor.consumer)};
    const std::uint64_t time = base_time - static_cast<std::uint64_t>(reader.signed_number());
    row.since = valid_or_zero(
        {time >> 33U == 0 ? static_cast<std::int64_t>(time) * nanoseconds_per_second : 0});
    state.pending.add(row);
  }
  for (left = at_most(entries_max); left > 0 && !reader.failed(); --left) {
    state.redeliveries.add({at_most(sequence_max, state.ack_floor.stream), at_most(sequence_max)});
  }
  return reader.failed() ? std::nullopt : std::optional(std::move(state));
}

std::string consumer_file(const ConsumerState& state) {
  std::string file(consumer_file_header);
  PackWriter writer(file);
  for (const ConsumerState::Sequences& sequences : {state.ack_floor, state.delivered}) {
    writer.number(sequences.consumer);
    writer.number(sequences.stream);
  }
  writer.number(state.pending.size());
  if (DeliveryList::Cursor first; state.pending.next(first)) {
    const std::int64_t base_time = first.row.since.nanoseconds / nanoseconds_per_second;
    writer.signed_number(base_time);
    for (DeliveryList::Cursor at; state.pending.next(at);) {
      writer.number(at.row.sequence - state.ack_floor.stream);
      writer.number(at.row.number - state.ack_floor.consumer);
      writer.signed_number(base_time - at.row.since.nanoseconds / nanoseconds_per_second);
    }
  }
  writer.number(state.redeliveries.size());
  for (DeliveryList::Cursor at; state.redeliveries.next(at);) {
    writer.number(at.row.sequence - state.ack_floor.stream);
    writer.number(at.row.number);
  }
  return file;
}

bool read_consumer_state_member(std::string_view key, std::string_view json,
                                std::size_t entries_max, ConsumerState& state) {
  if (key == "delivered" || key == "ack_floor") {
    return read_sequences(json, key == "delivered" ? state.delivered : state.ack_floor);
  }
  const bool is_pending = key == "pending";
  if (!is_pending && key != "redelivered") {
    return true;
  }
  DeliveryList& list = is_pending ? state.pending : state.redeliveries;
  return read_members(json, [&](std::string_view sequence, std::string_view value) {
    DeliveryList::Row row;
    const bool is_valid =
        read_sequence(sequence, row.sequence) &&
        (is_pending ? read_pending(value, row) : read_sequence(value, row.number));
    list.add(row);
    return is_valid && list.size() <= entries_max;
  });
}

bool read_consumer_json(std::string_view json, std::size_t entries_max, SavedConsumer& consumer) {
  bool has_state = false;
  const auto read_state = [&](std::string_view key, std::string_view value) {
    return read_consumer_state_member(key, value, entries_max, consumer.state);
  };
  const bool is_valid = read_members(json, [&](std::string_view key, std::string_view value) {
    if (key == "state") {
      has_state = value.starts_with('{');
      return read_members(value, read_state);
    }
    if (key == "config") {
      consumer.asset.config = value;
    }
    return key != "created" || read_time(value, consumer.asset.created);
  });
  return is_valid && has_state && consumer.asset.config.starts_with('{');
}

}  // namespace rubus::archive

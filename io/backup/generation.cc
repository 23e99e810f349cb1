#include "io/backup/generation.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/text/go_json.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"
#include "io/backup/backup_checksum.h"

namespace rubus::io {

namespace {

constexpr std::uint64_t manifest_format = 1;
constexpr std::size_t generation_digits = 6;
constexpr std::size_t generation_time_size = 16;  // 20260301T020000Z
constexpr std::size_t folder_name_size_max = 100;

bool is_portable_character(char letter) {
  return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
         (letter >= '0' && letter <= '9') || letter == '_' || letter == '-';
}

bool is_portable_name(std::string_view name) {
  return !name.empty() && name.size() <= folder_name_size_max &&
         std::ranges::all_of(name, is_portable_character);
}

bool is_valid_entry(const SavedStream& stream) {
  const std::string_view folder = stream.folder;
  const std::size_t slash = folder.find('/');
  return !stream.name.empty() && stream.name.find_first_of(".*> \t\r\n\f") == std::string::npos &&
         slash != std::string_view::npos && is_portable_name(folder.substr(0, slash)) &&
         is_portable_name(folder.substr(slash + 1)) && !stream.checksum.empty();
}

bool is_valid_vanished_entry(const VanishedStream& vanished) {
  return is_valid_entry(vanished.stream) && vanished.generation_started.nanoseconds >= 0 &&
         vanished.counted_until.nanoseconds >= 0;
}

// The last line of a manifest has the checksum of the lines before it.
constexpr std::string_view seal_start = "\n\"seal\":\"";

std::string sealed_manifest(std::string lines) {
  const std::string checksum = backup_checksum_of(lines + "\n");
  return lines.append(seal_start).append(checksum).append("\"}\n");
}

// Release 0.2.0 wrote no seal.
bool has_broken_seal(std::string_view json) {
  const std::size_t at = json.rfind(seal_start);
  return at != std::string_view::npos && sealed_manifest(std::string(json.substr(0, at))) != json;
}

void write_entry_members(JsonWriter& json, const SavedStream& stream) {
  json.text("name", stream.name);
  json.text("folder", stream.folder);
  json.text("checksum", stream.checksum);
  json.text_if_set("fingerprint", stream.fingerprint);
  json.number("messages", stream.messages);
  json.number("consumers", stream.consumers);
  json.number("archive_bytes", stream.archive_bytes);
  json.text_if_set("lineage", stream.lineage);
  json.text_if_set("created", stream.created);
  json.number_if_set("last_sequence", stream.last_sequence);
  json.number_if_set("last_message_sequence", stream.last_message_sequence);
  json.number_if_set("last_message_time", stream.last_message_time.nanoseconds);
}

// An entry of "streams" has only the members of `stream`.
VanishedStream read_entry(const GoElements::Read& read) {
  VanishedStream entry;
  SavedStream& stream = entry.stream;
  const GoField members[] = {{"name", &stream.name},
                             {"folder", &stream.folder},
                             {"checksum", &stream.checksum},
                             {"fingerprint", &stream.fingerprint},
                             {"messages", &stream.messages},
                             {"consumers", &stream.consumers},
                             {"archive_bytes", &stream.archive_bytes},
                             {"lineage", &stream.lineage},
                             {"created", &stream.created},
                             {"last_sequence", &stream.last_sequence},
                             {"last_message_sequence", &stream.last_message_sequence},
                             {"last_message_time", &stream.last_message_time.nanoseconds},
                             {"generation_number", &entry.generation_number},
                             {"generation_started", &entry.generation_started.nanoseconds},
                             {"age_seconds", &entry.age_seconds},
                             {"counted_until", &entry.counted_until.nanoseconds}};
  read({"stream", members});
  return entry;
}

void write_vanished_streams(JsonWriter& json, const Generation& generation) {
  json.begin_array("vanished");
  for (const VanishedStream& vanished : generation.vanished) {
    json.begin_object({});
    write_entry_members(json, vanished.stream);
    json.number("generation_number", vanished.generation_number);
    json.number("generation_started", vanished.generation_started.nanoseconds);
    json.number("age_seconds", vanished.age_seconds);
    json.number("counted_until", vanished.counted_until.nanoseconds);
    json.end_object();
  }
  json.end_array();
  json.begin_array("released");
  for (const ReleasedStream& released : generation.released) {
    json.begin_object({});
    json.text("name", released.name);
    json.text("lineage", released.lineage);
    json.end_object();
  }
  json.end_array();
}

}  // namespace

std::string generation_name(std::uint64_t number, WallTime started) {
  std::string text = number_text(number);
  text.insert(0, generation_digits - std::min(generation_digits, text.size()), '0');
  std::string time = go_time_text(started).substr(0, 19);
  std::erase_if(time, [](char letter) { return letter == '-' || letter == ':'; });
  return text + "-" + time + "Z";
}

std::string Generation::name() const { return generation_name(number, started); }

const SavedStream* Generation::find(std::string_view stream) const {
  const auto found = std::ranges::find(streams, stream, &SavedStream::name);
  return found == streams.end() ? nullptr : &*found;
}

std::string generation_json(const Generation& generation) {
  std::string text;
  JsonWriter json(text);
  json.begin_object({});
  json.number("format", manifest_format);
  json.number("number", generation.number);
  json.text("started", go_time_text(generation.started));
  json.text_if_set("account", generation.account);
  json.texts_if_any("failed", generation.failed);
  json.begin_array("streams");
  for (const SavedStream& stream : generation.streams) {
    json.begin_object({});
    write_entry_members(json, stream);
    json.end_object();
  }
  json.end_array();
  json.number("stream_count", std::uint64_t{generation.streams.size()});
  write_vanished_streams(json, generation);
  return sealed_manifest(text + ",");
}

std::optional<Generation> read_generation(std::string_view json) {
  Generation generation;
  const auto add_stream = [&generation](const GoElements::Read& read) {
    generation.streams.push_back(read_entry(read).stream);
  };
  const auto add_vanished = [&generation](const GoElements::Read& read) {
    generation.vanished.push_back(read_entry(read));
  };
  const auto add_released = [&generation](const GoElements::Read& read) {
    ReleasedStream& stream = generation.released.emplace_back();
    const GoField members[] = {{"name", &stream.name}, {"lineage", &stream.lineage}};
    read({"stream", members});
  };
  const GoElements streams{"[]stream", add_stream};
  const GoElements vanished{"[]stream", add_vanished};
  const GoElements released{"[]stream", add_released};
  std::uint64_t format = 0;
  std::uint64_t stream_count = 0;
  std::optional<WallTime> started;
  const GoField fields[] = {{"format", &format},
                            {"number", &generation.number},
                            {"started", &started},
                            {"account", &generation.account},
                            {"failed", &generation.failed},
                            {"streams", &streams},
                            {"stream_count", &stream_count},
                            {"vanished", &vanished},
                            {"released", &released}};
  if (has_broken_seal(json) || !read_go_json(json, false, {"generation", fields}).empty() ||
      format != manifest_format || !started.has_value() || started->nanoseconds < 0 ||
      stream_count != generation.streams.size() ||
      !std::ranges::all_of(generation.streams, is_valid_entry) ||
      !std::ranges::all_of(generation.vanished, is_valid_vanished_entry)) {
    return std::nullopt;
  }
  generation.started = *started;
  return generation;
}

std::optional<std::uint64_t> generation_number(std::string_view file_name) {
  constexpr std::size_t digits_max = 18;
  const std::size_t dash = file_name.find('-');
  if (dash < generation_digits || dash > digits_max) {
    return std::nullopt;
  }
  const std::string_view time = file_name.substr(dash + 1, generation_time_size);
  const bool has_time = time.size() == generation_time_size && time[8] == 'T' && time.back() == 'Z';
  return has_time ? parse_unsigned(file_name.substr(0, dash)) : std::nullopt;
}

std::string stream_folder_name(std::string_view stream) {
  std::string name(stream.empty() ? "_" : stream.substr(0, folder_name_size_max));
  std::ranges::replace_if(
      name, [](char letter) { return !is_portable_character(letter); }, '_');
  return name;
}

}  // namespace rubus::io

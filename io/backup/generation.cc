#include "io/backup/generation.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/text/go_json.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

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

// Keeps the newest generation of each period, until the quota is used.
class PeriodQuota {
 public:
  explicit PeriodQuota(std::uint64_t quota) : left_(quota) {}

  bool takes(std::int64_t period) {
    if (left_ == 0 || period == last_) {
      return false;
    }
    --left_;
    last_ = period;
    return true;
  }

 private:
  std::uint64_t left_;
  std::int64_t last_ = -1;
};

}  // namespace

std::string Generation::name() const {
  std::string text = number_text(number);
  text.insert(0, generation_digits - std::min(generation_digits, text.size()), '0');
  std::string time = go_time_text(started).substr(0, 19);
  std::erase_if(time, [](char letter) { return letter == '-' || letter == ':'; });
  return text + "-" + time + "Z";
}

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
    json.text("name", stream.name);
    json.text("folder", stream.folder);
    json.text("checksum", stream.checksum);
    json.text_if_set("fingerprint", stream.fingerprint);
    json.number("messages", stream.messages);
    json.number("consumers", stream.consumers);
    json.number("archive_bytes", stream.archive_bytes);
    json.end_object();
  }
  json.end_array();
  json.number("stream_count", std::uint64_t{generation.streams.size()});
  json.end_object();
  return text + "\n";
}

std::optional<Generation> read_generation(std::string_view json) {
  Generation generation;
  const auto add_stream = [&generation](const GoElements::Read& read) {
    SavedStream& stream = generation.streams.emplace_back();
    const GoField members[] = {{"name", &stream.name},
                               {"folder", &stream.folder},
                               {"checksum", &stream.checksum},
                               {"fingerprint", &stream.fingerprint},
                               {"messages", &stream.messages},
                               {"consumers", &stream.consumers},
                               {"archive_bytes", &stream.archive_bytes}};
    read({"stream", members});
  };
  const GoElements streams{"[]stream", add_stream};
  std::uint64_t format = 0;
  std::uint64_t stream_count = 0;
  std::optional<WallTime> started;
  const GoField fields[] = {{"format", &format},
                            {"number", &generation.number},
                            {"started", &started},
                            {"account", &generation.account},
                            {"failed", &generation.failed},
                            {"streams", &streams},
                            {"stream_count", &stream_count}};
  if (!read_go_json(json, false, {"generation", fields}).empty() || format != manifest_format ||
      !started.has_value() || started->nanoseconds < 0 ||
      stream_count != generation.streams.size() ||
      !std::ranges::all_of(generation.streams, is_valid_entry)) {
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

std::vector<bool> generations_to_keep(const std::vector<Generation>& generations,
                                      const RetentionPolicy& policy) {
  constexpr std::int64_t days_since_monday_in_1970 = 3;
  PeriodQuota last(std::max<std::uint64_t>(policy.last, 1));
  PeriodQuota daily(policy.daily);
  PeriodQuota weekly(policy.weekly);
  std::vector<bool> keeps;
  for (const Generation& each : generations) {
    if (!each.is_complete()) {
      keeps.push_back(keeps.empty());
      continue;
    }
    const std::int64_t day = each.started.nanoseconds / seconds(86'400).nanoseconds;
    const bool is_recent = last.takes(std::ssize(keeps));
    const bool ends_day = daily.takes(day);
    const bool ends_week = weekly.takes((day + days_since_monday_in_1970) / 7);
    keeps.push_back(is_recent || ends_day || ends_week);
  }
  return keeps;
}

}  // namespace rubus::io

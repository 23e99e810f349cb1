#include "io/commands/export_format.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "engine/base/json_reader.h"
#include "engine/base/text_number.h"
#include "engine/routing/mqtt_topic.h"
#include "engine/text/base64_text.h"
#include "engine/text/go_text.h"
#include "engine/wire/header_read.h"

namespace rubus::io {

namespace {

constexpr std::array<std::string_view, 7> export_columns = {
    "sequence", "time", "subject", "headers", "encoding", "payload", "topic"};
constexpr int field_depth_max = 4;
constexpr std::size_t field_name_bytes_max = 256;

using PayloadFields = std::vector<std::pair<std::string, std::string>>;

bool is_exported_as_text(std::string_view payload) {
  unsigned char previous = 0;
  for (const char letter : payload) {
    const auto byte = static_cast<unsigned char>(letter);
    if ((byte < ' ' && byte != '\t' && byte != '\r' && byte != '\n') || byte == 0x7F ||
        (previous == 0xC2 && byte < 0xA0)) {
      return false;
    }
    previous = byte;
  }
  return is_valid_utf8(payload);
}

// One "Name: value" on each line.
std::string exported_headers(std::string_view block) {
  std::string text;
  for_each_header(block, [&text](std::string_view name, std::string_view value) {
    text.append(text.empty() ? "" : "\n").append(name).append(": ").append(value);
    return true;
  });
  return text;
}

std::array<std::string, export_columns.size()> exported_values(const StreamRecord& record) {
  const ClientMessage& message = record.message;
  const bool is_text = is_exported_as_text(message.body);
  std::string topic;
  const bool has_topic = !header_value(message.headers, "Nmqtt-Pub").empty() &&
                         mqtt::subject_to_topic(message.subject, topic);
  return {number_text(record.sequence),
          record.time,
          message.subject,
          exported_headers(message.headers),
          is_text ? "text" : "base64",
          is_text ? message.body : base64_text(message.body),
          has_topic ? topic : ""};
}

// Numbers, arrays and deeper objects keep their text.
void read_payload_fields(JsonReader& reader, const std::string& prefix, int depth,
                         PayloadFields& fields) {
  reader.begin_object();
  for (std::string key; reader.next_member(key);) {
    const JsonKind kind = reader.peek();
    if (kind == JsonKind::object && depth < field_depth_max) {
      read_payload_fields(reader, std::string(prefix).append(key).append("."), depth + 1, fields);
      continue;
    }
    std::string value;
    if (kind == JsonKind::string) {
      reader.read_string(value);
    } else if (std::string_view raw; reader.read_raw(raw) && kind != JsonKind::null) {
      value = raw;
    }
    if (prefix.size() + key.size() <= field_name_bytes_max) {
      fields.emplace_back(prefix + key, std::move(value));
    }
  }
}

PayloadFields payload_fields(std::string_view payload) {
  PayloadFields fields;
  JsonReader reader(payload);
  if (reader.peek() == JsonKind::object && is_exported_as_text(payload)) {
    read_payload_fields(reader, "", 1, fields);
  }
  return !reader.failed() && reader.at_end() ? fields : PayloadFields();
}

bool is_json_number(std::string_view text) {
  JsonReader reader(text);
  std::string_view number;
  return reader.peek() == JsonKind::number && reader.read_number(number) && number == text;
}

bool begins_formula(std::string_view text) {
  // The last four are the full-width forms.
  constexpr std::array<std::string_view, 8> signs = {"=",      "+",      "-",      "@",
                                                     "\uFF1D", "\uFF0B", "\uFF0D", "\uFF20"};
  text.remove_prefix(std::min(text.find_first_not_of(" \""), text.size()));
  return std::ranges::any_of(signs,
                             [text](std::string_view sign) { return text.starts_with(sign); });
}

// An apostrophe keeps a spreadsheet from running a formula, also after a separator of another
// locale.
void append_csv_cell(std::string& line, std::string_view text) {
  line.append(line.empty() ? "\"" : ",\"");
  bool may_begin_cell = !is_json_number(text);
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (may_begin_cell && begins_formula(text.substr(at))) {
      line.push_back('\'');
    }
    line.append(text[at] == '"' ? 2 : 1, text[at]);
    may_begin_cell = text[at] == ';' || text[at] == '\t' || text[at] == '\r' || text[at] == '\n';
  }
  line.push_back('"');
}

}  // namespace

std::string json_line(const StreamRecord& record) {
  const auto values = exported_values(record);
  std::string line = "{\"sequence\":" + values[0];
  for (std::size_t at = 1; at < values.size(); ++at) {
    line.append(",\"").append(export_columns[at]).append("\":");
    append_json_string(line, values[at]);
  }
  return line + "}\n";
}

void CsvColumns::add(const std::string& field) {
  if (positions_.contains(field)) {
    return;
  }
  if (fields_.size() == fields_max) {
    has_omitted_fields_ = true;
    return;
  }
  positions_.emplace(field, fields_.size());
  fields_.push_back(field);
}

void CsvColumns::add_fields_of(const StreamRecord& record) {
  for (const auto& field : payload_fields(record.message.body)) {
    add(field.first);
  }
}

std::string CsvColumns::heading() const {
  std::string text;
  for (const std::string_view name : export_columns) {
    append_csv_cell(text, name);
  }
  for (const std::string& field : fields_) {
    const bool is_taken = std::ranges::find(export_columns, field) != export_columns.end();
    append_csv_cell(text, is_taken ? "payload." + field : field);
  }
  return text + "\r\n";
}

std::string CsvColumns::line(const StreamRecord& record) const {
  std::vector<std::string> cells(fields_.size());
  for (auto& [field, value] : payload_fields(record.message.body)) {
    if (const auto position = positions_.find(field); position != positions_.end()) {
      cells[position->second] = std::move(value);
    }
  }
  std::string text;
  for (const std::string& value : exported_values(record)) {
    append_csv_cell(text, value);
  }
  for (const std::string& value : cells) {
    append_csv_cell(text, value);
  }
  return text + "\r\n";
}

}  // namespace rubus::io

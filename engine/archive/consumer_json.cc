#include "engine/archive/consumer_json.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/text/go_text.h"

namespace rubus::archive {

namespace {

constexpr std::size_t json_piece_bytes = std::size_t{32} << 10U;
constexpr std::size_t list_depth = 3;  // in the consumer, in its state, in the list
constexpr std::size_t list_key_size_max = 16;

std::string sequences_json(const ConsumerState::Sequences& sequences) {
  return R"({"consumer_seq":)" + number_text(sequences.consumer) + R"(,"stream_seq":)" +
         number_text(sequences.stream) + "}";
}

}  // namespace

std::uint64_t ConsumerJsonWriter::size_of(const SavedConsumer& consumer) {
  ConsumerJsonWriter writer;
  std::string piece;
  std::uint64_t size = 0;
  for (; writer.write(consumer, piece); piece.clear()) {
    size += piece.size();
  }
  return size + piece.size();
}

bool ConsumerJsonWriter::write(const SavedConsumer& consumer, std::string& json) {
  const ConsumerState& state = consumer.state;
  const std::size_t end = json.size() + json_piece_bytes;
  if (stage_ == Stage::head) {
    json.append(R"({"config":)").append(consumer.asset.config);
    json.append(R"(,"created":")").append(go_time_text(consumer.asset.created));
    json.append(R"(","state":{"delivered":)").append(sequences_json(state.delivered));
    json.append(R"(,"ack_floor":)").append(sequences_json(state.ack_floor));
    json.append(R"(,"pending":{)");
    stage_ = Stage::pending;
  }
  while (json.size() < end) {
    const bool is_pending = stage_ == Stage::pending;
    const bool is_first = cursor_.offset == 0;
    if (!(is_pending ? state.pending : state.redeliveries).next(cursor_)) {
      json.append(is_pending ? R"(},"redelivered":{)" : "}}}");
      if (!is_pending) {
        return false;
      }
      stage_ = Stage::redelivered;
      cursor_ = {};
      continue;
    }
    append_number(json.append(is_first ? "\"" : ",\""), cursor_.row.sequence);
    append_number(json.append(is_pending ? R"(":{"Sequence":)" : "\":"), cursor_.row.number);
    if (is_pending) {
      append_number(json.append(R"(,"Timestamp":)"), cursor_.row.since.nanoseconds);
      json.push_back('}');
    }
  }
  return true;
}

ConsumerJsonReader::ConsumerJsonReader(std::string_view name, std::size_t text_max,
                                       std::size_t entries_max)
    : text_max_(text_max), entries_max_(entries_max) {
  consumer_.asset.name = name;
}

bool ConsumerJsonReader::feed(std::string_view json) {
  return std::all_of(json.begin(), json.end(), [this](char next) {
    return take(next) && outline_.size() + rows_.size() <= text_max_;
  });
}

// Follows only strings and nesting. The parser checks everything else.
bool ConsumerJsonReader::take(char next) {
  if (is_in_string_) {
    take_quoted(next);
    return true;
  }
  if (is_in_list_ && depth_ == list_depth &&
      (next == '}' || (next == ',' && rows_.size() >= json_piece_bytes))) {
    is_in_list_ = next == ',';
    if (!read_rows()) {
      return false;
    }
    if (is_in_list_) {
      return true;
    }
  }
  text().push_back(next);
  if (next == '"') {
    is_in_string_ = true;
    if (depth_ > 0 && depth_ < list_depth) {
      keys_[depth_ - 1].clear();
    }
  } else if (next == '{' || next == '[') {
    ++depth_;
    if (next == '{' && begins_list()) {
      is_in_list_ = true;
      rows_ = "{";
    }
  } else if (next == '}' || next == ']') {
    if (depth_ == (is_in_list_ ? list_depth : 0)) {
      return false;
    }
    --depth_;
  }
  return true;
}

void ConsumerJsonReader::take_quoted(char next) {
  text().push_back(next);
  is_in_string_ = is_escaped_ || next != '"';
  is_escaped_ = !is_escaped_ && next == '\\';
  if (is_in_string_ && depth_ > 0 && depth_ < list_depth &&
      keys_[depth_ - 1].size() < list_key_size_max) {
    keys_[depth_ - 1].push_back(next);
  }
}

bool ConsumerJsonReader::begins_list() const {
  return depth_ == list_depth && keys_[0] == "state" &&
         (keys_[1] == "pending" || keys_[1] == "redelivered");
}

bool ConsumerJsonReader::read_rows() {
  rows_.push_back('}');
  const bool is_valid = read_consumer_state_member(keys_[1], rows_, entries_max_, consumer_.state);
  rows_ = "{";
  return is_valid;
}

std::optional<SavedConsumer> ConsumerJsonReader::finish() {
  if (!read_consumer_json(outline_, entries_max_, consumer_)) {
    return std::nullopt;
  }
  return std::move(consumer_);
}

}  // namespace rubus::archive

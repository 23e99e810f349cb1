#include "engine/archive/natsarc_parser.h"

#include <algorithm>
#include <utility>

#include "engine/archive/archive_writer.h"
#include "engine/base/packed.h"
#include "engine/base/text_number.h"

namespace rubus::archive {

std::size_t NatsarcParser::parse(std::string_view input, std::optional<Record>& record) {
  constexpr std::size_t header_size_max = 50;  // five varints
  if (consumer_.has_value()) {
    return read_consumer(*consumer_, input);
  }
  PackReader reader(input);
  Message entry;
  const std::uint64_t name_size = reader.number();
  entry.time = {reader.signed_number()};
  entry.sequence = reader.number();
  const std::uint64_t header_size = reader.number();
  const std::uint64_t payload_size = reader.number();
  if (reader.failed()) {
    return input.size() < header_size_max ? 0 : corrupt("invalid entry header", position());
  }
  const bool is_consumer = has_state_ && contents().consumers.size() < contents().state.consumers;
  const std::uint64_t buffered_size = is_consumer ? 0 : payload_size;
  if (!fits(std::max({name_size, header_size, buffered_size}), "an entry") ||
      !fits(name_size + header_size + buffered_size, "an entry")) {
    return 0;
  }
  entry.subject = reader.take(name_size);
  entry.data = reader.take(header_size + buffered_size);
  entry.header_size = static_cast<std::uint32_t>(header_size);
  if (reader.failed()) {
    return 0;
  }
  if (!has_state_) {
    read_state(entry);
  } else if (is_consumer) {
    begin_consumer(entry.subject, payload_size);
  } else {
    read_message(entry, record);
  }
  return input.size() - reader.rest().size();
}

std::string NatsarcParser::position() const {
  return "after sequence " + number_text(last_message_);
}

void NatsarcParser::read_state(const Message& entry) {
  const std::optional<StreamState> state = read_stream_state(entry.data);
  if (entry.subject != natsarc_state_name || !state.has_value()) {
    corrupt("invalid stream state", entry.subject);
    return;
  }
  contents().state = *state;
  contents().source_bytes = entry.data.size();
  has_state_ = true;
}

void NatsarcParser::begin_consumer(std::string_view entry_name, std::uint64_t size) {
  if (!entry_name.starts_with(natsarc_consumer_prefix) || size == 0) {
    corrupt("a consumer is missing", entry_name);
    return;
  }
  consumer_entry_ = entry_name;
  consumer_left_ = size;
  consumer_.emplace(entry_name.substr(natsarc_consumer_prefix.size()), size_max(),
                    consumer_entries_max());
}

std::size_t NatsarcParser::read_consumer(ConsumerJsonReader& reader, std::string_view input) {
  constexpr std::uint64_t piece_bytes = std::uint64_t{64} << 10U;
  const std::string_view piece = input.substr(0, std::min(consumer_left_, piece_bytes));
  consumer_left_ -= piece.size();
  const bool is_valid = reader.feed(piece);
  if (is_valid && consumer_left_ > 0) {
    return piece.size();
  }
  std::optional<SavedConsumer> consumer = is_valid ? reader.finish() : std::nullopt;
  consumer_.reset();
  if (!consumer.has_value()) {
    return corrupt("invalid or oversized consumer state", consumer_entry_);
  }
  add_consumer(std::move(*consumer));
  return piece.size();
}

void NatsarcParser::read_message(const Message& entry, std::optional<Record>& record) {
  if (entry.sequence == 0 && entry.subject.empty() && entry.data.empty()) {
    contents().has_ended = true;
  } else if (const std::string_view error = message_error(entry); !error.empty()) {
    corrupt(error, position());
  } else if (entry.sequence <= last_message_) {
    corrupt("message out of order", position());
  } else {
    last_message_ = entry.sequence;
    contents().state.extend_to(entry.sequence, entry.time);
    record = Record{Record::Kind::message, entry};
  }
}

}  // namespace rubus::archive

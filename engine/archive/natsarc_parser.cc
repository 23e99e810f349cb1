#include "engine/archive/natsarc_parser.h"

#include <algorithm>
#include <utility>

#include "engine/archive/archive_writer.h"
#include "engine/base/packed.h"
#include "engine/base/text_number.h"

namespace rubus::archive {

std::size_t NatsarcParser::parse(std::string_view input, std::optional<Record>& record) {
  constexpr std::size_t header_size_max = 50;  // five varints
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
  if (!fits(std::max({name_size, header_size, payload_size}), "an entry") ||
      !fits(name_size + header_size + payload_size, "an entry")) {
    return 0;
  }
  entry.subject = reader.take(name_size);
  entry.data = reader.take(header_size + payload_size);
  entry.header_size = static_cast<std::uint32_t>(header_size);
  if (reader.failed()) {
    return 0;
  }
  if (!has_state_) {
    read_state(entry);
  } else if (contents().consumers.size() < contents().state.consumers) {
    read_consumer(entry);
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
  has_state_ = true;
}

void NatsarcParser::read_consumer(const Message& entry) {
  if (!entry.subject.starts_with(natsarc_consumer_prefix)) {
    corrupt("a consumer is missing", entry.subject);
    return;
  }
  std::optional<SavedConsumer> consumer = read_consumer_json(
      entry.subject.substr(natsarc_consumer_prefix.size()), entry.data, consumer_entries_max());
  if (consumer.has_value()) {
    add_consumer(std::move(*consumer));
  } else {
    corrupt("invalid or oversized consumer state", entry.subject);
  }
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

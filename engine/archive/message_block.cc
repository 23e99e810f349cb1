#include "engine/archive/message_block.h"

#include <algorithm>

#include "engine/archive/little_endian.h"
#include "engine/base/packed.h"
#include "engine/base/text_number.h"
#include "engine/routing/subject.h"

namespace rubus::archive {

namespace {

constexpr std::uint32_t headers_bit = std::uint32_t{1} << 31U;
constexpr std::uint64_t erased_bit = std::uint64_t{1} << 63U;
constexpr std::uint64_t tombstone_bit = std::uint64_t{1} << 62U;
constexpr std::size_t record_header_size = 22;
constexpr std::size_t record_checksum_size = 8;

std::uint64_t record_checksum(const HashKey& key, const char* header, const Message& message) {
  return highway_hash(key, {std::string_view(header + 4, 16), message.subject, message.data});
}

}  // namespace

std::string_view message_error(const Message& message) {
  if (message.sequence == 0 || message.sequence > sequence_max) {
    return "invalid message sequence: 0, or above the limit of 2^53";
  }
  if (!is_valid_time(message.time)) {
    return "invalid message timestamp";
  }
  const auto is_separator = [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; };
  if (message.subject.empty() || message.subject.size() > 0xFFFF ||
      has_empty_token(message.subject) ||
      std::any_of(message.subject.begin(), message.subject.end(), is_separator)) {
    return "invalid message subject";
  }
  return message.header_size > message.data.size() ? "invalid message header size" : "";
}

std::optional<std::uint64_t> block_number(std::string_view file_name) {
  constexpr std::string_view suffix = ".blk";
  if (!file_name.ends_with(suffix)) {
    return std::nullopt;
  }
  return parse_unsigned(file_name.substr(0, file_name.size() - suffix.size()));
}

HashKey block_key(std::string_view stream, std::uint64_t number) {
  return sha256(std::string(stream).append("-").append(number_text(number)));
}

std::size_t record_size(std::string_view input) {
  return input.size() < 4 ? 0 : load<std::uint32_t>(&input.front()) & ~headers_bit;
}

Parsed read_record(std::string_view input, const HashKey& key, Record& record) {
  const std::size_t size = record_size(input);
  if (input.size() < std::max(size, record_header_size)) {
    return {};
  }
  const char* const bytes = input.data();
  const bool has_headers = (load<std::uint32_t>(bytes) & headers_bit) != 0;
  const std::size_t subject_size = load<std::uint16_t>(bytes + 20);
  const std::size_t data_at = record_header_size + subject_size + (has_headers ? 4U : 0U);
  if (data_at + record_checksum_size > size) {
    return {0, "invalid record length"};
  }
  const auto sequence = load<std::uint64_t>(bytes + 4);
  Message& message = record.message;
  message.sequence = sequence & ~(erased_bit | tombstone_bit);
  message.time = {load<std::int64_t>(bytes + 12)};
  message.subject = input.substr(record_header_size, subject_size);
  message.data = input.substr(data_at, size - data_at - record_checksum_size);
  message.header_size = has_headers ? load<std::uint32_t>(bytes + data_at - 4) : 0;
  if (record_checksum(key, bytes, message) !=
      load<std::uint64_t>(bytes + size - record_checksum_size)) {
    return {0, "message checksum mismatch"};
  }
  if (sequence == message.sequence && sequence != 0) {
    record.kind = Record::Kind::message;
    const std::string_view error = message_error(message);
    return {error.empty() ? size : 0, error};
  }
  record.kind = (sequence & tombstone_bit) != 0 ? Record::Kind::tombstone : Record::Kind::erased;
  return message.sequence > sequence_max ? Parsed{0, "invalid deleted sequence"} : Parsed{size};
}

void append_record(std::string& block, const HashKey& key, const Record& record) {
  const Message& message = record.message;
  const auto size =
      static_cast<std::uint32_t>(record_overhead + message.subject.size() + message.data.size());
  const std::uint64_t mark = record.kind == Record::Kind::tombstone ? tombstone_bit
                             : record.kind == Record::Kind::erased  ? erased_bit
                                                                    : 0;
  char header[record_header_size];
  char* at = store(header, message.header_size > 0 ? (size + 4) | headers_bit : size);
  at = store(at, message.sequence | mark);
  at = store(at, message.time.nanoseconds);
  store(at, static_cast<std::uint16_t>(message.subject.size()));
  block.append(header, sizeof header).append(message.subject);
  if (message.header_size > 0) {
    append(block, message.header_size);
  }
  block.append(message.data);
  append(block, record_checksum(key, header, message));
}

// "cmp", the algorithm, the original size, an S2 stream, and the last record's checksum.
std::string_view decompress_if_needed(std::string& block, std::size_t size_max) {
  constexpr std::string_view magic = "cmp\x01";
  constexpr std::string_view truncated = "truncated compressed block";
  if (!block.starts_with(magic)) {
    return {};
  }
  PackReader reader(std::string_view(block).substr(magic.size()));
  const std::uint64_t original_size = reader.number();
  if (reader.rest().size() < record_checksum_size) {
    return truncated;
  }
  std::string records;
  records.reserve(std::min<std::uint64_t>(original_size, size_max));
  for (std::string_view frames = reader.take(reader.rest().size() - record_checksum_size);
       !frames.empty();) {
    const Parsed frame = read_s2_frame(frames, records);
    if (frame.size == 0) {
      return frame.error.empty() ? truncated : frame.error;
    }
    if (records.size() > size_max) {
      return "compressed block is too large";
    }
    frames.remove_prefix(frame.size);
  }
  records.append(reader.rest());
  block = std::move(records);
  return {};
}

}  // namespace rubus::archive

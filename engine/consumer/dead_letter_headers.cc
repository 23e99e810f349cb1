#include "engine/consumer/dead_letter_headers.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/routing/subject.h"
#include "engine/text/go_text.h"
#include "engine/text/json_members.h"
#include "engine/wire/header_edit.h"
#include "engine/wire/header_read.h"

namespace rubus {

namespace {

constexpr std::string_view block_start = "NATS/1.0\r\n";
constexpr std::string_view original_prefix = "Rubus-Original-";

bool is_reserved_header(std::string_view name) {
  return equals_ignoring_case(name.substr(0, 5), "nats-") ||
         name.starts_with("Rubus-Dead-Letter-") || name.starts_with(original_prefix);
}

bool is_control_byte(char byte) { return static_cast<unsigned char>(byte) < ' '; }

void add_header_line(std::string& block, std::string_view name, std::string_view value) {
  block.append(name).append(": ").append(value).append("\r\n");
}

}  // namespace

std::uint64_t dead_letter_hops(std::string_view headers) {
  return parse_unsigned(header_value(headers, dead_letter_header::hops)).value_or(0);
}

std::string dead_letter_headers(const MessageView& message, const DeadLetterFacts& facts) {
  namespace header = dead_letter_header;
  std::string block(block_start);
  add_header_line(block, "Nats-Msg-Id", facts.message_id);
  add_header_line(block, header::stream, facts.stream);
  add_header_line(block, header::consumer, facts.consumer);
  add_header_line(block, header::subject, message.subject);
  add_header_line(block, header::sequence, number_text(facts.sequence));
  add_header_line(block, header::time, go_time_text(message.time));
  add_header_line(block, header::deliveries, number_text(facts.deliveries));
  add_header_line(block, header::reason, facts.is_terminated ? "terminated" : "max_deliver");
  if (!facts.detail.empty()) {
    std::string detail(facts.detail);
    std::ranges::replace_if(detail, is_control_byte, ' ');
    add_header_line(block, header::detail, detail);
  }
  add_header_line(block, header::hops, number_text(dead_letter_hops(message.headers()) + 1));
  for_each_header(message.headers(), [&block](std::string_view name, std::string_view value) {
    add_header_line(block.append(is_reserved_header(name) ? original_prefix : ""), name, value);
    return true;
  });
  return block.append("\r\n");
}

std::optional<RedrivenMessage> read_dead_letter(std::string_view headers,
                                                std::string_view payload) {
  constexpr std::size_t subject_size_max = 4096;
  const std::string_view subject = header_value(headers, dead_letter_header::subject);
  const std::uint64_t sequence =
      parse_unsigned(header_value(headers, dead_letter_header::sequence)).value_or(0);
  WallTime time;
  if (sequence == 0 || !is_valid_subject(subject) || subject.size() > subject_size_max ||
      std::ranges::any_of(subject, is_control_byte) ||
      !go_parse_time(header_value(headers, dead_letter_header::time), time).empty() ||
      time.nanoseconds < 0) {
    return std::nullopt;
  }
  std::string block(block_start);
  for_each_header(headers, [&block](std::string_view name, std::string_view value) {
    if (name.starts_with(original_prefix)) {
      // Only a server may say who made a request.
      const std::string_view original = name.substr(original_prefix.size());
      const bool is_restored =
          is_reserved_header(original) && !equals_ignoring_case(original, "nats-request-info");
      add_header_line(block, is_restored ? original : name, value);
    } else if (!is_reserved_header(name)) {
      add_header_line(block, name, value);
    }
    return true;
  });
  block = block.size() == block_start.size() ? std::string() : block + "\r\n";
  RedrivenMessage message{sequence, {}};
  write_message_start(message.bytes, time, subject, static_cast<std::uint32_t>(block.size()));
  message.bytes.append(block).append(payload).append("\r\n");
  return message;
}

// By way of a dead letter's headers, so that both forms pass the same checks.
std::optional<RedrivenMessage> read_compact_redrive(std::string_view tokens,
                                                    std::string_view body) {
  std::array<std::uint64_t, 3> numbers{};
  for (std::uint64_t& number : numbers) {
    const std::size_t dot = tokens.find('.');
    const std::optional<std::uint64_t> value = parse_unsigned(tokens.substr(0, dot));
    if (dot == std::string_view::npos || !value.has_value()) {
      return std::nullopt;
    }
    number = *value;
    tokens.remove_prefix(dot + 1);
  }
  const auto [sequence, time, header_size] = numbers;
  if (time > std::numeric_limits<std::int64_t>::max() || header_size > body.size() ||
      std::ranges::any_of(tokens, is_control_byte)) {
    return std::nullopt;
  }
  const MessageView original{WallTime{static_cast<std::int64_t>(time)}, tokens, body,
                             static_cast<std::uint32_t>(header_size)};
  return read_dead_letter(dead_letter_headers(original, {{}, {}, {}, sequence, 0, false, {}}),
                          body.substr(header_size));
}

std::string renumbered_bytes(const RedrivenMessage& message) {
  const MessageView view = read_message(message.bytes).value_or(MessageView());
  const std::string block =
      set_header(view.headers(), "Rubus-Redriven-Sequence", number_text(message.sequence));
  std::string bytes;
  write_message_start(bytes, view.time, view.subject, static_cast<std::uint32_t>(block.size()));
  return bytes.append(block).append(view.body.substr(view.header_size));
}

void append_saved_copies(std::string& attachment, std::string_view consumer,
                         const DeferredMessages& deferred) {
  SortedMap<std::uint64_t, std::uint64_t> by_number;
  for (const auto& [sequence, copy] : deferred.all_copies()) {
    by_number[copy.number] = sequence;
  }
  PackWriter writer(attachment);
  for (const auto& [number, sequence] : by_number) {
    const MessageView message =
        read_message(deferred.find_copy(sequence)->bytes).value_or(MessageView());
    writer.text(consumer);
    writer.text(dead_letter_headers(message, {{}, {}, {}, sequence, 0, false, {}}));
    writer.text(message.payload());
  }
}

std::optional<std::vector<RedrivenMessage>> read_saved_copies(std::string_view attachment,
                                                              std::string_view consumer) {
  std::vector<RedrivenMessage> copies;
  for (PackReader reader(attachment); !reader.is_done();) {
    const std::string_view owner = reader.text();
    const std::string_view headers = reader.text();
    const std::string_view payload = reader.text();
    if (reader.failed()) {
      return std::nullopt;
    }
    if (owner == consumer) {
      std::optional<RedrivenMessage> copy = read_dead_letter(headers, payload);
      if (!copy.has_value() || copies.size() == DeferredMessages::copies_max) {
        return std::nullopt;
      }
      copies.push_back(*std::move(copy));
    }
  }
  return copies;
}

}  // namespace rubus

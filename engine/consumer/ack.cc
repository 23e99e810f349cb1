#include "engine/consumer/ack.h"

#include <algorithm>
#include <array>
#include <string>

#include "engine/base/byte_words.h"
#include "engine/base/json_reader.h"
#include "engine/base/scratch_text.h"
#include "engine/base/text_number.h"
#include "engine/text/go_text.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

constexpr std::size_t tokens_of_old_form = 9;
constexpr std::size_t tokens_of_new_form = 11;
constexpr std::size_t added_by_new_form = 2;

// `{"delay":1000000}` or "10s"; anything else is no delay.
std::optional<Duration> read_delay(std::string_view text) {
  Duration delay;
  if (text.empty() || text.front() != '{') {
    return go_parse_duration(text, delay) ? std::optional(delay) : std::nullopt;
  }
  JsonReader json(text);
  std::string key;
  json.begin_object();
  while (json.next_member(key)) {
    if (!equals_ignoring_case(key, "delay")) {
      json.skip_value();
    } else if (!json.read_integer(delay.nanoseconds)) {
      return {};
    }
  }
  return json.failed() ? std::nullopt : std::optional(delay);
}

// Reads one to eight digits and the dot after them, and moves `at` past it. Nine bytes exist there.
[[gnu::always_inline]] inline bool take_number(const char*& at, std::uint64_t& value) {
  const std::uint64_t digits = load_word(at) ^ repeated_byte('0');
  // A carry can select further bytes, but only after a correct one.
  const std::uint64_t others = (digits | (digits + repeated_byte(0x80 - 10))) & repeated_byte(0x80);
  const std::size_t size = others == 0 ? word_bytes : first_in_mask(others);
  if (size == 0 || at[size] != '.') {
    return false;
  }
  value = size == 1 ? digits & 0xFFU : gather_digits(digits << 8 * (word_bytes - size));
  at += size + 1;
  return true;
}

// Digits have this bit, and a dot has not.
constexpr std::uint64_t digit_bits = repeated_byte(0x10);

}  // namespace

std::optional<AckSubject> read_ack_subject(std::string_view subject) {
  std::array<const char*, tokens_of_new_form + word_bytes> ends;  // of the first tokens
  const char** next = ends.data();
  const char** const enough = next + tokens_of_new_form;
  const auto note_dots = [&next](const char* at, std::uint64_t word) {
    for (std::uint64_t dots = mask_of_byte(word, '.'); dots != 0; dots &= dots - 1) {
      *next++ = at + first_in_mask(dots);
    }
  };
  std::size_t at = 0;
  for (; at + word_bytes <= subject.size() && next < enough; at += word_bytes) {
    note_dots(subject.data() + at, load_word(subject.data() + at));
  }
  if (at < subject.size() && next < enough) {
    note_dots(subject.data() + at, load_word(subject, at));
  }
  *next++ = subject.data() + subject.size();
  const bool is_old_form = next == ends.data() + tokens_of_old_form;
  if (!is_old_form && next < enough) {
    return std::nullopt;
  }
  const char* const* const before = ends.data() + 1 + (is_old_form ? 0 : added_by_new_form);
  const auto token = [before](std::size_t place) {
    return text_between(before[place] + 1, before[place + 1]);
  };
  const auto number = [&](std::size_t place) { return parse_unsigned(token(place)); };
  return AckSubject{token(0),
                    token(1),
                    number(3),
                    number(4).value_or(0),
                    static_cast<std::uint32_t>(number(2).value_or(0)),
                    token(5),
                    token(6),
                    text_between(ends[1] + 1, before[0] + 1)};
}

const AckSubject* AckSubjectReader::read(std::string_view subject) {
  return continues_run(subject) ? &last_ : begin_run(subject);
}

// Takes only the usual numbers: short ones, and a time of 19 digits.
[[gnu::always_inline]] inline bool AckSubjectReader::continues_run(std::string_view subject) {
  constexpr std::ptrdiff_t time_size = 19;
  const char* const end = subject.data() + subject.size();
  if (prefix_.empty() || !has_name_prefix(subject, prefix_)) {
    return false;
  }
  const char* at = subject.data() + prefix_.size();
  std::uint64_t deliveries = 0;
  std::uint64_t sequence = 0;
  if (end - at <= time_size || !take_number(at, deliveries) || end - at <= time_size ||
      !take_number(at, sequence) || end - at <= time_size ||
      !take_number(at, last_.consumer_sequence)) {
    return false;
  }
  const std::ptrdiff_t pending_size = end - at - time_size - 1;
  if (pending_size < 1 || pending_size > std::ptrdiff_t{word_bytes} || at[time_size] != '.') {
    return false;
  }
  const std::uint64_t before_pending = (~std::uint64_t{0} >> 1U) >> (8 * pending_size - 1);
  if ((load_word(at) & load_word(at + 8) & load_word(at + time_size - 8) &
       (load_word(end - word_bytes) | before_pending) & digit_bits) != digit_bits) {
    return false;
  }
  last_.deliveries = static_cast<std::uint32_t>(deliveries);
  last_.sequence = sequence;
  last_.time = text_between(at, at + time_size);
  last_.pending = text_between(end - pending_size, end);
  return true;
}

[[gnu::noinline]] const AckSubject* AckSubjectReader::begin_run(std::string_view subject) {
  prefix_.clear();
  const std::optional<AckSubject> found = read_ack_subject(subject);
  if (!found.has_value()) {
    return nullptr;
  }
  last_ = *found;
  // With further tokens, the same start and five numbers could be of the other form.
  if (found->pending.data() + found->pending.size() == subject.data() + subject.size()) {
    prefix_ = text_between(subject.data(), found->consumer.data() + found->consumer.size() + 1);
    const auto in_prefix = [&](std::string_view name) {
      return std::string_view(prefix_).substr(
          static_cast<std::size_t>(name.data() - subject.data()), name.size());
    };
    last_.stream = in_prefix(found->stream);
    last_.consumer = in_prefix(found->consumer);
    last_.scope = in_prefix(found->scope);
  }
  return &last_;
}

// Like nats-server, it needs no space between the word and its detail.
Ack read_other_ack(std::string_view payload) {
  const auto after = [payload](std::string_view word) {
    return go_trim_space(payload.substr(word.size()));
  };
  if (payload.starts_with("-NAK")) {
    return {AckKind::refused, read_delay(after("-NAK")), {}};
  }
  if (payload.starts_with("+TERM")) {
    return {AckKind::terminated, {}, after("+TERM")};
  }
  if (payload.starts_with("+NXT")) {
    return {AckKind::next, {}, after("+NXT")};
  }
  return {payload == "+WPI" ? AckKind::in_progress : AckKind::unknown, {}, {}};
}

}  // namespace rubus

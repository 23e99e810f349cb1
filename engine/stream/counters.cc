#include "engine/stream/counters.h"

#include "engine/base/json_reader.h"
#include "engine/text/decimal.h"
#include "engine/text/go_json.h"

namespace rubus {

namespace {

constexpr std::string_view sources_header = "Nats-Counter-Sources";
constexpr ApiErrorKind increment_missing{400, 10169, "message counter increment is missing"};
constexpr ApiErrorKind has_payload{400, 10170, "message counter has payload"};
constexpr ApiErrorKind increment_invalid{400, 10171, "message counter increment is invalid"};
constexpr ApiErrorKind counter_broken{400, 10172, "message counter is broken"};

// Values by stream and subject.
using Sources = SortedMap<std::string, SortedMap<std::string, std::string>>;

bool parse_sources(std::string_view text, Sources& sources) {
  if (text.empty()) {
    return true;
  }
  JsonReader json(text);
  json.begin_object();
  for (std::string stream; json.next_member(stream);) {
    json.begin_object();
    for (std::string subject; json.next_member(subject);) {
      json.read_string(sources[stream][subject]);
    }
  }
  return !json.failed() && json.at_end();
}

std::string sources_text(const Sources& sources) {
  std::string text = "{";
  for (const auto& [stream, values] : sources) {
    append_json_string(text, stream);
    text.append(":{");
    for (const auto& [subject, value] : values) {
      append_json_string(text, subject);
      text.push_back(':');
      append_json_string(text, value);
      text.push_back(',');
    }
    text.back() = '}';
    text.push_back(',');
  }
  text.back() = '}';
  return text;
}

std::string_view word_at(std::string_view text, int place) {
  for (; place > 0; --place) {
    const std::size_t space = text.find(' ');
    text.remove_prefix(space == std::string_view::npos ? text.size() : space + 1);
  }
  return text.substr(0, text.find(' '));
}

// Records the origin's total in `counter` and returns by how much it has changed.
std::optional<Decimal> sourced_increment(Counter& counter, const MessageView& message) {
  const std::optional<Decimal> total = Decimal::parse(Counter::of(message).value);
  Sources sources;
  if (!total.has_value() || !parse_sources(counter.sources, sources)) {
    return std::nullopt;
  }
  const std::string_view origin = header_value(message.headers(), "Nats-Stream-Source");
  const std::string_view subject = word_at(origin, 4);
  std::string& last = sources[std::string(word_at(origin, 0))]
                             [std::string(subject.empty() ? message.subject : subject)];
  const Decimal before = Decimal::parse(last).value_or(Decimal());
  last = total->text();
  counter.sources = sources_text(sources);
  return total->plus(before.negated());
}

bool has_conditions(const PublishHeaders& headers) {
  return !(headers.rollup.empty() && headers.expected_stream.empty() &&
           headers.expected_last_message_id.empty() && headers.expected_last_sequence.empty() &&
           headers.expected_last_subject_sequence.empty() &&
           headers.expected_last_subject_sequence_subject.empty());
}

}  // namespace

Counter Counter::of(const MessageView& message) {
  Counter counter{{}, std::string(header_value(message.headers(), sources_header))};
  const GoField fields[] = {{"val", &counter.value}};
  if (!read_go_json(message.payload(), false, {"CounterValue", fields}).empty()) {
    counter.value.clear();
  }
  return counter;
}

std::optional<ApiError> add_to_counter(Counter& counter, MessageView& message, bool is_sourced,
                                       std::string& buffer) {
  const PublishHeaders headers = read_publish_headers(message.headers());
  std::optional<Decimal> increment = Decimal::parse(headers.increment);
  if (!increment.has_value()) {
    return headers.increment.empty() ? increment_missing : increment_invalid;
  }
  if (is_sourced) {
    increment = sourced_increment(counter, message);
  } else if (!message.payload().empty()) {
    return has_payload;
  } else if (has_conditions(headers)) {
    return increment_invalid;
  }
  const std::optional<Decimal> before = Decimal::parse(counter.value);
  if (!before.has_value() || !increment.has_value()) {
    return counter_broken;
  }
  counter.value = before->plus(*increment).text();
  std::string body = is_sourced ? replace_header(message.headers(), "Nats-Incr", increment->text())
                                : std::string(message.headers());
  if (!counter.sources.empty()) {
    body = replace_header(body, sources_header, counter.sources);
  }
  message.header_size = static_cast<std::uint32_t>(body.size());
  buffer = std::move(body.append(R"({"val":")").append(counter.value).append("\"}\r\n"));
  message.body = buffer;
  return std::nullopt;
}

Counter CounterTable::current(const MessageTable& messages, std::string_view subject) const {
  const StreamSubject* const known = messages.subjects().find(subject);
  if (known == nullptr) {
    return {};
  }
  const auto found = counters_.find(known->last);
  return found == counters_.end() ? Counter{{}, {}} : found->second;
}

void CounterTable::put(std::uint64_t sequence, Counter counter) {
  std::string(counter.value).swap(counter.value);  // the JSON reader doubles its capacity
  bytes_ += counter.memory_bytes();
  counters_.emplace(sequence, std::move(counter));
}

bool CounterTable::erase(std::uint64_t sequence) {
  const auto found = counters_.find(sequence);
  if (found == counters_.end()) {
    return unloaded_.erase(sequence) > 0;
  }
  bytes_ -= found->second.memory_bytes();
  counters_.erase(found);
  return true;
}

void CounterTable::load(std::uint64_t sequence, Counter counter) {
  if (unloaded_.erase(sequence) > 0) {
    put(sequence, std::move(counter));
    blocks_->note_change(sequence);
  }
}

void CounterTable::before_store(const MessageTable& messages, const MessageView& message) {
  if (const StreamSubject* const subject = messages.subjects().find(message.subject)) {
    erase(subject->last);
    blocks_->note_change(subject->last);
  }
  blocks_->note_change(messages.end());
  put(messages.end(), Counter::of(message));
}

void CounterTable::before_remove(const MessageTable& messages, std::uint64_t sequence) {
  if (!erase(sequence)) {
    return;
  }
  blocks_->note_change(sequence);
  const StreamSubject& subject = messages.subjects().at(messages.at(sequence).subject);
  if (subject.messages > 1) {
    const std::uint64_t previous = messages.previous_of(subject, sequence);
    unloaded_.insert(previous);
    blocks_->note_change(previous);
  }
}

void CounterTable::write(PackWriter& writer, std::uint64_t first, std::uint64_t end) const {
  const TableRange counters(counters_, first, end);
  writer.number(counters.size());
  for (const auto& [sequence, counter] : counters) {
    writer.number(sequence);
    writer.text(counter.value);
    writer.text(counter.sources);
  }
  const TableRange unread(unloaded_, first, end);
  writer.number(unread.size());
  for (const std::uint64_t sequence : unread) {
    writer.number(sequence);
  }
}

void CounterTable::read(PackReader& reader) {
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    const std::uint64_t sequence = reader.number();
    Counter counter;
    counter.value = reader.text();
    counter.sources = reader.text();
    put(sequence, std::move(counter));
  }
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    unloaded_.insert(reader.number());
  }
}

}  // namespace rubus

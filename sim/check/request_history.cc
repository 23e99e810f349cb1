#include "sim/check/request_history.h"

#include <algorithm>

#include "engine/base/checksum.h"
#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

// Of floods, only the beginning is remembered.
constexpr std::size_t remembered_requests_max = 20'000;

// "STREAM.PURGE.S" of "$JS.hub.API.STREAM.PURGE.S"; empty if it is no API request.
std::string_view api_operation(std::string_view subject) {
  constexpr std::string_view api = ".API.";
  const std::size_t at = subject.find(api);
  return at == std::string_view::npos ? std::string_view() : subject.substr(at + api.size());
}

// The reply subject is in the metadata log, and a new leader may repeat the answer to that entry.
bool is_metadata_operation(std::string_view operation) {
  return operation.starts_with("STREAM.CREATE.") || operation.starts_with("STREAM.UPDATE.") ||
         operation.starts_with("STREAM.DELETE.");
}

bool is_changing_operation(std::string_view operation) {
  return is_metadata_operation(operation) || operation.starts_with("STREAM.PURGE.") ||
         operation.starts_with("STREAM.MSG.DELETE.") || operation.starts_with("CONSUMER.CREATE.") ||
         operation.starts_with("CONSUMER.DELETE.");
}

std::uint64_t message_key(std::string_view subject, std::string_view payload) {
  return hash_of(payload, hash_of(subject));
}

std::string counts_text(std::uint64_t effects, std::uint64_t sent, std::uint64_t refused) {
  return " took effect " + number_text(effects) + " times, but was sent " + number_text(sent) +
         " times and refused " + number_text(refused) + " times";
}

}  // namespace

void RequestHistory::on_said(const Wire& wire, const ClientOperation& what, Instant /*now*/) {
  if (what.step.kind == StepKind::publish && !what.is_pong) {
    on_sent(wire, what.step.subject, what.step.reply, what.payload);
  }
}

void RequestHistory::on_sent(const Wire& wire, std::string_view subject, std::string_view reply,
                             std::string_view payload) {
  if (!is_enabled_) {
    return;
  }
  const std::string_view operation = api_operation(subject);
  const bool is_publish =
      operation.empty() && (!subject.starts_with('$') || subject.starts_with("$KV."));
  Change* change = nullptr;
  if (operation.starts_with("STREAM.PURGE.") || operation.starts_with("STREAM.DELETE.")) {
    change = &removals_[std::string(operation.substr(operation.find('.') + 1))];
  } else if (is_publish && !payload.empty()) {
    const std::uint64_t key = message_key(subject, payload);
    if (messages_.size() < remembered_requests_max || messages_.contains(key)) {
      change = &messages_[key];
    }
  }
  if (change != nullptr) {
    ++change->sent;
  }
  if (reply.empty() || (inboxes_.size() >= remembered_requests_max && !inboxes_.contains(reply))) {
    return;
  }
  Inbox& inbox = inboxes_[std::string(reply)];
  // If different requests share the inbox, a refusal may belong to any of them.
  inbox.change = inbox.sent++ == 0 || inbox.change == change ? change : nullptr;
  inbox.is_checked = inbox.is_checked && (is_publish || is_changing_operation(operation));
  inbox.subject = subject;
  inbox.client = wire.ends[0].who;
}

void RequestHistory::on_read(const Wire& wire, const Frame& frame, Instant /*now*/) {
  if (frame.kind != FrameKind::message) {
    return;
  }
  on_stored(frame);
  const auto found = inboxes_.find(frame.subject);
  if (found == inboxes_.end() || found->second.client != wire.ends[0].who) {
    return;
  }
  Inbox& inbox = found->second;
  inbox.sid = inbox.sid.empty() ? frame.sid : inbox.sid;
  if (inbox.is_checked && inbox.sid == frame.sid &&
      inbox.readers.try_emplace(hash_of(frame.raw), wire.number).first->second == wire.number) {
    on_answer(inbox, frame);
  }
}

void RequestHistory::on_answer(Inbox& inbox, const Frame& frame) {
  const std::string_view text = frame.payload();
  const std::string_view operation = api_operation(inbox.subject);
  // The information about a stream can quote an error of one of its sources.
  const bool is_error = json_number(text, "err_code") != 0 && json_member(text, "config").empty();
  if (status_of(frame) >= 400 || is_error) {
    if (inbox.refused < inbox.sent) {
      ++inbox.refused;
      if (inbox.change != nullptr) {
        ++inbox.change->refused;
        check(*inbox.change, inbox.subject);
      }
    }
  } else if (inbox.refused > 0 && frame.subject.ends_with(".$FI")) {
    return;  // the refusal ends a fast batch, and this acknowledges its earlier messages
  } else if (is_metadata_operation(operation)) {
    inbox.succeeded[""] = 1;
  } else if (!operation.empty()) {
    ++inbox.succeeded[""];
  } else if (const std::string_view stream = json_member(text, "stream");
             !stream.empty() && json_member(text, "duplicate") != "true") {
    std::uint64_t& count = inbox.succeeded[std::string(stream).append(json_member(text, "domain"))];
    count = allows_copies_ ? 1 : count + 1;
  }
  for (const auto& [stream, count] : inbox.succeeded) {
    if (count + inbox.refused > inbox.sent) {
      violations.push_back("the request to " + inbox.subject + " with the inbox " + frame.subject +
                           counts_text(count, inbox.sent, inbox.refused));
    }
  }
}

// A delivery or the answer to a direct get.
void RequestHistory::on_stored(const Frame& frame) {
  const std::string_view header =
      std::string_view(frame.raw).substr(frame.body_begin, frame.header_size);
  std::string_view subject = frame.subject;
  Delivery place;
  if (const std::optional<Delivery> delivery = read_delivery(frame.reply)) {
    place = *delivery;
  } else if (!header.empty()) {
    subject = header_value(header, "Nats-Subject");
    place.stream = header_value(header, "Nats-Stream");
    place.sequence = parse_unsigned(header_value(header, "Nats-Sequence")).value_or(0);
  }
  // A server makes these copies itself.
  const auto has_header = [header](std::string_view name) {
    return header.find(name) != std::string_view::npos;
  };
  if (place.sequence == 0 || has_header("\nNats-Stream-Source:") ||
      has_header("\nNats-Scheduler:") || has_header("\nRubus-")) {
    return;
  }
  const auto found = messages_.find(message_key(subject, frame.payload()));
  if (found != messages_.end()) {
    found->second.sequences[place.stream].insert(place.sequence);
    check(found->second, subject);
  }
}

void RequestHistory::on_step(std::uint32_t /*node*/, const ShardStep& step) {
  constexpr std::string_view name_mark = " stream=\"";
  for (const LogLine& line : step.output.logs) {
    const bool is_purge = line.text.starts_with("Stream purged: ");
    if (is_purge || line.text.starts_with("Deleting stream: ")) {
      const std::size_t begin = line.text.find(name_mark) + name_mark.size();
      const std::string removal = (is_purge ? "PURGE." : "DELETE.") +
                                  line.text.substr(begin, line.text.find('"', begin) - begin);
      ++removals_[removal].logged;
      check(removals_[removal], "STREAM." + removal);
    }
  }
}

void RequestHistory::check(const Change& change, std::string_view subject) {
  std::uint64_t effects = change.logged;
  for (const auto& [stream, sequences] : change.sequences) {
    effects = std::max<std::uint64_t>(effects, allows_copies_ ? 1 : sequences.size());
  }
  if (effects + change.refused > change.sent) {
    violations.push_back("a request to " + std::string(subject) +
                         counts_text(effects, change.sent, change.refused));
  }
}

}  // namespace rubus::sim

#include "io/client/stream_reader.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "engine/base/text_number.h"
#include "io/client/json_view.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

constexpr std::uint64_t direct_batch_messages = 4000;
constexpr std::uint64_t direct_batch_bytes = std::uint64_t{1} << 20U;
constexpr std::uint64_t lane_responses_bytes_max = std::uint64_t{48} << 20U;
constexpr std::uint64_t lane_records_bytes_max = std::uint64_t{4} << 20U;
constexpr std::uint64_t lanes_max = 64;
constexpr std::size_t lane_steps_max = 32;
constexpr int read_attempts_max = 5;
constexpr int message_not_found = 10037;

std::string_view direct_header(std::string_view headers, std::string_view line_start) {
  const std::size_t at = headers.find(line_start);
  if (at == std::string_view::npos) {
    return {};
  }
  headers.remove_prefix(at + line_start.size());
  return headers.substr(0, headers.find("\r\n"));
}

// The server appends its headers to the stored ones, which may have the same names. Returns
// nothing for a status. `previous` is the sequence that the server sent before in this batch.
std::optional<StreamRecord> direct_record(ClientMessage& response, std::uint64_t& previous) {
  const std::size_t own_size = response.headers.rfind("\r\nNats-Stream: ");
  if (own_size == std::string::npos) {
    previous =
        parse_unsigned(direct_header(response.headers, "\nNats-Last-Sequence: ")).value_or(0);
    return std::nullopt;
  }
  const std::string_view added = std::string_view(response.headers).substr(own_size);
  previous = parse_unsigned(direct_header(added, "\nNats-Last-Sequence: ")).value_or(0);
  StreamRecord record;
  record.sequence = parse_unsigned(direct_header(added, "\nNats-Sequence: ")).value_or(0);
  record.time = direct_header(added, "\nNats-Time-Stamp: ");
  record.message.subject = direct_header(added, "\nNats-Subject: ");
  record.message.headers = response.headers.substr(0, own_size) + "\r\n\r\n";
  record.message.body = std::move(response.body);
  return record;
}

}  // namespace

StreamReader::StreamReader(ServerConnection& server, Duration timeout, StreamSelection selection)
    : server_(server),
      timeout_(timeout),
      selection_(std::move(selection)),
      next_(selection_.first) {}

std::vector<StreamRecord> StreamReader::read() {
  std::vector<StreamRecord> records;
  const std::string failure =
      selection_.uses_direct_get ? read_batch(records) : read_lanes(records);
  failures_ = failure.empty() || !records.empty() ? 0 : failures_ + 1;
  if (!server_.is_well()) {
    problem_ = server_.trouble();
  } else if (failures_ == read_attempts_max) {
    problem_ = failure;
  } else if (failures_ > 0) {  // an election takes about a second
    const Instant until = now_monotonic() + milliseconds(500);
    while (server_.next(until).has_value()) {
    }
  }
  return records;
}

std::string StreamReader::read_batch(std::vector<StreamRecord>& records) {
  const std::string reply = server_.answer_subject();
  const boost::json::object request{{"seq", next_},
                                    {"next_by_subj", selection_.filter},
                                    {"batch", direct_batch_messages},
                                    {"max_bytes", direct_batch_bytes}};
  server_.publish("$JS.API.DIRECT.GET." + selection_.stream, boost::json::serialize(request),
                  reply);
  while (std::optional<ClientMessage> response = server_.next(now_monotonic() + timeout_)) {
    if (response->subject != reply) {
      continue;
    }
    std::uint64_t previous = 0;
    std::optional<StreamRecord> record = direct_record(*response, previous);
    if (!records.empty() && previous != records.back().sequence) {
      return "a response was lost";
    }
    if (!record.has_value()) {
      if (response->status() == 404) {
        next_ = selection_.last + 1;
        return {};
      }
      return response->status() == 204 && !records.empty() ? "" : "the stream is not available";
    }
    if (record->sequence < next_) {
      return "the server sent an invalid sequence";
    }
    next_ = record->sequence + 1;
    if (record->sequence > selection_.last) {
      return {};
    }
    records.push_back(*std::move(record));
  }
  return "JetStream request timed out";
}

std::string StreamReader::advance(std::vector<Lane>& lanes) {
  std::map<std::string, Lane*> waiting;
  for (Lane& lane : lanes) {
    if (lane.next <= lane.last) {
      const boost::json::object request{{"seq", lane.next}, {"next_by_subj", selection_.filter}};
      server_.publish("$JS.API.STREAM.MSG.GET." + selection_.stream,
                      boost::json::serialize(request),
                      waiting.emplace(server_.answer_subject(), &lane).first->first);
    }
  }
  while (!waiting.empty()) {
    std::optional<ClientMessage> response = server_.next(now_monotonic() + timeout_);
    const auto asked = response.has_value() ? waiting.find(response->subject) : waiting.begin();
    if (asked == waiting.end()) {
      continue;
    }
    Lane& lane = *asked->second;
    waiting.erase(asked);
    const StreamAnswer answer = StreamApi(server_).read(std::move(response));
    const boost::json::object& found = object_of(answer.value, "message");
    const std::uint64_t sequence = number_of(found, "seq");
    if (answer.error == message_not_found) {
      lane.next = selection_.last + 1;
    } else if (!answer.problem.empty() || sequence < lane.next) {
      return answer.problem.empty() ? "the server sent an invalid sequence" : answer.problem;
    } else if (sequence > lane.last) {
      lane.next = sequence;
    } else {
      lane.records.push_back(
          {sequence, std::string(string_of(found, "time")), stored_message(found)});
      lane.next = sequence + 1;
    }
  }
  return {};
}

std::string StreamReader::read_lanes(std::vector<StreamRecord>& records) {
  const std::uint64_t count = std::clamp<std::uint64_t>(
      lane_responses_bytes_max / (server_.server().max_payload * 4 / 3 + 1), 1, lanes_max);
  std::vector<Lane> lanes;
  for (std::uint64_t at = next_; at <= selection_.last && lanes.size() < count;
       at += lane_length_) {
    lanes.push_back({at, std::min(selection_.last, at + lane_length_ - 1), {}});
  }
  const auto is_finished = [](const Lane& lane) { return lane.next > lane.last; };
  std::size_t steps = 0;
  for (std::uint64_t bytes = 0; steps < lane_steps_max && bytes < lane_records_bytes_max &&
                                !std::ranges::all_of(lanes, is_finished);
       ++steps) {
    if (std::string failure = advance(lanes); !failure.empty()) {
      return failure;
    }
    for (const Lane& lane : lanes) {
      if (lane.records.size() > steps) {
        const ClientMessage& added = lane.records.back().message;
        bytes += added.headers.size() + added.body.size();
      }
    }
  }
  // The lanes behind an unfinished one are read again, to keep the order.
  for (Lane& lane : lanes) {
    std::ranges::move(lane.records, std::back_inserter(records));
    next_ = lane.next;
    if (!is_finished(lane)) {
      lane_length_ = (lane_length_ + 1) / 2;
      return {};
    }
  }
  if (steps <= lane_steps_max / 3 && lane_length_ <= selection_.last / 2) {
    lane_length_ *= 2;
  }
  return {};
}

}  // namespace rubus::io

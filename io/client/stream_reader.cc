#include "io/client/stream_reader.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/wire/header_read.h"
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

// The server appends its headers to the stored ones, which may have the same names. Returns their
// position, which is 0 in a status.
std::size_t added_headers_at(std::string_view headers) {
  const std::size_t at = headers.rfind("\r\nNats-Stream: ");
  return at == std::string_view::npos ? 0 : at;
}

std::uint64_t header_number(std::string_view headers, std::string_view name) {
  return parse_unsigned(header_value(headers, name)).value_or(0);
}

}  // namespace

StreamReader::StreamReader(ServerConnection& server, Duration timeout, StreamSelection selection)
    : server_(server),
      timeout_(timeout),
      selection_(std::move(selection)),
      next_(selection_.first) {}

std::vector<StreamRecord> StreamReader::read() {
  std::vector<StreamRecord> records;
  // A single get also returns a message whose malformed headers hide those of a direct get.
  const std::string failure =
      selection_.uses_direct_get && failures_ == 0 ? read_batch(records) : read_lanes(records);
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
    const std::size_t stored_size = added_headers_at(response->headers);
    const std::string_view added = std::string_view(response->headers).substr(stored_size);
    const std::uint64_t previous = records.empty() ? 0 : records.back().sequence;
    if (header_number(added, "Nats-Last-Sequence") != previous) {
      return "a response was lost";
    }
    // A mirror may answer for its origin, and may lack messages. Its status does not name it.
    if (stored_size == 0) {
      if (response->status() == 404) {
        return read_lanes(records);
      }
      return response->status() == 204 && !records.empty() ? "" : "the stream is not available";
    }
    if (header_value(added, "Nats-Stream") != selection_.stream) {
      selection_.uses_direct_get = false;
      return {};
    }
    const std::uint64_t sequence = header_number(added, "Nats-Sequence");
    if (sequence < next_) {
      return "the server sent an invalid sequence";
    }
    next_ = sequence + 1;
    if (sequence > selection_.last) {
      return {};
    }
    StreamRecord& record = records.emplace_back();
    record.sequence = sequence;
    record.time = header_value(added, "Nats-Time-Stamp");
    record.message.subject = header_value(added, "Nats-Subject");
    record.message.headers = response->headers.substr(0, stored_size) + "\r\n\r\n";
    record.message.body = std::move(response->body);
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

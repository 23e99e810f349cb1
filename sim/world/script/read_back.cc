#include "sim/world/script/read_back.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/text/base64_text.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

constexpr std::size_t open_gets_max = 16;
constexpr std::int64_t pull_bytes = std::int64_t{2} << 20U;
constexpr std::int64_t pull_messages_max = 4096;
constexpr Duration first_silence = seconds(2);
constexpr Duration pause_after_error = milliseconds(250);
constexpr std::int64_t no_message_found = 10037;
constexpr std::int64_t stream_not_found = 10059;

}  // namespace

std::string script_payload(const ScriptLoad& load, std::uint64_t message) {
  std::string text = number_text(message);
  text.resize(static_cast<std::size_t>(load.bytes) - 1, '.');
  return text + '\n';  // the CPU model counts messages by line ends
}

ReadBack::ReadBack(const Stage& stage, const ScriptLoad& load, std::vector<Ack> acks,
                   Duration scan_patience)
    : stage_(stage), load_(load), scan_patience_(scan_patience), acks_(std::move(acks)) {
  std::ranges::stable_sort(acks_, {}, &Ack::sequence);
  enter(acks_.empty() ? Phase::getting : Phase::creating);
}

void ReadBack::enter(Phase phase) {
  phase_ = phase;
  requests_.clear();
  if (phase != Phase::getting) {
    requests_[0] = stage_.now;
  }
  note_progress();
}

void ReadBack::note_progress() {
  progress_at_ = stage_.now;
  repeat_at_ = stage_.now + first_silence;
}

std::string ReadBack::inbox() const {
  return "_INBOX." + load_.stream + ".read" + number_text(static_cast<std::uint64_t>(phase_)) + ".";
}

void ReadBack::poll(LoadConnection& connection) {
  if (phase_ != Phase::getting && stage_.now - progress_at_ > scan_patience_) {
    enter(Phase::getting);
  }
  while (phase_ == Phase::getting && next_get_ < acks_.size() && requests_.size() < open_gets_max) {
    if (!acks_[next_get_].is_confirmed) {
      requests_[next_get_] = stage_.now;
    }
    ++next_get_;
  }
  const bool is_reconnected =
      std::exchange(wire_, connection.wire().number) != connection.wire().number;
  const bool repeats_all = is_reconnected || stage_.now >= repeat_at_;
  if (repeats_all) {
    repeat_at_ = stage_.now + std::max(first_silence, stage_.now - progress_at_);
  }
  for (auto& [request, due] : requests_) {
    if (repeats_all || due <= stage_.now) {
      due = Instant::never();
      send(connection, request);
    }
  }
  connection.flush();
}

void ReadBack::send(LoadConnection& connection, std::size_t request) {
  const std::string reply = inbox() + number_text(request);
  if (phase_ == Phase::creating) {
    connection.publish("$JS.API.CONSUMER.CREATE." + load_.stream + ".read_back", reply,
                       R"({"stream_name":")" + load_.stream +
                           R"(","config":{"durable_name":"read_back","ack_policy":"none"}})");
  } else if (phase_ == Phase::scanning) {
    pull_left_ = std::min(pull_bytes / load_.bytes, pull_messages_max);
    connection.publish("$JS.API.CONSUMER.MSG.NEXT." + load_.stream + ".read_back", reply,
                       R"({"batch":)" + std::to_string(pull_left_) + "}");
  } else {
    connection.publish("$JS.API.STREAM.MSG.GET." + load_.stream, reply,
                       R"({"seq":)" + number_text(acks_[request].sequence) + "}");
  }
}

void ReadBack::on_response(const Frame& frame) {
  if (!frame.reply.empty()) {
    on_delivery(frame);
    return;
  }
  const std::string prefix = inbox();
  const auto request =
      frame.subject.starts_with(prefix)
          ? requests_.find(
                parse_unsigned(frame.subject.substr(prefix.size())).value_or(acks_.size()))
          : requests_.end();
  if (request == requests_.end()) {
    return;
  }
  const std::int64_t pending = json_number(frame.payload(), "num_pending", -1);
  if (phase_ == Phase::getting && on_stored_message(acks_[request->first], frame)) {
    requests_.erase(request);
    note_progress();
  } else if (phase_ == Phase::creating &&
             (pending >= 0 || json_number(frame.payload(), "err_code") == stream_not_found)) {
    enter(pending > 0 ? Phase::scanning : Phase::getting);
  } else {
    outcome_.last_error = answer_of(frame);
    request->second = stage_.now + pause_after_error;
  }
}

void ReadBack::on_delivery(const Frame& frame) {
  const std::optional<Delivery> delivery = read_delivery(frame.reply);
  if (!delivery || phase_ != Phase::scanning) {
    return;
  }
  note_progress();
  // After a loss, several messages may have been acknowledged with one sequence.
  auto ack = std::ranges::lower_bound(acks_, delivery->sequence, {}, &Ack::sequence);
  for (; ack != acks_.end() && ack->sequence == delivery->sequence; ++ack) {
    if (!ack->is_confirmed && frame.payload() == script_payload(load_, ack->message)) {
      ack->is_confirmed = true;
      ++outcome_.confirmed;
    }
  }
  if (delivery->left == 0 || ack == acks_.end()) {
    enter(Phase::getting);
  } else if (--pull_left_ == 0) {
    requests_[0] = stage_.now;
  }
}

bool ReadBack::on_stored_message(const Ack& ack, const Frame& frame) {
  const std::string_view data = json_member(frame.payload(), "data");
  const std::int64_t error = json_number(frame.payload(), "err_code");
  if (data.empty() && error != no_message_found && error != stream_not_found) {
    return false;
  }
  if (data == base64_text(script_payload(load_, ack.message))) {
    ++outcome_.confirmed;
  } else if (outcome_.lost++ == 0 || ack.at < outcome_.first_lost_at) {
    outcome_.first_lost_at = ack.at;
  }
  return true;
}

}  // namespace rubus::sim

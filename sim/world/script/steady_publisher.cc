#include "sim/world/script/steady_publisher.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

constexpr std::int64_t publisher_retry_us = 250'000;
constexpr std::int64_t publisher_window_bytes = std::int64_t{2} << 20U;

// A second's worth of messages.
std::size_t window_of(const ScriptLoad& load) {
  return static_cast<std::size_t>(std::min(std::clamp<std::int64_t>(load.per_minute / 60, 64, 4096),
                                           publisher_window_bytes / load.bytes));
}

}  // namespace

SteadyPublisher::SteadyPublisher(Stage& stage, Nodes& nodes, const ScriptLoad& load)
    : stage_(stage), nodes_(nodes), load_(load) {
  request(0);
}

std::string SteadyPublisher::inbox() const {
  return "_INBOX." + load_.stream + "." + number_text(static_cast<std::uint64_t>(phase_)) + ".";
}

bool SteadyPublisher::is_usable(const Node& node) const {
  const auto reaches = [&](const Node& other) {
    return !stage_.network.is_blocked(node.number(), other.number()) &&
           !stage_.network.is_blocked(other.number(), node.number());
  };
  const auto reached =
      static_cast<std::size_t>(std::count_if(nodes_.begin(), nodes_.end(), reaches));
  return node.is_listening() && (load_.via ? node.number() == *load_.via
                                           : !node.is_frozen() && 2 * reached > nodes_.size());
}

void SteadyPublisher::choose_connection() {
  if (connection_) {
    const WireEnd& server = connection_->wire().ends[1];
    const Node& node = nodes_[server.who];
    const bool is_stuck = !is_idle() && stage_.elapsed_us() - waiting_since_ >= publisher_retry_us;
    if (connection_->is_open() && (!is_stuck || (node.is_up(server.epoch) && is_usable(node)))) {
      return;
    }
  }
  const auto usable = std::find_if(nodes_.begin(), nodes_.end(),
                                   [this](const Node& node) { return is_usable(node); });
  if (usable == nodes_.end()) {
    return;
  }
  if (connection_) {
    connection_->close();
  }
  connection_.emplace(stage_, *usable, "the publisher to " + load_.stream,
                      "_INBOX." + load_.stream + ".>");
  connection_->allow_disconnect();
}

void SteadyPublisher::tick() {
  choose_connection();
  for (auto& [id, waiting] : pending_) {
    if (stage_.elapsed_us() - waiting.last_sent >= publisher_retry_us) {
      waiting.last_sent = stage_.elapsed_us();
      send(id);
    }
  }
  if (connection_) {
    read_back_ ? read_back_->poll(*connection_) : connection_->flush();
  }
}

void SteadyPublisher::request(std::uint64_t id) {
  const std::int64_t now = stage_.elapsed_us();
  waiting_since_ = is_idle() ? now : waiting_since_;
  pending_[id] = {now, now};
  send(id);
}

void SteadyPublisher::send(std::uint64_t id) {
  if (!connection_ || !connection_->is_open() || !connection_->has_capacity()) {
    return;
  }
  const std::string reply = inbox() + number_text(id);
  if (phase_ == Phase::creating) {
    connection_->publish("$JS.API.STREAM.CREATE." + load_.stream, reply,
                         R"({"name":")" + load_.stream + R"(","storage":"file","num_replicas":)" +
                             std::to_string(load_.replicas) + "}");
  } else {
    connection_->publish_with_id(load_.stream, reply, number_text(id), script_payload(load_, id));
  }
}

void SteadyPublisher::publish_for(std::int64_t length_us) {
  phase_ = Phase::publishing;
  start_ = stage_.elapsed_us();
  end_ = start_ + length_us;
  publish_next();
}

// A message that is due while the window is full is skipped, as by a blocked application.
void SteadyPublisher::publish_next() {
  const auto due = [this] {
    return start_ + static_cast<std::int64_t>(next_) * 60'000'000 / load_.per_minute;
  };
  for (; due() <= stage_.elapsed_us(); ++next_) {
    if (pending_.size() < window_of(load_)) {
      request(next_);
    }
  }
  connection_->flush();
  if (const std::int64_t at = std::max(due(), stage_.elapsed_us() + 1000); at < end_) {
    stage_.agenda.add(stage_.began + microseconds(at), [this] { publish_next(); });
  }
}

void SteadyPublisher::verify(Duration scan_patience) {
  if (!is_idle()) {
    end_wait(false);
    outcome_.highest_latency = std::max(outcome_.highest_latency,
                                        stage_.elapsed_us() - pending_.begin()->second.first_sent);
    outcome_.highest_latency_at = stage_.elapsed_us();
  }
  phase_ = Phase::verifying;
  pending_.clear();
  read_back_.emplace(stage_, load_, std::move(acks_), scan_patience);
}

void SteadyPublisher::close() {
  phase_ = Phase::closed;
  connection_->close();
}

void SteadyPublisher::on_ready(const Wire& wire) {
  if (phase_ == Phase::closed || !connection_ || &connection_->wire() != &wire) {
    return;
  }
  if (connection_->has_input()) {
    connection_->read([this](const Frame& frame) { on_response(frame); });
  }
  read_back_ ? read_back_->poll(*connection_) : connection_->flush();
}

void SteadyPublisher::on_response(const Frame& frame) {
  if (read_back_) {
    read_back_->on_response(frame);
    return;
  }
  const std::string prefix = inbox();
  const std::optional<std::uint64_t> id = frame.subject.starts_with(prefix)
                                              ? parse_unsigned(frame.subject.substr(prefix.size()))
                                              : std::nullopt;
  if (!id || !pending_.contains(*id)) {
    return;
  }
  const bool is_final = phase_ == Phase::creating ? !json_member(frame.payload(), "state").empty()
                                                  : on_ack(*id, frame);
  if (!is_final) {
    last_error_ = answer_of(frame);
    return;
  }
  pending_.erase(*id);
  waiting_since_ = stage_.elapsed_us();
}

bool SteadyPublisher::on_ack(std::uint64_t id, const Frame& frame) {
  const std::int64_t sequence = json_number(frame.payload(), "seq");
  if (sequence <= 0) {
    return false;
  }
  const std::int64_t now = stage_.elapsed_us();
  const std::int64_t latency = now - pending_[id].first_sent;
  acks_.push_back({id, static_cast<std::uint64_t>(sequence), now});
  ++outcome_.acknowledged;
  ++stage_.result.acknowledged;
  stage_.result.history.add_latency(load_.stream, now, latency);
  if (latency > outcome_.highest_latency) {
    outcome_.highest_latency = latency;
    outcome_.highest_latency_at = now;
  }
  end_wait(true);
  return true;
}

void SteadyPublisher::end_wait(bool has_ended) {
  const std::int64_t length = stage_.elapsed_us() - waiting_since_;
  if (!has_ended || length > std::min(longest_wait_, publisher_retry_us)) {
    outcome_.waits.push_back({load_.stream, waiting_since_, stage_.elapsed_us(), has_ended});
  }
  longest_wait_ = std::max(longest_wait_, length);
}

}  // namespace rubus::sim

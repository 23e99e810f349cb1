#include "sim/world/load_client.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

bool is_publisher(const Workload& workload) {
  return workload.is_flood() || workload.uses_stream();
}

std::string label_of(const Workload& workload) {
  return (is_publisher(workload) ? "the publisher to " : "the subscriber to ") + workload.name;
}

}  // namespace

LoadClient::LoadClient(Stage& stage, Node& node, const Workload& workload, std::size_t number)
    : stage_(stage),
      workload_(workload),
      inbox_("_INBOX." + number_text(number) + "."),
      connection_(stage, node, label_of(workload),
                  is_publisher(workload) ? inbox_ + "*" : workload.name),
      payload_(static_cast<std::size_t>(workload.bytes), 'x') {
  payload_.back() = '\n';  // lets the CPU model count messages in binary replication frames
  for (const Workload& other : stage.scenario.workloads) {
    if (workload.kind == WorkloadKind::subscriber && other.is_flood() &&
        other.name == workload.name) {
      expected_ += static_cast<std::uint64_t>(other.count);
    }
  }
}

bool LoadClient::wants_acks() const {
  return workload_.kind == WorkloadKind::trickle || workload_.window > 0;
}

bool LoadClient::is_done() const {
  const bool has_sent_all =
      sent_ == static_cast<std::uint64_t>(workload_.count) && connection_.is_drained();
  return received_ >= expected_ && (!workload_.is_flood() || has_sent_all);
}

void LoadClient::publish() {
  connection_.publish(workload_.name, wants_acks() ? inbox_ + number_text(sent_) : "", payload_);
  ++sent_;
  expected_ += wants_acks() ? 1 : 0;
  sent_at_ = stage_.now;
}

void LoadClient::tick(bool is_load_running) {
  has_started_ = true;
  check_wait();
  if (workload_.kind == WorkloadKind::trickle && is_load_running && is_done()) {
    publish();
  }
  on_writable();
}

void LoadClient::on_writable() {
  const auto count = static_cast<std::uint64_t>(workload_.count);
  const auto window = static_cast<std::uint64_t>(workload_.window);
  while (has_started_ && workload_.is_flood() && sent_ < count && connection_.has_capacity() &&
         (window == 0 || sent_ - received_ < window)) {
    publish();
  }
  connection_.flush();
}

void LoadClient::on_readable() {
  if (workload_.kind == WorkloadKind::stalled) {
    return;
  }
  connection_.read([this](const Frame& frame) {
    if (is_publisher(workload_)) {
      on_ack(frame);
    }
    ++received_;
  });
  on_writable();
}

void LoadClient::on_ack(const Frame& frame) {
  check_wait();
  const std::int64_t sequence = json_number(frame.payload(), "seq");
  if (sequence == 0) {
    connection_.fail("got no ack for a message: " + answer_of(frame));
  } else if (frame.subject != inbox_ + number_text(received_) || sequence <= last_sequence_) {
    connection_.fail("expected the ack of message " + number_text(received_) + " but got " +
                     answer_of(frame) + " on " + frame.subject);
  }
  last_sequence_ = sequence;
  ++stage_.result.acknowledged;
}

void LoadClient::check_wait() {
  if (workload_.kind != WorkloadKind::trickle || is_done()) {
    return;
  }
  const Duration waited = stage_.now - sent_at_;
  stage_.result.longest_wait = std::max(stage_.result.longest_wait, waited);
  if (waited > milliseconds(workload_.wait_ms)) {
    connection_.fail("waited more than " +
                     number_text(static_cast<std::uint64_t>(workload_.wait_ms)) + " ms for an ack");
  }
}

}  // namespace rubus::sim

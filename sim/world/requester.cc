#include "sim/world/requester.h"

#include "engine/base/text_number.h"

namespace rubus::sim {

std::string Requester::describe() const {
  return requests_.front().subject + " " + requests_.front().payload +
         ", last response: " + last_response_;
}

void Requester::on_response(const Frame& frame) {
  if (frame.subject != reply_) {
    return;
  }
  reply_.clear();
  last_response_ = frame.raw;
  send_at_ = stage_.now + milliseconds(200);
  if (requests_.front().accept(frame)) {
    requests_.pop_front();
    send_at_ = stage_.now;
  }
}

void Requester::poll() {
  if (connection_ && connection_->has_input()) {
    connection_->read([this](const Frame& frame) { on_response(frame); });
  }
  if (is_idle() || stage_.now < send_at_) {
    return;
  }
  if (!connection_ || !connection_->is_open() || !reply_.empty()) {
    close();
    Node& node = nodes_[first_ + ++turn_ % count_];
    if (!node.is_listening()) {
      return;
    }
    connection_.emplace(stage_, node, inbox_, inbox_ + "*").allow_disconnect();
  }
  const Request& request = requests_.front();
  reply_ = inbox_ + number_text(++sent_);
  if (request.subject.starts_with("$JS.")) {
    connection_->publish(request.subject, reply_, request.payload);
  } else {
    connection_->publish_with_id(request.subject, reply_, request.payload, request.payload);
  }
  connection_->flush();
  send_at_ = stage_.now + seconds(1);
}

void Requester::close() {
  if (connection_) {
    connection_->close();
    connection_.reset();
  }
}

}  // namespace rubus::sim

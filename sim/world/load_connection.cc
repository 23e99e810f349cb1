#include "sim/world/load_connection.h"

#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"

namespace rubus::sim {

Wire& connect_workload(Stage& stage, Node& node, ConnectionKind kind) {
  ensure(!stage.scenario.links.empty(), "a scenario with a workload has a client line");
  const std::size_t shards = kind == ConnectionKind::mqtt ? 1 : node.shards();
  const auto shard = static_cast<std::uint32_t>(stage.network.wires().size() % shards);
  Wire& wire = stage.network.make(kind, {false, 0, 0, 0, true, false},
                                  {true, node.number(), node.epoch(), shard, true, false});
  wire.addresses[0].bytes = {10, 1, 0, 1};
  wire.addresses[0].port = static_cast<std::uint16_t>(20'000 + wire.number % 40'000);
  wire.addresses[1] = node.address(client_port);
  node.attach(wire, 1);
  return wire;
}

LoadConnection::LoadConnection(Stage& stage, Node& node, std::string name, std::string_view subject,
                               const std::string& user)
    : stage_(stage),
      wire_(connect_workload(stage, node, ConnectionKind::client)),
      name_(std::move(name)) {
  unsent_ = R"(CONNECT {"verbose":false,"headers":true,"no_responders":true)";
  unsent_.append(user.empty() ? "}" : R"(,"user":")" + user + R"(","pass":")" + user + R"("})");
  const std::size_t comma = subject.find(',');
  unsent_.append("\r\nSUB ").append(subject.substr(0, comma)).append(" 1\r\n");
  if (comma != std::string_view::npos) {
    unsent_.append("SUB ").append(subject.substr(comma + 1)).append(" 2\r\n");
  }
  flush();
}

void LoadConnection::subscribe(std::string_view subject, std::string_view queue) {
  unsent_.append("SUB ").append(subject).append(" ").append(queue).append(queue.empty() ? "" : " ");
  unsent_.append(number_text(++last_sid_)).append("\r\n");
}

void LoadConnection::publish(std::string_view subject, std::string_view reply,
                             std::string_view payload) {
  stage_.requests.on_sent(wire_, subject, reply, payload);
  unsent_.append("PUB ").append(subject).append(" ").append(reply).append(reply.empty() ? "" : " ");
  append_number(unsent_, std::uint64_t{payload.size()});
  unsent_.append("\r\n").append(payload).append("\r\n");
  ++stage_.result.operations;
}

void LoadConnection::publish_with_id(std::string_view subject, std::string_view reply,
                                     std::string_view id, std::string_view payload) {
  publish_with_headers(subject, reply, "Nats-Msg-Id: " + std::string(id) + "\r\n", payload);
}

void LoadConnection::publish_with_headers(std::string_view subject, std::string_view reply,
                                          std::string_view lines, std::string_view payload) {
  const std::string header = "NATS/1.0\r\n" + std::string(lines) + "\r\n";
  stage_.requests.on_sent(wire_, subject, reply, payload);
  unsent_.append("HPUB ").append(subject).append(" ").append(reply).append(" ");
  unsent_.append(number_text(header.size()) + " " + number_text(header.size() + payload.size()));
  unsent_.append("\r\n").append(header).append(payload).append("\r\n");
  ++stage_.result.operations;
}

void LoadConnection::flush() {
  if (wire_.ends[0].has_socket) {
    unsent_.erase(0, wire_.from(0).send(stage_.now, unsent_));
    stage_.network.arm(wire_);
  }
}

void LoadConnection::read(const std::function<void(const Frame&)>& on_message) {
  Pipe& pipe = wire_.to(0);
  Frame frame;
  while (pipe.has_arrived()) {
    frames_.feed(pipe.take(pipe.arrived_bytes()));
    while (frames_.next(frame)) {
      if (frame.kind == FrameKind::message) {
        ++stage_.result.messages_read;
        stage_.requests.on_read(wire_, frame, stage_.now);
        on_message(frame);
      } else if (frame.kind == FrameKind::ping) {
        unsent_.append("PONG\r\n");
      } else if (frame.kind == FrameKind::error && !may_disconnect_) {
        fail("received the error " + frame.text);
      }
    }
  }
  if (!frames_.violation().empty()) {
    fail("received an invalid frame: " + frames_.violation());
  }
  if (pipe.is_at_end() || !wire_.ends[0].has_socket) {
    may_disconnect_ ? close() : fail("was disconnected");
  }
  stage_.network.on_space(wire_, 1);
  flush();
}

bool LoadConnection::is_drained() const {
  const Pipe& pipe = wire_.from(0);
  return unsent_.empty() && !pipe.has_arrived() && pipe.next_arrival() == Instant::never();
}

void LoadConnection::close() {
  if (wire_.ends[0].has_socket) {
    stage_.network.close_socket(wire_, 0);
  }
}

void LoadConnection::fail(const std::string& what) {
  if (!stage_.has_failed()) {
    stage_.violate(name_ + " on node " + number_text(wire_.ends[1].who) + " " + what);
  }
}

}  // namespace rubus::sim

// HeldMessages: the messages that wait on this server for the leader of one group, in order.
// While they are many, their gate is closed and senders pause.
#pragma once

#include <cstdint>
#include <string>

#include "engine/base/slim_deque.h"
#include "engine/jetstream/context/kept_message.h"
#include "engine/step_context.h"
#include "engine/wire/flow_control.h"

namespace rubus {

class Account;

struct HeldMessage {
  Account* account = nullptr;
  KeptMessage message;
  MessageOrigin origin;
  std::string sender;  // only if is_logged_request()

  std::size_t size_outside_pool() const {
    return message.size_outside_pool() + sender.size() + sizeof(HeldMessage);
  }
  std::size_t size() const { return size_outside_pool() + message.body.block_capacity(); }
};

class HeldMessages {
 public:
  // `total_bytes` is shared by the queues of all groups.
  HeldMessages(StepContext& step, std::uint64_t& total_bytes)
      : step_(step), total_bytes_(total_bytes) {}
  ~HeldMessages();
  HeldMessages(const HeldMessages&) = delete;
  HeldMessages& operator=(const HeldMessages&) = delete;

  bool empty() const { return messages_.empty(); }
  GateId gate() const { return gate_; }
  // False if all queues together have used up their share of the memory budget.
  bool has_capacity() const;
  // Senders pause until `deadline` at most.
  void push(HeldMessage message, Instant deadline);
  HeldMessage pop();

 private:
  StepContext& step_;
  std::uint64_t& total_bytes_;
  const GateId gate_ = step_.flow->make_gate();
  SlimDeque<HeldMessage> messages_;
  std::uint64_t bytes_ = 0;
};

}  // namespace rubus

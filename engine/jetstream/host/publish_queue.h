// PublishQueue: the messages that wait until their stream can append them, and the back-pressure
// that keeps them few. While it holds more than a little, the stream's gate is closed. See ADR 28.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/base/slim_deque.h"
#include "engine/jetstream/context/kept_message.h"
#include "engine/step_context.h"

namespace rubus {

class PublishQueue {
 public:
  // `all_bytes` counts the queues of all streams.
  PublishQueue(StepContext& step, std::uint64_t& all_bytes, std::uint32_t stream_number)
      : step_(step), all_bytes_(all_bytes), gate_(stream_number) {}
  ~PublishQueue() { clear(); }
  PublishQueue(const PublishQueue&) = delete;
  PublishQueue& operator=(const PublishQueue&) = delete;

  bool empty() const { return messages_.empty(); }
  std::size_t size() const { return messages_.size(); }
  // How many messages have left the queue.
  std::uint64_t taken() const { return pushed_ - messages_.size(); }
  // False: the stream has stopped making progress or memory is exhausted; refuse the message.
  [[nodiscard]] bool push(const PublishCommand& publish);
  const KeptMessage& front() const { return messages_.front(); }
  KeptMessage pop();
  void clear();

 private:
  StepContext& step_;
  std::uint64_t& all_bytes_;
  const std::uint32_t gate_;
  SlimDeque<KeptMessage> messages_;
  std::uint64_t pushed_ = 0;
  std::uint64_t bytes_ = 0;
  Instant progress_at_;
};

}  // namespace rubus

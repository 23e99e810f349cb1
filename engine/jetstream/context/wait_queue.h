// WaitQueue: the one kind of queue in which an admitted request waits, be it for a leader, a
// commit, the index or the next step. Requests leave in order of arrival. See ADR 116.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "engine/base/slim_deque.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/wire/flow_control.h"

namespace rubus {

// The bounds and the deadline of one queue, whatever it holds.
class QueueLimits {
 public:
  // Without a gate the queue pauses nobody and has no deadline.
  QueueLimits(JetStreamContext& context, std::optional<GateId> gate)
      : context_(context), gate_(gate) {}

  GateId gate() const { return *gate_; }
  std::uint64_t bytes() const { return bytes_; }
  // If false, the caller refuses the request.
  bool admits() const;
  // The work that its requests wait for has advanced, so they are not stuck.
  void note_progress() { progress_at_ = context_.step.now; }

 protected:
  // `charged` is the part of `bytes` that the block pool does not count.
  void on_push(std::uint64_t bytes, std::uint64_t charged);
  void on_pop(std::uint64_t bytes, std::uint64_t charged);

 private:
  std::uint64_t common_share() const;

  JetStreamContext& context_;
  const std::optional<GateId> gate_;
  std::uint64_t bytes_ = 0;
  Instant progress_at_;
};

template <class Item>
class WaitQueue : public QueueLimits {
 public:
  using QueueLimits::QueueLimits;
  ~WaitQueue() { clear(); }
  WaitQueue(const WaitQueue&) = delete;
  WaitQueue& operator=(const WaitQueue&) = delete;

  bool empty() const { return items_.empty(); }
  std::size_t size() const { return items_.size(); }
  std::uint64_t taken() const { return taken_; }  // so far
  const Item& front() const { return items_.front(); }

  void push(Item item) {
    on_push(item.size(), item.size_outside_pool());
    items_.push_back(std::move(item));
  }
  Item pop() {
    Item first = std::move(items_.front());
    items_.pop_front();
    ++taken_;
    on_pop(first.size(), first.size_outside_pool());
    return first;
  }
  void clear() {
    ++clearings_;
    while (!empty()) {
      pop();
    }
  }
  // Gives each waiting step a turn. One that is not done keeps its place, and what a step pushes
  // takes that step's place. Once `may_continue` fails, the rest only keep their order.
  void run(const std::function<bool()>& may_continue) {
    const std::uint64_t clearings = clearings_;
    for (const std::uint64_t end = taken_ + size(); taken_ < end;) {
      Item item = pop();
      if (!(may_continue() && item.step()) && clearings == clearings_) {
        push(std::move(item));
      }
    }
  }

 private:
  SlimDeque<Item> items_;
  std::uint64_t taken_ = 0;
  std::uint64_t clearings_ = 0;
};

// A request that waits as the code that continues it.
struct WaitingStep {
  std::function<bool()> step;  // returns false to be called again
  std::uint64_t bytes = 0;     // that it holds
  // Of a request that waits in a stream: answers it if the stream is deleted.
  std::function<void()> on_deleted = nullptr;

  std::uint64_t size() const { return bytes + 256; }
  std::uint64_t size_outside_pool() const { return size(); }
};

}  // namespace rubus

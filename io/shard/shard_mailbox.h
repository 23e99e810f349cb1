// ShardMailbox: how other threads hand values to a shard's thread.
//
// post() may be called from any thread; the receiver runs on the shard's thread, inside
// Poller::wait().
//
// Lifetime: whoever posts must have stopped before the mailbox is destroyed.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "io/shard/poller.h"

namespace rubus::io {

template <typename T>
class ShardMailbox {
 public:
  using Receiver = std::function<void(T&&)>;

  ShardMailbox(boost::asio::io_context& context, Receiver receiver)
      : wakeup_(context, [this] { deliver(); }), receiver_(std::move(receiver)) {}

  void post(T value) {
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      waiting_.push_back(std::move(value));
      if (waiting_.size() > 1) {
        return;  // the first value's wake-up delivers this one too
      }
    }
    wakeup_.signal();
  }

  // What waits is for nobody any more.
  void discard() {
    const std::lock_guard<std::mutex> lock(mutex_);
    waiting_.clear();
  }

 private:
  void deliver() {
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      taken_.swap(waiting_);
    }
    for (T& value : taken_) {
      receiver_(std::move(value));
    }
    taken_.clear();
  }

  Wakeup wakeup_;
  Receiver receiver_;
  std::mutex mutex_;
  std::vector<T> waiting_;  // guarded by mutex_
  std::vector<T> taken_;
};

}  // namespace rubus::io

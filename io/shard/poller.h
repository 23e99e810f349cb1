// Poller: the one place where a shard's thread sleeps. See ADR 156.
//
// A wake-up is one epoll_wait(). Connections and other threads' wake-ups are registered once,
// edge-triggered. Asio serves the rest (listeners, handshakes, dialing, monitoring, signals): its
// epoll descriptor is registered like any other, and its handlers run when that is readable.
#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <functional>

#include "engine/base/time.h"

namespace rubus::io {

class Poller final : public boost::asio::io_context::service {
 public:
  class Watcher {
   public:
    virtual void on_events(std::uint32_t events) = 0;

   protected:
    ~Watcher() = default;
  };

  // Each io_context has one. Throws boost::system::system_error if there is no descriptor for it.
  static Poller& of(boost::asio::io_context& context);

  // False if the kernel has no room. `watcher` must outlive the wait() in which it is removed.
  [[nodiscard]] bool add(int descriptor, std::uint32_t events, Watcher& watcher);
  // Also reports those of `events` that are ready already.
  void rearm(int descriptor, std::uint32_t events, Watcher& watcher);
  void remove(int descriptor);

  // Call after using Asio outside its handlers: an operation that completes at once makes no
  // descriptor readable.
  void expect_handlers() { has_handlers_ = true; }

  // Sleeps until an event or the deadline, runs Asio's handlers while `has_room`, and then the
  // watchers. Returns false if nothing happened.
  bool wait(Instant deadline, const std::function<bool()>& has_room = nullptr);

  // For Asio's service registry.
  static inline boost::asio::io_context::id id;
  explicit Poller(boost::asio::io_context& context);
  ~Poller() override;

 private:
  void shutdown() override { work_.reset(); }
  int timeout_for(Instant deadline) const;
  bool run_handlers(const std::function<bool()>& has_room);

  // Without work, the io_context would stop.
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_;
  int descriptor_ = -1;
  bool has_handlers_ = true;  // Asio may have some to run
};

// Wakeup: ends a Poller's wait from any thread.
class Wakeup final : Poller::Watcher {
 public:
  // `on_wake` runs on the thread of `context`, at least once after each signal().
  // Throws boost::system::system_error if the process is out of descriptors.
  Wakeup(boost::asio::io_context& context, std::function<void()> on_wake);
  Wakeup(const Wakeup&) = delete;
  Wakeup& operator=(const Wakeup&) = delete;
  ~Wakeup();

  void signal() const;

 private:
  void on_events(std::uint32_t /*events*/) override { on_wake_(); }

  Poller& poller_;
  const std::function<void()> on_wake_;
  const int descriptor_;
};

}  // namespace rubus::io

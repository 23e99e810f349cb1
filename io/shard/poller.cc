#include "io/shard/poller.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/detail/epoll_reactor.hpp>
#include <boost/system/system_error.hpp>
#include <cerrno>
#include <span>
#include <utility>

#include "engine/base/ensure.h"
#include "io/process/clock_source.h"

namespace rubus::io {

// Asio has no accessor for its epoll descriptor. An explicit instantiation may name a private
// member, and stops compiling if Asio renames it.
int epoll_descriptor_of(const boost::asio::detail::epoll_reactor& reactor);
template <int boost::asio::detail::epoll_reactor::*member>
struct ReactorAccess {
  friend int epoll_descriptor_of(const boost::asio::detail::epoll_reactor& reactor) {
    return reactor.*member;
  }
};
template struct ReactorAccess<&boost::asio::detail::epoll_reactor::epoll_fd_>;

namespace {

constexpr int events_per_wait_max = 256;
// Descriptors that become ready as fast as they are served would keep the thread for ever.
constexpr int handlers_per_wait_max = 1024;

bool control_epoll(int epoll, int action, int descriptor, std::uint32_t events,
                   Poller::Watcher* watcher) {
  epoll_event event{events, {.ptr = watcher}};
  return ::epoll_ctl(epoll, action, descriptor, &event) == 0;
}

[[noreturn]] void close_and_throw(int descriptor, const char* call) {
  const int error = errno;
  if (descriptor >= 0) {
    ::close(descriptor);
  }
  throw boost::system::system_error(error, boost::system::system_category(), call);
}

}  // namespace

Poller& Poller::of(boost::asio::io_context& context) {
  return boost::asio::use_service<Poller>(context);
}

Poller::Poller(boost::asio::io_context& context) : service(context), work_(context.get_executor()) {
  auto& reactor = boost::asio::use_service<boost::asio::detail::epoll_reactor>(context);
  reactor.init_task();
  descriptor_ = ::epoll_create1(EPOLL_CLOEXEC);
  if (descriptor_ < 0 ||
      !control_epoll(descriptor_, EPOLL_CTL_ADD, epoll_descriptor_of(reactor), EPOLLIN, nullptr)) {
    close_and_throw(descriptor_, "epoll");
  }
}

Poller::~Poller() { ::close(descriptor_); }

bool Poller::add(int descriptor, std::uint32_t events, Watcher& watcher) {
  return control_epoll(descriptor_, EPOLL_CTL_ADD, descriptor, events | EPOLLET, &watcher);
}

void Poller::rearm(int descriptor, std::uint32_t events, Watcher& watcher) {
  const bool is_known =
      control_epoll(descriptor_, EPOLL_CTL_MOD, descriptor, events | EPOLLET, &watcher);
  ensure(is_known, "only a registered descriptor is rearmed");
}

// Closing would not remove a descriptor of which a copy exists.
void Poller::remove(int descriptor) {
  control_epoll(descriptor_, EPOLL_CTL_DEL, descriptor, 0, nullptr);
}

// epoll_wait() counts whole milliseconds, so a short sleep happens here and leaves no timeout.
int Poller::timeout_for(Instant deadline) const {
  constexpr Duration precise_below = milliseconds(5);
  constexpr Duration sleep_max = seconds(3600);
  const Instant now = now_monotonic();
  if (has_handlers_ || deadline <= now) {
    return 0;
  }
  const Duration left = std::min(deadline, now + sleep_max) - now;
  if (left >= precise_below) {
    return static_cast<int>((left.nanoseconds + 999'999) / 1'000'000);
  }
  pollfd self{descriptor_, POLLIN, 0};
  const timespec time{0, left.nanoseconds};
  ::ppoll(&self, 1, &time, nullptr);
  return 0;
}

bool Poller::wait(Instant deadline, const std::function<bool()>& has_room) {
  std::array<epoll_event, events_per_wait_max> room;
  const int count =
      ::epoll_wait(descriptor_, room.data(), events_per_wait_max, timeout_for(deadline));
  ensure(count >= 0 || errno == EINTR, "only a signal interrupts a wait");
  const std::span<const epoll_event> events(room.data(),
                                            static_cast<std::size_t>(std::max(count, 0)));
  for (const epoll_event& event : events) {
    has_handlers_ = has_handlers_ || event.data.ptr == nullptr;
  }
  // First, or busy connections would leave no room for accepts and signals.
  bool has_happened = run_handlers(has_room);
  for (const epoll_event& event : events) {
    if (event.data.ptr != nullptr) {
      static_cast<Watcher*>(event.data.ptr)->on_events(event.events);
      has_happened = true;
    }
  }
  return has_happened;
}

bool Poller::run_handlers(const std::function<bool()>& has_room) {
  int count = 0;
  while (has_handlers_ && count < handlers_per_wait_max && (!has_room || has_room())) {
    has_handlers_ = get_io_context().poll_one() > 0;
    count += has_handlers_ ? 1 : 0;
  }
  return count > 0;
}

Wakeup::Wakeup(boost::asio::io_context& context, std::function<void()> on_wake)
    : poller_(Poller::of(context)),
      on_wake_(std::move(on_wake)),
      descriptor_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
  if (descriptor_ < 0 || !poller_.add(descriptor_, EPOLLIN, *this)) {
    close_and_throw(descriptor_, "eventfd");
  }
}

Wakeup::~Wakeup() {
  poller_.remove(descriptor_);
  ::close(descriptor_);
}

// Every write is a new edge, so the counter is never read. It overflows after 2^64 writes.
void Wakeup::signal() const {
  const std::uint64_t one = 1;
  [[maybe_unused]] const ssize_t written = ::write(descriptor_, &one, sizeof one);
}

}  // namespace rubus::io

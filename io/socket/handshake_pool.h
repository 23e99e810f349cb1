// HandshakePool: runs handshakes on their sockets, within a deadline and a memory limit.
//
// A socket that has sent nothing holds no buffer. A handshake under way takes one of a limited
// number of slots. When none is free, the oldest one is dropped, so that peers that stall cannot
// keep others out. A burst of TLS clients waits for slots instead of dropping one another.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>

namespace rubus::io {

struct HandshakePlan;
struct Negotiated;

class HandshakePool {
 public:
  // At most one is called: none if the pool is cleared or an accepted peer leaves without a byte.
  struct Outcome {
    std::function<void(int descriptor, const std::shared_ptr<Negotiated>& result)> succeeded;
    std::function<void(const std::string& error)> failed;
  };

  explicit HandshakePool(boost::asio::io_context& context) : context_(context) {}
  HandshakePool(const HandshakePool&) = delete;
  HandshakePool& operator=(const HandshakePool&) = delete;
  ~HandshakePool() { clear(); }

  void set_memory_limit(std::uint64_t bytes);
  // Takes over a connected, non-blocking descriptor.
  void start(int descriptor, std::shared_ptr<const HandshakePlan> plan, Outcome outcome);
  void clear();

 private:
  struct Entry;
  using Handle = std::shared_ptr<Entry>;
  static constexpr std::size_t slots_max = 1024;

  void start_deadline(const Handle& entry);
  bool must_wait_for_slot(const Entry& entry) const;
  void advance(const Handle& entry);
  void transfer(const Handle& entry);
  void wait(const Handle& entry);
  void succeed(const Handle& entry);
  void fail(const Handle& entry, const std::string& cause);
  void drop_excess(std::list<Handle>& entries, std::size_t limit);
  void remove(const Handle& entry);

  boost::asio::io_context& context_;
  std::size_t slots_ = slots_max;
  std::list<Handle> waiting_;  // oldest first
  std::list<Handle> active_;
};

}  // namespace rubus::io

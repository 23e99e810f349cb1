// GetPacer: makes a get of one large message wait until earlier replies have left. Otherwise a
// burst of small requests fills a connection or a route with replies, which closes it. See ADR 165.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/jetstream/host/stream_host.h"

namespace rubus {

class GetPacer {
 public:
  explicit GetPacer(JetStreamContext& context) : context_(context) {}
  ~GetPacer() { release(); }
  GetPacer(const GetPacer&) = delete;
  GetPacer& operator=(const GetPacer&) = delete;

  static bool is_needed(std::uint32_t size) { return size >= 8192; }

  // If false, the stream gives its waiting gets another turn soon.
  bool try_begin(StreamHost& home, std::string_view reply, std::uint32_t size) {
    const Instant now = context_.step.now;
    PendingReplies& replies = home.replica().replies();
    const std::shared_ptr<LargeGets>& gets = replies.large_gets();
    const std::uint64_t window = context_.step.memory.cap(shares::window) / 2;
    const Duration idle = now - gets->begun_at;
    // A megabyte per second passes anyway, because other traffic may keep the reader behind.
    const bool may_begin =
        idle >= microseconds(size) || (gets->reading_bytes + replies.bytes() < window &&
                                       !context_.delivery.is_filling(route_.find_requester(
                                           context_.accounts, home.streams().account, reply)));
    if (!may_begin || !context_.may_read()) {
      home.replica().wake_at(now + std::clamp(idle / 4, milliseconds(1), milliseconds(100)));
      return false;
    }
    gets->begun_at = now;
    gets->reading_bytes += size;
    gets_ = gets;
    size_ = size;
    return true;
  }

  // Call when the read has completed.
  void release() {
    if (gets_ != nullptr) {
      std::exchange(gets_, nullptr)->reading_bytes -= size_;
    }
  }

 private:
  JetStreamContext& context_;
  std::shared_ptr<LargeGets> gets_;  // during the read, which can outlast its stream
  Route route_;
  std::uint32_t size_ = 0;
};

}  // namespace rubus

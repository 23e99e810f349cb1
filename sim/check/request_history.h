// RequestHistory: a refused request has no effect, and no request has two. Runs in every scenario
// with JetStream.
//
// Equal requests cannot be told apart, so it counts them: effects may not outnumber the requests
// that were sent and not refused. A refusal is an API error or "no responders". An effect is
// - an answer that reports success,
// - a sequence at which a client finds the published message, or
// - a line in a server's log that it purges or deletes a stream, which needs no way back.
// A refusal and an effect may be seen in either order.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "sim/check/check.h"

namespace rubus::sim {

class RequestHistory : public Check {
 public:
  void enable() { is_enabled_ = true; }
  // For networks in which imports or mappings can bring a message to a stream by two ways.
  void allow_copies() { allows_copies_ = true; }
  void on_sent(const Wire& wire, std::string_view subject, std::string_view reply,
               std::string_view payload);

  void on_said(const Wire& wire, const ClientOperation& what, Instant now) override;
  void on_read(const Wire& wire, const Frame& frame, Instant now) override;
  void on_step(std::uint32_t node, const ShardStep& step) override;

 private:
  // All requests that ask for the same change.
  struct Change {
    std::uint64_t sent = 0;
    std::uint64_t refused = 0;
    std::uint64_t logged = 0;
    std::map<std::string, std::set<std::uint64_t>> sequences;  // of a message, by stream
  };
  // All requests with the same reply subject.
  struct Inbox {
    std::string subject;
    std::uint32_t client = 0;
    std::string sid;         // that got the first answer; other subscriptions get copies
    bool is_checked = true;  // false once it has served a request that changes nothing
    Change* change = nullptr;
    std::uint64_t sent = 0;
    std::uint64_t refused = 0;
    std::map<std::string, std::uint64_t> succeeded;  // by the stream that answered
    // The first connection to read each answer, by its hash. One that the client opens on another
    // server can get a copy that is still on a route.
    std::map<std::uint64_t, std::uint32_t> readers;
  };

  void on_answer(Inbox& inbox, const Frame& frame);
  void on_stored(const Frame& frame);
  void check(const Change& change, std::string_view subject);

  bool is_enabled_ = false;
  bool allows_copies_ = false;
  std::map<std::uint64_t, Change> messages_;  // by a hash of the subject and the payload
  std::map<std::string, Change> removals_;    // by "PURGE.NAME" or "DELETE.NAME"
  std::map<std::string, Inbox, std::less<>> inboxes_;
};

}  // namespace rubus::sim

// ConsumerHost: a consumer and those who read by it: clients that ask for messages, or the one
// subject that messages are pushed to.
//
// Consumer knows which message is next; here it is fetched, named (the subject of its
// acknowledgement) and handed to whoever is next in line. Several who ask are served in turn, one
// message each. Only durable messages are handed out.
// Invariants: who waits has a deadline or somebody who listens; with a message to hand out and
// somebody waiting there is always a read under way, a timer or a hand-out.
// Source: jetstream_api.md sections 5 to 7.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/accounts/route.h"
#include "engine/consumer/consumer.h"
#include "engine/consumer/pull_request.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/seam/store.h"

namespace rubus {

class StreamHost;

class ConsumerHost {
 public:
  ConsumerHost(JetStreamContext& context, StreamHost& home, std::unique_ptr<Consumer> consumer);
  ~ConsumerHost();
  ConsumerHost(const ConsumerHost&) = delete;
  ConsumerHost& operator=(const ConsumerHost&) = delete;

  Consumer& state() { return *consumer_; }
  const Consumer& state() const { return *consumer_; }

  // Somebody asks for messages; `body` is a pull request.
  void ask(std::string_view body, std::string_view reply);
  // Hands out what may be handed out now.
  void pump();
  void on_timer();
  // Of the next on_timer(), but for those who wait: theirs were told when they came.
  Instant next_due() const;
  void on_configured();
  // The reader of a push consumer says that it has caught up.
  void on_flow_answer(std::string_view subject);
  // Nobody will be served any more.
  void end() { end_waiting("409 Consumer Deleted"); }
  // This node leads the stream from now on, or no more.
  void begin_serving();
  void end_serving();

  std::uint64_t memory_bytes() const;
  std::size_t waiting();  // those whose inbox is still listened on
  bool is_bound();        // somebody listens on the deliver subject
  // Nobody has read for longer than an ephemeral consumer may be idle.
  bool is_abandoned();
  // For how long there has been a message for somebody who waits and keeps up, and none was handed
  // out. Counted from the first look that finds it so.
  Duration overdue();
  // Of one that nobody listened to: who subscribes now gets what is there without asking.
  void look_for_listeners();

 private:
  struct Waiting {
    std::string reply;
    PullRequest request;
    std::int64_t left = 1;
    std::int64_t bytes_left = 0;
    Instant expires = Instant::never();
    Instant next_heartbeat = Instant::never();
    bool was_served = false;
    std::unique_ptr<Route> route;
  };
  struct Flow {
    static constexpr std::uint64_t window_first = std::uint64_t{2} << 20U;
    static constexpr std::uint64_t window_max = std::uint64_t{32} << 20U;

    std::uint64_t window = window_first;
    std::uint64_t sent = 0;       // bytes that were not answered for
    std::uint64_t asked_for = 0;  // of them before the request
    std::string request;          // its subject; empty: none is out
  };

  Account& account() const;
  Instant now() const { return context_.step.now; }
  bool is_somebody_ready();
  void refuse(std::string_view reply, std::string_view status, std::string_view more = {});
  void finish(const Waiting& waiting, std::string_view status);
  void end_waiting(std::string_view status);
  bool admit(const PullRequest& request, std::string_view reply);
  void prune();
  bool is_paused() const;
  void end_hurried();

  bool is_filling(const MatchResult& wanted);
  void pump_pulls();
  void pump_push();
  void set_unheard(bool is_unheard);
  // The message that is next, if it is there; otherwise it is being fetched, or there is none.
  struct Ready {
    NextMessage next;
    const StoredMessage* stored = nullptr;
    MessageView message;
  };
  bool find_next(Ready& ready);
  bool is_its_time(const MessageView& message);
  const StoredMessage* find_stored(std::uint64_t sequence);
  void fetch(std::uint64_t sequence);
  void forget_fetched();
  void on_fetched(MessagesRead& read);
  std::uint32_t bytes_wanted() const;
  void name(const Ready& ready, std::uint64_t consumer_sequence, std::uint64_t left);
  void hand_out(const Ready& ready, const MatchResult& wanted, std::string_view target);
  void tell_given_up();
  void send_heartbeat(std::string_view target, bool is_push);
  void request_flow();

  JetStreamContext& context_;
  StreamHost& home_;
  std::unique_ptr<Consumer> consumer_;
  // Of the log: its creation is answered when that is durable, and nothing is handed out before.
  const std::uint64_t begins_at_;

  std::deque<Waiting> waiting_;  // served from the front
  bool has_hurried_ = false;     // some of them do not want to wait
  Route target_;                 // of a push consumer
  Flow flow_;
  Instant next_heartbeat_ = Instant::never();
  Instant active_at_;  // when somebody last read or listened
  Instant overdue_since_ = Instant::never();
  bool is_unheard_ = false;         // stands in context_.unheard
  std::uint64_t seen_inserts_ = 0;  // of the account, when nobody was found

  std::vector<StoredMessage> window_;  // fetched, ascending
  std::size_t window_at_ = 0;
  bool is_fetching_ = false;
  bool waits_for_others_ = false;  // the next message awaits repair, or capacity to read it
  std::string reply_;              // subject of the acknowledgement, made anew for each message
  Instant hold_until_;             // of replay policy original
  WallTime last_time_;
};

}  // namespace rubus

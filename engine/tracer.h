// Tracer: decides which messages are traced, and publishes their reports. See ADR 54.
//
// Sessions call it only for messages that pass may_request_trace(). The implementation is in
// engine/delivery/, which knows sessions and links.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "engine/accounts/accounts.h"
#include "engine/routing/message_source.h"
#include "engine/routing/service.h"
#include "engine/trace/message_trace.h"

namespace rubus {

struct TraceStart {
  std::unique_ptr<MessageTrace> trace;
  // Without a trace:
  bool must_drop = false;     // a trace-only message
  bool must_disable = false;  // later servers must not trace it either

  bool is_ordinary() const { return trace == nullptr && !must_drop && !must_disable; }
};

class Tracer {
 public:
  Tracer(Accounts& all_accounts, std::uint64_t seed)
      : accounts(all_accounts), step_(all_accounts.step), sampling_(seed, "trace sampling") {}

  // The caller checks that the sender may publish to the trace's destination.
  TraceStart start(const Account& account, const MessageSource& source,
                   const PublishCommand& publish);
  // After the fan-out. The report waits for the other shards that received the message.
  void finish(std::unique_ptr<MessageTrace> trace, const MessageSource& source);

  // Delivers a message from a route, leaf node or shard. False: it is an ordinary message, which
  // the caller delivers.
  bool on_peer_message(Account& account, MessageSource source, const PublishCommand& publish);
  // False: the INFO is not about a trace.
  bool on_shard_info(PeerLink& shard, std::string_view json);

  template <class V>
  void visit(V& v) const {
    if (started_ > 0) {
      v("traces", started_);
      v("waiting_traces", waiting_.size());
    }
  }

  Accounts& accounts;
  // Set by the engine.
  std::function<void(JsonWriter&, std::uint64_t sequence)> write_server;
  std::function<bool(const Service&, const PublishCommand&, MessageTrace&)> inspect_stream;

 private:
  void report(const MessageTrace& trace);
  std::unique_ptr<MessageTrace> take_waiting(std::uint64_t id);

  StepContext& step_;
  RandomStream sampling_;
  std::uint64_t started_ = 0;
  SortedMap<std::uint64_t, std::unique_ptr<MessageTrace>> waiting_;
  MemoryCharge memory_{step_.memory, MemoryUse::queues};
};

}  // namespace rubus

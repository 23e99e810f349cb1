// StreamClient: how the server asks a stream for something in its own name, and tries again. Its
// messages take the same path to the leader as a client's. See ADR 116.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "engine/accounts/internal_inbox.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class StreamClient {
 public:
  StreamClient(JetStreamContext& context, Account& account)
      : context_(context), account_(account) {}

  // Replaces the inbox. The handler only records what arrives; see InboxService.
  void listen(std::string_view subject, std::function<void(const PublishCommand&)> handler,
              OriginKind least = OriginKind::reply);
  void stop_listening() { inbox_.reset(); }
  bool is_listening() const { return inbox_.has_value(); }
  void count_interest() const;

  // A message has been sent. is_due() holds once its answer is overdue.
  void await_answer();
  // The attempt has failed. is_due() holds when the next one may begin.
  void back_off();
  void on_progress() { failures_ = 0; }
  void postpone(Duration delay) { due_ = context_.step.now + delay; }
  bool is_due() const { return context_.step.now >= due_; }
  Instant due() const { return due_; }
  std::uint32_t failures() const { return failures_; }  // since the last progress
  // True at most once a minute.
  bool may_warn();

 private:
  JetStreamContext& context_;
  Account& account_;
  std::optional<InternalInbox> inbox_;
  Instant due_;
  Instant next_warning_;
  std::uint32_t failures_ = 0;
};

}  // namespace rubus

// PauseNotices: tells consumers that back-pressure keeps a client's acknowledgements unread.
//
// A notice travels like an acknowledgement, so it reaches the consumer's leader on any server. The
// consumer then postpones its timeouts. nats-server and older releases ignore it. See ADR 82.
#pragma once

#include "engine/accounts/accounts.h"
#include "engine/connections/connections.h"
#include "engine/step_context.h"

namespace rubus {

class PauseNotices {
 public:
  PauseNotices(StepContext& step, Accounts& accounts, Connections& connections)
      : step_(step), accounts_(accounts), connections_(connections) {}

  // True if it published anything.
  bool send_due();
  Instant wake_at() const;

 private:
  StepContext& step_;
  Accounts& accounts_;
  Connections& connections_;
  Instant next_at_;
};

}  // namespace rubus

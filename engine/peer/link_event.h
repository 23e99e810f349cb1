// Adds the opening or closing of a connection to another server to the event history.
#pragma once

#include <string_view>

#include "engine/history/event.h"
#include "engine/peer/peer_link.h"
#include "engine/step_context.h"

namespace rubus {

inline HistoryEvent& record_link_event(StepContext& step, EventKind kind, const PeerLink& link,
                                       std::string_view reason = {}) {
  HistoryEvent& event = step.output->events.emplace_back();
  event.kind = kind;
  event.peer = link.remote_name;
  event.peer_run = short_id(link.remote_id);
  // The rest of a protocol error may quote bytes that the peer sent.
  event.detail = reason.substr(0, reason.find_first_of(":'\"(["));
  return event;
}

}  // namespace rubus

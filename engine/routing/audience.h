// Who among the subscriptions of a subject counts as its reader, and who only looks on. See ADR 99.
#pragma once

#include <string_view>

#include "engine/routing/subject_index.h"
#include "engine/wire/publish_command.h"

namespace rubus {

// An observer's subscription is the only member of a queue group with this prefix. As a group it
// crosses imports and every kind of link unchanged, and even nats-server binds no consumer to it.
constexpr std::string_view observer_queue_prefix = "_observer_.";

inline bool is_observer_queue(std::string_view queue) {
  return queue.starts_with(observer_queue_prefix);
}

// A message that a stream has stored and published again.
bool is_republished(const PublishCommand& publish);

// False for deliveries, statuses, and the responses that the server can recognize.
bool is_shown_to_observers(const PublishCommand& publish);

// The focus of the narrowest subscription, but at most Focus::prefix, because clients read their
// inboxes through wildcards. The server's own subscriptions have that focus, and observers none.
Focus focus_of(const MatchResult& match);

// Whether a subscription names the subject without wildcards, in `queue` unless that is empty.
bool has_literal_subscriber(const MatchResult& match, std::string_view queue);

}  // namespace rubus

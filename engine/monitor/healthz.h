// /healthz: whether this server does what it is there for, and if not, what is wrong and what
// helps.
//
// A shard that answers at all is ready for messages. Streams are well while the store takes and
// gives what they need: it has not failed, has room, none is kept without being served, and no
// consumer with messages leaves who waits for them waiting (progress, not life). Of streams that
// several servers keep, this one has all that is certain, or leads: whoever was away is ill until
// it has caught up, so that servers can be restarted one after the other. Questions, order, status
// codes and form are those of nats-server; the texts of what only happens here are ours. 400: the
// question contradicts itself; 404: there is no such account, stream or consumer; 503: ill.
#pragma once

#include <functional>
#include <optional>

#include "engine/monitor/document.h"
#include "engine/monitor/query.h"

namespace rubus {

// Longer than any read of a disk that still works; restarts of clients and full windows do not
// count.
constexpr Duration delivery_patience = seconds(10);
// For who asks with js-caught-up-only, a question of our own, whether the next server may be
// restarted: so long after the start, and after this one has read its streams, the others should
// have been found, and so long at most it says that it is still catching up, or turned away.
constexpr Duration meeting_max = seconds(10);
constexpr Duration catching_up_max = seconds(600);

Document answer_healthz(const MonitorFacts& facts, Query& query);

// Each call checks one replica or consumer, and the last one returns the reply. The query is valid.
using HealthCheck = std::function<std::optional<MonitorReply>(const MonitorFacts&, PageText&)>;
HealthCheck begin_health_check(const MonitorFacts& facts, Query& query);

}  // namespace rubus

// The headers of `nats trace`. Rubus does not trace messages: it tells the trace destination so,
// and drops a Nats-Trace-Only message where it enters the server.
#pragma once

#include <string_view>

#include "engine/session_context.h"
#include "engine/wire/publish_command.h"

namespace rubus {

// A quick filter for the publish path.
inline bool may_request_trace(const PublishCommand& publish) {
  return publish.has_headers &&
         publish.body.substr(0, publish.header_size).find("Trace-") != std::string_view::npos;
}

bool is_trace_only(const PublishCommand& publish);
// Empty if the header is missing or is not a literal subject.
std::string_view trace_destination(const PublishCommand& publish);
// True for a consumer's delivery or a direct get response. Earlier releases stored trace-only
// messages, and these must stay readable through other servers.
bool is_read_from_stream(const PublishCommand& publish);

// Publishes a trace event whose only content is an ingress error.
void publish_trace_refusal(SessionContext& context, Account& account,
                           const ConnectionRecord& client, const PublishCommand& traced);

}  // namespace rubus

// The JetStream event of a message trace.
#pragma once

#include "engine/trace/message_trace.h"

namespace rubus {

class StreamHost;

// Records what the stream would do with the message now, and stores nothing. False if `host` is
// null or deleted.
bool trace_stream_publish(StreamHost* host, WallTime now, const PublishCommand& publish,
                          MessageTrace& trace);

}  // namespace rubus

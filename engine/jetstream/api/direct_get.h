// $JS.API.DIRECT.GET: messages of a stream as messages, without JSON around them.
//
// One, several in a row, or the last of several subjects. A request selects and pins its messages
// at one moment, waits until that state is committed, and then sends them as fast as its reader
// takes them. See ADR 102.
#pragma once

#include <string_view>

#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

// `names` is the stream, and perhaps a subject. False: nobody serves this.
bool begin_direct_get(JetStreamContext& context, AccountStreams& streams, std::string_view names,
                      std::string_view body, std::string_view reply);

}  // namespace rubus

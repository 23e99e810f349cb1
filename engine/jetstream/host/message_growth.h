// What storing messages means for the memory of a stream's replicas.
#pragma once

#include <deque>

#include "engine/jetstream/host/stream_log.h"
#include "engine/stream/batch_member.h"
#include "engine/stream/stream.h"

namespace rubus {

// The claim's bytes are those of the subject, if the message adds one, and of a larger counter.
MemoryClaim claim_of(const MessageView& message, const Stream& stream, const StreamLog& log);
// Both charge the growth to every replica, or count a refusal and return false.
bool reserve_for_message(JetStreamContext& context, const Stream& stream, const StreamLog& log,
                         const MessageView& message);
// For the members after the first, as one claim.
bool reserve_for_batch(JetStreamContext& context, const Stream& stream, const StreamLog& log,
                       const std::deque<BatchMember>& members);

}  // namespace rubus

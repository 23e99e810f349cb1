// A dead letter, a republished message or the copy of a source has passed the size limits of its
// first stream, and the server has added headers since. Its headers must not make the next stream
// refuse it. See ADR 110.
#pragma once

#include <algorithm>

#include "engine/stream/stream.h"
#include "engine/wire/added_headers.h"

namespace rubus {

// Like Stream::judge(), but headers count neither towards max_msg_size nor towards their own limit.
inline PublishVerdict judge_moved(const Stream& stream, const MessageView& message,
                                  const PublishHeaders& headers) {
  PublishVerdict verdict = stream.judge(message, headers);
  const int code = verdict.error.error_code;
  if (verdict.kind != PublishVerdict::Kind::refuse || message.header_size == 0 ||
      (code != api_errors::message_too_large.error_code &&
       code != api_errors::header_too_large.error_code)) {
    return verdict;
  }
  // One byte stays, in place of one of the payload, so that judge() still acts on `headers`.
  const std::uint32_t excused = std::min(message.header_size - 1, added_header_bytes_max);
  MessageView shortened = message;
  shortened.header_size -= excused;
  shortened.body.remove_prefix(excused);
  if (shortened.header_size == 1 && !shortened.payload().empty()) {
    shortened.body.remove_suffix(1);
  }
  verdict = stream.judge(shortened, headers);
  const StreamConfig& config = stream.config();
  const std::uint64_t kept = config.discard == Discard::new_messages ? stream.bytes() : 0;
  if (verdict.kind == PublishVerdict::Kind::store && config.max_bytes > 0 &&
      kept + stream.size_when_stored(message, headers) >
          static_cast<std::uint64_t>(config.max_bytes)) {
    return {PublishVerdict::Kind::refuse, 0,
            api_errors::store_failed.with("maximum bytes exceeded")};
  }
  return verdict;
}

}  // namespace rubus

// Messages that the server's own headers take beyond the max_payload of a leaf connection, which
// the other end would close. See ADR 110.
#include <algorithm>

#include "engine/peer/peer_link.h"
#include "engine/text/quoted.h"
#include "engine/wire/added_headers.h"
#include "engine/wire/rewritten_publish.h"

namespace rubus {

void PeerLink::note_payload_limit(std::int64_t max_payload, bool accepts_added_headers) {
  remote_payload_max_ = max_payload > 0 ? max_payload : remote_payload_max_;
  if (accepts_added_headers) {
    parser.limits.header_allowance = added_header_bytes_max;  // for both directions
  }
}

// Returns false if the message fits, or if it would not fit without those headers either.
bool PeerLink::forward_trimmed(Account& from, const PublishCommand& publish,
                               const MessageSource& source) {
  const std::int64_t limit =
      remote_payload_max_ > 0 ? remote_payload_max_ : context_.step.options->limits.max_payload;
  const auto fits = [&](const PublishCommand& each) {
    return limit < 0 ||
           each.total_size - std::min(each.header_size, parser.limits.header_allowance) <= limit;
  };
  if (fits(publish)) {
    return false;
  }
  RewrittenPublish trimmed(publish);
  trimmed.set_headers(context_.step.pool, without_added_headers(trimmed.headers()));
  if (!fits(trimmed.command())) {
    return false;
  }
  if (context_.step.now >= next_trim_warning_) {
    next_trim_warning_ = context_.step.now + seconds(60);
    log(LogLevel::warning,
        "Message is sent without the server's headers, which would exceed max_payload: subject=" +
            in_quotes(publish.subject));
  }
  forward(from, trimmed.command(), source);
  return true;
}

}  // namespace rubus

// Messages that the server itself takes beyond the max_payload of a leaf connection, which the
// other end would close. See ADR 110.
#include <string>

#include "engine/peer/peer_link.h"
#include "engine/text/quoted.h"
#include "engine/wire/added_headers.h"
#include "engine/wire/leaf_sizes.h"
#include "engine/wire/message_line.h"
#include "engine/wire/rewritten_publish.h"

namespace rubus {

namespace {

// The body of an error in place of a response of the JetStream API; empty for any other message.
std::string refusal_of_response(const PublishCommand& publish) {
  constexpr std::string_view start = R"({"type":"io.nats.jetstream.api.)";
  constexpr std::size_t type_size_max = 128;
  const std::size_t end = publish.body.substr(0, type_size_max).find('"', start.size());
  if (publish.origin.kind > OriginKind::output || !publish.reply.empty() ||
      !publish.body.starts_with(start) || end == std::string_view::npos) {
    return {};
  }
  return std::string(publish.body.substr(0, end)) +
         R"(","error":{"code":400,"err_code":10054,)"
         R"("description":"response exceeds the max_payload of a leaf node connection"}})"
         "\r\n";
}

}  // namespace

void PeerLink::note_payload_limit(std::int64_t max_payload, bool accepts_added_headers) {
  remote_payload_max_ = max_payload > 0 ? max_payload : remote_payload_max_;
  if (accepts_added_headers) {
    parser.limits.header_allowance = added_header_bytes_max;  // for both directions
  }
}

// Returns false if the message fits, or if nothing that fits can take its place.
bool PeerLink::forward_trimmed(Account& from, const PublishCommand& publish,
                               const MessageSource& source) {
  const std::int64_t limit =
      remote_payload_max_ > 0 ? remote_payload_max_ : context_.step.options->limits.max_payload;
  const auto fits = [&](const PublishCommand& each) {
    return fits_leaf_connection(each, each.origin.kind, limit, parser.limits.header_allowance);
  };
  if (fits(publish)) {
    return false;
  }
  if (!publish.has_headers) {
    const std::string body = refusal_of_response(publish);
    if (body.empty() || std::ssize(body) > limit) {
      return false;
    }
    const Slice bytes = Slice::copy_of(context_.step.pool, body);
    PublishCommand refusal = publish;
    refusal.body = bytes.view();
    refusal.source = &bytes;
    refusal.total_size = static_cast<std::uint32_t>(body.size() - 2);
    std::string tail;
    write_line_tail(tail, refusal);
    forward(from, refusal, source);
    return true;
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

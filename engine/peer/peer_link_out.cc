// What a peer is sent.
#include <cstring>
#include <string>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/subject.h"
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

bool PeerLink::is_permitted(std::string_view subject, std::string_view queue) const {
  // Each message of a leaf connection is checked, so a wildcard may be wider than the permission.
  return filter == nullptr || filter->may_subscribe(subject, queue) ||
         (kind_ == ConnectionKind::leaf && has_wildcard(subject) &&
          filter->may_subscribe_to_part(subject, queue));
}

// A peer that chose this link for a group behind a mapping would pass over the members that it can
// reach. The cluster's own group stands for the mapping itself.
bool PeerLink::may_tell(std::string_view subject, std::string_view queue) const {
  return is_permitted(subject, queue) &&
         (kind_ != ConnectionKind::leaf || queue.empty() || queue == cluster_queue ||
          !account->mappings.diverts(subject));
}

void PeerLink::send(std::string_view line) {
  if (has_ended_) {
    return;
  }
  wire.send(line);
  note_slow();
}

void PeerLink::send_interest(const PeerInterest& wish, bool is_wanted) {
  char* const place = wire.reserve(interest_size_max(wish));
  char* const end =
      is_wanted ? write_interest(place, form, wish) : write_no_interest(place, form, wish);
  wire.commit(static_cast<std::size_t>(end - place));
  wire.touch();
  note_slow();
}

void PeerLink::send_error(std::string_view text) {
  send(std::string("-ERR '").append(text).append("'\r\n"));
}

// A leaf node is not told who this server's users are.
void PeerLink::send_origin(const PublishCommand& publish, const MessageSource& source) {
  const bool names_sender = kind_ != ConnectionKind::leaf && is_logged_request(publish.subject);
  if (names_sender || publish.origin != sent_origin_) {
    sent_origin_ = publish.origin;
    wire.send(
        origin_line(sent_origin_, names_sender ? context_.delivery.describe_sender(source) : ""));
  }
}

void PeerLink::send_path(const MessageSource& source) {
  const bool are_imports_done =
      kind_ == ConnectionKind::route && source.imported_streams == ImportedStreams::done;
  std::string line = path_line(source.path, are_imports_done, source.reroutes);
  if (source.path == nullptr && !are_imports_done && source.reroutes == 0) {
    if (!std::exchange(sent_path_, {}).empty()) {
      wire.send(line);
    }
  } else if (line != sent_path_) {
    wire.send(line);
    sent_path_ = std::move(line);
  }
}

void PeerLink::send_scope(LeaderScope scope) {
  if (kind_ == ConnectionKind::route && form.message_origins) {
    sent_scope_ = scope;
    wire.send("LEADER " + std::string(leader_scope_words[static_cast<std::size_t>(scope)]) +
              "\r\n");
  }
}

void PeerLink::forward(Account& from, const PublishCommand& publish, const MessageSource& source) {
  if (kind_ == ConnectionKind::leaf && forward_trimmed(from, publish, source)) {
    return;
  }
  if ((publish.origin != sent_origin_ || publish.subject.starts_with('$')) &&
      form.message_origins) {
    send_origin(publish, source);
  }
  if ((source.path != nullptr || source.imported_streams == ImportedStreams::done ||
       source.reroutes > 0 || !sent_path_.empty()) &&
      role.reads_paths) [[unlikely]] {
    send_path(source);
  }
  PeerMessageHead head;
  head.origin = kind_ == ConnectionKind::leaf ? std::string_view()
                                              : context_.links.origin_name(source.origin);
  head.account = kind_ == ConnectionKind::leaf ? std::string_view() : from.name();
  head.subject = publish.subject;
  head.queues = queues_;
  head.publish = &publish;
  const std::string_view body = message_body(form, publish);
  const bool copies = Wire::copies(body.size());
  char* const place = wire.reserve(message_head_size_max(head) + (copies ? body.size() : 0));
  char* end = write_message_head(place, form, head);
  if (copies) {
    std::memcpy(end, body.data(), body.size());
    end += body.size();
  }
  wire.commit(static_cast<std::size_t>(end - place));
  if (!copies) {
    const std::size_t offset = static_cast<std::size_t>(body.data() - publish.source->data());
    wire.append_slice(publish.source->part(offset, body.size()));
  }
  queues_.clear();
  const std::size_t size = body.size() - 2;
  ++wire.traffic.out_messages;
  wire.traffic.out_bytes += size;
  ++totals_.out_messages;
  totals_.out_bytes += size;
  if (kind_ == ConnectionKind::route) {
    ++from.route_traffic.out_messages;
    from.route_traffic.out_bytes += size;
  }
  wire.touch();
  note_slow();
}

void PeerLink::note_payload_limit(std::int64_t max_payload, bool accepts_added_headers) {
  remote_payload_max_ = max_payload > 0 ? max_payload : remote_payload_max_;
  if (accepts_added_headers) {
    parser.limits.header_allowance = added_header_bytes_max;  // for both directions
  }
}

// For a message that the server itself takes beyond the max_payload of a leaf connection, which the
// other end would close (ADR 110). Returns false if the message fits, or if nothing that fits can
// take its place.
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

void PeerLink::note_delivery(const Account& in, std::string_view reply) {
  if (wire.consumers.is_news(in.name(), reply, context_.step.now) && may_publish_here(in, reply)) {
    wire.consumers.add(in.name(), reply, context_.step.now);
  }
}

bool PeerLink::settle_stall() {
  constexpr Duration stall_length = milliseconds(5);
  if (!wire.is_armed(TimerKind::stall)) {
    stall_requested = stall_requested && context_.links.has_full_sibling();
    if (stall_requested || must_yield) {
      wire.arm(TimerKind::stall, stall_requested ? stall_length : nanoseconds(1));
    }
  }
  return stall_requested || must_yield || is_throttled;
}

void PeerLink::resume() {
  is_throttled = false;
  if (!has_ended_) {
    wire.arm(TimerKind::stall, nanoseconds(1));
  }
}

// The session that owns the link closes it; not here, where somebody may be walking over links.
// A sibling is never given up: its publishers are slowed down instead (fan_out).
void PeerLink::note_slow() {
  if (!is_slow_ && wire.is_overfull() && kind_ != ConnectionKind::sibling) [[unlikely]] {
    is_slow_ = true;
    context_.slow_links.push_back(wire.id());
  }
}

}  // namespace rubus

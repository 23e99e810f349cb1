// What a peer is told: wishes and messages.
#include <cstring>

#include "engine/base/ensure.h"
#include "engine/peer/peer_link.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/subject.h"

namespace rubus {

bool PeerLink::tells_origins() const { return kind_ != ConnectionKind::leaf && form.leaf_origin; }

std::uint64_t PeerLink::visible(const Interest& interest, const LeafInterest& own,
                                std::string_view queue) const {
  const bool is_first_shard = context_.step.options->shard.index == 0;
  const bool knows_no_origins = kind_ != ConnectionKind::leaf && !form.leaf_origin;
  return visible_interest(interest, own, role, is_first_shard) +
         (knows_no_origins ? interest.leafs.direct : 0) -
         (is_told_as_group(queue) ? shared_interest(interest) : 0);
}

bool PeerLink::has_only_observers(const Interest& interest, std::uint64_t visible_count) const {
  const Observers& observers = interest.observers;
  if (observers.empty() || !form.message_origins || kind_ == ConnectionKind::leaf) {
    return false;
  }
  const std::uint64_t routed = context_.step.options->shard.index == 0 ? observers.routes : 0;
  return visible_count ==
         observers.local + (kind_ == ConnectionKind::route ? observers.siblings : routed);
}

// Nothing without a name: those leaf nodes are strangers to each other.
LeafInterest PeerLink::own_interest(const InterestByOrigin* origins) const {
  if (role.origin == 0 || origins == nullptr) {
    return {};
  }
  const auto found = origins->find(role.origin);
  return found == origins->end() ? LeafInterest() : found->second;
}

std::uint64_t PeerLink::visible_origin(const LeafInterest& interest) const {
  if (kind_ == ConnectionKind::route) {
    return interest.direct;
  }
  const bool is_first_shard = context_.step.options->shard.index == 0;
  return is_first_shard ? interest.direct + interest.hub + interest.routed : 0;
}

bool PeerLink::is_permitted(std::string_view subject, std::string_view queue) const {
  // Each message of a leaf connection is checked, so a wildcard may be wider than the permission.
  return filter == nullptr || filter->may_subscribe(subject, queue) ||
         (kind_ == ConnectionKind::leaf && has_wildcard(subject) &&
          filter->may_subscribe_to_part(subject, queue));
}

// A peer that chose this link for a group behind a mapping would pass over the members that it can
// reach. The cluster's own group stands for the mapping itself.
bool PeerLink::may_tell(std::string_view subject, std::string_view queue) {
  return is_permitted(subject, queue) &&
         (kind_ != ConnectionKind::leaf || queue.empty() || queue == cluster_queue ||
          !account->mappings.diverts(subject));
}

void PeerLink::tell(const PeerInterest& wish, bool is_wanted) {
  char* const place = wire.reserve(interest_size_max(wish));
  char* const end =
      is_wanted ? write_interest(place, form, wish) : write_no_interest(place, form, wish);
  wire.commit(static_cast<std::size_t>(end - place));
  wire.touch();
  note_slow();
}

namespace {

std::uint32_t weight_told(std::uint64_t weight) {
  constexpr std::uint64_t told_max = 999'999'999;  // nine digits are what a peer reads
  return static_cast<std::uint32_t>(weight < told_max ? weight : told_max);
}

}  // namespace

void PeerLink::announce_change(Account& of, const InterestChange& change) {
  if (kind_ == ConnectionKind::leaf && &of != account) {
    return;
  }
  const bool is_queue = !change.queue.empty();
  const auto tell_change = [&](std::uint64_t before, std::uint64_t after, OriginNumber from) {
    const bool were_observers =
        from == 0 && before != 0 && has_only_observers(change.before, before);
    const bool are_observers = from == 0 && after != 0 && has_only_observers(change.after, after);
    const bool is_news = is_queue
                             ? before != after
                             : (before == 0) != (after == 0) || were_observers != are_observers;
    if (!is_news || !may_tell(change.subject, change.queue)) {
      return;
    }
    if (after == 0) {
      context_.step.reached.mark(Reached::last_member_gone);
    } else if (before != 0 && is_queue) {
      context_.step.reached.mark(Reached::queue_weight_changed);
    }
    tell({context_.links.origin_name(from), of.name(), change.subject, change.queue,
          are_observers ? 0 : weight_told(after)},
         after != 0);
  };
  const bool is_own = role.origin != 0 && role.origin == change.origin;
  const LeafInterest own = is_own ? change.origin_after : own_interest(change.origins);
  tell_change(visible(change.before, is_own ? change.origin_before : own, change.queue),
              visible(change.after, own, change.queue), 0);
  if (const bool is_shared = shared_interest(change.after) != 0;
      is_told_as_group(change.queue) && is_shared != (shared_interest(change.before) != 0) &&
      may_tell(change.subject, cluster_queue)) {
    tell({{}, of.name(), change.subject, cluster_queue, 1}, is_shared);
  }
  if (change.origin != 0 && tells_origins()) {
    tell_change(visible_origin(change.origin_before), visible_origin(change.origin_after),
                change.origin);
  }
}

void PeerLink::announce_all(Account& of) {
  if (of.interest() == nullptr) {
    return;
  }
  of.interest()->for_each([this, &of](std::string_view subject, std::string_view queue,
                                      const Interest& interest, const InterestByOrigin& origins) {
    if (is_told_as_group(queue) && shared_interest(interest) != 0 &&
        may_tell(subject, cluster_queue)) {
      tell({{}, of.name(), subject, cluster_queue, 1}, true);
    }
    if (!may_tell(subject, queue)) {
      return;
    }
    if (const std::uint64_t weight = visible(interest, own_interest(&origins), queue);
        weight != 0) {
      const bool are_observers = has_only_observers(interest, weight);
      tell({{}, of.name(), subject, queue, are_observers ? 0 : weight_told(weight)}, true);
    }
    if (!tells_origins()) {
      return;
    }
    for (const auto& [from, each] : origins) {
      if (const std::uint64_t weight = visible_origin(each); weight != 0) {
        tell({context_.links.origin_name(from), of.name(), subject, queue, weight_told(weight)},
             true);
      }
    }
  });
}

void PeerLink::on_mappings(const SubjectMappings& before) {
  account->interest()->for_each([this, &before](std::string_view subject, std::string_view queue,
                                                const Interest& interest,
                                                const InterestByOrigin& origins) {
    if (queue.empty() || queue == cluster_queue) {
      return;
    }
    const bool was_diverted = before.diverts(subject);
    const std::uint64_t weight = visible(interest, own_interest(&origins), queue);
    if (weight != 0 && was_diverted != account->mappings.diverts(subject) &&
        is_permitted(subject, queue)) {
      tell({{}, account->name(), subject, queue, weight_told(weight)}, was_diverted);
    }
  });
}

void PeerLink::send(std::string_view line) {
  if (has_ended_) {
    return;
  }
  wire.send(line);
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
  std::string line = path_line(source.path, are_imports_done);
  if (source.path == nullptr && !are_imports_done) {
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
       !sent_path_.empty()) &&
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

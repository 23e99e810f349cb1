#include "engine/jetstream/relay/tracked_pulls.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/consumer/ack.h"
#include "engine/jetstream/readers/status_block.h"
#include "engine/links/peer_links.h"
#include "engine/wire/header_read.h"

namespace rubus {

namespace {

// A leader's own timeout status arrives within this time.
constexpr Duration timeout_grace = seconds(2);
// Bounds the work for one answer.
constexpr std::size_t looked_at_max = 16;
// So that sums and differences cannot overflow.
constexpr std::int64_t count_max = std::int64_t{1} << 48U;

std::int64_t count_in(std::string_view headers, std::string_view name) {
  return std::clamp<std::int64_t>(parse_signed(header_value(headers, name)).value_or(0), 0,
                                  count_max);
}

}  // namespace

std::uint64_t TrackedPulls::Pull::memory_bytes() const {
  return sizeof(Pull) + 192 + account->name().size() + 2 * waiting.reply.size() +
         waiting.consumer.size() + waiting.request.group.size() + waiting.request.pin.size();
}

bool TrackedPulls::has_capacity() const {
  return memory_.bytes() < context_.step.memory.cap(shares::requests);
}

const TrackedPulls::InboxKey& TrackedPulls::key_of(const Account& account, std::string_view reply,
                                                   std::uint64_t number) {
  key_.first.assign(account.name()).append(" ").append(read_reply_address(reply).subject);
  key_.second = number;
  return key_;
}

void TrackedPulls::add(GroupId group, Account& account, WaitingPull pull, bool is_sent) {
  if (is_sent) {
    std::string().swap(pull.request.pin);  // a pin does not survive a crash of its leader
  }
  auto made = std::make_unique<Pull>();
  made->group = group;
  made->account = &account;
  made->messages_left = std::min(pull.request.batch, count_max);
  made->bytes_left = std::min(pull.request.max_bytes, count_max);
  made->expires = pull.request.expires == Duration() ? Instant::never()
                                                     : context_.step.now + pull.request.expires;
  made->is_sent = is_sent;
  made->waiting = std::move(pull);
  memory_.add(made->memory_bytes());
  by_inbox_.emplace(key_of(account, made->waiting.reply, ++last_number_), made.get());
  pulls_.emplace(std::pair(group, last_number_), std::move(made));
}

TrackedPulls::Pulls::iterator TrackedPulls::erase(Pulls::iterator place) {
  const Pull& pull = *place->second;
  by_inbox_.erase(key_of(*pull.account, pull.waiting.reply, place->first.second));
  memory_.set(memory_.bytes() - pull.memory_bytes());
  return pulls_.erase(place);
}

template <class Predicate>
void TrackedPulls::erase_in_group(GroupId group, const Predicate& is_erased) {
  for (auto at = pulls_.lower_bound({group, 0}); at != pulls_.end() && at->first.first == group;) {
    at = is_erased(*at->second) ? erase(at) : std::next(at);
  }
}

// ---- answers ------------------------------------------------------------------------------------

void TrackedPulls::on_answer(const Account& account, const PublishCommand& publish) {
  found_.clear();
  auto at = by_inbox_.lower_bound(key_of(account, publish.subject, 0));
  for (std::size_t count = 0;
       count < looked_at_max && at != by_inbox_.end() && at->first.first == key_.first;
       ++count, ++at) {
    if (at->second->is_sent) {
      if (at->second->expires == Instant::never()) {
        at->second->answer_due = Instant::never();
      }
      found_.push_back({at->first.second, at->second});
    }
  }
  if (!found_.empty()) {
    publish.reply.empty() ? on_status(publish.body.substr(0, publish.header_size))
                          : on_delivery(publish);
  }
}

// On a route the reply is "<ack subject>@<stored subject>", and max_bytes counts both.
void TrackedPulls::on_delivery(const PublishCommand& publish) {
  if (found_.size() > 1) {
    if (const auto ack = read_ack_subject(publish.reply.substr(0, publish.reply.rfind('@')))) {
      std::erase_if(found_, [&ack](const Found& each) {
        return each.pull->waiting.consumer != ack->consumer;
      });
    }
  }
  const auto served =
      std::ranges::find_if(found_, [](const Found& each) { return each.pull->messages_left > 0; });
  if (served == found_.end()) {
    return;
  }
  Pull& pull = *served->pull;
  --pull.messages_left;
  if (pull.waiting.request.max_bytes > 0) {
    pull.bytes_left -= static_cast<std::int64_t>(publish.reply.size() - 1 + publish.total_size);
  }
  // A request with bytes left ends with a status. While another one shares the inbox, the leader
  // may have charged the bytes to that.
  if (pull.bytes_left <= 0 &&
      (pull.messages_left == 0 || (pull.is_used_up() && found_.size() == 1))) {
    erase(*served);
  }
}

void TrackedPulls::on_status(std::string_view headers) {
  if (!headers.starts_with("NATS/1.0 4") && !headers.starts_with("NATS/1.0 5")) {
    return;
  }
  const std::int64_t unserved = count_in(headers, "Nats-Pending-Messages");
  const std::int64_t unserved_bytes = count_in(headers, "Nats-Pending-Bytes");
  if (unserved == 0 && unserved_bytes == 0) {
    erase(found_.back());  // a refusal
    return;
  }
  // What remains of the oldest request was in truth left of another one.
  Pull& oldest = *found_.front().pull;
  oldest.messages_left -= unserved;
  oldest.bytes_left -= unserved_bytes;
  if (found_.size() > 1) {
    found_[1].pull->messages_left += oldest.messages_left;
    found_[1].pull->bytes_left += oldest.bytes_left;
  }
  if (found_.size() > 1 && found_[1].pull->messages_left <= 0 && found_[1].pull->bytes_left <= 0) {
    erase(found_[1]);
  }
  if (found_.size() > 1 || oldest.is_used_up()) {
    erase(found_.front());
  }
}

// ---- leader changes -----------------------------------------------------------------------------

void TrackedPulls::forget_sent(GroupId group) {
  erase_in_group(group, [](const Pull& pull) { return pull.is_sent; });
}

void TrackedPulls::forget(GroupId group) {
  erase_in_group(group, [this](const Pull& pull) {
    if (!pull.is_sent) {
      context_.post.send(*pull.account, pull.waiting.reply, {},
                         status_block("409 Consumer Deleted", {}), {});
    }
    return true;
  });
}

void TrackedPulls::mark_unsent(GroupId group) {
  erase_in_group(group, [](Pull& pull) {
    pull.is_sent = false;
    return pull.is_used_up();
  });
}

void TrackedPulls::mark_uncertain(GroupId group) {
  erase_in_group(group, [this](Pull& pull) {
    // An early timeout would double a request that the leader still has.
    const Instant heartbeat = context_.step.now + pull.waiting.request.idle_heartbeat;
    pull.answer_due = (pull.expires == Instant::never() ? heartbeat : pull.expires) + timeout_grace;
    return false;
  });
}

std::vector<WaitingPull> TrackedPulls::take_unsent(GroupId group) {
  const Instant now = context_.step.now;
  std::vector<WaitingPull> taken;
  erase_in_group(group, [&](const Pull& pull) {
    if (pull.is_sent) {
      return false;
    }
    if (pull.expires <= now) {
      send_timeout(pull);
      return true;
    }
    WaitingPull& rest = taken.emplace_back(pull.waiting);
    rest.request = rest_of(rest.request, pull.messages_left, pull.bytes_left,
                           pull.expires == Instant::never() ? Duration() : pull.expires - now);
    if (rest.request.idle_heartbeat > Duration()) {
      context_.post.send(*pull.account, rest.reply, {}, status_block("100 Idle Heartbeat", {}), {});
    }
    return true;
  });
  return taken;
}

void TrackedPulls::send_remainder(const Pull& pull, std::string_view status) {
  std::string more;
  append_header(more, "Nats-Pending-Messages", static_cast<std::uint64_t>(pull.messages_left));
  append_header(more, "Nats-Pending-Bytes",
                static_cast<std::uint64_t>(std::max<std::int64_t>(pull.bytes_left, 0)));
  context_.post.send(*pull.account, pull.waiting.reply, {}, status_block(status, more), {});
}

// Answers for a requester behind a route do not pass this server.
bool TrackedPulls::has_requester(const Pull& pull) {
  Route route;
  const MatchResult& match =
      route.find_requester(context_.accounts, *pull.account, pull.waiting.reply);
  return !match.plain.empty() || !match.queues.empty() || !match.services.empty() ||
         std::ranges::any_of(match.peers, [](const Subscription* each) {
           return peer_kind_of(*each) != ConnectionKind::route;
         });
}

void TrackedPulls::shut_down(const std::function<bool(GroupId)>& has_leader) {
  for (auto at = pulls_.begin(); at != pulls_.end();) {
    const Pull& pull = *at->second;
    const bool is_over = !pull.is_sent || !has_leader(pull.group);
    if (is_over) {
      send_remainder(pull, "409 Server Shutdown");
    }
    at = is_over ? erase(at) : std::next(at);
  }
}

void TrackedPulls::sweep(const std::function<bool(GroupId)>& has_leader) {
  const Instant now = context_.step.now;
  for (auto at = pulls_.begin(); at != pulls_.end();) {
    const Pull& pull = *at->second;
    bool is_over = pull.is_sent && !has_requester(pull);
    if (!is_over && pull.is_sent && pull.answer_due <= now) {
      send_timeout(pull);
      is_over = true;
    } else if (!is_over && pull.expires <= now) {
      const bool is_at_leader = pull.is_sent && has_leader(pull.group);
      if (!is_at_leader) {
        send_timeout(pull);
      }
      is_over = !is_at_leader || pull.expires + timeout_grace <= now;
    }
    at = is_over ? erase(at) : std::next(at);
  }
}

}  // namespace rubus

#include "engine/jetstream/readers/pull_queue.h"

#include <algorithm>
#include <span>
#include <utility>

#include "engine/consumer/consumer_feature_rules.h"
#include "engine/jetstream/readers/status_block.h"
#include "engine/routing/audience.h"

namespace rubus {

namespace {

// Requests that a consumer may have with the memory budget used up.
constexpr std::ptrdiff_t guaranteed_requests = 2;
constexpr std::size_t guaranteed_reply_size = 256;
constexpr std::size_t usual_requests = 64;  // of one consumer; more are optional
constexpr std::uint64_t reserve_divisor = 64;
constexpr std::size_t pin_id_size = 22;
constexpr Duration pin_postponement_max = seconds(10);

// With an expiry, a no_wait request waits for its first message.
bool ends_without_messages(const PullQueue::Pull& pull) {
  const PullRequest& request = pull.request;
  return request.no_wait && (request.expires == Duration() || pull.messages_left < request.batch);
}

bool is_endless(const PullRequest& request) {
  return request.expires == Duration() && request.idle_heartbeat == Duration() && !request.no_wait;
}

// Another worker may be able to take what would wait on the route to a paused server.
bool is_congested(const Delivery& delivery, const MatchResult& requester) {
  return delivery.is_filling(requester) || Delivery::has_only_paused_readers(requester);
}

template <class T>
std::span<T> span_of(SlimDeque<T>& queue) {
  return {queue.empty() ? nullptr : &queue.front(), queue.size()};
}

template <class T, class Predicate>
void erase_pulls_if(SlimDeque<T>& queue, const Predicate& ends) {
  const std::span<T> all = span_of(queue);
  for (auto left = all.end() - std::remove_if(all.begin(), all.end(), ends); left > 0; --left) {
    queue.pop_back();
  }
}

}  // namespace

void PullQueue::send_status(std::string_view reply, std::string_view status,
                            std::string_view more) {
  context_.post.send(account_, reply, {}, status_block(status, more), {});
}

// Ends a request that was not served in full.
void PullQueue::finish(const Pull& pull, std::string_view status) {
  std::string more;
  append_header(more, "Nats-Pending-Messages", static_cast<std::uint64_t>(pull.messages_left));
  append_header(more, "Nats-Pending-Bytes", static_cast<std::uint64_t>(pull.bytes_left));
  send_status(pull.reply, status, more);
}

const MatchResult* PullQueue::find_requester(Pull& pull) {
  const MatchResult& match = pull.route.find_requester(context_.accounts, account_, pull.reply);
  const Focus focus = focus_of(match);
  pull.focus = std::max(pull.focus, focus);
  const MatchResult* const present = focus == pull.focus ? &match : nullptr;
  // Through an import it also depends on the subscriptions of another account.
  pull.present = is_import_reply(pull.reply) ? nullptr : present;
  pull.present_at = account_.index().changes();
  return present;
}

std::size_t PullQueue::count_present() {
  return static_cast<std::size_t>(std::ranges::count_if(
      pulls_, [this](const auto& pull) { return requester(*pull) != nullptr; }));
}

bool PullQueue::has_present() {
  return std::ranges::any_of(pulls_,
                             [this](const auto& pull) { return requester(*pull) != nullptr; });
}

std::uint64_t PullQueue::demand() {
  constexpr std::int64_t counted_max = std::int64_t{1} << 32U;  // the sum must not overflow
  std::uint64_t count = 0;
  for (const auto& pull : pulls_) {
    if (readiness_of(*pull) == Readiness::ready) {
      count += static_cast<std::uint64_t>(std::min(pull->messages_left, counted_max));
    }
  }
  return count;
}

// ---- admission ----------------------------------------------------------------------------------

std::string_view PullQueue::no_wait_refusal(const PullRequest& request) {
  const std::uint64_t available = consumer_.left() + consumer_.pending().queued();
  const bool has_timeout = request.expires != Duration();
  if (available == 0) {
    return has_timeout ? "" : "404 No Messages";
  }
  // Unless delivery is blocked, earlier requests wait only for a disk read.
  const bool is_hopeless =
      (!has_timeout || consumer_.pending().room() == 0) && available < demand();
  return is_hopeless ? "408 Requests Pending" : "";
}

bool PullQueue::is_at_limit() const {
  return std::cmp_greater_equal(size(), consumer_.config().max_waiting);
}

// All pulls count as one user, which has a reserve. Beyond that a consumer keeps enough to work.
bool PullQueue::has_memory_for(const Pull& pull) const {
  const MemoryBudget& memory = context_.step.memory;
  if (size() >= usual_requests && memory.admits({Demand::optional})) {
    return true;
  }
  const std::uint64_t held = context_.waiting_pulls.bytes();
  if (size() < usual_requests &&
      (held <= memory.limit() / reserve_divisor || memory.admits({Demand::growth, held}))) {
    return true;
  }
  const auto can_be_served = [this](const auto& each) { return is_eligible(each->request); };
  return pull.reply.size() <= guaranteed_reply_size && is_eligible(pull.request) &&
         std::ranges::count_if(pulls_, can_be_served) < guaranteed_requests;
}

bool PullQueue::admit(const Pull& pull) {
  if (!is_at_limit() && has_memory_for(pull)) {
    return true;
  }
  on_timer();
  erase_pulls_if(pulls_, [this](const auto& each) { return requester(*each) == nullptr; });
  const bool is_admitted = !is_at_limit() && has_memory_for(pull);
  // At max_waiting, a request with heartbeats gets no answer, as on nats-server.
  if (!is_admitted && (!is_at_limit() || pull.request.idle_heartbeat == Duration())) {
    send_status(pull.reply, "409 Exceeded MaxWaiting");
  }
  return is_admitted;
}

bool PullQueue::add(std::string_view body, std::string_view reply) {
  const Instant now = context_.step.now;
  auto pull = std::make_unique<Pull>(context_.waiting_pulls, reply);
  PullRequest& request = pull->request;
  std::string status = read_pull_request(body, request);
  if (status.empty()) {
    status = pull_refusal(consumer_.config(), request);
  }
  if (!has_pull_options(body)) {
    request.priority = no_priority;
  } else if (status.empty()) {
    status = priority_refusal(consumer_.config(), request);
  }
  if (status.empty() && !pin_.id.empty() && !request.pin.empty()) {
    if (request.pin == pin_.id) {
      pin_.renewed = now;
    } else {
      status = "423 Nats-Pin-Id mismatch";
    }
  }
  if (status.empty() && request.no_wait) {
    status = no_wait_refusal(request);
  }
  if (!status.empty()) {
    send_status(reply, status);
    return false;
  }
  pull->messages_left = request.batch;
  pull->bytes_left = request.max_bytes;
  if (request.expires < Duration()) {
    finish(*pull, "408 Request Timeout");
    return false;
  }
  if (reply.empty() || requester(*pull) == nullptr || !admit(*pull)) {
    return false;
  }
  for (std::string* const text : {&request.pin, &request.group}) {
    if (text->size() > pin_id_size) {  // it matches nothing, and must not hold memory
      std::string("?").swap(*text);
    }
  }
  if (request.expires > Duration()) {
    pull->expires = now + request.expires;
  }
  if (request.idle_heartbeat > Duration()) {
    pull->next_heartbeat = now + request.idle_heartbeat;
  }
  next_due_ = std::min({next_due_, pull->expires, pull->next_heartbeat});
  has_no_wait_ = has_no_wait_ || request.no_wait;
  has_new_endless_ = has_new_endless_ || is_endless(request);
  enqueue(std::move(pull));
  return true;
}

void PullQueue::enqueue(std::unique_ptr<Pull> pull) {
  pulls_.push_back(std::move(pull));
  if (!is_prioritized()) {
    return;
  }
  const std::span all = span_of(pulls_);
  const auto place = std::upper_bound(
      all.begin(), all.end() - 1, all.back()->request.priority,
      [](std::int64_t priority, const auto& other) { return priority < other->request.priority; });
  std::rotate(place, all.end() - 1, all.end());
}

void PullQueue::on_configured() {
  if (consumer_.config().priority_policy != PriorityPolicy::pinned_client ||
      !has_priority_group(consumer_.config(), pin_.group)) {
    unpin();
  }
  if (is_prioritized()) {
    Pulls unsorted = std::exchange(pulls_, Pulls());
    for (auto& pull : span_of(unsorted)) {
      enqueue(std::move(pull));
    }
  }
}

// ---- selection ----------------------------------------------------------------------------------

bool PullQueue::is_eligible(const PullRequest& request) const {
  if (!pin_.id.empty()) {
    return !request.pin.empty();  // select() refuses a wrong one
  }
  if (consumer_.config().priority_policy != PriorityPolicy::overflow ||
      (request.min_pending <= 0 && request.min_ack_pending <= 0)) {
    return true;
  }
  const auto reaches = [](std::uint64_t count, std::int64_t threshold) {
    return threshold > 0 && count >= static_cast<std::uint64_t>(threshold);
  };
  const bool is_redelivery = consumer_.pending().queued() > 0;
  return reaches(consumer_.backlog() + (is_redelivery ? 1 : 0), request.min_pending) ||
         reaches(consumer_.pending().unacknowledged(), request.min_ack_pending);
}

PullQueue::Readiness PullQueue::readiness_of(Pull& pull) {
  const MatchResult* const match = is_eligible(pull.request) ? requester(pull) : nullptr;
  if (match == nullptr) {
    return Readiness::none;
  }
  return is_congested(context_.delivery, *match) ? Readiness::congested : Readiness::ready;
}

// Any burst congests a reader for a moment, which is no reason to use a standby.
std::int64_t PullQueue::priority_limit(const Pull& pull) {
  if (!is_prioritized()) {
    return INT64_MAX;
  }
  const Instant now = context_.step.now;
  const Instant since = congested_since_.try_emplace(pull.request.priority, now).first->second;
  return now < since + seconds(1) ? pull.request.priority : INT64_MAX;
}

PullQueue::Readiness PullQueue::readiness() {
  Readiness best = Readiness::none;
  std::int64_t limit = INT64_MAX;
  for (auto at = pulls_.begin();
       at != pulls_.end() && best != Readiness::ready && (*at)->request.priority <= limit; ++at) {
    const Readiness own = readiness_of(**at);
    limit = own == Readiness::congested ? std::min(limit, priority_limit(**at)) : limit;
    best = std::max(best, own);
  }
  return best;
}

std::unique_ptr<PullQueue::Pull> PullQueue::take(std::size_t place) {
  std::unique_ptr<Pull> pull = std::move(pulls_[place]);
  for (; place > 0; --place) {
    pulls_[place] = std::move(pulls_[place - 1]);
  }
  pulls_.pop_front();
  return pull;
}

PullQueue::Pull* PullQueue::select(std::int64_t bytes) {
  const bool checks_pin = consumer_.config().priority_policy == PriorityPolicy::pinned_client;
  std::int64_t limit = INT64_MAX;
  for (selected_ = 0; !empty() && (selected_ == 0 || selected_ < size());) {
    Pull& pull = selected();
    if (pull.request.priority > limit || !is_eligible(pull.request)) {
      ++selected_;
      continue;
    }
    const MatchResult* const match = requester(pull);
    if (match == nullptr) {
      take(selected_);
    } else if (checks_pin && pull.request.pin != pin_.id) {
      finish(*take(selected_), "423 Nats-Wrong-Pin-Id");
    } else if (is_congested(context_.delivery, *match)) {
      limit = std::min(limit, priority_limit(pull));
      ++selected_;
    } else if (pull.request.max_bytes > 0 && bytes > pull.bytes_left) {
      finish(*take(selected_), "409 Message Size Exceeds MaxBytes");
    } else {
      return &pull;
    }
  }
  return nullptr;
}

void PullQueue::on_delivered(std::int64_t bytes) {
  Pull& pull = selected();
  if (pull.reply.starts_with("_R_.")) [[unlikely]] {
    if (const MatchResult* const match = requester(pull)) {
      Delivery::count_output(*match, static_cast<std::size_t>(bytes));
    }
  }
  const bool is_bounded = pull.request.max_bytes > 0;
  --pull.messages_left;
  if (!congested_since_.empty()) [[unlikely]] {
    congested_since_.erase(pull.request.priority);
  }
  pull.bytes_left -= is_bounded ? bytes : 0;
  if (pull.request.idle_heartbeat > Duration()) {
    pull.next_heartbeat = context_.step.now + pull.request.idle_heartbeat;
  }
  if (pull.messages_left == 0 && pull.bytes_left > 0) {
    finish(*take(selected_), "409 Batch Completed");
  } else if (pull.messages_left == 0 || (is_bounded && pull.bytes_left == 0)) {
    take(selected_);
  } else if (pulls_.front() != pulls_.back()) {
    enqueue(take(selected_));
  }
}

bool PullQueue::pin_if_needed(Pull& pull) {
  if (!pin_.id.empty() || pull.request.group.empty()) {
    return false;
  }
  pull.request.pin = context_.tokens.token(pin_id_size);
  pin_ = {pull.request.pin, pull.request.group, context_.step.wall, context_.step.now};
  return true;
}

Instant PullQueue::pin_expires() const {
  if (pin_.id.empty()) {
    return Instant::never();
  }
  const Instant due = pin_.renewed + consumer_.config().priority_timeout;
  return std::clamp(keeps_pin_until_, due, due + pin_postponement_max);
}

void PullQueue::write_pin(PackWriter& writer) const {
  writer.text(pin_.id);
  writer.text(pin_.group);
  writer.signed_number(pin_.since.nanoseconds);
  writer.signed_number((context_.step.now - pin_.renewed).nanoseconds);
}

void PullQueue::read_pin(PackReader& reader) {
  pin_.id = reader.text();
  pin_.group = reader.text();
  pin_.since = {reader.signed_number()};
  pin_.renewed = context_.step.now - std::max(Duration{reader.signed_number()}, Duration());
  on_configured();
}

// ---- ends ---------------------------------------------------------------------------------------

void PullQueue::on_timer() {
  const Instant now = context_.step.now;
  if (now < next_due_) {
    return;
  }
  next_due_ = Instant::never();
  erase_pulls_if(pulls_, [this, now](const auto& pull) {
    if (pull->expires <= now) {
      finish(*pull, "408 Request Timeout");
      return true;
    }
    if (pull->next_heartbeat <= now) {
      // Until now it has waited for acknowledgements to make room for more messages.
      if (ends_without_messages(*pull) && consumer_.pending().room() == 0 &&
          consumer_.pending().queued() == 0) {
        send_status(pull->reply, "404 No Messages");
        return true;
      }
      pull->next_heartbeat = now + pull->request.idle_heartbeat;
      context_.post.send(account_, pull->reply, {}, heartbeat_block(consumer_, {}), {});
    }
    next_due_ = std::min({next_due_, pull->expires, pull->next_heartbeat});
    return false;
  });
}

void PullQueue::end_no_wait_requests() {
  if (!std::exchange(has_no_wait_, false)) {
    return;
  }
  erase_pulls_if(pulls_, [this](const auto& pull) {
    const bool ends = ends_without_messages(*pull);
    if (ends) {
      send_status(pull->reply, "404 No Messages");
    }
    has_no_wait_ = has_no_wait_ || (pull->request.no_wait && !ends);
    return ends;
  });
}

void PullQueue::take_all(std::vector<WaitingPull>& taken, bool keeps_pin) {
  const Instant now = context_.step.now;
  for (const auto& pull : std::exchange(pulls_, Pulls())) {
    if (pull->expires <= now) {
      finish(*pull, "408 Request Timeout");
      continue;
    }
    if (!keeps_pin) {
      pull->request.pin.clear();
    }
    const Duration time_left = pull->expires == Instant::never() ? Duration() : pull->expires - now;
    taken.push_back({consumer_.name(), pull->reply,
                     rest_of(pull->request, pull->messages_left, pull->bytes_left, time_left)});
  }
  next_due_ = Instant::never();
  if (!keeps_pin) {
    unpin();
  }
}

std::vector<PullQueue::Inbox> PullQueue::list_endless() const {
  std::vector<Inbox> inboxes;
  for (const auto& pull : pulls_) {
    if (is_endless(pull->request)) {
      inboxes.emplace_back(pull->reply, pull->focus);
    }
  }
  return inboxes;
}

// The route to a leader that hangs or has lost its power still shows the subscription.
bool PullQueue::end_missing(const Inbox& inbox) {
  Pull pull(context_.waiting_pulls, inbox.reply);
  pull.focus = inbox.focus;
  const MatchResult* const match = requester(pull);
  if (match == nullptr || Delivery::has_only_paused_readers(*match)) {
    return false;
  }
  send_status(inbox.reply, "409 Leadership Change");
  return true;
}

void PullQueue::end_all(std::string_view status, bool with_remainder) {
  for (const auto& pull : std::exchange(pulls_, Pulls())) {
    with_remainder ? finish(*pull, status) : send_status(pull->reply, status);
  }
  next_due_ = Instant::never();
  unpin();
}

}  // namespace rubus

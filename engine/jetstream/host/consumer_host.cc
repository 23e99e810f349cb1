#include "engine/jetstream/host/consumer_host.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/consumer/pull_limits.h"
#include "engine/jetstream/host/status_block.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

namespace {

constexpr std::uint32_t fetched_bytes_max = std::uint32_t{256} << 10U;
constexpr std::uint32_t fetched_bytes_min = std::uint32_t{4} << 10U;
// Pull requests and unacknowledged messages that a consumer may have with the budget used up.
constexpr std::size_t outstanding_min = 64;

}  // namespace

ConsumerHost::ConsumerHost(JetStreamContext& context, StreamHost& home,
                           std::unique_ptr<Consumer> consumer)
    : context_(context),
      home_(home),
      consumer_(std::move(consumer)),
      begins_at_(home.last_index()),
      active_at_(now()) {
  home_.index_consumer(*this);
  on_configured();
}

ConsumerHost::~ConsumerHost() {
  set_unheard(false);
  home_.unindex_consumer(*this);
}

Account& ConsumerHost::account() const { return home_.account(); }

std::uint64_t ConsumerHost::memory_bytes() const {
  constexpr std::uint64_t fixed_bytes = 2560;
  constexpr std::uint64_t pull_request_bytes = 384;
  const std::uint64_t reply_bytes = waiting_.empty() ? 0 : 2 * waiting_.back().reply.size();
  return fixed_bytes + consumer_->memory_bytes() + home_.stream().messages().subjects().size() / 8 +
         waiting_.size() * (pull_request_bytes + reply_bytes) +
         window_.size() * sizeof(StoredMessage);
}

void ConsumerHost::on_configured() {
  const ConsumerConfig& config = consumer_->config();
  next_heartbeat_ = config.is_push() && config.idle_heartbeat.nanoseconds > 0
                        ? now() + config.idle_heartbeat
                        : Instant::never();
  set_unheard(config.is_push());  // until somebody was looked for
}

// ---- who waits ----------------------------------------------------------------------------------

void ConsumerHost::refuse(std::string_view reply, std::string_view status, std::string_view more) {
  context_.post.send(account(), reply, {}, status_block(status, more), {});
}

// Ends a request that was not served in full.
void ConsumerHost::finish(const Waiting& waiting, std::string_view status) {
  std::string more;
  append_header(more, "Nats-Pending-Messages", static_cast<std::uint64_t>(waiting.left));
  append_header(more, "Nats-Pending-Bytes", static_cast<std::uint64_t>(waiting.bytes_left));
  refuse(waiting.reply, status, more);
}

bool ConsumerHost::admit(const PullRequest& request, std::string_view reply) {
  if (const std::string status = pull_refusal(consumer_->config(), request); !status.empty()) {
    refuse(reply, status);
  } else if (request.expires.nanoseconds < 0) {
    Waiting waiting;
    waiting.reply = reply;
    waiting.left = std::max<std::int64_t>(1, request.batch);
    waiting.bytes_left = request.max_bytes;
    finish(waiting, "408 Request Timeout");
  } else {
    return true;
  }
  return false;
}

void ConsumerHost::ask(std::string_view body, std::string_view reply) {
  PullRequest request;
  if (const std::string fault = read_pull_request(body, request); !fault.empty()) {
    refuse(reply, fault);
    return;
  }
  if (!admit(request, reply) || !context_.post.is_heard(account(), reply)) {
    return;
  }
  active_at_ = now();
  if (static_cast<std::int64_t>(waiting_.size()) >= consumer_->config().max_waiting) {
    prune();
  }
  if (static_cast<std::int64_t>(waiting_.size()) >= consumer_->config().max_waiting ||
      (waiting_.size() >= outstanding_min && !context_.step.memory.admits_stream_state(0))) {
    if (request.idle_heartbeat.nanoseconds == 0) {
      refuse(reply, "409 Exceeded MaxWaiting");
    }
    return;
  }
  if (request.no_wait && request.expires.nanoseconds == 0) {
    std::uint64_t asked_before = 0;
    for (const Waiting& each : waiting_) {
      asked_before += static_cast<std::uint64_t>(each.left);
    }
    const std::uint64_t left = consumer_->left();
    if (left > 0 && asked_before >= left) {
      refuse(reply, "408 Requests Pending");
      return;
    }
  }
  Waiting& waiting = waiting_.emplace_back();
  waiting.reply = reply;
  waiting.request = request;
  waiting.left = std::max<std::int64_t>(1, request.batch);
  waiting.bytes_left = request.max_bytes;
  waiting.route = std::make_unique<Route>();
  has_hurried_ = has_hurried_ || request.no_wait;
  if (request.expires.nanoseconds > 0) {
    waiting.expires = now() + request.expires;
    home_.wake_at(waiting.expires);
  }
  if (request.idle_heartbeat.nanoseconds > 0) {
    waiting.next_heartbeat = now() + request.idle_heartbeat;
    home_.wake_at(waiting.next_heartbeat);
  }
  pump();
}

// Those whose inbox nobody listens on any more.
void ConsumerHost::prune() {
  std::erase_if(waiting_, [this](Waiting& waiting) {
    return waiting.route->find(account(), waiting.reply).empty();
  });
}

std::size_t ConsumerHost::waiting() {
  prune();
  return waiting_.size();
}

bool ConsumerHost::is_bound() {
  const ConsumerConfig& config = consumer_->config();
  if (!config.is_push()) {
    return false;
  }
  const MatchResult& wanted = target_.find(account(), config.deliver_subject);
  if (config.deliver_group.empty()) {
    return !wanted.plain.empty() || !wanted.peers.empty() || !wanted.services.empty();
  }
  return std::any_of(
      wanted.queues.begin(), wanted.queues.end(),
      [&config](const QueueMatch& queue) { return queue.name == config.deliver_group; });
}

bool ConsumerHost::is_abandoned() {
  const Duration threshold = consumer_->config().inactive_threshold;
  if (threshold.nanoseconds <= 0) {
    return false;
  }
  if (consumer_->config().is_push() ? is_bound() : waiting() > 0) {
    active_at_ = now();
  }
  return now() >= active_at_ + threshold;
}

bool ConsumerHost::is_somebody_ready() {
  const auto is_ready = [this](const MatchResult& wanted) {
    return !wanted.empty() && !context_.delivery.is_filling(wanted);
  };
  if (consumer_->config().is_push()) {
    return flow_.sent <= flow_.window && is_bound() &&
           is_ready(target_.find(account(), consumer_->config().deliver_subject));
  }
  return std::any_of(waiting_.begin(), waiting_.end(), [&](const Waiting& waiting) {
    return is_ready(waiting.route->find(account(), waiting.reply));
  });
}

Duration ConsumerHost::overdue() {
  const bool is_due = consumer_->has_next() && consumer_->room() > 0 && !is_paused() &&
                      now() >= hold_until_ && is_somebody_ready();
  if (!is_due) {
    overdue_since_ = Instant::never();
    return {};
  }
  overdue_since_ = std::min(overdue_since_, now());
  return now() - overdue_since_;
}

void ConsumerHost::end_waiting(std::string_view status) {
  for (const Waiting& waiting : std::exchange(waiting_, {})) {
    refuse(waiting.reply, status);
  }
}

void ConsumerHost::begin_serving() {
  on_configured();
  active_at_ = now();
}

void ConsumerHost::end_serving() {
  end_waiting("409 Leadership Change");
  set_unheard(false);
  has_hurried_ = false;
  flow_ = {};
  forget_fetched();
  hold_until_ = {};
}

// ---- time ---------------------------------------------------------------------------------------

Instant ConsumerHost::next_due() const {
  const ConsumerConfig& config = consumer_->config();
  Instant due = std::min(next_heartbeat_, consumer_->next_due());
  if (is_paused()) {
    // Not later than in an hour: the wall clock may be set.
    due = std::min(due, now() + std::min(*config.pause_until - context_.step.wall, seconds(3600)));
  }
  if (hold_until_ > now()) {
    due = std::min(due, hold_until_);
  }
  if (const Duration threshold = config.inactive_threshold; threshold.nanoseconds > 0) {
    due = std::min(due, std::max(active_at_ + threshold, now() + threshold / 8));
  }
  return due;
}

void ConsumerHost::on_timer() {
  consumer_->collect_due(now());
  for (Waiting& waiting : waiting_) {
    if (waiting.expires <= now()) {
      finish(waiting, "408 Request Timeout");
      waiting.left = 0;
    } else if (waiting.next_heartbeat <= now()) {
      waiting.next_heartbeat = now() + waiting.request.idle_heartbeat;
      send_heartbeat(waiting.reply, false);
    }
  }
  std::erase_if(waiting_, [](const Waiting& waiting) { return waiting.left == 0; });
  for (const Waiting& waiting : waiting_) {
    home_.wake_at(std::min(waiting.expires, waiting.next_heartbeat));
  }
  if (next_heartbeat_ <= now()) {
    next_heartbeat_ = now() + consumer_->config().idle_heartbeat;
    if (is_bound()) {
      send_heartbeat(consumer_->config().deliver_subject, true);
    }
  }
  pump();
}

void ConsumerHost::send_heartbeat(std::string_view target, bool is_push) {
  std::string more;
  append_header(more, "Nats-Last-Consumer", consumer_->delivered().consumer);
  append_header(more, "Nats-Last-Stream", consumer_->delivered().stream);
  if (is_push && !flow_.request.empty()) {
    more.append("Nats-Consumer-Stalled: ").append(flow_.request).append("\r\n");
  }
  refuse(target, "100 Idle Heartbeat", more);
}

// ---- handing out --------------------------------------------------------------------------------

bool ConsumerHost::is_paused() const {
  const std::optional<WallTime>& until = consumer_->config().pause_until;
  return until.has_value() && *until > context_.step.wall;
}

void ConsumerHost::pump() {
  if (!home_.serves()) {
    return;
  }
  if (!consumer_->given_up().empty()) {
    tell_given_up();
  }
  if (home_.durable_index() < begins_at_) {
    return;
  }
  if (!is_paused()) {
    if (consumer_->config().is_push()) {
      pump_push();
    } else {
      pump_pulls();
    }
    tell_given_up();
  }
  if (!is_fetching_ && !waits_for_others_) {
    end_hurried();
  }
  if (!window_.empty() && context_.step.memory.is_loaded()) {
    forget_fetched();
  }
  home_.wake_at(next_due());
}

// Those who do not want to wait, once there is nothing for them.
void ConsumerHost::end_hurried() {
  if (!has_hurried_) {
    return;
  }
  has_hurried_ = false;
  std::erase_if(waiting_, [this](const Waiting& waiting) {
    const bool is_hurried =
        waiting.request.no_wait && (waiting.request.expires.nanoseconds == 0 || waiting.was_served);
    if (is_hurried) {
      refuse(waiting.reply, "404 No Messages");
    }
    has_hurried_ = has_hurried_ || (waiting.request.no_wait && !is_hurried);
    return is_hurried;
  });
}

void ConsumerHost::pump_pulls() {
  Ready ready;
  // Checked before fetching: with memory short, what cannot be delivered would be read again.
  if (!waiting_.empty() && context_.step.memory.is_loaded() &&
      is_filling(waiting_.front().route->find(account(), waiting_.front().reply))) {
    return;
  }
  while (!waiting_.empty() && find_next(ready)) {
    Waiting& waiting = waiting_.front();
    const MatchResult& wanted = waiting.route->find(account(), waiting.reply);
    if (wanted.empty()) {
      waiting_.pop_front();
      continue;
    }
    if (is_filling(wanted)) {
      return;
    }
    name(ready, consumer_->delivered().consumer + 1,
         consumer_->left() - (ready.next.deliveries == 1 ? 1 : 0));
    const std::int64_t size = static_cast<std::int64_t>(
        ready.message.subject.size() + reply_.size() + ready.message.body.size() - 2);
    const bool is_bounded = waiting.request.max_bytes > 0;
    if (is_bounded && size > waiting.bytes_left) {
      finish(waiting, "409 Message Size Exceeds MaxBytes");
      waiting_.pop_front();
      continue;
    }
    hand_out(ready, wanted, waiting.reply);
    waiting.was_served = true;
    --waiting.left;
    waiting.bytes_left -= is_bounded ? size : 0;
    if (waiting.request.idle_heartbeat.nanoseconds > 0) {
      waiting.next_heartbeat = now() + waiting.request.idle_heartbeat;
    }
    if (waiting.left == 0) {
      if (is_bounded && waiting.bytes_left > 0) {
        finish(waiting, "409 Batch Completed");
      }
      waiting_.pop_front();
    } else if (waiting_.size() > 1) {
      waiting_.push_back(std::move(waiting));
      waiting_.pop_front();
    }
  }
}

// Who does not keep up is given no more than it can hold; the rest comes when it has read.
bool ConsumerHost::is_filling(const MatchResult& wanted) {
  constexpr Duration pause = milliseconds(1);
  if (!context_.delivery.is_filling(wanted)) {
    return false;
  }
  waits_for_others_ = true;
  home_.wake_at(now() + pause);
  return true;
}

void ConsumerHost::set_unheard(bool is_unheard) {
  if (std::exchange(is_unheard_, is_unheard) == is_unheard) {
    return;
  }
  if (is_unheard) {
    context_.unheard.push_back(this);
  } else {
    std::erase(context_.unheard, this);
  }
}

void ConsumerHost::look_for_listeners() {
  const std::uint64_t inserts = account().inserts();
  if (std::exchange(seen_inserts_, inserts) != inserts && is_bound()) {
    home_.go_on();
  }
}

void ConsumerHost::pump_push() {
  set_unheard(!is_bound());
  Ready ready;
  while (flow_.sent <= flow_.window && is_bound() &&
         !is_filling(target_.find(account(), consumer_->config().deliver_subject)) &&
         find_next(ready)) {
    active_at_ = now();
    name(ready, consumer_->delivered().consumer + 1,
         consumer_->left() - (ready.next.deliveries == 1 ? 1 : 0));
    const std::string_view target = consumer_->config().deliver_subject;
    hand_out(ready, target_.find(account(), target), target);
    if (consumer_->config().flow_control) {
      flow_.sent += ready.message.subject.size() + reply_.size() + ready.message.body.size() - 2;
      if (flow_.sent > flow_.window / 2 && flow_.request.empty()) {
        request_flow();
      }
    }
    if (consumer_->config().idle_heartbeat.nanoseconds > 0) {
      next_heartbeat_ = now() + consumer_->config().idle_heartbeat;
    }
  }
}

void ConsumerHost::request_flow() {
  flow_.request = "$JS.FC." + home_.stream().config().name + "." + consumer_->name() + "." +
                  context_.tokens.token(4);
  flow_.asked_for = flow_.sent;
  context_.post.send(account(), consumer_->config().deliver_subject, flow_.request,
                     "NATS/1.0 100 FlowControl Request\r\n\r\n", {});
}

void ConsumerHost::on_flow_answer(std::string_view subject) {
  if (flow_.request.empty() || subject != flow_.request) {
    return;
  }
  flow_.request.clear();
  flow_.window = std::min(flow_.window * 2, Flow::window_max);
  flow_.sent -= std::min(flow_.sent, flow_.asked_for);
  pump();
}

bool ConsumerHost::find_next(Ready& ready) {
  if (context_.handed_out >= JetStreamContext::handed_out_max) {
    home_.go_on();
    return false;
  }
  waits_for_others_ = false;
  for (;;) {
    const std::optional<NextMessage> next =
        consumer_->next(home_.stream(), home_.committed(), now());
    if (!next.has_value()) {
      if (consumer_->is_looking()) {
        home_.go_on();
      }
      forget_fetched();
      return false;
    }
    if (next->deliveries == 1 && consumer_->unacknowledged() >= outstanding_min &&
        !context_.step.memory.admits_client_state(0)) {
      waits_for_others_ = true;
      home_.wake_at(now() + milliseconds(100));
      return false;
    }
    ready.next = *next;
    ready.stored = find_stored(next->sequence);
    if (ready.stored == nullptr) {
      fetch(next->sequence);
      return false;
    }
    if (const std::optional<MessageView> message = read_message(ready.stored->bytes.view())) {
      ready.message = *message;
      return is_its_time(*message);
    }
    if (!home_.give_up(next->sequence)) {
      waits_for_others_ = true;
      forget_fetched();  // it may be there when it is looked for again
      return false;
    }
    // What nobody can read is never served, and nobody is kept waiting for it.
    home_.note_delivered(*this, *next);
    home_.acknowledge(*this, next->sequence);
  }
}

// Replay policy original: messages come at the distance that they were published at.
bool ConsumerHost::is_its_time(const MessageView& message) {
  if (consumer_->config().replay_policy != ReplayPolicy::original) {
    return true;
  }
  if (hold_until_ == Instant() && last_time_.nanoseconds != 0) {
    // A timestamp from a clock that was ahead must not hold the consumer until that date.
    const bool is_future = message.time > context_.step.wall + seconds(1);
    hold_until_ = now() + (is_future ? Duration() : message.time - last_time_);
  }
  if (now() < hold_until_) {
    return false;
  }
  hold_until_ = Instant();
  last_time_ = message.time;
  return true;
}

const StoredMessage* ConsumerHost::find_stored(std::uint64_t sequence) {
  while (window_at_ < window_.size() && window_[window_at_].sequence < sequence) {
    window_[window_at_++].bytes = {};
  }
  const bool is_there = window_at_ < window_.size() && window_[window_at_].sequence == sequence;
  return is_there ? &window_[window_at_] : nullptr;
}

// As much as can be handed out now: what is fetched holds memory.
std::uint32_t ConsumerHost::bytes_wanted() const {
  constexpr std::uint64_t messages_max = 4096;
  std::uint64_t count = consumer_->config().is_push() ? messages_max : 0;
  for (const Waiting& waiting : waiting_) {
    count += std::min(static_cast<std::uint64_t>(waiting.left), messages_max);
  }
  if (!consumer_->wanted().wants_all()) {
    count = std::min<std::uint64_t>(count, 64);  // few of the messages that follow may be wanted
  }
  const std::uint64_t messages = std::max<std::uint64_t>(1, home_.stream().messages().messages());
  const std::uint64_t average = home_.stream().bytes() / messages + 64;
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
      average * std::min(count, consumer_->room()), fetched_bytes_min,
      context_.step.memory.is_loaded() ? 4 * fetched_bytes_min : fetched_bytes_max));
}

void ConsumerHost::fetch(std::uint64_t sequence) {
  if (is_fetching_) {
    return;
  }
  // Half of what may_read() allows: the rest is for API requests.
  if (context_.reading_bytes >= context_.step.memory.share(16, std::uint64_t{128} << 20U)) {
    waits_for_others_ = true;
    home_.wake_at(now() + milliseconds(2));
    return;
  }
  const MessageTable& messages = home_.stream().messages();
  is_fetching_ = true;
  forget_fetched();
  context_.read(
      home_.log_id(), sequence, home_.committed(), bytes_wanted(),
      [&context = context_, home = home_.number(),
       number = consumer_->number()](MessagesRead& read) {
        if (ConsumerHost* const host = context.find_consumer(home, number)) {
          host->on_fetched(read);
        }
      },
      messages.has(sequence) ? messages.at(sequence).size : 0);
}

void ConsumerHost::forget_fetched() {
  window_ = std::vector<StoredMessage>();
  window_at_ = 0;
}

void ConsumerHost::on_fetched(MessagesRead& read) {
  is_fetching_ = false;
  window_ = std::move(read.messages);
  window_at_ = 0;
  if (read.damaged != 0) {
    window_.push_back({read.damaged, {}});
  }
  pump();
}

// $JS.ACK.<stream>.<consumer>.<deliveries>.<stream sequence>.<consumer sequence>.<time>.<left>
void ConsumerHost::name(const Ready& ready, std::uint64_t consumer_sequence, std::uint64_t left) {
  reply_.assign("$JS.ACK.").append(home_.stream().config().name).append(".");
  reply_.append(consumer_->name()).append(".");
  append_number(reply_, std::uint64_t{ready.next.deliveries});
  for (const std::uint64_t value :
       {ready.next.sequence, consumer_sequence,
        static_cast<std::uint64_t>(ready.message.time.nanoseconds), left}) {
    reply_.push_back('.');
    append_number(reply_, value);
  }
}

void ConsumerHost::hand_out(const Ready& ready, const MatchResult& wanted,
                            std::string_view target) {
  ensure(ready.next.sequence <= home_.committed(), "only durable messages are handed out");
  ++context_.handed_out;
  overdue_since_ = Instant::never();
  const Slice bytes = ready.stored->bytes;
  context_.post.hand_out(account(), wanted,
                         {target, reply_, ready.message, bytes, consumer_->config().headers_only});
  home_.note_delivered(*this, ready.next);
}

void ConsumerHost::tell_given_up() {
  for (const GivenUp& each : std::exchange(consumer_->given_up(), {})) {
    if (each.reason == GivenUp::Reason::deliveries) {
      home_.advisories().max_deliver(*consumer_, each.message);
    } else {
      home_.advisories().terminated(*consumer_, each.message, "Unacknowledged message was deleted");
    }
  }
}

}  // namespace rubus

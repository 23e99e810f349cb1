#include "engine/jetstream/host/consumer_host.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/consumer/consumer_feature_rules.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/consuming/dead_letter_mover.h"
#include "engine/jetstream/host/consuming/ordered_delivery.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/stream/publish_headers.h"
#include "engine/wire/header_edit.h"

namespace rubus {

namespace {

// Up to this many unacknowledged messages count as Growth::deliveries.
constexpr std::size_t short_pending_list = 64;
// Includes one pending message.
constexpr std::uint64_t consumer_fixed_bytes = 3072;

}  // namespace

ConsumerHost::ConsumerHost(JetStreamContext& context, StreamReplica& home, ConsumerAgenda& agenda,
                           std::shared_ptr<Consumer> consumer)
    : context_(context),
      home_(home),
      agenda_(agenda),
      consumer_(std::move(consumer)),
      begins_at_(home.log().last()),
      pulls_(context, home.account(), *consumer_),
      push_(context, home.streams(), home.stream(), *consumer_) {
  on_configured();
}

ConsumerHost::~ConsumerHost() {
  set_unheard(false);
  context_.cancel_read(read_ticket_);
}

void ConsumerHost::record(const ConsumerEvent& event) {
  home_.writer().record_event(*consumer_, event);
}

bool ConsumerHost::logs_events() const {
  return feature_level(context_) >= feature::consumer_events;
}

// ---- requests -----------------------------------------------------------------------------------

void ConsumerHost::note_activity() {
  if (config().inactive_threshold > Duration()) {
    inactivity_.on_activity(now(), has_client());
  }
}

void ConsumerHost::ask(std::string_view body, std::string_view reply) {
  if (home_.serves()) {
    consumer_->collect_due(now());
  }
  pulls_.add(body, reply);
  note_activity();
  config().priority_policy == PriorityPolicy::prioritized ? pump_in_next_step() : pump();
}

void ConsumerHost::on_ack(const AckSubject& subject, const Ack& ack, std::string_view reply) {
  note_activity();
  if (!acks_.on_ack(subject, ack)) {
    return;
  }
  if (ack.kind == AckKind::next) {
    ask(ack.detail, reply);
  } else {
    home_.answer(reply, {});
    pump();
  }
}

void ConsumerHost::on_flow_answer(std::string_view subject, std::string_view headers) {
  if (!push_.on_flow_reply(subject)) {
    return;
  }
  if (config().ack_policy == AckPolicy::flow_control && !headers.empty()) {
    const std::uint64_t stored =
        parse_unsigned(header_value(headers, "Nats-Last-Stream")).value_or(0);
    home_.writer().record_ack(*consumer_, std::min(stored, consumer_->delivered().stream));
  }
  pump();
}

void ConsumerHost::update(ConsumerConfig changed) {
  const bool has_new_filter = changed.filter_subject != config().filter_subject ||
                              changed.filter_subjects != config().filter_subjects;
  if (changed.deliver_subject != config().deliver_subject && !changed.is_sourcing) {
    push_.reset_flow();
    for (const PendingMessage& message : consumer_->position().pending) {
      if (!message.nak_delay.has_value() && changed.ack_policy != AckPolicy::flow_control) {
        record({ConsumerEvent::Kind::nak, message.sequence});  // its subscriber is gone
      }
    }
  }
  if (has_new_filter || changed.settings.order_by != config().settings.order_by) {
    order_.reset();
    read_ahead_.clear();
  }
  if (changed.settings.dead_letter != config().settings.dead_letter) {
    mover_.reset();
  }
  const bool has_new_pause = changed.pause_until != config().pause_until;
  home_.writer().put_consumer(
      {consumer_->number(), consumer_->name(), consumer_->created(), std::move(changed)});
  on_configured();
  pump();
  if (has_new_pause) {
    home_.advisories().consumer_pause(*consumer_);
  }
  if (has_new_filter && logs_events()) {
    record({ConsumerEvent::Kind::filter_changed});
  }
}

void ConsumerHost::reset(std::uint64_t sequence) {
  ensure(logs_events(), "every replica can apply a reset");
  const bool selects = config().deliver_policy == DeliverPolicy::last_per_subject &&
                       feature_level(context_) >= feature::selecting_resets;
  record({ConsumerEvent::Kind::reset, sequence,
          selects ? ConsumerEvent::selects_last_per_subject : 0});
  home_.flush_lazy_entries();
  begins_at_ = home_.log().last();
  push_.reset_flow();
  pacer_ = Pacer();
  on_configured();
}

void ConsumerHost::skip_to_start_sequence() {
  if (consumer_->next_sequence() < config().start_sequence &&
      consumer_->delivered().consumer == 0 && logs_events()) {
    reset(config().start_sequence);
  }
}

void ConsumerHost::redrive(std::uint64_t sequence, std::string_view bytes) {
  record({ConsumerEvent::Kind::redriven, sequence,
          static_cast<std::int64_t>(home_.stream().last_sequence()), bytes});
  home_.flush_lazy_entries();
  begins_at_ = home_.log().last();
}

void ConsumerHost::unpin(std::string_view group, std::string_view reason) {
  home_.advisories().unpinned(*consumer_, group, reason);
  pulls_.unpin();
}

// ---- life cycle ---------------------------------------------------------------------------------

void ConsumerHost::on_configured() {
  constexpr std::int64_t default_burst = std::int64_t{1} << 20U;
  std::int64_t burst = home_.stream().config().max_message_size;
  burst = burst > 0 ? burst : context_.step.options->limits.max_payload;
  pacer_.configure(config(), static_cast<std::uint64_t>(burst > 0 ? burst : default_burst));
  pulls_.on_configured();
  push_.restart_heartbeat();
  note_activity();
  was_paused_ = is_paused();
}

void ConsumerHost::begin_serving() { on_configured(); }

void ConsumerHost::apply_settings() {
  const ConsumerSettings& settings = config().settings;
  if (!settings.order_by.empty() && order_ == nullptr) {
    order_ = std::make_unique<OrderedDelivery>(context_, home_, *consumer_);
    read_ahead_.clear();
  }
  if (!settings.dead_letter.empty() && mover_ == nullptr) {
    mover_ = std::make_unique<DeadLetterMover>(context_, home_, *consumer_);
  }
  if (mover_ != nullptr) {
    mover_->record_confirmed();
  }
  if (order_ != nullptr) {
    order_->follow_commits();
  }
}

void ConsumerHost::count_interest() const {
  if (mover_ != nullptr) {
    mover_->count_interest();
  }
}

void ConsumerHost::end() {
  pulls_.end_all("409 Consumer Deleted", false);
  if (mover_ != nullptr) {
    mover_->on_consumer_deleted();
  }
}

void ConsumerHost::end_serving() {
  acks_.announce_given_up();
  order_.reset();
  mover_.reset();
  pulls_.end_all("409 Leadership Change", false);
  set_unheard(false);
  push_.reset_flow();
  read_ahead_.clear();
  pacer_ = Pacer();
}

void ConsumerHost::shut_down() {
  acks_.announce_given_up();
  pulls_.end_all("409 Server Shutdown", true);
  is_shut_down_ = true;
}

void ConsumerHost::set_unheard(bool is_unheard) {
  if (std::exchange(is_unheard_, is_unheard) == is_unheard) {
    return;
  }
  const UnboundConsumers::Key key{home_.number(), consumer_->number()};
  if (is_unheard) {
    context_.unheard.add(home_.account(), key, *this);
  } else {
    context_.unheard.remove(home_.account(), key);
  }
}

void ConsumerHost::look_for_listeners() {
  if (has_client()) {
    note_activity();
    agenda_.activate(consumer_->number());
    home_.go_on();
  }
}

bool ConsumerHost::is_paused() const {
  return config().pause_until.has_value() && *config().pause_until > context_.step.wall;
}

Instant ConsumerHost::next_due() const {
  Instant due = std::min({push_.next_due(), pulls_.next_due(), consumer_->next_due(),
                          mover_ == nullptr ? Instant::never() : mover_->next_due(),
                          inactivity_.next_check(config().inactive_threshold)});
  if (is_paused()) {
    // Within an hour, because the wall clock may be set.
    due =
        std::min(due, now() + std::min(*config().pause_until - context_.step.wall, seconds(3600)));
  } else if (was_paused_) {
    return now();
  }
  return pacer_.holds_until() > now() ? std::min(due, pacer_.holds_until()) : due;
}

void ConsumerHost::on_timer() {
  if (is_shut_down_) {
    return;
  }
  consumer_->collect_due(now());
  pulls_.on_timer();
  push_.on_timer();
  if (pulls_.pin_expires() <= now()) {
    unpin(pin().group, "timeout");
  }
  if (was_paused_ && !is_paused()) {
    was_paused_ = false;
    home_.advisories().consumer_pause(*consumer_);
  }
  if (config().inactive_threshold > Duration()) {
    const bool has_letters = !consumer_->leaving().empty() || consumer_->deferred().copies() > 0;
    is_abandoned_ = inactivity_.has_expired(*consumer_, now(), has_client() || has_letters);
  }
  pump();
}

// ---- status -------------------------------------------------------------------------------------

std::uint64_t ConsumerHost::memory_bytes() const {
  return consumer_fixed_bytes + consumer_->memory_bytes() + pulls_.memory_bytes() +
         read_ahead_.memory_bytes() + (order_ == nullptr ? 0 : order_->memory_bytes()) +
         (mover_ == nullptr ? 0 : mover_->memory_bytes());
}

std::uint64_t ConsumerHost::count_memory() {
  charged_pending_ = consumer_->pending().size();
  return memory_bytes();
}

std::uint64_t ConsumerHost::estimate_memory(const ConsumerConfig& config, const Stream& stream) {
  const std::uint64_t listed =
      may_list_all_subjects(config) ? stream.messages().subjects().size() : 0;
  return consumer_fixed_bytes + consumer_config_bytes(config) +
         listed * InitialSequences::typical_bytes_each;
}

std::size_t ConsumerHost::waiting() { return pulls_.count_present(); }

Duration ConsumerHost::overdue() {
  const auto is_client_ready = [this] {
    return config().is_push() ? push_.is_window_open() && is_bound() &&
                                    !context_.delivery.is_filling(push_.subscribers())
                              : pulls_.readiness() == PullQueue::Readiness::ready;
  };
  const bool is_due = home_.leads() && consumer_->has_next() && consumer_->room() > 0 &&
                      !is_paused() && now() >= pacer_.holds_until() && is_client_ready() &&
                      has_memory_for_delivery() && (order_ == nullptr || !order_->is_waiting());
  overdue_since_ = is_due ? std::min(overdue_since_, now()) : Instant::never();
  return is_due ? now() - overdue_since_ : Duration();
}

// ---- delivery -----------------------------------------------------------------------------------

bool ConsumerHost::is_idle() const {
  const bool lacks_client = is_unheard_ || (!config().is_push() && pulls_.empty());
  return (lacks_client || !consumer_->has_next()) && !is_delayed_ && home_.serves() &&
         home_.log().durable() >= begins_at_ && (mover_ == nullptr || consumer_->leaving().empty());
}

void ConsumerHost::pump() {
  if (!home_.serves() || home_.is_paused() || is_shut_down_) {
    agenda_.activate(consumer_->number());
    return;
  }
  skip_to_start_sequence();  // in case the previous leader logged only the creation
  apply_settings();
  if (home_.log().durable() >= begins_at_) {
    is_delayed_ = false;
    if (!is_paused()) {
      config().is_push() ? pump_push() : pump_pulls();
    }
    // At max_ack_pending a no_wait request stays until acknowledgements or its heartbeat are due.
    if (is_paused() || (!is_delayed_ && consumer_->room() > 0)) {
      pulls_.end_no_wait_requests();
    }
  }
  acks_.announce_given_up();
  if (mover_ != nullptr) {
    mover_->run();
  }
  if (order_ != nullptr) {
    order_->request_commit();
    is_delayed_ = is_delayed_ || order_->awaits_commit();
  }
  if (consumer_->left() == 0) {
    pacer_.end_replay();
  }
  if (context_.step.memory.is_loaded()) {
    read_ahead_.clear();
  }
  set_unheard((config().is_push() || !pulls_.empty()) && !has_client());
  if (!is_idle()) {
    agenda_.activate(consumer_->number());
  }
  const Instant due = next_due();
  agenda_.activate_at(consumer_->number(), due);
  home_.wake_at(due);
}

void ConsumerHost::retry_after(Duration delay) {
  is_delayed_ = true;
  delay > Duration() ? home_.wake_at(now() + delay) : home_.go_on();
}

// Nothing reports that a client has read, so poll: less often the longer it takes.
void ConsumerHost::wait_for_slow_client() {
  congested_since_ = std::min(congested_since_, now());
  retry_after(std::clamp((now() - congested_since_) / 8, milliseconds(1), milliseconds(100)));
}

void ConsumerHost::pump_pulls() {
  // Checked first, because a message that cannot be delivered might be read again and again.
  if (pulls_.readiness() == PullQueue::Readiness::ready) {
    for (Ready ready;;) {
      if (pulls_.empty() || !find_next(ready)) {
        return;
      }
      PullQueue::Pull* const pull = pulls_.select(ready.size);
      if (pull == nullptr) {
        break;
      }
      if (config().priority_policy == PriorityPolicy::pinned_client) {
        if (pulls_.pin_if_needed(*pull)) {
          home_.advisories().pinned(*consumer_, pin().group, pin().id);
        }
        add_pin_header(ready);
      }
      deliver(ready, pulls_.subscribers(*pull), pull->reply);
      pulls_.on_delivered(ready.size);
      note_activity();
    }
  }
  if (consumer_->has_next() && pulls_.readiness() != PullQueue::Readiness::none) {
    wait_for_slow_client();
  }
}

void ConsumerHost::pump_push() {
  if (is_bound()) {
    inactivity_.on_activity(now(), true);
  }
  for (Ready ready; push_.is_window_open() && is_bound();) {
    if (context_.delivery.is_filling(push_.subscribers())) {
      wait_for_slow_client();
      return;
    }
    if (!find_next(ready)) {
      return;
    }
    deliver(ready, push_.subscribers(), config().deliver_subject);
    push_.on_delivered(static_cast<std::uint64_t>(ready.size));
  }
}

// However short memory is, a consumer gets its next message once it has acknowledged all others.
// Dead letters stay, so that does not hold for a consumer that keeps making them.
bool ConsumerHost::has_memory_for_delivery() const {
  if (config().ack_policy == AckPolicy::none || context_.growth.is_ample()) {
    return true;
  }
  const std::size_t unacknowledged = consumer_->unacknowledged();
  return (unacknowledged == 0 && consumer_->dead_letters() < short_pending_list) ||
         home_.log().admits(unacknowledged < short_pending_list ? Growth::deliveries
                                                                : Growth::consumers);
}

std::optional<NextMessage> ConsumerHost::choose_next() {
  if (order_ == nullptr) {
    return consumer_->next(home_.stream(), home_.committed(), now());
  }
  const OrderedDelivery::Choice choice = order_->choose();
  is_delayed_ = is_delayed_ || choice.is_delayed;
  return choice.message;
}

void ConsumerHost::record_delivery(const NextMessage& next) {
  if (order_ != nullptr && next.deliveries == 1) {
    order_->on_delivered(next.sequence);
  }
  home_.writer().record_delivery(*consumer_, next);
}

// False if there is no message, or if it is delayed and something will call pump() again.
bool ConsumerHost::find_next(Ready& ready) {
  if (context_.handed_out >= JetStreamContext::handed_out_max) {
    retry_after({});
    return false;
  }
  for (;;) {
    if (consumer_->is_counting() || home_.is_busy()) {
      is_delayed_ = true;
      return false;
    }
    const std::optional<NextMessage> next = choose_next();
    if (!next.has_value()) {
      if (consumer_->is_looking() && home_.state().wants_index_pages()) {
        is_delayed_ = true;
        return false;
      }
      if (consumer_->is_looking()) {
        retry_after({});
      }
      // With persist_mode async, a message that is not committed yet was acknowledged already.
      is_delayed_ = is_delayed_ || (home_.stream().config().is_async && consumer_->left() > 0);
      if (order_ == nullptr || consumer_->left() == 0) {
        read_ahead_.clear();
      }
      return false;
    }
    if (next->deliveries == 1 && !has_memory_for_delivery()) {
      retry_after(milliseconds(100));
      return false;
    }
    // A redriven copy can have a sequence that is not committed yet.
    if (now() < pacer_.holds_until() || next->sequence > home_.committed()) {
      is_delayed_ = true;
      return false;
    }
    StoredMessage redriven;
    const StoredMessage* stored = &redriven;
    if (const DeferredMessages::Copy* const copy =
            consumer_->deferred().find_copy(next->sequence)) {
      redriven.bytes = Slice::copy_of(context_.step.pool, copy->bytes);
    } else {
      stored = order_ == nullptr ? read_ahead_.advance_to(next->sequence)
                                 : read_ahead_.find(next->sequence);
    }
    if (stored == nullptr) {
      fetch(next->sequence);
      return false;
    }
    if (const std::optional<MessageView> message = read_message(stored->bytes.view())) {
      ready.next = *next;
      ready.bytes = stored->bytes;
      ready.message = *message;
      return prepare(ready);
    }
    if (!home_.give_up(next->sequence)) {  // another replica may still repair it
      is_delayed_ = true;
      read_ahead_.clear();
      return false;
    }
    // A message that is corrupt on every replica is skipped.
    record_delivery(*next);
    home_.writer().record_ack(*consumer_, next->sequence);
  }
}

// Writes the ack subject and the size. False if the pacer holds the message back.
bool ConsumerHost::prepare(Ready& ready) {
  const MessageView& message = ready.message;
  ack_subject_.assign("$JS.ACK.")
      .append(home_.streams().ack_scope)
      .append(home_.stream().config().name)
      .append(".");
  ack_subject_.append(consumer_->name());
  for (const std::uint64_t value :
       {std::uint64_t{ready.next.deliveries}, ready.next.sequence,
        consumer_->delivered().consumer + 1, static_cast<std::uint64_t>(message.time.nanoseconds),
        consumer_->left() - (ready.next.deliveries == 1 ? 1U : 0U)}) {
    ack_subject_.push_back('.');
    append_number(ack_subject_, value);
  }
  std::size_t size = message.subject.size() + ack_subject_.size();
  if (config().headers_only) {
    size += std::max(message.headers().size(), std::string_view("NATS/1.0\r\n\r\n").size()) +
            std::string_view("Nats-Msg-Size: \r\n").size() +
            number_text(message.payload().size()).size();
  } else {
    size += message.body.size() - 2;
  }
  ready.size = static_cast<std::int64_t>(size);
  is_delayed_ = pacer_.is_active() && !pacer_.admits(message.time, size, now(), context_.step.wall);
  return !is_delayed_;
}

void ConsumerHost::fetch(std::uint64_t sequence) {
  is_delayed_ = true;
  if (read_ahead_.is_reading()) {
    return;
  }
  // Half of what may_read() allows: the rest is for API requests.
  if (context_.reading_bytes >= context_.step.memory.share(16, std::uint64_t{128} << 20U)) {
    retry_after(milliseconds(2));
    return;
  }
  const MessageTable& messages = home_.stream().messages();
  const bool is_ordered = order_ != nullptr;
  const std::uint64_t demand =
      config().is_push() || is_ordered ? ~std::uint64_t{0} : pulls_.demand();
  read_ahead_.begin_read(is_ordered);
  read_ticket_ = context_.read(
      home_.log().id(), sequence, home_.committed(),
      ReadAhead::read_size(home_.stream(), *consumer_, demand, context_.step.memory.is_loaded()),
      [this](MessagesRead& read) {
        read_ahead_.end_read(read);
        pump();
      },
      messages.size_bound(sequence));
}

void ConsumerHost::add_pin_header(Ready& ready) const {
  MessageView& message = ready.message;
  const std::string headers = set_header(message.headers(), "Nats-Pin-Id", pin().id);
  std::string text(message.subject);
  text.append(headers).append(message.body.substr(message.header_size));
  ready.bytes = Slice::copy_of(context_.step.pool, text);
  message.subject = ready.bytes.view().substr(0, message.subject.size());
  message.body = ready.bytes.view().substr(message.subject.size());
  message.header_size = static_cast<std::uint32_t>(headers.size());
}

void ConsumerHost::deliver(const Ready& ready, const MatchResult& subscribers,
                           std::string_view target) {
  ensure(ready.next.sequence <= home_.committed(), "only durable messages are handed out");
  ++context_.handed_out;
  overdue_since_ = congested_since_ = Instant::never();
  pacer_.on_sent();
  context_.post.hand_out(home_.account(), subscribers,
                         {target, ack_subject_, ready.message, ready.bytes, config().headers_only});
  record_delivery(ready.next);
  // In batches, to keep the accounting off the path of a message. Within one batch of a
  // threshold, each census lets only one more message through.
  if (consumer_->pending().size() > charged_pending_) {
    const std::size_t batch = 1 + std::min<std::size_t>(charged_pending_ / 16, 32);
    charged_pending_ += batch;
    home_.log().charge_consumer(batch * PendingMessages::bytes_each);
  }
}

}  // namespace rubus

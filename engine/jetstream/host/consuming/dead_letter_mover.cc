#include "engine/jetstream/host/consuming/dead_letter_mover.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/consumer/dead_letter_headers.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/host/sourcing/origin_protocol.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/routing/origin_rules.h"
#include "engine/text/go_json.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

constexpr std::size_t letters_per_batch = 64;
constexpr std::uint64_t letter_bytes_per_batch = std::uint64_t{256} << 10U;
constexpr const char* spent_error = "the waiting messages are in a cycle of dead letters";

}  // namespace

DeadLetterMover::DeadLetterMover(JetStreamContext& context, StreamReplica& home, Consumer& consumer)
    : context_(context),
      home_(home),
      consumer_(consumer),
      client_(context, home.account()),
      reply_prefix_(std::string(dead_letter_reply_prefix) + context.tokens.token(12) + "."),
      reported_losses_(consumer.leaving().lost()) {}

bool DeadLetterMover::is_current(std::uint64_t sequence, const Letter& letter) const {
  const auto found = consumer_.leaving().all().find(sequence);
  return found != consumer_.leaving().all().end() && found->second.number == letter.number &&
         !found->second.is_spent;
}

void DeadLetterMover::record_confirmed() {
  for (auto at = batch_.begin(); at != batch_.end() && home_.serves();) {
    if (at->second.state == State::confirmed && is_current(at->first, at->second)) {
      home_.writer().record_ack(consumer_, at->first);
      client_.on_progress();
    }
    at = is_current(at->first, at->second) ? std::next(at) : batch_.erase(at);
    if (batch_.empty()) {
      error_.clear();
      client_.postpone({});
    }
  }
}

void DeadLetterMover::run() {
  report_losses();
  if (!home_.serves() || is_reading_) {
    return;
  }
  const auto has = [this](State state) {
    return std::ranges::any_of(batch_,
                               [state](const auto& each) { return each.second.state == state; });
  };
  if (!batch_.empty() && !has(State::unsent) && !has(State::confirmed) &&
      (!has(State::sent) || client_.is_due())) {
    end_batch();
  }
  if (consumer_.leaving().movable() == 0) {
    error_ = consumer_.leaving().empty() ? "" : spent_error;
  } else if (batch_.empty() && client_.is_due()) {
    begin_batch();
  }
  if (has(State::unsent) && home_.is_committed(commit_mark_)) {
    send_unsent();
  }
}

void DeadLetterMover::begin_batch() {
  const auto& leaving = consumer_.leaving().all();
  auto at = leaving.lower_bound(next_sequence_);
  for (std::uint64_t bytes = 0;
       batch_.size() < std::min(letters_per_batch, consumer_.leaving().movable()) &&
       bytes < letter_bytes_per_batch;
       ++at) {
    at = at == leaving.end() ? leaving.begin() : at;
    if (at->second.is_spent) {
      continue;
    }
    const DeferredMessages::Copy* const copy = consumer_.deferred().find_copy(at->first);
    bytes += copy != nullptr ? copy->bytes.size() : home_.stream().messages().size_bound(at->first);
    batch_[at->first] = {at->second.number};
    next_sequence_ = at->first + 1;
  }
  if (!client_.is_listening()) {
    client_.listen(reply_prefix_ + ">", [this](const PublishCommand& reply) { on_reply(reply); });
  }
  commit_mark_ = home_.commit_mark();
  home_.writer().flush_after_round();
}

// Only failed and unanswered letters are left.
void DeadLetterMover::end_batch() {
  for (auto& [sequence, letter] : batch_) {
    if (letter.state == State::sent) {
      fail(letter, "stream " + in_quotes(letter.target) + " does not answer");
    }
  }
  batch_.clear();
  client_.back_off();
  if (client_.may_warn()) {
    warn("cannot store its dead letters and keeps trying: " + error_);
  }
}

void DeadLetterMover::send_unsent() {
  for (auto& [sequence, letter] : batch_) {
    if (letter.state != State::unsent) {
      continue;
    }
    const DeferredMessages::Copy* const copy = consumer_.deferred().find_copy(sequence);
    if (!is_current(sequence, letter)) {
      letter.state = State::confirmed;  // record_confirmed() drops it
    } else if (copy != nullptr) {
      send(sequence, letter, read_message(copy->bytes).value_or(MessageView()));
    } else {
      read(sequence);
      return;
    }
  }
  home_.go_on();
}

void DeadLetterMover::read(std::uint64_t sequence) {
  if (!context_.may_read()) {
    home_.wake_at(context_.step.now + milliseconds(10));
    return;
  }
  is_reading_ = true;
  read_ticket_ = context_.read(
      home_.log().id(), sequence, sequence, 1,
      [this, sequence](const MessagesRead& result) { on_read(sequence, result); },
      home_.stream().messages().size_bound(sequence));
}

void DeadLetterMover::on_read(std::uint64_t sequence, const MessagesRead& read) {
  is_reading_ = false;
  home_.go_on();
  const auto found = batch_.find(sequence);
  if (found == batch_.end() || !is_current(sequence, found->second) || !home_.serves()) {
    return;
  }
  const bool is_there = !read.messages.empty() && read.messages.front().sequence == sequence;
  if (const auto message =
          is_there ? read_message(read.messages.front().bytes.view()) : std::nullopt) {
    send(sequence, found->second, *message);
  } else if ((is_there || read.damaged == sequence) && home_.give_up(sequence)) {
    home_.writer().record_event(consumer_, {ConsumerEvent::Kind::released, sequence});
    batch_.erase(found);
  } else {
    fail(found->second, "sequence " + number_text(sequence) + " cannot be read");
  }
}

void DeadLetterMover::send(std::uint64_t sequence, Letter& letter, const MessageView& message) {
  const std::string& own = home_.stream().config().name;
  const std::string& destination = consumer_.config().settings.dead_letter;
  std::string subject = destination;
  auto targets = streams_storing(context_, home_.account().name(), {subject});
  if (targets.empty()) {
    subject.append(".").append(message.subject);
    targets = streams_storing(context_, home_.account().name(), {subject});
  }
  if (targets.empty() || !is_valid_destination(subject, home_.account().is_system())) {
    return fail(letter, "no stream stores the subject " + in_quotes(destination));
  }
  letter.target = targets.front()->name;
  const bool has_no_hops = dead_letter_hops(message.headers()) >= hops_max;
  if (has_no_hops && home_.serves() && feature_level(context_) >= feature::safe_dead_letters) {
    letter.state = State::confirmed;  // record_confirmed() drops it
    return set_spent_aside(sequence);
  }
  if (letter.target == own || has_no_hops) {
    return fail(letter, "sequence " + number_text(sequence) + " is in a cycle of dead letters");
  }
  if (targets.front()->no_ack) {
    return fail(letter, "stream " + in_quotes(letter.target) + " has no_ack");
  }
  const LeavingMessages::Entry& entry = consumer_.leaving().all().find(sequence)->second;
  const std::string identity = number_text(sequence) + "." + number_text(letter.number);
  // A restored consumer keeps its creation time and counts from 1 again. Its stream is a new one.
  // A stream that has lost messages uses their sequences again, at other times.
  const std::string incarnation = stream_identity_text(home_.stream().created()) + "." +
                                  number_text(static_cast<std::uint64_t>(message.time.nanoseconds));
  const std::string id = own + "." + incarnation + "." + consumer_.name() + "." +
                         number_text(static_cast<std::uint64_t>(consumer_.created().nanoseconds)) +
                         "." + identity;
  const std::string headers = dead_letter_headers(
      message, {id, own, consumer_.name(), sequence,
                consumer_.find_pending(sequence).value_or(PendingMessage()).deliveries,
                entry.is_terminated, entry.detail});
  letter.state = State::sent;
  client_.await_answer();
  if (!context_.post.send(home_.account(), subject, reply_prefix_ + identity, headers,
                          message.payload())) {
    fail(letter, "stream " + in_quotes(letter.target) + " has no leader");
  }
}

// No retry can move it, and a publisher may have set the header, so it must hold up no others.
void DeadLetterMover::set_spent_aside(std::uint64_t sequence) {
  if (consumer_.pending().contains(sequence)) {
    home_.writer().record_event(consumer_, {ConsumerEvent::Kind::set_aside, sequence});
  }
  consumer_.mark_spent(sequence);
  if (client_.may_warn()) {
    warn("keeps sequence " + number_text(sequence) + ", which is in a cycle of dead letters");
  }
}

// Only records what arrived; see InboxService. Ordinary subscribers may answer too, but only a
// stream answers with an event. Before feature level 5 it may send ordinary output instead.
void DeadLetterMover::on_reply(const PublishCommand& publish) {
  const OriginKind origin = publish.origin.kind;
  if (origin != OriginKind::event &&
      (origin != OriginKind::output || feature_level(context_) >= feature::safe_dead_letters)) {
    return;
  }
  const std::string_view identity =
      publish.subject.substr(std::min(reply_prefix_.size(), publish.subject.size()));
  const std::size_t dot = identity.find('.');
  const auto found = batch_.find(parse_unsigned(identity.substr(0, dot)).value_or(0));
  if (found == batch_.end() || found->second.state != State::sent ||
      parse_unsigned(identity.substr(dot + 1)) != found->second.number) {
    return;
  }
  std::string stream;
  std::string domain;  // a leaf node can have a stream with the same name and subject
  std::string description;
  std::uint64_t sequence = 0;
  const GoField error_fields[] = {{"description", &description}};
  const GoObject error{"ApiError", error_fields};
  const GoField fields[] = {
      {"stream", &stream}, {"domain", &domain}, {"seq", &sequence}, {"error", &error}};
  const MessageView reply{{}, publish.subject, publish.body, publish.header_size};
  if (!read_go_json(reply.payload(), false, {"PubAck", fields}).empty() ||
      stream != found->second.target ||
      (sequence > 0 && domain != context_.step.options->jetstream.domain)) {
    return;
  }
  if (description.empty() && sequence > 0) {
    found->second.state = State::confirmed;
  } else {
    fail(found->second, "stream " + in_quotes(stream) + " refuses sequence " +
                            number_text(found->first) + ": " +
                            in_quotes(description.substr(0, 200)));
  }
  home_.go_on();
}

void DeadLetterMover::fail(Letter& letter, std::string error) {
  letter.state = State::failed;
  error_ = std::move(error);
}

void DeadLetterMover::report_losses() {
  const std::uint64_t lost = consumer_.leaving().lost();
  if (lost > reported_losses_ && context_.step.now >= next_loss_warning_) {
    next_loss_warning_ = context_.step.now + seconds(10);
    warn("lost " + number_text(lost - std::exchange(reported_losses_, lost)) +
         " dead letters, which were removed before they could be stored");
  }
}

void DeadLetterMover::on_consumer_deleted() {
  if (const std::uint64_t count =
          consumer_.dead_letters().waiting() + consumer_.deferred().copies()) {
    warn("is deleted with " + number_text(count) + " unstored or redriven dead letters");
  }
}

void DeadLetterMover::warn(const std::string& text) const {
  context_.step.log(LogLevel::warning,
                    "JetStream consumer " +
                        in_quotes(home_.account().name() + " > " + home_.stream().config().name +
                                  " > " + consumer_.name()) +
                        " " + text);
}

}  // namespace rubus

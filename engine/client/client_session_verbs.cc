// Commands of a client and the messages delivered to it.
#include "engine/accounts/request_info.h"
#include "engine/base/scratch_text.h"
#include "engine/base/text_number.h"
#include "engine/client/client_session.h"
#include "engine/mqtt_state/live_copy.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/reserved_subjects.h"
#include "engine/routing/subject.h"
#include "engine/text/quoted.h"
#include "engine/tracer.h"
#include "engine/wire/flow_control.h"
#include "engine/wire/rewritten_publish.h"

namespace rubus {

namespace {

// The message as the subscription `sid` gets it. Its first line is returned.
std::string_view write_message(Wire& wire, std::string_view sid, const PublishCommand& publish) {
  const std::string_view tail = publish.line_tail;
  const std::string_view body = publish.body;
  const std::size_t verb = publish.has_headers ? 5 : 4;
  const std::size_t head = verb + publish.subject.size() + sid.size() + 2 + tail.size();
  const bool copies = Wire::copies(body.size());
  char* const place = wire.reserve(head + (copies ? body.size() : 0));
  char* at = place;
  if (publish.has_headers) {
    *at++ = 'H';
  }
  at = put_short_text(put_text(at, "MSG "), publish.subject);
  *at++ = ' ';
  at = put_short_text(at, sid);
  *at++ = ' ';
  if (copies && tail.data() + tail.size() == body.data()) {
    at = put_short_text(at, {tail.data(), tail.size() + body.size()});
  } else {
    at = put_short_text(at, tail);
    if (copies) {
      at = put_text(at, body);
    }
  }
  wire.commit(static_cast<std::size_t>(at - place));
  if (!copies) {
    const std::size_t offset = static_cast<std::size_t>(body.data() - publish.source->data());
    wire.append_slice(publish.source->part(offset, body.size()));
  }
  return {place, head};
}

}  // namespace

void ClientSession::on_bytes(const Slice& bytes) {
  if (is_closing() || phase_ == Phase::tls) {
    return;
  }
  last_activity_ = context_.step.wall;
  if (phase_ == Phase::checking || is_throttled_ || intake_.is_holding() || parser_.has_input()) {
    intake_.hold(bytes);
    return;
  }
  parser_.feed(bytes);
  run();
}

void ClientSession::run() {
  for (;;) {
    const ParseResult result =
        std::exchange(is_publish_held_, false) ? ParseResult::publish : parser_.next();
    if (result == ParseResult::publish) [[likely]] {
      if (!context_.step.flow->is_idle() && hold_publish()) [[unlikely]] {
        break;
      }
      on_publish(parser_.publish());
      if (rest_requested_ && !is_last_run_) [[unlikely]] {
        rest_requested_ = false;
        parser_.release_message();
        // The rest in the next step, which is to come at once; others are heard in between.
        if (!stall_requested_ && !is_throttled_ && !wire_.is_armed(TimerKind::stall)) {
          wire_.arm(TimerKind::stall, nanoseconds(1));
        }
        break;
      }
    } else if (result == ParseResult::need_more) {
      if (!intake_.is_holding()) {
        break;
      }
      parser_.feed(intake_.take());
    } else if (!run_command(result)) {
      break;
    }
    if (phase_ == Phase::closing || phase_ == Phase::checking) {
      break;
    }
  }
  settle_reading();
}

// False: nothing more may be parsed.
bool ClientSession::run_command(ParseResult result) {
  switch (result) {
    case ParseResult::connect:
      on_connect(parser_.argument());
      return true;
    case ParseResult::subscribe:
      on_subscribe(parser_.subscribe());
      return !pace_subscriptions(parser_.has_input() && !is_last_run_);
    case ParseResult::unsubscribe:
      on_unsubscribe(parser_.unsubscribe());
      return !pace_subscriptions(parser_.has_input() && !is_last_run_);
    case ParseResult::ping:
      on_ping();
      return !is_throttled_ || is_last_run_;
    case ParseResult::pong:
      if (traces()) {
        trace_in("PONG", {});
      }
      wire_.keepalive.on_pong(context_.step.now);
      return true;
    case ParseResult::ok:
      return true;
    case ParseResult::info:
      if (!is_json_object(parser_.argument())) {
        close(CloseReason::protocol_violation, true);
        return false;
      }
      return true;
    case ParseResult::publish:
    case ParseResult::need_more:
      return true;
    case ParseResult::connect_required:
      return on_first_verb();
    case ParseResult::unknown_operation:
    case ParseResult::argument_error:
    case ParseResult::control_line_exceeded:
    case ParseResult::payload_exceeded:
    case ParseResult::client_error:
      on_ending(result);
      return false;
  }
  return false;
}

void ClientSession::on_ending(ParseResult result) {
  if (result == ParseResult::unknown_operation) {
    log(LogLevel::error, "protocol parser error");
    send_error("Unknown Protocol Operation");
    close(CloseReason::protocol_violation, true);
  } else if (result == ParseResult::control_line_exceeded) {
    log(LogLevel::error, "maximum control line exceeded");
    send_error("maximum control line exceeded");
    close(CloseReason::maximum_control_line, true);
  } else if (result == ParseResult::payload_exceeded) {
    log(LogLevel::error, "maximum payload exceeded");
    send_error("Maximum Payload Violation");
    close(CloseReason::maximum_payload, true);
  } else if (result == ParseResult::client_error) {
    log(LogLevel::error, "Client error received");
    close(CloseReason::parse_error, true);
  } else {
    log(LogLevel::error, "protocol argument error");
    close(CloseReason::protocol_violation, true);
  }
}

void ClientSession::on_publish(const PublishCommand& written) {
  if (written.has_headers && (mqtt_state::has_stored_mark(written) ||
                              mentions_request_info(header_block_of(written)))) [[unlikely]] {
    publish_without_server_headers(written);
  } else {
    publish_written(written);
  }
}

void ClientSession::publish_written(const PublishCommand& written) {
  StepContext& step = context_.step;
  ++wire_.traffic.in_messages;
  wire_.traffic.in_bytes += written.total_size;
  ++step.counters.traffic.in_messages;
  step.counters.traffic.in_bytes += written.total_size;
  wire_.keepalive.on_input(step.now);
  if (traces()) [[unlikely]] {
    trace_publish(written);
  }
  if (connect_.pedantic && !is_valid_literal(written.subject)) {
    send_error("Invalid Publish Subject");
  }
  if (account_ == nullptr) {
    return;
  }
  if (may_request_trace(written, account_->trace_destination) && publish_traced(written))
      [[unlikely]] {
    return;
  }
  // Not a local copy: clearing one for every message took a fifth of the time of a publish.
  const PublishCommand* carried = &written;
  if (!account_->mappings.empty()) [[unlikely]] {
    carried = &mapped_publish(written);
  }
  carried = admit(*carried);
  if (carried == nullptr) {
    return;
  }
  const PublishCommand& publish = *carried;
  if (connect_.verbose) {
    send_ok();
  }
  if (!publish.reply.empty() && publish.subject.starts_with("$JS.")) [[unlikely]] {
    note_jetstream_request(publish);
  }
  MatchCache& cache = account_->cache();
  const MatchResult* wanted = nullptr;
  if (publish.same_subject && last_route_.entry != nullptr && last_route_.epoch == cache.epoch())
      [[likely]] {
    cache.count_hit();
    wanted = &last_route_.entry->result;
  } else {
    wanted = &look_up(publish);
  }
  const bool taken = !wanted->empty() && context_.delivery.fan_out(
                                             *account_, MessageSource::of(*this), publish, *wanted);
  if (!taken && connect_.no_responders && !publish.reply.empty()) {
    send_no_responders(publish.reply, publish.subject);
  }
}

void ClientSession::publish_without_server_headers(const PublishCommand& written) {
  RewrittenPublish message(written);
  if (mentions_request_info(message.headers())) {
    message.set_headers(context_.step.pool, without_request_info(message.headers()));
  }
  if (mqtt_state::has_stored_mark(message.command())) {
    mqtt_state::cancel_stored_mark(context_.step.pool, message);
  }
  publish_written(message.command());
}

// False: it is an ordinary message after all.
bool ClientSession::publish_traced(const PublishCommand& written) {
  Tracer& tracer = *context_.delivery.tracer;
  MessageSource source = MessageSource::of(*this);
  TraceStart started = tracer.start(*account_, source, written);
  if (started.is_ordinary()) {
    return false;
  }
  MessageTrace* const trace = started.trace.get();
  source.trace = trace;
  last_route_ = {};
  if (trace != nullptr &&
      (is_reserved_subject(trace->destination, account_->is_system()) ||
       (permissions_ != nullptr && !permissions_->may_publish(trace->destination)))) {
    report_publish_violation(trace->destination);
    return true;
  }
  RewrittenPublish message(account_->mappings.empty() ? written : mapped_publish(written));
  const PublishCommand& publish = message.command();
  if (started.must_disable) {
    disable_trace(context_.step.pool, message);
  } else if (trace != nullptr && publish.subject != written.subject) {
    trace->add_mapping(publish.subject);
  }
  if (const PublishCommand* const admitted = admit(publish)) {
    if (connect_.verbose) {
      send_ok();
    }
    if (!started.must_drop &&
        !context_.delivery.fan_out(*account_, source, *admitted, look_up(publish)) &&
        connect_.no_responders && !publish.reply.empty()) {
      send_no_responders(publish.reply, publish.subject);
    }
  } else if (trace != nullptr) {
    trace->set_ingress_error("Permissions Violation for Publish " +
                             (last_route_.allowed ? "with Reply of " + in_quotes(publish.reply)
                                                  : "to " + in_quotes(publish.subject)));
  }
  if (trace != nullptr) {
    tracer.finish(std::move(started.trace), source);
  }
  return true;
}

[[gnu::always_inline]] inline const MatchResult& ClientSession::look_up(
    const PublishCommand& publish) {
  MatchCache& cache = account_->cache();
  if (MatchCache::is_fleeting(publish.subject)) {
    last_route_.entry = nullptr;
    return cache.match_once(account_->index(), publish.subject);
  }
  last_route_.entry = cache.find(account_->index(), publish.subject);
  last_route_.epoch = cache.epoch();
  return last_route_.entry->result;
}

// Permissions speak of the subject that comes out, not of the one that was written; nothing is
// remembered of either.
const PublishCommand& ClientSession::mapped_publish(const PublishCommand& written) {
  last_route_ = {};
  if (mapped_ == nullptr) {
    mapped_ = std::make_unique<MappedPublish>();
  }
  PublishCommand& mapped = mapped_->command;
  mapped = written;
  mapped.same_subject = false;
  std::string& subject = mapped_->subject;
  switch (account_->mappings.map(written.subject, context_.step.mapping_choice, subject)) {
    case MappingOutcome::unmapped:
      break;
    case MappingOutcome::mapped:
      mapped.subject = subject;
      break;
    case MappingOutcome::lost:
      mapped.subject = {};
      break;
  }
  if (traces() && mapped.subject != written.subject) {
    trace_in("MAPPING", std::string(written.subject).append(" -> ").append(mapped.subject));
  }
  return mapped;
}

// The message with the origin that the permissions give it. Null: refused.
[[gnu::always_inline]] inline const PublishCommand* ClientSession::admit(
    const PublishCommand& publish) {
  if (!publish.same_subject || !last_route_.is_judged) {
    // A reserved subject is refused whatever the permissions say.
    last_route_.entry = nullptr;
    last_route_.is_judged = true;
    last_route_.allowed = !is_reserved_subject(publish.subject, account_->is_system()) &&
                          (permissions_ == nullptr || permissions_->may_publish(publish.subject));
  }
  if (last_route_.allowed &&
      (publish.reply.empty() || (permissions_ == nullptr && !is_reserved_reply(publish.reply))))
      [[likely]] {
    return &publish;
  }
  return admit_restricted(publish);
}

const PublishCommand* ClientSession::admit_restricted(const PublishCommand& publish) {
  MessageOrigin origin = publish.origin;
  if (!last_route_.allowed) {
    const bool may_be_response =
        permissions_ != nullptr && !is_reserved_subject(publish.subject, account_->is_system());
    // First, because the last response that is allowed ends the permission.
    const bool is_restricted =
        !may_be_response || permissions_->is_reply_restricted(publish.subject);
    if (!may_be_response || !permissions_->may_respond(publish.subject, context_.step.now)) {
      report_publish_violation(publish.subject);
      return nullptr;
    }
    origin.kind = response_origin(origin.kind, publish.subject, is_restricted);
  }
  if (is_reserved_reply(publish.reply)) {
    const std::string text = "Permissions Violation for Publish with Reply of ";
    log(LogLevel::error, "Publish Violation - Reply " + in_quotes(publish.reply));
    send_error(text + in_quotes(publish.reply));
    return nullptr;
  }
  origin.is_reply_restricted = !publish.reply.empty() && !permissions_->may_publish(publish.reply);
  if (mapped_ == nullptr) {
    mapped_ = std::make_unique<MappedPublish>();
  }
  mapped_->command = publish;
  mapped_->command.origin = origin;
  return &mapped_->command;
}

void ClientSession::report_publish_violation(std::string_view subject) {
  log(LogLevel::error, "Publish Violation - Subject " + in_quotes(subject));
  send_error("Permissions Violation for Publish to " + in_quotes(subject));
}

bool ClientSession::may_subscribe(const SubscribeCommand& command) {
  const bool is_system_queue = command.queue == "_sys_";
  if (!is_system_queue &&
      (permissions_ == nullptr || permissions_->may_subscribe(command.subject, command.queue))) {
    return true;
  }
  std::string text = "Permissions Violation for Subscription to " + in_quotes(command.subject);
  if (!command.queue.empty()) {
    text.append(" using queue ").append(in_quotes(command.queue));
  }
  log(LogLevel::error, "Subscription Violation - Subject " + in_quotes(command.subject));
  send_error(text);
  return false;
}

void ClientSession::on_subscribe(SubscribeCommand command) {
  if (traces()) [[unlikely]] {
    trace_in("SUB", parser_.argument());
  }
  wire_.keepalive.on_input(context_.step.now);
  const Limits& limits = context_.step.options->limits;
  std::string own_queue;
  if (connect_.is_observer) {
    // A queue name lets one subscription take over the messages that are on their way to another.
    own_queue = command.queue.empty() ? observer_queue(command.sid)
                                      : observer_queue(" " + std::string(command.queue));
  }
  command.queue = connect_.is_observer ? own_queue : command.queue;
  if (account_ == nullptr || !may_subscribe(command)) {
    return;
  }
  if (limits.max_subscription_tokens > 0 &&
      count_tokens(command.subject) > limits.max_subscription_tokens) {
    send_error("Permissions Violation for Subscription to " + in_quotes(command.subject) +
               ", too many tokens");
    return;
  }
  if (const std::int64_t most = max_subscriptions();
      most >= 0 && static_cast<std::int64_t>(by_sid_.size()) >= most) {
    send_error("maximum subscriptions exceeded");
    return;
  }
  may_get_own_message = may_get_own_message || (has_published_to_group && !command.queue.empty());
  if (by_sid_.find(command.sid) == nullptr) {
    if (!is_valid_subject(command.subject)) {
      send_error("Invalid Subject");
      return;
    }
    const std::uint64_t bytes =
        Subscription::memory_bytes(command.subject, command.queue, command.sid);
    if (!has_memory_for(bytes, "subscription")) {
      send_error("maximum subscriptions exceeded");
      return;
    }
    memory_.add(bytes);
    Subscription* made = Subscription::create(this, command.subject, command.queue, command.sid);
    made->filters_denied =
        permissions_ != nullptr && permissions_->needs_filter(command.subject, command.queue);
    owned_.append(made);
    by_sid_.insert(made);
    account_->insert(made);
    has_unsynced_interest_ = true;
    ++context_.step.counters.subscriptions;
  }
  if (connect_.verbose) {
    send_ok();
  }
}

void ClientSession::on_unsubscribe(const UnsubscribeCommand& command) {
  if (traces()) [[unlikely]] {
    trace_in("UNSUB", parser_.argument());
  }
  wire_.keepalive.on_input(context_.step.now);
  if (Subscription* const* found = by_sid_.find(command.sid); found != nullptr) {
    Subscription* subscription = *found;
    if (command.max > subscription->delivered) {
      subscription->delivered_max = command.max;
    } else {
      remove_subscription(subscription);
      has_unsynced_interest_ = true;
    }
  }
  if (connect_.verbose) {
    send_ok();
  }
}

void ClientSession::on_ping() {
  if (traces()) [[unlikely]] {
    trace_in("PING", {});
  }
  wire_.keepalive.on_input(context_.step.now);
  // PONG promises that the subscriptions are in effect for every client of this server.
  if (std::exchange(has_unsynced_interest_, false) && !is_last_run_ &&
      context_.step.options->shard.count > 1 && context_.links.sync_shards(id())) {
    is_throttled_ = true;
  } else {
    send_pong();
  }
}

void ClientSession::on_shards_synced() {
  if (!is_closing()) {
    send_pong();
    resume();
  }
}

void ClientSession::send_pong() {
  send("PONG\r\n");
  if (traces()) [[unlikely]] {
    trace_out("PONG");
  }
  if (has_connected_ && !connect_info_sent_) {
    connect_info_sent_ = true;
    if (connect_.protocol >= 1) {
      send_connect_info();
    }
  }
}

void ClientSession::send_connect_info() {
  InfoFacts facts = info_facts();
  facts.nonce = {};
  facts.auth_required = login_.authorization().is_required();
  facts.connect_info = true;
  facts.remote_account = account_->name();
  facts.account_is_system = account_->is_system();
  send_info(std::move(facts));
}

bool ClientSession::deliver(Subscription& subscription, const PublishCommand& publish,
                            const ClientConnection* from) {
  if (publish.has_headers && !headers_) [[unlikely]] {
    return deliver_bare(subscription, publish, from);
  }
  if (is_closing() || (this == from && !connect_.echo)) {
    return false;
  }
  if (is_denied(subscription, publish.subject)) {
    return false;
  }
  if (subscription.delivered_max != 0 && subscription.delivered >= subscription.delivered_max)
      [[unlikely]] {
    return false;  // it met two imports of one message, and is as good as gone
  }
  ++subscription.delivered;
  if (subscription.delivered == subscription.delivered_max) [[unlikely]] {
    context_.delivery.expire(subscription);
  }
  const std::string_view line = write_message(wire_, subscription.sid(), publish);
  Traffic& all = context_.step.counters.traffic;
  const std::size_t size = publish.total_size;
  ++wire_.traffic.out_messages;
  wire_.traffic.out_bytes += size;
  ++all.out_messages;
  all.out_bytes += size;
  wire_.touch();
  check_pending();
  if (permissions_ != nullptr && !publish.reply.empty()) {
    permissions_->remember_reply(publish.reply, context_.step.now, context_.step.memory,
                                 publish.origin.is_reply_restricted);
  }
  if (RecentConsumers::is_delivery(publish.reply)) {
    note_delivery(publish.reply);
  }
  if (traces()) [[unlikely]] {
    trace_out(line);
  }
  return true;
}

// To a client that knows no headers. Apart, so that others do not pay for the room that a rewritten
// message needs.
bool ClientSession::deliver_bare(Subscription& subscription, const PublishCommand& publish,
                                 const ClientConnection* from) {
  RewrittenPublish bare(publish);
  bare.drop_headers();
  return deliver(subscription, bare.command(), from);
}

bool ClientSession::send_no_responders(std::string_view reply, std::string_view subject) {
  const MatchResult& result = account_->cache().find(account_->index(), reply)->result;
  for (const Subscription* subscription : result.plain) {
    if (subscription->session != this) {
      continue;
    }
    context_.step.reached.mark(Reached::no_responders_told);
    std::string status = "NATS/1.0 503\r\nNats-Subject: ";
    status.append(subject).append("\r\n\r\n");
    std::string message = "HMSG ";
    message.append(reply).append(" ").append(subscription->sid()).append(" ");
    append_number(message, std::uint64_t{status.size()});
    message.append(" ");
    append_number(message, std::uint64_t{status.size()});
    message.append("\r\n").append(status).append("\r\n");
    send(message);
    ++wire_.traffic.out_messages;
    wire_.traffic.out_bytes += status.size();
    ++context_.step.counters.traffic.out_messages;
    context_.step.counters.traffic.out_bytes += status.size();
    return true;
  }
  return false;
}

void ClientSession::send_error(std::string_view text) {
  send(std::string("-ERR '").append(text).append("'\r\n"));
  if (traces()) {
    trace_out(std::string("-ERR ").append(text));
  }
}

void ClientSession::send_ok() {
  send("+OK\r\n");
  if (traces()) {
    trace_out("OK");
  }
}

}  // namespace rubus

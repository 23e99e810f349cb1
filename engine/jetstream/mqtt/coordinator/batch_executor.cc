#include "engine/jetstream/mqtt/coordinator/batch_executor.h"

#include "engine/jetstream/mqtt/message_age.h"
#include "engine/jetstream/mqtt/message_token.h"
#include "engine/mqtt_state/live_copy.h"

namespace rubus::mqtt_state {

void BatchExecutor::run() {
  const Slice bytes = channel_.take_batch();
  Decoder commands(bytes.view());
  const auto record = log_.table.gateways().find(channel_.gateway());
  if (record != log_.table.gateways().end() && channel_.batch() <= record->second.batch) {
    if (channel_.batch() == record->second.batch) {
      repeat_outcomes(commands, record->second.verdicts);
    }
    return;
  }
  BatchApplied applied{channel_.gateway(), channel_.batch(), {}};
  bool reads_state = false;
  bool has_routed_qos_2 = false;  // possibly without storing it, to a shared subscription
  // A batch gets a part of the step even if deliveries have used all of it.
  const WorkBudget& work = log_.context.step.work;
  const std::uint64_t assured_until = work.used() + log_.context.step.options->work_per_step / 4;
  for (Command command; commands.next(command);) {
    applied.verdicts.push_back(execute(command));
    report(command, applied.verdicts.back());
    const Publish* const request = publish_of(command.action);
    has_routed_qos_2 = has_routed_qos_2 || (request != nullptr && request->message.qos == 2 &&
                                            is_routed(applied.verdicts.back()));
    reads_state = reads_state || !(std::holds_alternative<Acknowledge>(command.action) ||
                                   std::holds_alternative<Resume>(command.action));
    if (work.is_spent() && work.used() >= assured_until) {
      break;
    }
  }
  // Any other batch is safe to repeat.
  if (log_.has_urgent_changes() || has_routed_qos_2) {
    log_.apply(std::move(applied));
    lifecycle_.log_contact(channel_.gateway());
  } else if (reads_state) {
    log_.confirm_leadership();
  }
  broadcast_.flush();
  log_.end_entry();
  emit_outcomes();
}

// After an outcome its publisher may send QoS 0 messages directly, so the deliveries go first.
void BatchExecutor::emit_outcomes() {
  const bool is_ordered = log_.is_ordered();
  if (is_ordered) {
    Encoder(outcomes_).put(Event{0, broadcast_.watermark()});
  }
  Encoder(outcomes_).put(Event{0, BatchEnded()});
  const bool waits = is_ordered && may_publish_;
  channel_.emit_outcomes(std::move(outcomes_), waits ? broadcast_.round_to_await(channel_) : 0,
                         waits && !has_subscribe_);
}

void BatchExecutor::repeat_outcomes(Decoder& commands, const std::vector<Verdict>& verdicts) {
  Command command;
  for (std::size_t at = 0; at < verdicts.size() && commands.next(command); ++at) {
    report(command, verdicts[at]);
  }
  emit_outcomes();
}

void BatchExecutor::report(const Command& command, Verdict verdict) {
  Outcome outcome;
  outcome.verdict = verdict;
  const Publish* const request = publish_of(command.action);
  const bool is_connect = std::holds_alternative<Connect>(command.action) ||
                          std::holds_alternative<Adopt>(command.action);
  may_publish_ = may_publish_ || request != nullptr || is_connect;
  has_subscribe_ = has_subscribe_ || std::holds_alternative<Subscribe>(command.action);
  if (request != nullptr && request->message.qos > 0) {
    outcome.stream = router_.find_stream(request->message.subject);
    outcome.metadata_index = router_.metadata_index();
    outcome.token = request->token;
    if (verdict == Verdict::duplicate) {
      // The first attempt may not have reached the stream, which recognizes it by its token.
      const Session* const session = log_.table.find(channel_.gateway(), command.connection);
      if (session != nullptr && session->incoming.contains(request->packet_id)) {
        outcome.token = session->incoming.find(request->packet_id)->second;
      } else {
        outcome.stream = {};
      }
    }
  } else if (const auto* const ordered = std::get_if<OrderedPublish>(&command.action)) {
    const StateMessage& message = ordered->publish.message;
    if (message.retain && verdict != Verdict::done && verdict != Verdict::outdated &&
        !is_routed(verdict) &&
        !router_.times().is_outdated(message.subject, channel_.translate(ordered->time), 0)) {
      outcome.token = log_.host.stream().messages().end();
    }
  } else if (is_connect) {
    if (const Session* const session = log_.table.find(channel_.gateway(), command.connection)) {
      outcome.is_persistent = session->is_persistent;
      if (std::holds_alternative<Connect>(command.action) && !session->queue.empty()) {
        channel_.returned.push_back(command.connection);
      }
      for (const auto& [filter, entry] : session->subscriptions) {
        outcome.subscriptions.push_back(entry->subscription);
        log_.context.step.work.charge(10 + filter.size() / 4);
      }
    } else if (verdict == Verdict::done || verdict == Verdict::session_present) {
      outcome.verdict = Verdict::superseded;
    }
  }
  Encoder(outcomes_).put(Event{command.connection, std::move(outcome)});
}

Verdict BatchExecutor::execute(const Command& command) {
  if (const auto* const listen = std::get_if<Listen>(&command.action)) {
    channel_.wants_all = listen->wants_all;
    return Verdict::done;
  }
  if (const auto* const late = std::get_if<Backfill>(&command.action)) {
    return backfill(*late);
  }
  if (const auto* const visit = std::get_if<Visit>(&command.action)) {
    lifecycle_.on_visit(*visit, channel_.translate(visit->left_at));
    return Verdict::done;
  }
  Session* const session = log_.table.find(channel_.gateway(), command.connection);
  if (session != nullptr) {
    return std::visit([&](const auto& action) { return on(*session, action); }, command.action);
  }
  if (const auto* const adopt = std::get_if<Adopt>(&command.action)) {
    return lifecycle_.adopt(channel_.gateway(), command.connection, adopt->connect);
  }
  const auto* const connect = std::get_if<Connect>(&command.action);
  return connect == nullptr ? Verdict::superseded
                            : lifecycle_.connect(channel_.gateway(), command.connection, *connect);
}

Verdict BatchExecutor::on(Session& session, const Disconnect& request) {
  lifecycle_.on_disconnect(session, request);
  return Verdict::done;
}

Verdict BatchExecutor::on(Session& session, const TimedDisconnect& request) {
  lifecycle_.on_disconnect(session, request.disconnect, channel_.translate(request.will_time));
  return Verdict::done;
}

Verdict BatchExecutor::on(Session& session, const DateWill& request) {
  lifecycle_.date_will(session, channel_.translate(request.time), request.seen_sequence);
  return Verdict::done;
}

Verdict BatchExecutor::backfill(const Backfill& request) {
  log_.begin_ordering();
  StateMessage message;
  if (!decode(request.message, message) || !is_well_formed(message) || !message.retain ||
      !log_.admits_publisher(message)) {
    return Verdict::invalid;
  }
  const PublishTime time = channel_.translate(request.time);
  if (router_.times().is_outdated(message.subject, time, request.seen_sequence)) {
    return Verdict::outdated;
  }
  const bool was_overtaken = router_.times().ends_with_will_after(message.subject, time.at);
  std::string headers;
  const bool has_expired = !subtract_age(message, channel_.age_of(request.time), headers);
  const Verdict verdict = router_.route(message, {Router::Kind::will, nullptr, time, has_expired});
  if (!has_expired && (verdict == Verdict::done || is_routed(verdict))) {
    router_.broadcast(message, verdict, {}, Router::Kind::will);
    // Streams and NATS subscribers had this message before the will. It follows on the same path.
    if (was_overtaken) {
      log_.apply(WillFired{{}, request.message, is_routed(verdict)});
    }
  }
  return verdict;
}

Verdict BatchExecutor::on(Session& session, const OrderedPublish& request) {
  log_.begin_ordering();
  // Below feature level 5 the times come from wall clocks.
  if (log_.is_dated() && lifecycle_.end_if_abandoned(session, channel_.translate(request.time).at,
                                                     request.serial == 0)) {
    return Verdict::superseded;
  }
  Publish aged = request.publish;
  const StateMessage& message = aged.message;
  // Its gateway could not recall the batch, and would otherwise have sent this as a backfill.
  if (message.retain && message.qos == 0 && log_.is_dated() &&
      router_.times().is_overtaken(message.subject, channel_.translate(request.time),
                                   request.publish.token == abandoned_token)) {
    return Verdict::outdated;
  }
  std::string headers;
  if (!subtract_age(aged.message, channel_.age_of(request.time), headers)) {
    return publish(session, aged, request.time, true);
  }
  const Verdict verdict = publish(session, aged, request.time);
  if (verdict == Verdict::done && message.qos > 0 && !message.retain &&
      !broadcast_.has_audience(false)) {
    return Verdict::unheard;
  }
  // A QoS 0 message that cannot be stored still reaches the subscribers, unless its backfill will
  // lose: they would be left with a value that is never retained.
  bool is_live = verdict == Verdict::done || is_routed(verdict);
  if (!is_live && message.qos == 0 && verdict != Verdict::invalid) {
    const PublishTime time = channel_.translate(request.time);
    if (message.retain) {
      router_.times().note_refused(message.subject, time);
    }
    is_live = !message.retain || !router_.times().is_outdated(message.subject, time, 0);
  }
  if (is_live) {
    LiveMessage live;
    live.publisher = {channel_.gateway(), session.connection};
    live.serial = request.serial;
    live.origin = request.origin;
    live.is_reply_restricted = request.is_reply_restricted;
    router_.broadcast(message, verdict, std::move(live), Router::Kind::publish);
  }
  return verdict;
}

Verdict BatchExecutor::publish(Session& session, const Publish& request, GatewayTime time,
                               bool has_expired) {
  if (!is_well_formed(request.message)) {
    return Verdict::invalid;
  }
  const bool is_recorded = request.message.qos == 2 && session.is_persistent;
  const auto known = session.incoming.find(request.packet_id);
  const bool is_id_known = is_recorded && known != session.incoming.end();
  if (is_id_known && !MessageToken::differ_in_content(known->second, request.token)) {
    return Verdict::duplicate;
  }
  // The client may send a refused message again, so a smaller one must not overtake it. The
  // gateway does the same for later batches.
  const std::pair key(session.connection, request.message.subject);
  const bool is_deletion = request.message.retain && request.message.payload.empty();
  if (const auto earlier = refused_.find(key);
      earlier != refused_.end() && request.message.qos > 0 && !is_deletion) {
    return earlier->second;
  }
  const Demand demand = session.incoming.size() < few_exchanges ? Demand::upkeep : Demand::growth;
  const Verdict verdict =
      is_recorded && !log_.admits({demand})
          ? Verdict::no_memory
          : router_.route(request.message,
                          {Router::Kind::publish, &session, channel_.translate(time), has_expired});
  if (request.message.qos > 0 && (verdict == Verdict::no_memory || verdict == Verdict::no_storage ||
                                  verdict == Verdict::queue_full)) {
    refused_.emplace(key, verdict);
  }
  if (is_recorded && (verdict == Verdict::done || is_routed(verdict))) {
    if (is_id_known) {  // the client has lost its state, and will not release the earlier message
      log_.change(session, Release{request.packet_id});
    }
    log_.change(session, IncomingRecorded{request.packet_id, request.token});
  }
  return verdict;
}

Verdict BatchExecutor::on(Session& session, const Release& request) {
  if (!session.incoming.contains(request.packet_id)) {
    return Verdict::unknown_packet_id;
  }
  log_.change(session, request);
  return Verdict::done;
}

Verdict BatchExecutor::on(Session& session, const Subscribe& request) {
  if (!is_valid_subject(request.subscription.subject)) {
    return Verdict::invalid;
  }
  if (!session.is_persistent && !request.subscription.is_shared) {
    return Verdict::done;
  }
  const auto old = session.subscriptions.find(request.subscription.filter);
  if (old == session.subscriptions.end()) {
    constexpr std::uint64_t filter_overhead = 600;
    const std::uint64_t bytes = filter_overhead + 4 * request.subscription.filter.size();
    if (!log_.admits({.held = log_.held_by_connected(session.subscriptions.size() * bytes)})) {
      return Verdict::no_memory;
    }
  } else if (fields_of(old->second->subscription) == fields_of(request.subscription)) {
    return Verdict::done;
  }
  log_.change(session, request);
  return Verdict::done;
}

Verdict BatchExecutor::on(Session& session, const Unsubscribe& request) {
  if (Feed* const feed = feeds_.find(session)) {
    feed->cancel_fetches(request.filter);
  }
  if (session.subscriptions.contains(request.filter)) {
    log_.change(session, request);
  }
  return Verdict::done;
}

Verdict BatchExecutor::on(Session& session, const Acknowledge& request) {
  if (session.find_item(request.position) == nullptr) {
    if (!request.is_final) {  // the message was purged, but the client still holds its packet id
      channel_.emit(session.connection, SendPubrel{request.position});
    }
    return Verdict::done;
  }
  // Losing a final acknowledgement only repeats a QoS 1 message or a PUBREL.
  log_.change(session, request, request.is_final ? Urgency::lazy : Urgency::urgent);
  session.progress_at = log_.context.step.now;
  if (Feed* const feed = feeds_.find(session)) {
    feed->on_acknowledged(request);
    feeds_.wake(session);
  }
  return Verdict::done;
}

Verdict BatchExecutor::on(Session& session, const Resume& request) {
  lifecycle_.confirm(session);
  // Only a Resume with a window is followed by all unfinished fetches, so only it may open a feed.
  if (request.window == 0 && feeds_.find(session) == nullptr) {
    return Verdict::done;
  }
  if (lifecycle_.take_missed(session)) {
    channel_.emit(session.connection, Missed());
  }
  feeds_.open(channel_, session).resume(request.window);
  feeds_.wake(session);
  return Verdict::done;
}

// Without a feed the command is from before this channel, and the gateway repeats it.
Verdict BatchExecutor::on(Session& session, const FetchRetained& request) {
  Feed* const feed = feeds_.find(session);
  if (feed != nullptr && is_valid_subject(request.subscription.subject)) {
    feed->fetch(request);
    feeds_.wake(session);
  }
  return Verdict::done;
}

}  // namespace rubus::mqtt_state

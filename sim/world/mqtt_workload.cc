#include "sim/world/mqtt_workload.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

constexpr const char* retained_topic = "data/retained";
constexpr const char* status_topic = "device/status";
constexpr const char* state_filter = "state/shared/+";
constexpr std::uint64_t device_offline = 1;
constexpr std::uint64_t device_online = 2;
constexpr std::size_t publish_window = 8;
constexpr std::int64_t late_watcher_us = 3'500'000;  // after the start of a fault

bool fills_a_disk(const Scenario& scenario) {
  return std::ranges::any_of(scenario.steps, [](const ScenarioStep& each) {
    return each.kind == StepKind::fault && each.fault.kind == FaultKind::full;
  });
}

}  // namespace

MqttWorkload::MqttWorkload(Stage& stage, Nodes& nodes)
    : stage_(stage),
      nodes_(nodes),
      random_(stage.scenario.seed, "mqtt clients"),
      mix_(stage.scenario),
      response_timeout_(seconds(random_.below(2) == 0 ? 2 : 15)),
      ticks_per_reconnect_(random_.below(2) == 0 ? 200 : 2000),
      has_stream_(random_.below(2) == 0),
      stream_client_(stage, nodes, "stream", 0, stage.scenario.nodes.size()),
      faults_end_(stage.now) {
  for (const ScenarioStep& step : stage.scenario.steps) {
    faults_end_ = std::max(faults_end_, stage.now + microseconds(step.at_us + step.fault.us));
  }
  add_publishers_and_subscribers();
  model_.add_receiver("observer", {"data/", false, true, false});
  if (mix_.has_client()) {
    add_observer();
  }
  has_device_ = mix_.has_client();
  if (has_device_) {
    add(Role::device, {.id = "device",
                       .is_persistent = random_.below(2) == 0,
                       .will = {status_topic, device_offline, 1, true}});
  }
  add_writers_and_watchers();
  if (has_stream_) {
    add_stream();
  }
  stage_.agenda.add(stage_.now + milliseconds(100), [this] { tick(); });
}

MqttWorkload::Actor& MqttWorkload::add(Role role, MqttSettings settings) {
  settings.is_version_5 = random_.below(2) == 0;
  settings.receive_maximum = random_.below(2) == 0 ? 8 : 1000;
  actors_.push_back({role, MqttClient(std::move(settings))});
  return actors_.back();
}

void MqttWorkload::add_subscriber(const std::string& receiver, const MqttSettings& settings,
                                  const MqttModel::Guarantees& guarantees) {
  add(Role::subscriber, settings).receiver = receiver;
  model_.add_receiver(receiver, guarantees);
}

void MqttWorkload::add_publishers_and_subscribers() {
  const auto add_publisher = [this](const MqttSettings& settings, const MqttMessage& pattern) {
    if (mix_.has_client()) {
      add(Role::publisher, settings).pattern = pattern;
    }
  };
  add_publisher({"pub-1"}, {"data/stored/one", 0, 1, false});
  add_publisher({"pub-2"}, {"data/stored/two", 0, 2, false});
  add_publisher({"pub-retained"}, {retained_topic, 0, 2, true});
  add_publisher({"pub-clean", false}, {"data/clean room", 0, 1, false});
  if (mix_.has_client()) {
    add_subscriber("sub-1", {"sub-1", true, "data/#", 1}, {"data/", true, false, true});
  }
  if (mix_.has_client()) {
    add_subscriber("sub-2", {"sub-2", true, "data/#", 2}, {"data/"});
  }
  for (const char* id : {"member-a", "member-b"}) {
    if (mix_.has_client()) {
      add_subscriber("group", {id, true, "$share/g/data/#", 2}, {"data/", true, true, false});
    }
  }
}

void MqttWorkload::add_observer() {
  add(Role::observer, {"observer", false, "+/+"}).receiver = "observer";
}

void MqttWorkload::add_writers_and_watchers() {
  for (const std::string id : {"a", "b", "c"}) {
    if (id == "a" || mix_.has_client()) {
      add(Role::writer, {"writer-" + id, false});
    }
    if (mix_.has_live_watcher()) {
      add(Role::watcher, {"watcher-" + id, false, state_filter, 1});
    }
  }
  if (mix_.has_client()) {
    add(Role::watcher,
        {.id = "watcher-kept", .filter = state_filter, .filter_qos = 1, .subscribes_again = true});
  }
  const auto add_late = [this](std::int64_t at_us, std::uint64_t node) {
    Actor& late =
        add(Role::watcher, {"watcher-late-" + number_text(actors_.size()), false, state_filter, 1});
    late.connect_at = stage_.now + microseconds(at_us);
    late.first_node = node;
  };
  for (const ScenarioStep& step : stage_.scenario.steps) {
    // A degraded gateway admits these, perhaps as its first live subscribers.
    if (step.fault.us > late_watcher_us && step.fault.us < 9'000'000 && mix_.has_client()) {
      add_late(step.at_us + late_watcher_us, step.fault.nodes.empty() ? 0 : step.fault.nodes[0]);
    }
    for (std::uint64_t left = mix_.draw(3); left > 0; --left) {
      const std::uint64_t delay = mix_.draw(static_cast<std::uint64_t>(step.fault.us) + 2'000'000);
      add_late(step.at_us + static_cast<std::int64_t>(delay),
               mix_.draw(stage_.scenario.nodes.size()));
    }
  }
}

// Most topics are written rarely, so that a wrong value is not soon replaced.
void MqttWorkload::write_state(Actor& actor) {
  const std::uint64_t topic = random_.below(2) == 0 ? ticks_ / 50 : 0;
  const std::uint32_t qos = mix_.writer_qos(random_);
  const MqttMessage message = convergence_.next_message("state/shared/" + number_text(topic), qos);
  note(actor, " publishes ", message);
  actor.client.publish(message);
  ++stage_.result.operations;
}

std::string MqttWorkload::unconverged() const {
  for (const Actor& actor : actors_) {
    const MqttSettings& settings = actor.client.settings();
    if (actor.role != Role::watcher && actor.role != Role::reader) {
      continue;
    }
    if (!actor.client.is_subscribed()) {
      return settings.id + " could not subscribe";
    }
    if (std::string difference = convergence_.first_difference(settings.id, "reader");
        !difference.empty()) {
      return difference;
    }
  }
  return {};
}

void MqttWorkload::add_stream() {
  model_.add_receiver("stream", {"data/stored/"});
  stream_client_.add(
      {"$JS.API.STREAM.CREATE.S",
       R"({"name":"S","subjects":["data.stored.*"],"allow_direct":true,"num_replicas":)" +
           number_text(std::min<std::uint64_t>(stage_.scenario.nodes.size(), 3)) + "}",
       [](const Frame& frame) { return !json_member(frame.payload(), "state").empty(); }});
}

void MqttWorkload::read_stream(std::uint64_t sequence) {
  const auto accept = [this, sequence](const Frame& frame) {
    if (status_of(frame) != 0) {
      return status_of(frame) == 404 && model_.first_missing("stream").empty();
    }
    std::string topic(header_value(
        std::string_view(frame.raw).substr(frame.body_begin, frame.header_size), "Nats-Subject"));
    std::ranges::replace(topic, '.', '/');
    report(model_.on_delivered("stream", {topic, parse_unsigned(frame.payload()).value_or(0)}));
    read_stream(sequence + 1);
    return true;
  };
  stream_client_.add({"$JS.API.DIRECT.GET.S", R"({"seq":)" + number_text(sequence) + "}", accept});
}

// The log does not say which will it was, so any that no queue has delivered may be the one.
void MqttWorkload::on_step(std::uint32_t /*node*/, const ShardStep& step) {
  const auto reports_refusal = [](const LogLine& line) {
    return line.text.ends_with("an MQTT will goes to connected subscribers only");
  };
  if (std::none_of(step.output.logs.begin(), step.output.logs.end(), reports_refusal) ||
      !fills_a_disk(stage_.scenario)) {
    return;
  }
  for (const Actor& actor : actors_) {
    const std::string& topic = actor.client.settings().will.topic;
    if (actor.role == Role::never_returns && !model_.was_delivered(topic)) {
      model_.on_refused(topic);
    }
  }
}

void MqttWorkload::tick() {
  ++ticks_;
  stream_client_.poll();
  for (Actor& actor : actors_) {
    act(actor);
  }
  if (ticks_ % 20 == 0 && stage_.now >= earliest_phase_end_) {
    if (const std::string reason = unfinished(); reason.empty()) {
      begin_next_phase();
    } else if (stage_.now > std::max(faults_end_, earliest_phase_end_) + seconds(60)) {
      report(reason);
    }
  }
  if (!is_done()) {
    stage_.agenda.add(stage_.now + milliseconds(10), [this] { tick(); });
  }
}

// What keeps the current phase from ending; empty if nothing does.
std::string MqttWorkload::unfinished() const {
  if (!stream_client_.is_idle()) {
    return model_.first_missing("stream") + "; unanswered: " + stream_client_.describe();
  }
  for (const Actor& actor : actors_) {
    const MqttClient& client = actor.client;
    const std::string& id = client.settings().id;
    if (actor.role == Role::subscriber && !client.is_subscribed()) {
      return id + " could not subscribe";
    }
    if (phase_ == Phase::publishing && actor.role == Role::publisher &&
        model_.last_acknowledged(actor.pattern.topic) == 0) {
      return id + " could not publish";
    }
    if (phase_ < Phase::draining) {
      continue;
    }
    if (actor.role == Role::never_returns) {
      if (client.is_connected() && model_.was_delivered(client.settings().will.topic)) {
        return id + " is connected, but its will was published";
      }
    } else if (!client.is_connected() || client.in_flight() > 0) {
      return id + (client.is_connected() ? " lacks an acknowledgement" : " could not connect");
    } else if (actor.role == Role::subscriber && !model_.first_missing(actor.receiver).empty()) {
      return model_.first_missing(actor.receiver);
    }
  }
  if (phase_ != Phase::reading) {
    return {};
  }
  if (!has_seen_retained_ && model_.last_acknowledged(retained_topic) != 0) {
    return "the retained message is lost";
  }
  return has_device_ && !has_seen_device_online_ ? "the connected device is not marked online"
                                                 : unconverged();
}

void MqttWorkload::begin_next_phase() {
  if (phase_ == Phase::subscribing) {
    phase_ = Phase::publishing;
    earliest_phase_end_ = std::max(faults_end_, stage_.now) + seconds(3);
    for (const std::string id : {"once-a", "once-b", "once-c"}) {
      if (mix_.has_client()) {
        add(Role::never_returns, {.id = id,
                                  .is_persistent = random_.below(2) == 0,
                                  .will = model_.next_message("data/will/" + id, 2, false)});
      }
    }
  } else if (phase_ == Phase::publishing) {
    phase_ = Phase::draining;
    earliest_phase_end_ = stage_.now + seconds(20);  // long enough for a wrong, late will
  } else if (phase_ == Phase::draining) {
    phase_ = Phase::reading;
    earliest_phase_end_ = stage_.now + seconds(1);
    const auto observer = std::ranges::find(actors_, Role::observer, &Actor::role);
    observer == actors_.end() ? add_observer() : disconnect(*observer, true);
    add(Role::reader, {"reader", false, state_filter, 1});
    if (has_stream_) {
      read_stream(1);
    }
  } else {
    phase_ = Phase::done;
    for (const auto& wire : stage_.network.wires()) {
      if (!wire->ends[0].is_node && wire->ends[0].has_socket) {
        stage_.network.close_socket(*wire, 0);
      }
    }
  }
}

// An MQTT 5 client would send the refused message again, behind later ones that were accepted.
bool MqttWorkload::may_miss_a_refusal(const Actor& actor) const {
  return actor.role == Role::publisher && actor.client.settings().is_version_5 &&
         actor.client.in_flight() > 0 && fills_a_disk(stage_.scenario);
}

void MqttWorkload::act(Actor& actor) {
  if (actor.wire == nullptr) {
    connect(actor);
    return;
  }
  read(actor);
  Wire& wire = *actor.wire;
  MqttClient& client = actor.client;
  if (!wire.ends[0].has_socket || wire.to(0).is_at_end() ||
      stage_.now > actor.heard_at + response_timeout_) {
    disconnect(actor, true);
    return;
  }
  // A clean watcher that reconnects starts again, which would hide what it has missed.
  const bool stays = actor.role == Role::never_returns ||
                     (actor.role == Role::watcher && !client.settings().is_persistent);
  const bool is_active = phase_ == Phase::publishing && !stays;
  // Exchanges in progress are the moments at which a lost connection matters most.
  if (is_active && random_.below(ticks_per_reconnect_) < (client.unsent().empty() ? 1U : 5U) &&
      !may_miss_a_refusal(actor)) {
    disconnect(actor, random_.below(2) == 0);
    return;
  }
  if (is_active && actor.role == Role::publisher && client.is_connected() &&
      random_.below(
          model_.last_acknowledged(actor.pattern.topic) == 0 ? 40 : 40 * mix_.slowness()) == 0) {
    const MqttMessage& pattern = actor.pattern;
    for (auto left = 1 + random_.below(3); left > 0 && client.in_flight() < publish_window;
         --left) {
      const MqttMessage message = model_.next_message(pattern.topic, pattern.qos, pattern.retain);
      note(actor, " publishes ", message);
      client.publish(message);
      ++stage_.result.operations;
    }
  }
  if (is_active && actor.role == Role::writer && client.is_connected() &&
      client.in_flight() < publish_window && random_.below(20 * mix_.slowness()) == 0) {
    write_state(actor);
  }
  if (client.is_connected() && ticks_ % 100 == 0) {
    client.ping();
  }
  if (!client.unsent().empty()) {
    client.unsent().erase(0, wire.from(0).send(stage_.now, client.unsent()));
    stage_.network.arm(wire);
  }
}

void MqttWorkload::connect(Actor& actor) {
  Node& node = nodes_[actor.first_node.value_or(mix_.server(random_))];
  if (stage_.now < actor.connect_at || !node.is_listening()) {
    return;
  }
  actor.first_node.reset();
  actor.wire = &connect_workload(stage_, node, ConnectionKind::mqtt);
  actor.heard_at = stage_.now;
  actor.client.connect();
  if (actor.role == Role::observer) {
    retained_floor_ = model_.last_acknowledged(retained_topic);
    has_seen_retained_ = has_seen_device_online_ = false;
  }
  if (stage_.trace.is_on) {
    stage_.note(actor.client.settings().id + " opens connection " +
                number_text(actor.wire->number) + " to node " + number_text(node.number()));
  }
}

// A socket that stays open makes the next connection a takeover.
void MqttWorkload::disconnect(Actor& actor, bool closes_socket) {
  if (closes_socket && actor.wire->ends[0].has_socket) {
    stage_.network.close_socket(*actor.wire, 0);
  }
  const std::uint64_t longest_pause_ms = random_.below(4) == 0 ? 2000 : 50;
  actor.connect_at =
      stage_.now + milliseconds(static_cast<std::int64_t>(random_.below(longest_pause_ms)));
  if (actor.role == Role::never_returns) {
    actor.connect_at = Instant::never();
    // A connection that was admitted during an outage has a durable will only after a PUBACK.
    if (actor.client.is_connected() && actor.client.in_flight() == 0) {
      model_.on_acknowledged(actor.client.settings().will);
    }
  }
  actor.wire = nullptr;
  actor.client.on_connection_lost();
}

void MqttWorkload::read(Actor& actor) {
  Pipe& pipe = actor.wire->to(0);
  while (actor.wire->ends[0].has_socket && pipe.has_arrived()) {
    const bool was_subscribed = actor.client.is_subscribed();
    const std::size_t in_flight = actor.client.in_flight();
    const MqttEvents events = actor.client.receive(pipe.take(pipe.arrived_bytes()));
    actor.heard_at = stage_.now;
    stage_.network.on_space(*actor.wire, 1);
    const bool is_refused = actor.client.in_flight() + events.acknowledged.size() < in_flight;
    if (actor.role == Role::device && (events.has_connected || is_refused)) {
      actor.client.publish({status_topic, device_online, 1, true});
    } else if (events.has_connected && actor.role == Role::never_returns) {
      actor.client.publish({"hello", 1, 1, false});
    } else if (events.has_connected) {
      convergence_.on_connected(actor.client.settings().id);
    }
    if (!was_subscribed && actor.client.is_subscribed()) {
      convergence_.on_subscribed(actor.client.settings().id);
    }
    for (const MqttMessage& message : events.acknowledged) {
      note(actor, " has an acknowledgement for ", message);
      actor.role == Role::writer ? convergence_.on_acknowledged(message)
                                 : model_.on_acknowledged(message);
    }
    for (const MqttMessage& message : events.delivered) {
      on_delivered(actor, message);
    }
    if (!events.violation.empty()) {
      report(actor.client.settings().id + " " + events.violation);
    }
  }
}

void MqttWorkload::on_delivered(const Actor& actor, const MqttMessage& message) {
  note(actor, message.retain ? " receives the retained " : " receives ", message);
  ++stage_.result.messages_read;
  if (actor.role == Role::watcher || actor.role == Role::reader) {
    report(convergence_.on_delivered(actor.client.settings().id, message));
  } else if (actor.role == Role::observer && message.topic == status_topic) {
    has_seen_device_online_ = message.number == device_online;
  } else if (actor.role == Role::subscriber && message.retain) {
    // Sent again after its server was cut off. The queue must still bring the message itself.
    report(message.topic == retained_topic ? std::string() : message.topic + " was retained");
  } else if (message.qos == 0) {
    // During an outage a will is announced at QoS 0, before its real copy.
    report(message.topic.starts_with("data/will/")
               ? std::string()
               : actor.client.settings().id + " received " + message.topic + " at QoS 0");
  } else if (actor.role == Role::observer && message.retain) {
    has_seen_retained_ = true;
    if (message.topic != retained_topic || message.number < retained_floor_) {
      report("the retained " + message.topic + " #" + number_text(message.number) +
             " is older than the acknowledged or delivered #" + number_text(retained_floor_));
    }
  } else {
    if (actor.role == Role::observer && message.topic == retained_topic) {
      retained_floor_ = std::max(retained_floor_, message.number);
    }
    report(model_.on_delivered(actor.receiver, message));
  }
}

void MqttWorkload::note(const Actor& actor, const char* event, const MqttMessage& message) {
  if (stage_.trace.is_on) {
    stage_.note(actor.client.settings().id + event + message.topic + " #" +
                number_text(message.number));
  }
}

void MqttWorkload::report(const std::string& violation) {
  if (!violation.empty() && !stage_.has_failed()) {
    stage_.violate("MQTT: " + violation);
  }
}

}  // namespace rubus::sim

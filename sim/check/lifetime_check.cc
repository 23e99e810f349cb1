#include "sim/check/lifetime_check.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

constexpr Duration slack = milliseconds(1500);
constexpr Duration stop_within = seconds(10);  // enough to elect a leader and apply the log

}  // namespace

bool LifetimeCheck::has_old_node() const {
  return std::any_of(nodes_.begin(), nodes_.end(),
                     [](const NodeState& node) { return node.is_old; });
}

bool LifetimeCheck::is_overdue(const Request& request, Instant since, Duration length) const {
  return request.at > std::max(since, disturbed_) + length + slack;
}

void LifetimeCheck::on_node_started(std::uint32_t node, const Address& /*for_clients*/) {
  NodeState& state = nodes_[node];
  state.is_old = knobs_.is_old_start(++state.starts);
  state.has_stopped = false;
  state.started.reset();
}

void LifetimeCheck::on_step(std::uint32_t node, const ShardStep& step) {
  NodeState& state = nodes_[node];
  const Instant now = step.batch.now;
  const std::int64_t offset = step.batch.wall.nanoseconds - now.nanoseconds;
  if (std::exchange(state.clock_offset, offset) != offset || !state.started.has_value()) {
    disturbed_ = now;
  }
  led_since_ = state.started.has_value() ? led_since_ : now;
  const Instant started = state.started.value_or(now);
  state.started = started;
  for (const DiskOp& operation : step.output.disk) {
    state.flushes += operation.action == DiskAction::write && operation.then_sync ? 1 : 0;
  }
  for (const LogLine& line : step.output.logs) {
    read_log(state, line.text, now);
  }
  // Once one has stopped, the others may lack the quorum to learn the level.
  const bool has_any_stopped = std::any_of(nodes_.begin(), nodes_.end(),
                                           [](const NodeState& each) { return each.has_stopped; });
  if (state.is_old && is_level_raised_ && !has_any_stopped && now > started + stop_within) {
    violations.push_back("node " + number_text(node) + " runs on below the feature level");
  }
}

void LifetimeCheck::read_log(NodeState& node, const std::string& line, Instant now) {
  const auto says = [&line](std::string_view text) { return line.find(text) != std::string::npos; };
  if (says("new stream leader")) {
    disturbed_ = led_since_ = now;
  } else if (says("moves to feature level")) {
    is_level_raised_ = true;
    disturbed_ = led_since_ = now;
    if (has_old_node()) {
      violations.emplace_back("the feature level rose while a member ran the old release");
    }
  } else if (says("JetStream stopped") || says("cannot be read")) {
    node.has_stopped = node.has_stopped || says("JetStream stopped");
    if (!node.is_old || !is_level_raised_) {
      violations.push_back("a server logs: " + line);
    }
  }
}

void LifetimeCheck::on_said(const Wire& /*wire*/, const ClientOperation& what, Instant now) {
  if (what.is_pong || what.step.kind != StepKind::publish) {
    return;
  }
  const std::string& subject = what.step.subject;
  const std::string last_token = subject.substr(subject.rfind('.') + 1);
  if (subject.starts_with("$JS.API.STREAM.INFO.")) {
    requests_[what.step.reply] = {last_token, {}, true, now, changes_};
    return;
  }
  ++changes_;
  if (subject.starts_with("$JS.API.STREAM.CREATE.")) {
    streams_[last_token].max_age = {json_number(what.payload, "max_age")};
    streams_[last_token].window = {json_number(what.payload, "duplicate_window")};
  } else if (const auto found = streams_.find(subject.substr(0, subject.find('.')));
             found != streams_.end()) {
    requests_[what.step.reply] = {
        found->first, std::string(header_value(what.header, "Nats-Msg-Id")), false, now, changes_};
    check_trickle(now - std::exchange(found->second.published, now));
  }
}

void LifetimeCheck::check_trickle(Duration gap) {
  constexpr std::uint64_t messages = 60;
  constexpr std::uint64_t flushes_max = 75;  // a few are for segments and superblocks
  trickle_ = gap >= milliseconds(100) && gap <= milliseconds(130) ? trickle_ + 1 : 0;
  for (NodeState& node : nodes_) {
    node.flushes = trickle_ == 0 ? 0 : node.flushes;
    if (trickle_ == messages && node.flushes > flushes_max) {
      violations.push_back(number_text(messages) + " messages cost a disk " +
                           number_text(node.flushes) + " flushes");
    }
  }
}

void LifetimeCheck::on_read(const Wire& /*wire*/, const Frame& frame, Instant now) {
  const auto found = requests_.find(frame.subject);
  if (frame.kind != FrameKind::message || found == requests_.end()) {
    return;
  }
  if (found->second.is_info) {
    check_info(found->second, frame, now);
  } else {
    check_publish(found->second, frame, now);
  }
  requests_.erase(found);
}

void LifetimeCheck::check_info(const Request& request, const Frame& frame, Instant now) {
  StreamState& stream = streams_[request.stream];
  const std::int64_t messages = json_number(frame.payload(), "messages", -1);
  if (messages < 0) {
    return;
  }
  if (stream.max_age > Duration()) {
    // The leader may notice a clock correction only when the message was due.
    if (messages > 0 && is_overdue(request, stream.published, stream.max_age * 2)) {
      violations.push_back("stream " + request.stream + " keeps messages beyond max_age");
    }
    const auto is_young = [&](Instant sent) {
      return sent > led_since_ && sent < request.at && sent + stream.max_age > now;
    };
    if (messages < std::ranges::count_if(stream.sent, is_young)) {
      violations.push_back("stream " + request.stream + " expires messages before max_age");
    }
  } else if (nodes_.size() == 1 && stream.counted_at == request.changes &&
             stream.messages.value_or(messages) != messages) {
    violations.push_back("stream " + request.stream + " changed its message count by itself");
  }
  stream.messages = messages;
  stream.counted_at = request.changes;
}

void LifetimeCheck::check_publish(const Request& request, const Frame& frame, Instant now) {
  StreamState& stream = streams_[request.stream];
  const std::string answer = answer_of(frame);
  if (answer.starts_with("stored")) {
    const Instant earlier = std::exchange(stream.ids_sent[request.id], request.at);
    if (!request.id.empty() && !has_old_node() && (is_level_raised_ || nodes_.size() == 1) &&
        earlier > led_since_ && now < earlier + stream.window) {
      violations.push_back("stream " + request.stream + " forgets an id within the window");
    }
    stream.stored = stream.ids[request.id] = now;
    stream.sent.push_back(request.at);
  } else if (has_old_node()) {
    return;  // a stream's time may stand still until the feature level allows a correction
  } else if (status_of(frame) == 429 && is_overdue(request, stream.stored, stream.window)) {
    violations.push_back("stream " + request.stream + " refuses ids after the window has passed");
  } else if (answer.starts_with("duplicate") && stream.ids.contains(request.id) &&
             stream.ids[request.id] > disturbed_ &&
             is_overdue(request, stream.ids[request.id], stream.window)) {
    violations.push_back("stream " + request.stream + " remembers an id beyond the window");
  }
}

void LifetimeCheck::judge(Instant /*now*/) {
  if (nodes_.size() > 1 && !has_old_node() && !is_level_raised_) {
    violations.emplace_back("every member runs the new release, but the feature level stayed");
  }
}

}  // namespace rubus::sim

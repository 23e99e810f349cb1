#include "sim/world/copy_workload.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

CopyWorkload::CopyWorkload(Stage& stage, Nodes& nodes)
    : stage_(stage),
      nodes_(nodes),
      hubs_(cluster_size(stage.scenario)),
      publish_until_(stage.now + seconds(8)) {
  if (!stage.scenario.steps.empty()) {
    publish_until_ = publish_until_ + microseconds(stage.scenario.steps.back().at_us);
  }
  add_stream("ORDERS", false, R"("subjects":["ORDERS.*"])", {"ORDERS"});
  add_stream("JOBS", false, R"("subjects":["JOBS.*"],"retention":"workqueue")", {"JOBS"});
  add_stream("CACHE", false, R"("subjects":["CACHE.*"],"storage":"memory")", {"CACHE"});
  add_stream("ODD", false,
             R"("mirror_direct":true,"mirror":{"name":"ORDERS","filter_subject":"ORDERS.1"})",
             {"ORDERS"});
  add_stream("FAST", false, R"("mirror_direct":true,"mirror":{"name":"ORDERS"},"storage":"memory")",
             {"ORDERS"});
  std::string sources = R"("sources":[{"name":"ORDERS"},{"name":"JOBS"})";
  if (hubs_ < stage.scenario.nodes.size()) {
    add_stream("SENSOR", true, R"("subjects":["SENSOR.*"])", {"SENSOR"});
    add_stream("EDGE", true, R"("mirror":{"name":"ORDERS","external":{"api":"$JS.hub.API"}})",
               {"ORDERS"});
    sources += R"(,{"name":"SENSOR","external":{"api":"$JS.leaf.API"}})";
  }
  add_stream("ALL", false, sources + "]", {"ORDERS", "JOBS", "SENSOR"});
  stage_.agenda.add(stage_.now + milliseconds(500), [this] { tick(); });
}

void CopyWorkload::add_stream(const std::string& name, bool is_on_leaf, const std::string& settings,
                              std::vector<std::string> origins) {
  const std::size_t servers = is_on_leaf ? 1 : hubs_;
  if (hubs_ == 1 && settings.find("memory") != std::string::npos) {
    return;  // a standalone server forgets even that the stream existed
  }
  streams_.push_back(
      {name, Requester(stage_, nodes_, name, is_on_leaf ? hubs_ : 0, servers), std::move(origins)});
  streams_.back().client.add(
      {"$JS.API.STREAM.CREATE." + name,
       R"({"name":")" + name + R"(","allow_direct":true,"num_replicas":)" +
           number_text(std::min<std::uint64_t>(servers, 3)) + "," + settings + "}",
       [](const Frame& frame) { return !json_member(frame.payload(), "state").empty(); }});
}

void CopyWorkload::tick() {
  const bool is_publish_due = ++ticks_ % 16 == 0 && stage_.now < publish_until_;
  const Observed* busy = nullptr;
  for (Observed& stream : streams_) {
    // Only checkpoints hold the position of a source that has been idle.
    const bool is_paused =
        stream.name == "SENSOR" && stage_.scenario.seed % 2 == 1 && stream.acknowledged.size() >= 5;
    if (is_publish_due && !is_paused && stream.origins.front() == stream.name &&
        stream.client.is_idle()) {
      publish(stream);
    }
    stream.client.poll();
    busy = stream.client.is_idle() ? busy : &stream;
  }
  if (busy == nullptr && stage_.now >= publish_until_) {
    is_done_ = std::exchange(is_reading_, true);
    for (Observed& stream : streams_) {
      is_done_ ? stream.client.close() : begin_reading(stream);
    }
  } else if (busy != nullptr && stage_.now > publish_until_ + seconds(60)) {
    violations.push_back("stream " + busy->name + " is incomplete: " + busy->client.describe());
  }
  if (!is_done_) {
    stage_.agenda.add(stage_.now + milliseconds(is_reading_ ? 3 : 20), [this] { tick(); });
  }
}

void CopyWorkload::publish(Observed& stream) {
  const std::uint64_t number = stream.acknowledged.size() + 1;
  const std::string payload = stream.name + "#" + number_text(number);
  stream.client.add(
      {stream.name + "." + number_text(number % 2), payload,
       [this, &stream, payload, sent = stage_.now](const Frame& frame) {
         const auto sequence = static_cast<std::uint64_t>(json_number(frame.payload(), "seq"));
         if (sequence != 0) {
           stream.acknowledged.push_back(
               {payload, sequence, stream.name == "CACHE" && may_memory_be_lost(sent)});
         }
         return sequence != 0;
       }});
}

// Faults are far enough apart for replicas to catch up, so a survivor lags by less than a second.
bool CopyWorkload::may_memory_be_lost(Instant sent) const {
  const std::vector<ScenarioStep>& steps = stage_.scenario.steps;
  return std::any_of(steps.begin(), steps.end(), [&](const ScenarioStep& step) {
    const Instant at = stage_.began + microseconds(step.at_us);
    const std::size_t restarted =
        step.fault.kind <= FaultKind::lame_duck ? step.fault.nodes.size() : 0;
    return sent <= at + seconds(1) &&
           (restarted >= 3 || (restarted == 2 && at <= stage_.now + seconds(1)));
  });
}

void CopyWorkload::begin_reading(Observed& stream) {
  if (stream.name == "JOBS") {
    stream.client.add({"$JS.API.STREAM.INFO.JOBS", "", [](const Frame& frame) {
                         return json_number(frame.payload(), "messages", -1) == 0;
                       }});
    return;
  }
  for (const Observed& origin : streams_) {
    for (const Published& message : origin.acknowledged) {
      if (std::ranges::count(stream.origins, origin.name) > 0 &&
          (stream.name != "ODD" || message.sequence % 2 == 1)) {
        stream.expected[origin.name].push_back(message);
      }
    }
  }
  read_from(stream, 1);
}

void CopyWorkload::read_from(Observed& stream, std::uint64_t sequence) {
  stream.client.add(
      {"$JS.API.DIRECT.GET." + stream.name,
       R"({"next_by_subj":">","seq":)" + number_text(sequence) + "}",
       [this, &stream](const Frame& frame) { return on_read_response(stream, frame); }});
}

bool CopyWorkload::on_read_response(Observed& stream, const Frame& frame) {
  if (status_of(frame) != 0) {
    return status_of(frame) == 404 && std::ranges::all_of(stream.expected, [](const auto& each) {
             return std::ranges::all_of(each.second, &Published::may_be_lost);
           });
  }
  const std::string payload(frame.payload());
  const std::string_view headers =
      std::string_view(frame.raw).substr(frame.body_begin, frame.header_size);
  const std::uint64_t sequence = parse_unsigned(header_value(headers, "Nats-Sequence")).value_or(0);
  std::deque<Published>& expected = stream.expected[payload.substr(0, payload.find('#'))];
  while (!expected.empty() && expected.front().may_be_lost && expected.front().payload != payload) {
    expected.pop_front();
  }
  if (expected.empty() || expected.front().payload != payload ||
      (stream.origins.size() == 1 && expected.front().sequence != sequence)) {
    violations.push_back("stream " + stream.name + " has " + payload + " at sequence " +
                         number_text(sequence) + ", expected " +
                         (expected.empty() ? "nothing" : expected.front().payload));
    return true;
  }
  expected.pop_front();
  read_from(stream, sequence + 1);
  return true;
}

void CopyWorkload::on_step(std::uint32_t node, const ShardStep& step) {
  // After an upgrade the last messages must stay off the disk.
  const bool is_upgrading = stage_.scenario.knobs.old_starts != 0;
  if (is_upgrading && stage_.now + seconds(1) < publish_until_) {
    return;
  }
  const auto cache = std::ranges::find(streams_, "CACHE", &Observed::name);
  for (const DiskOp& operation : step.output.disk) {
    const std::string mark = is_upgrading && cache != streams_.end()
                                 ? "CACHE#" + number_text(cache->acknowledged.size() + 1) + "\r"
                                 : "CACHE#";
    for (const std::string_view piece : operation.pieces) {
      if (piece.find(mark) != std::string_view::npos) {
        violations.push_back("node " + number_text(node) + " writes a memory stream to disk");
      }
    }
  }
}

}  // namespace rubus::sim

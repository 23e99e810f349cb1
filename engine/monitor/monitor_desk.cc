#include "engine/monitor/monitor_desk.h"

#include <algorithm>
#include <utility>

#include "engine/monitor/monitor.h"
#include "engine/monitor/snapshot.h"
#include "engine/peer/peer_table.h"

namespace rubus {

namespace {

// The lines that wait.
constexpr std::size_t of_port = 0;
constexpr std::size_t of_system = 1;

JsonStyle style_of_line(std::size_t line) {
  return line == of_port ? JsonStyle::indented : JsonStyle::compact;
}

// Without their subscriptions, of which each shard copies no more than one document may hold.
std::uint64_t snapshot_bytes(OtherShards shards) {
  std::uint64_t count = 0;
  for (const std::shared_ptr<const ShardSnapshot>& shard : shards) {
    count += shard->open.size() + shard->closed.size();
  }
  return count * sizeof(ConnectionRecord);
}

}  // namespace

void MonitorDesk::on(const MonitorAsked& asked) {
  context_.note_activity("monitoring page", asked.question->path);
  process_ = asked.question->process;
  requests_ = asked.question->requests;
  const auto use = [this, ticket = asked.ticket](MonitorReply reply) {
    reply.ticket = ticket;
    context_.output->replies.push_back(std::move(reply));
  };
  begin({asked.question, of_port, {}, use, false, 0, {}});
}

// A sample is taken every ten seconds.
void MonitorDesk::on(const ProcessSampled& sampled) {
  process_ = sampled.process;
  if (!watched_.has_value()) {
    watched_.emplace(jetstream_, accounts_with_streams(jetstream_), StreamWalk::Depth::consumers);
    watch_consumers();
  }
}

// The patience of /healthz with a consumer begins when it is first seen to be overdue.
void MonitorDesk::watch_consumers() {
  while (!context_.work.is_spent()) {
    const StreamWalk::Found found = watched_->next();
    if (found == StreamWalk::Found::nothing) {
      watched_.reset();
      return;
    }
    if (found == StreamWalk::Found::consumer) {
      watched_->consumer().overdue();
    }
    context_.work.charge(StreamWalk::work_each);
  }
  watch_job_.schedule();
}

void MonitorDesk::on(const ReloadDone& done) {
  // Without a file there is nothing that could be refused, whoever asks for a reload.
  const bool has_file = !context_.options->monitor.config_digest.empty();
  config_refused_ = done.trouble != nullptr && has_file ? context_.wall : WallTime{};
}

void MonitorDesk::gather(std::shared_ptr<const MonitorQuestion> question, UseFacts use) {
  begin({std::move(question), of_system, std::move(use), {}, false, 0, {}});
}

void MonitorDesk::answer(std::shared_ptr<const MonitorQuestion> question, UseDocument use) {
  begin({std::move(question), of_system, {}, std::move(use), false, 0, {}});
}

void MonitorDesk::begin(Gathering gathering) {
  const ShardPlace& place = context_.options->shard;
  gathering.is_long = is_long(*gathering.question);
  gathering.missing = place.index == 0 ? place.count - 1 : 0;
  waiting_[gathering.line].push_back(std::move(gathering));
  begin_waiting();
}

void MonitorDesk::begin_waiting() {
  while (begin_one(turn_) || begin_one(1 - turn_)) {
  }
  if (!is_busy_ && context_.work.is_spent() && !(waiting_[0].empty() && waiting_[1].empty())) {
    begin_job_.schedule();
  }
}

bool MonitorDesk::may_begin(const Gathering& gathering) {
  return (!gathering.is_long || (!is_busy_ && !context_.work.is_spent())) &&
         (gathering.missing == 0 || gatherings_.size() < gatherings_max);
}

bool MonitorDesk::begin_one(std::size_t line) {
  std::deque<Gathering>& waiting = waiting_[line];
  const auto next =
      std::find_if(waiting.begin(), waiting.end(),
                   [this](const Gathering& gathering) { return may_begin(gathering); });
  if (next == waiting.end()) {
    return false;
  }
  Gathering gathering = std::move(*next);
  waiting.erase(next);
  if (gathering.is_long) {
    is_busy_ = true;
    turn_ = 1 - line;
  }
  if (gathering.missing == 0) {
    finish(std::move(gathering));
    return true;
  }
  const SnapshotTicket ticket{++made_};
  context_.output->snapshot_wishes.push_back({ticket, gathering.question});
  gatherings_.emplace(ticket, std::move(gathering));
  return true;
}

void MonitorDesk::on(const SnapshotAsked& asked) {
  const PeerRecords no_peers;
  const MonitorFacts facts{context_, accounts_, jetstream_, closed_, connections_.clients(),
                           no_peers, process_,  requests_};
  context_.output->snapshots.push_back({asked.ticket, take_snapshot(facts, *asked.question)});
}

void MonitorDesk::on(const SnapshotTaken& taken) {
  const auto found = gatherings_.find(taken.ticket);
  if (found == gatherings_.end()) {
    return;
  }
  Gathering& gathering = found->second;
  if (taken.snapshot != nullptr) {
    gathering.taken.push_back(taken.snapshot);
  }
  --gathering.missing;
  if (gathering.missing > 0) {
    return;
  }
  Gathering complete = std::move(gathering);
  gatherings_.erase(found);
  finish(std::move(complete));
  begin_waiting();
}

PeerRecords MonitorDesk::peer_records(SubscriptionRoom* routes, SubscriptionRoom* leafs) const {
  PeerRecords found;
  for (const auto& [id, route] : routes_.members()) {
    found.routes.push_back(route->record(routes));
  }
  found.remotes = found.routes.size();
  found.leafs = connections_.leaf_records(leafs);
  found.connect_urls = context_.connect_urls;
  found.neighbours = routes_.neighbours();
  found.dialing_since = routes_.dialer().started_at();
  return found;
}

MonitorFacts MonitorDesk::facts_for(const Gathering& gathering, const PeerRecords& peers) const {
  MonitorFacts facts{context_, accounts_, jetstream_, closed_,        connections_.clients(),
                     peers,    process_,  requests_,  gathering.taken};
  facts.config_refused = config_refused_;
  facts.style = style_of_line(gathering.line);
  return facts;
}

MonitorDesk::Writing::Writing(MonitorDesk& desk, std::uint64_t number, Gathering asked,
                              PeerRecords records, Document document, std::size_t limit)
    : gathering(std::move(asked)),
      peers(std::move(records)),
      writer(std::move(document), desk.context_.work, style_of_line(gathering.line), limit),
      memory(desk.context_.memory, MemoryUse::queues),
      job(desk.context_.slices, [&desk, number] {
        desk.write(number);
        desk.begin_waiting();
      }) {}

void MonitorDesk::finish(Gathering gathering) {
  const bool lists = shows_subscriptions(*gathering.question);
  const bool is_of_routes = gathering.question->path == "/routez";
  SubscriptionRoom room{document_limit(context_)};
  PeerRecords peers = peer_records(lists && is_of_routes ? &room : nullptr,
                                   lists && !is_of_routes ? &room : nullptr);
  const MonitorFacts facts = facts_for(gathering, peers);
  if (gathering.use_facts) {
    is_busy_ = is_busy_ && !gathering.is_long;
    gathering.use_facts(facts);
    return;
  }
  Document document = answer_monitor(facts, *gathering.question);
  if (!document.rows.empty()) {
    peers = {};  // the rows are copies
  }
  // /metrics truncates itself at a fixed size instead of failing.
  const std::size_t limit = !gathering.is_long || gathering.question->path == "/metrics"
                                ? document_bytes_max
                                : document_limit(context_);
  const std::uint64_t number = ++writings_made_;
  writings_.emplace(number,
                    std::make_unique<Writing>(*this, number, std::move(gathering), std::move(peers),
                                              std::move(document), limit));
  write(number);
}

void MonitorDesk::write(std::uint64_t number) {
  Writing& writing = *writings_.find(number)->second;
  context_.note_activity("monitoring page", writing.gathering.question->path);
  if (!writing.writer.write(facts_for(writing.gathering, writing.peers))) {
    writing.memory.set(writing.writer.memory_bytes() + snapshot_bytes(writing.gathering.taken));
    writing.job.schedule();
    return;
  }
  MonitorReply reply = writing.writer.take();
  const Gathering gathering = std::move(writing.gathering);
  writings_.erase(number);
  is_busy_ = is_busy_ && !gathering.is_long;
  gathering.use_document(std::move(reply));
}

}  // namespace rubus

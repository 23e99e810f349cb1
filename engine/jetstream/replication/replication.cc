#include "engine/jetstream/replication/replication.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/random.h"
#include "engine/jetstream/catalogue/metadata_pace.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/text/quoted.h"
#include "engine/wire/flow_control.h"

namespace rubus {

namespace {

// The periodic work shares a step that happens anyway, usually that of a heartbeat, which comes
// every 100 ms. It wakes the server only if there is none between these two times.
constexpr Duration look_interval_min = milliseconds(90);
constexpr Duration look_interval_max = milliseconds(120);

// An account has no JetStream here, by a reload or for lack of its JWT, but a peer serves it.
void transfer_disabled_accounts(const StreamTable& streams, const ReportExchange& reports,
                                LeaderTransfers& transfers) {
  for (const auto& [name, account] : streams.accounts()) {
    for (const auto& [member, peer] : reports.peers()) {
      if (account->is_enabled || peer.report.is_stopping || !peer.report.accounts.contains(name)) {
        continue;
      }
      for (const auto& [stream, host] : account->by_name) {
        if (host->leads() && host->log().has_followers()) {
          transfers.start(host->log().group_id(), member);
        }
      }
    }
  }
}
constexpr std::uint64_t work_per_leader_change = 200;  // mostly its log line and history event

bool has_stream_subject(const Catalogue& catalogue, std::string_view account,
                        std::string_view subject) {
  const std::string pattern(subject);
  return std::ranges::any_of(
      catalogue.stream_index().overlap_candidates(account, {&pattern, 1}), [&](GroupId group) {
        return std::ranges::count(catalogue.find(group)->config.subjects, pattern) > 0;
      });
}

// The cache covers what may be uncommitted, so that a follower that keeps up never rereads entries.
RaftSettings raft_settings(const MemoryBudget& memory) {
  RaftSettings settings;
  settings.message_entries_max = 1024;  // a follower appends a message in one step
  settings.cached_bytes_max = memory.cap(shares::transfer, std::uint64_t{8} << 20U);
  return settings;
}

}  // namespace

Replication::Replication(JetStreamContext& context, StreamTable& streams, MemberLinks& links,
                         std::uint64_t generation)
    : context_(context),
      streams_(streams),
      links_(links),
      groups_(raft_settings(context.step.memory), context.step.pool, {},
              RandomStream(context.step.table_seed + generation, "groups").next()),
      catalogue_(context, groups_, links),
      roll_call_(context, streams, groups_, links),
      repair_(context, streams, groups_, links),
      space_(context, groups_, links) {
  context_.catalogue = &catalogue_;
  context_.metadata = &meta_group_;
  context_.groups = &groups_;
  links_.on_joined = [this](const MemberNode& node) {
    reports_.on_joined(node.id);
    catalogue_.on_joined(node);
    balancer_.on_peer_joined();
  };
  links_.on_left = [this](const MemberNode& node) {
    groups_.on_disconnected(node.id);
    catalogue_.on_left(node);
    reports_.on_left(node.id);
    context_.growth.on_left(node.id);
  };
  links_.on_frame = [this](MemberId from, const Slice& frame) { return on_frame(from, frame); };
  // API requests take credit like a stream's messages, or a flood of them would fill the route.
  context_.step.flow->returns_credit = [this](std::string_view server_id, std::string_view account,
                                              std::string_view subject) {
    const auto& peers = links_.all();
    return std::any_of(peers.begin(), peers.end(),
                       [&](const auto& peer) {
                         return links_.find(peer.first)->server_id == server_id &&
                                catalogue_.peer_level(peer.first) >= feature::publish_credit;
                       }) &&
           (subject.starts_with("$JS.API.") ||
            has_stream_subject(catalogue_.certain(), account, subject));
  };
}

Replication::~Replication() {
  context_.step.flow->returns_credit = nullptr;
  links_.on_joined = links_.on_left = nullptr;
}

LocalReplicas::Callbacks Replication::replica_callbacks() {
  return {[this](GroupId group) { reconciler_.on_loaded(group); },
          [this](GroupId group) { relay_.announcer().on_elected(group); },
          [this](GroupId group) { reconciler_.on_leading(group); },
          [this](GroupId group) {
            transfers_.forget(group);
            relay_.announcer().on_leadership_lost(group);
            reconciler_.on_leaving(group);
          }};
}

// ---- start --------------------------------------------------------------------------------------

void Replication::begin(const StoreReady& ready) {
  ensure(!is_begun_, "a node begins once");
  is_begun_ = true;
  for (const LostLog& each : ready.lost) {  // it never had a vote: this node promised nothing
    streams_.lose(each.log, each.why, each.root);
    if (is_shared(each.log) && groups_.find(group_of(each.log)) != nullptr) {
      groups_.remove(group_of(each.log));
    }
  }
  constexpr Duration metadata_wait_max = seconds(3);
  replicas_.delay_sole_voters(context_.step.now + metadata_wait_max);
  groups_.name_self({ready.identity});
  groups_.begin_step(context_.step.now, *context_.step.store);
  groups_.for_each([](RaftGroup& group) { group.begin(); });
  catalogue_.begin();
  renew_metadata_allowance(groups_, *context_.step.options);
  replicas_.adoption.begin(ready);
  replicas_.receiver.on(ready);
  note_offers();
  links_.introduce(groups_.self());
  context_.step.log(LogLevel::info, "JetStream recovered its store");
}

// ---- a step -------------------------------------------------------------------------------------

void Replication::begin_step() {
  groups_.set_memory_short(context_.step.memory.is_loaded());
  groups_.begin_step(context_.step.now, *context_.step.store);
  renew_metadata_allowance(groups_, *context_.step.options);
  replicas_.begin_step();
  context_.unread_for = context_.step.now - groups_.unread_since(context_.step.now);
  relay_.begin_step();
}

bool Replication::on_frame(MemberId from, const Slice& frame) {
  if (!is_begun_) {
    return true;
  }
  if (catalogue_.refuses(from)) {
    return false;
  }
  const std::string_view text = frame.view();
  const NodeFrame kind{text.size() < 2 ? std::uint8_t{0} : static_cast<std::uint8_t>(text[1])};
  switch (kind) {
    case NodeFrame::greeting:
      if (!catalogue_.on_greeting(from, text)) {
        return false;
      }
      exchange_reports();
      memory_reporter_.on_greeting();
      return true;
    case NodeFrame::report: {
      const bool is_valid = reports_.on_report(from, text);
      note_offers();
      return is_valid;
    }
    case NodeFrame::memory_report:
      return memory_reporter_.on_report(from, text);
    case NodeFrame::proposal:
      return catalogue_.on_proposal(text);
    case NodeFrame::dismissal:
      return reconciler_.on_dismissal(text);
    case NodeFrame::list_question:
      return roll_call_.on_question(from, text);
    case NodeFrame::list_answer:
      return roll_call_.on_answer(text);
    case NodeFrame::limits_question:
      return limit_questions_.on_question(from, text);
    case NodeFrame::limits_answer:
      return limit_questions_.on_answer(text);
    case NodeFrame::message_question:
      return repair_.on_question(from, text);
    case NodeFrame::message_answer: {
      const bool is_valid = repair_.on_answer(from, frame);
      replicas_.snapshots.retry_corrupt();
      return is_valid;
    }
    case NodeFrame::replica_status_request:
    case NodeFrame::replica_status:
      return replicas_.memory.on_frame(from, kind, text);
    case NodeFrame::snapshot_skip:
      return replicas_.snapshots.on_skip(from, text);
    case NodeFrame::disk_full:
    case NodeFrame::disk_has_space:
      space_.on_report(from, kind == NodeFrame::disk_full);
      return true;
    default:
      break;
  }
  // What it says may end a leadership: everything that rests on it is written before.
  streams_.write_progress();
  return groups_.on_frame(from, frame);
}

void Replication::end_round() {
  if (!is_begun_ || !catalogue_.halt_reason().empty()) {
    return;
  }
  streams_.write_touched();
  if (context_.step.now + look_interval_max >= look_at_ + look_interval_min) {
    look_at_ = context_.step.now + look_interval_max;
    look();
    watch_space();
  }
  transfers_.transfer_due();
  replicas_.memory.end_round();
  memory_reporter_.end_round();
  take_news();
  if (catalogue_.halt_reason().empty()) {
    continue_long_work();
  }
  // After a halt, Raft counts entries as applied that the state does not contain.
  if (catalogue_.halt_reason().empty() && replicas_.save_checkpoints()) {
    take_news();
  }
  if (replicas_.resume_waiting()) {
    take_news();
  }
  if (catalogue_.halt_reason().empty() && relay_.end_round()) {
    streams_.write_touched();
    take_news();
  }
  for (const auto& [group, sequence] : context_.wanted_repairs) {
    repair_.want(group, sequence);
  }
  for (const GroupId group : context_.wanted_leader_transfers) {
    hand_over(group, {});
  }
  context_.wanted_repairs.clear();
  context_.wanted_leader_transfers.clear();
  if (catalogue_.halt_reason().empty()) {
    replicas_.check_records();
  }
}

void Replication::continue_long_work() {
  if (catalogue_.group().applicable() == 0) {
    context_.another_round.schedule();  // for a step with a new allowance
  }
  roll_call_.answer_lists();
  const bool has_placed = catalogue_.continue_placement();
  const bool has_proposed = metadata_tasks_.run();
  if (reconciler_.catch_up() || has_placed || has_proposed) {
    streams_.write_touched();
    take_news();
  }
}

void Replication::take_news() {
  for (std::vector<RaftNews> all = groups_.end_round(); !all.empty(); all = groups_.end_round()) {
    for (RaftNews& news : all) {
      // One that the news before has ended has nothing more to say.
      std::visit(
          [this](auto& each) {
            if (groups_.find(each.group) != nullptr && catalogue_.halt_reason().empty()) {
              on_news(each);
            }
          },
          news);
    }
    streams_.write_touched();
  }
}

void Replication::end_step() {
  groups_.end_step();
  reconciler_.tell_former_members();
  for (const MemberId peer : groups_.peers_to_write()) {
    if (ByteQueue* const room = links_.room_for(peer)) {
      groups_.write(peer, *room);
      links_.wrote(peer);
    }
  }
}

Instant Replication::wake_at() const {
  return std::min(
      {groups_.wake_at(), look_at_, transfers_.wake_at(), relay_.wake_at(), replicas_.wake_at()});
}

// ---- disk space ---------------------------------------------------------------------------------

void Replication::on(SpaceChanged& changed) {
  groups_.on(changed);
  watch_space();
}

void Replication::watch_space() {
  space_.update();
  for (const auto& [group, follower] : space_.transfers()) {
    hand_over(group, follower);
  }
}

// ---- what groups tell ---------------------------------------------------------------------------

template <class News>
void Replication::on_news(News& news) {
  // Only a follower gets these. They can precede LeaderChanged, and drop the stream with its pulls.
  if constexpr (std::is_same_v<News, EntriesUndone> || std::is_same_v<News, SnapshotArrived>) {
    relay_.announcer().on_leadership_lost(news.group);
  }
  if constexpr (std::is_same_v<News, LeaderChanged>) {
    context_.step.work.charge(work_per_leader_change);
    relay_.announcer().on_leadership_lost(news.group);
    if (news.group != catalogue_group) {
      quorum_watch_.on_leader_changed(news.group, news.leader);
    }
    if (news.is_ours) {
      balancer_.on_elected(news.group);
    }
  }
  if constexpr (std::is_same_v<News, MembershipCommitted>) {
    reconciler_.on(news);
  } else if (news.group == catalogue_group) {
    on_metadata(news);
  } else {
    replicas_.on(news);
  }
}

void Replication::on_metadata(LeaderChanged& news) {
  catalogue_.on(news);
  if (news.is_ours) {
    relay_.announcer().on_elected(catalogue_group);
    advise_meta_leader_elected(context_);
  }
}

void Replication::on_metadata(EntriesCommitted& news) {
  if (news.entries.back().at.index <= catalogue_.group().checkpoint().at.index) {
    return;  // a snapshot of the same round has replaced them
  }
  context_.step.work.charge(news.entries.size() * work_per_metadata_command);
  reconciler_.carry_out(catalogue_.on(news));
}

void Replication::on_metadata(SnapshotArrived& news) {
  if (replicas_.metadata_snapshots.receive(news)) {
    reconciler_.on_metadata_replaced();
    relay_.on_all_assignments();
  }
}

void Replication::on_metadata(LogDiverged& /*news*/) {
  catalogue_.halt(
      "the meta leader lacks committed entries, so other disks have lost synced writes; restart "
      "this server, and if this repeats, keep its files and give it an empty store directory");
}

void Replication::exchange_reports() {
  reports_.update(replicas_.adoption.is_offering());
  note_offers();
}

void Replication::note_offers() {
  catalogue_.set_expects_streams(replicas_.adoption.is_offering() || reports_.has_offering_peer());
}

// Servers that all stop would pass their groups back and forth until their deadline.
bool Replication::hand_over_all() {
  reports_.set_stopping();
  const auto is_stopping = [](const auto& peer) { return peer.second.report.is_stopping; };
  if (!reports_.peers().empty() && std::ranges::all_of(reports_.peers(), is_stopping)) {
    return false;
  }
  return transfers_.start_all() || relay_.has_waiting_senders() || !context_.long_gets.empty();
}

// The peers say when: a removed server no longer receives the metadata log.
void Replication::stop_if_removed() {
  if (reports_.any_peer(&NodeReport::is_receiver_removed)) {
    stop_at_ = std::min(stop_at_, context_.step.now + seconds(2));
  }
  if (stop_at_ != Instant::never() && (!hand_over_all() || context_.step.now >= stop_at_)) {
    advise_server_removed(context_);
    catalogue_.halt(
        "this server was removed from the cluster; to add it again, start it with an empty store "
        "directory");
  }
}

// The peers refuse the later of two servers with one store. It would take the other's place, with
// old data, as soon as that one restarts.
void Replication::stop_if_copy() {
  constexpr Duration link_wait_max = seconds(3);
  const bool is_refused = !links_.twin().empty() && catalogue_.present().size() == 1;
  copy_stops_at_ =
      is_refused ? std::min(copy_stops_at_, context_.step.now + link_wait_max) : Instant::never();
  if (context_.step.now >= copy_stops_at_) {
    catalogue_.halt("server " + in_quotes(links_.twin()) +
                    " runs on a copy of this store, or on its original; this store may be the "
                    "newer one: stop the copy, keep its files, and restart the original");
  }
}

void Replication::look() {
  catalogue_.look();
  if (catalogue_.is_out()) {
    hand_over_all();  // it serves no clients, and nobody else could
  }
  reconciler_.update();
  exchange_reports();
  memory_reporter_.update();
  balancer_.update();
  transfer_disabled_accounts(streams_, reports_, transfers_);
  hung_leaders_.update();
  quorum_watch_.update();
  stop_if_removed();
  stop_if_copy();
  roll_call_.look();
  limit_questions_.expire();
  repair_.look();
  replicas_.snapshots.sweep();
  replicas_.receiver.sweep();
  replicas_.metadata_snapshots.sweep();
  for (const auto& [group, follower] : replicas_.oversized.transfers()) {
    hand_over(group, follower);
  }
}

}  // namespace rubus

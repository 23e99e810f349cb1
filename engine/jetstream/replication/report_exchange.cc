#include "engine/jetstream/replication/report_exchange.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/api/call.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

namespace {

// A tier is reported like an account, under a name that no account can have.
std::string tier_report_name(const std::string& account, const JetstreamTier& tier) {
  return account + " R" + number_text(static_cast<std::uint64_t>(tier.replicas));
}

// Whether `frame` differs from `sent` only in the usage of accounts without a storage limit. Only
// $JS.API.INFO shows that usage, and it asks for fresh reports.
bool differs_only_in_statistics(const std::string& frame, const std::string& sent,
                                const NodeReport& report, const StreamTable& streams) {
  std::optional<NodeReport> known = sent.empty() ? std::nullopt : read_node_report(sent);
  if (!known.has_value()) {
    return false;
  }
  for (const auto& [name, account] : streams.accounts()) {
    const auto usage = report.accounts.find(name);
    if (usage != report.accounts.end() && account->tiers.empty() &&
        account->limits.max_memory < 0 && account->limits.max_file < 0) {
      known->accounts[name] = usage->second;
    }
  }
  return node_report_frame(*known) == frame;
}

}  // namespace

bool ReportExchange::understands_reports(MemberId member) const {
  return std::min(context_.catalogue->peer_level(member), supported_feature_level(context_)) >=
         feature::node_reports;
}

bool ReportExchange::any_peer(bool NodeReport::*flag) const {
  return std::any_of(peers_.begin(), peers_.end(),
                     [flag](const auto& each) { return each.second.report.*flag; });
}

bool ReportExchange::has_offering_peer() const {
  const auto is_awaited = [this](const auto& each) { return context_.step.now < each.second; };
  return any_peer(&NodeReport::offers_streams) || std::ranges::any_of(offering_until_, is_awaited);
}

std::uint64_t ReportExchange::count_leaders() const {
  std::uint64_t count = 0;
  std::as_const(*context_.groups).for_each([&count](const RaftGroup& group) {
    count += group.id() != catalogue_group && !group.followers().empty() ? 1U : 0U;
  });
  return count;
}

// An account without JetStream here is left out, so that peers give this server none of its
// leaders.
NodeReport ReportExchange::report_for(MemberId receiver) const {
  const Catalogue& catalogue = context_.catalogue->certain();
  NodeReport report;
  report.offers_streams = offers_streams_;
  report.is_stopping = is_stopping_ || is_impaired_;
  report.peers = catalogue.feature_level() >= feature::peer_counts ? peers_.size() : 0;
  // The receiver stops at this news. While it votes, the metadata may need it for a quorum.
  report.is_receiver_removed =
      catalogue.is_dismissed(receiver, NodeGone::every_process) &&
      !catalogue.is_moving_off(receiver) &&
      !context_.catalogue->group().committed_membership().is_voter(receiver);
  for (const auto& [name, account] : streams_.accounts()) {
    if ((!account->by_name.empty() || account->requests > 0) && account->is_enabled) {
      report.accounts[name] = {account->stored, 0, account->requests, account->refusals};
      for (const JetstreamTier& tier : account->tiers) {
        report.accounts[tier_report_name(name, tier)].stored =
            account->tier_usage[AccountStreams::tier_index(tier.replicas)].stored;
      }
    }
  }
  return report;
}

void ReportExchange::update(bool offers_streams) {
  constexpr Duration repeat_interval = seconds(5);
  offers_streams_ = offers_streams;
  // Servers notice a failed or returning peer up to about 2 s apart.
  const auto is_better = [this](const auto& each) { return reaches_more(each.second.report); };
  cut_off_at_ = std::ranges::any_of(peers_, is_better)
                    ? std::min(cut_off_at_, context_.step.now + seconds(4))
                    : Instant::never();
  const bool is_impaired = context_.step.is_disk_hung || is_cut_off();
  if (std::exchange(is_impaired_, is_impaired) != is_impaired) {
    note_stopping_members();
  }
  const bool has_jumped = clock_.differs_from({context_.step.now, context_.step.wall});
  clock_ = {context_.step.now, context_.step.wall};
  for (const auto& [member, session] : links_.all()) {
    if (!understands_reports(member)) {
      continue;
    }
    Peer& peer = peers_[member];
    NodeReport report = report_for(member);
    std::string frame = node_report_frame(report);
    if (context_.step.now >= peer.repeat_at || has_jumped ||
        (frame != peer.sent && !differs_only_in_statistics(frame, peer.sent, report, streams_))) {
      report.clock = clock_;
      report.replaced_clocks = context_.peer_clocks.replaced_clocks(clock_);
      send_node_frame(links_, context_.step.pool, member, node_report_frame(report));
      peer.sent = std::move(frame);
      peer.repeat_at = context_.step.now + repeat_interval;
    }
  }
  if (wants_streams_) {
    ask();
  }
  finish_refreshes();
}

void ReportExchange::ask() {
  ++questions_;
  for (auto& [member, peer] : peers_) {
    NodeReport report = report_for(member);
    report.question = questions_;
    report.wants_streams = wants_streams_;
    send_node_frame(links_, context_.step.pool, member, node_report_frame(report));
    peer.sent.clear();
  }
  wants_streams_ = false;
}

void ReportExchange::answer(MemberId receiver, const NodeReport& question) {
  NodeReport report = report_for(receiver);
  report.answer = question.question;
  report.wants_streams = question.wants_streams;
  report.leaders = count_leaders();
  for (const auto& [name, account] : streams_.accounts()) {
    if (report.accounts.contains(name)) {
      report.accounts[name] = local_usage(*account);
      for (const JetstreamTier& tier : account->tiers) {
        report.accounts[tier_report_name(name, tier)] = local_tier_usage(*account, tier.replicas);
      }
    }
  }
  for (const auto& [number, host] : streams_.all()) {
    if (!question.wants_streams || report.streams.size() == NodeReport::streams_max) {
      break;
    }
    if (host->leads() && !host->log().group().membership().is_voter(receiver)) {
      const Stream& stream = host->stream();
      report.streams[host->log().group_id()] = {stream.messages().messages(), stream.bytes(),
                                                host->state().consumers().counts().listed,
                                                stream.last_sequence(), stream.last_time()};
    }
  }
  send_node_frame(links_, context_.step.pool, receiver, node_report_frame(report));
  peers_[receiver].sent.clear();
}

bool ReportExchange::on_report(MemberId from, std::string_view frame) {
  std::optional<NodeReport> report = read_node_report(frame);
  if (!report.has_value()) {
    return false;
  }
  if (report->question != 0) {
    answer(from, *report);
  }
  if (report->clock.has_value()) {
    context_.peer_clocks.on_report(from, *report->clock, report->replaced_clocks,
                                   context_.step.now);
  }
  NodeReport& known = peers_[from].report;
  if (report->answer == 0 || !report->wants_streams) {
    report->streams = std::move(known.streams);
  }
  if (report->answer == 0) {
    report->answer = known.answer;
    report->leaders = known.leaders;
    for (auto& [name, usage] : report->accounts) {
      usage.consumers = known.accounts[name].consumers;
    }
  }
  known = *std::move(report);
  offering_until_.erase(from);
  note_stopping_members();
  sum_usage();
  finish_refreshes();
  return true;
}

// A meta leader announces itself when it is greeted, and held requests then reach it on the route.
// It must know of the offer by then.
void ReportExchange::on_joined(MemberId member) {
  if (offers_streams_ && feature_level(context_) >= feature::node_reports) {
    send_node_frame(links_, context_.step.pool, member, node_report_frame(report_for(member)));
  }
}

// The usage of an offline server no longer counts: a purge could not reduce it.
void ReportExchange::on_left(MemberId member) {
  constexpr Duration restart_time = seconds(10);
  if (peers_[member].report.offers_streams) {
    offering_until_[member] = context_.step.now + restart_time;
  }
  peers_.erase(member);
  context_.peer_clocks.on_left(member);
  note_stopping_members();
  sum_usage();
}

void ReportExchange::set_stopping() {
  if (!std::exchange(is_stopping_, true)) {
    note_stopping_members();
    update(offers_streams_);
  }
}

void ReportExchange::note_stopping_members() {
  SortedSet<MemberId> members;
  for (const auto& [member, peer] : peers_) {
    if (peer.report.is_stopping) {
      members.insert(member);
    }
  }
  if (is_stopping_ || is_impaired_) {
    members.insert(context_.groups->self());
  }
  context_.groups->set_stopping_members(std::move(members));
}

void ReportExchange::sum_usage() {
  const auto sum_of = [this](const std::string& name) {
    AccountUsage sum;
    for (const auto& [member, peer] : peers_) {
      if (const auto usage = peer.report.accounts.find(name); usage != peer.report.accounts.end()) {
        sum.add(usage->second);
      }
    }
    return sum;
  };
  for (const auto& [name, account] : streams_.accounts()) {
    account->remote = sum_of(name);
    for (const JetstreamTier& tier : account->tiers) {
      account->tier_usage[AccountStreams::tier_index(tier.replicas)].remote =
          sum_of(tier_report_name(name, tier));
    }
  }
}

// Requests that arrive while a question is open share the next one.
void ReportExchange::refresh(std::function<void()> then) {
  constexpr std::size_t refreshes_max = 64;
  if (peers_.empty() || refreshes_.size() == refreshes_max) {
    then();
    return;
  }
  refreshes_.push_back({questions_ + 1, context_.step.now + milliseconds(500), std::move(then)});
  if (refreshes_.size() == 1) {
    ask();
  }
}

void ReportExchange::finish_refreshes() {
  while (!refreshes_.empty()) {
    const std::uint64_t question = refreshes_.front().question;
    if (question > questions_) {
      ask();
    }
    const auto is_behind = [question](const auto& each) {
      return each.second.report.answer < question;
    };
    if (context_.step.now < refreshes_.front().deadline &&
        std::any_of(peers_.begin(), peers_.end(), is_behind)) {
      return;
    }
    const std::function<void()> then = std::move(refreshes_.front().then);
    refreshes_.pop_front();
    then();
  }
}

}  // namespace rubus

// Start, dispatch, and what every role does: terms, the log, the news.
#include "engine/raft/raft_group.h"

#include <algorithm>
#include <optional>
#include <type_traits>
#include <variant>

#include "engine/base/text_number.h"
#include "engine/raft/own_entry.h"

namespace rubus {

RaftGroup::RaftGroup(RaftContext& context, GroupId id, LogId log)
    : context_(context),
      id_(id),
      log_id_(log),
      random_(context.seed, "raft " + number_text(id.value)),
      quiet_since_(context.now) {
  ensure(id.value != 0 && log.value != 0, "a group has a name, and a log");
  be_patient();
}

// ---- start --------------------------------------------------------------------------------------

bool RaftGroup::restore(const LogFound& found, std::string_view state) {
  term_ = found.vote.term;
  vote_ = {found.vote.vote};
  is_whole_ = found.vote.is_whole;
  if (found.checkpoint == 0) {
    return true;
  }
  PackReader reader(state);
  const std::uint64_t term = reader.number();
  std::optional<Membership> membership = read_membership(reader);
  if (!membership.has_value()) {
    return false;
  }
  checkpoint_ = {{term, found.checkpoint}, std::move(*membership)};
  log_.restart(checkpoint_.at);
  memberships_.restart(found.checkpoint, checkpoint_.membership);
  commit_ = applied_ = found.checkpoint;
  return true;
}

bool RaftGroup::restore(const StoredEntry& stored) {
  RaftEntry entry;
  entry.at = {stored.term, stored.index};
  entry.sequence = stored.sequence;
  entry.body = stored.bytes;
  if (stored.index != log_.last().index + 1 || stored.term < log_.last().term) {
    return false;
  }
  if (entry.is_own()) {
    const std::optional<OwnEntry> own = read_own_entry(entry);
    if (!own.has_value()) {
      return false;
    }
    if (own->membership.has_value()) {
      memberships_.append(stored.index, *own->membership);
    }
  }
  log_.append(std::move(entry));
  log_.trim(0, context_.settings.cached_bytes_max);
  return true;
}

void RaftGroup::found(const Membership& membership) {
  ensure(rubus::is_sound(membership), "a group begins with members");
  if (log_.last().index != 0) {
    return;
  }
  if (term_ == 0) {
    term_ = 1;
    save_vote();
  }
  append(own_entry(context_, {1, 1}, &membership));
  hurry_if_alone();
}

void RaftGroup::join() {
  ensure(log_.last().index == 0, "whoever joins has nothing yet");
  if (term_ == 0) {
    term_ = 1;
  }
  is_whole_ = false;
  save_vote();
}

void RaftGroup::begin() {
  log_.set_durable(log_.last().index);
  if (log_.last().term > term_) {
    term_ = log_.last().term;
    vote_ = {};
  }
  saved_term_ = term_;
  saved_vote_ = vote_;
  quiet_since_ = context_.now;
  repair_ticket_ = random_.next();
  hurry_if_alone();
}

// Nobody else could lead a group of one.
void RaftGroup::hurry_if_alone() {
  if (is_alone()) {
    patience_ = {};
  }
}

// ---- events -------------------------------------------------------------------------------------

void RaftGroup::on_message(MemberId from, RaftMessage& message) {
  if (has_failed_ || from == context_.self || message.term > term_max) {
    return;
  }
  if (const auto* const request = std::get_if<VoteRequest>(&message.body)) {
    on_vote_request(from, message.term, *request);
    return;
  }
  if (const auto* const reply = std::get_if<VoteReply>(&message.body);
      reply != nullptr && reply->is_trial) {
    on_trial_reply(from, message.term, *reply);
    return;
  }
  if (message.term < term_) {
    on_stale(from, message.body);
    return;
  }
  if (message.term > term_) {
    enter_term(message.term);
  }
  std::visit(
      [this, from](auto& body) {
        if constexpr (!std::is_same_v<std::decay_t<decltype(body)>, VoteRequest>) {
          on(from, body);
        }
      },
      message.body);
}

void RaftGroup::on_time() {
  if (has_failed_) {
    return;
  }
  const Instant now = context_.now;
  if (role_ != RaftRole::leader) {
    if (may_campaign() && now >= quiet_since_ + patience_) {
      campaign(false);
    }
    ask_for_repair();
    return;
  }
  if (heir_.value != 0 && now >= heir_until_) {
    heir_ = {};
  }
  if (!reads_.empty() && now >= beat_at_ + context_.settings.retry_interval) {
    wants_beat_ = true;
  }
  for (FollowerProgress& each : followers_) {
    if (each.is_waiting() && now >= each.sent + context_.settings.retry_interval) {
      ask_again(each);
    }
  }
  if (now >= quorum_check_at_) {
    check_quorum();
  }
}

Instant RaftGroup::wake_at() const {
  // What is due already is for the next step.
  return has_failed_ ? Instant::never() : std::max(due_at(), context_.now + nanoseconds(1));
}

Instant RaftGroup::due_at() const {
  const Duration retry = context_.settings.retry_interval;
  if (role_ != RaftRole::leader) {
    const Instant campaign_at = may_campaign() ? quiet_since_ + patience_ : Instant::never();
    const bool wants_repair = !is_whole_ && leader_.value != 0 && repair_until_ == 0;
    return wants_repair ? std::min(campaign_at, repair_asked_ + retry) : campaign_at;
  }
  Instant at = quorum_check_at_;
  if (heir_.value != 0) {
    at = std::min(at, heir_until_);
  }
  if (!reads_.empty()) {
    at = std::min(at, beat_at_ + retry);
  }
  for (const FollowerProgress& each : followers_) {
    at = each.is_waiting() ? std::min(at, each.sent + retry) : at;
  }
  return at;
}

bool RaftGroup::is_idle() const {
  if (has_failed_ || !is_whole_ || leader_.value == 0) {
    return false;
  }
  if (role_ != RaftRole::leader) {
    return matched_ >= leader_commit_ && lag() == 0 && applied_ == commit_;
  }
  return is_ready() && heir_.value == 0 && reads_.empty() &&
         std::all_of(followers_.begin(), followers_.end(), [this](const FollowerProgress& each) {
           return each.match == log_.last().index && !each.is_waiting();
         });
}

void RaftGroup::on(const EntriesDurable& durable) {
  // What was cut off since says nothing of what stands there now.
  if (durable.cuts == cuts_) {
    log_.set_durable(durable.index);
  }
}

void RaftGroup::on(const VoteDurable& durable) {
  saved_term_ = durable.term;
  saved_vote_ = {durable.vote};
}

void RaftGroup::on_store_failed() {
  if (role_ == RaftRole::leader) {
    report(RaftEventKind::stepped_down_for_storage);
    retire();
  }
  become_follower({});
  has_failed_ = true;
}

void RaftGroup::finish_step() {
  if (!has_failed_) {
    if (role_ == RaftRole::candidate && !has_asked_ && is_vote_durable()) {
      has_asked_ = true;
      granted_ = {context_.self};
      ask_for_votes(false);
      count_votes();
    }
    if (promised_.value != 0 && is_vote_durable()) {
      send(std::exchange(promised_, {}), VoteReply{false, true});
    }
    if (role_ == RaftRole::leader) {
      finish_leading();
    } else {
      check_repair();
      answer_leader();
    }
    apply();
    kept_up_at_ = lag() == 0 ? std::max(kept_up_at_, told_at_) : kept_up_at_;
  }
  tell();
  forget_needless();
}

// ---- what every role does -----------------------------------------------------------------------

RaftEvent& RaftGroup::report(RaftEventKind kind, MemberId peer) {
  return context_.events.emplace_back(RaftEvent{kind, id_, term_, peer, commit_, {}});
}

void RaftGroup::enter_term(std::uint64_t term) {
  ensure(term > term_, "terms go forward");
  if (role_ == RaftRole::leader) {
    report(is_handing_over() ? RaftEventKind::stepped_down_for_transfer
                             : RaftEventKind::stepped_down_for_term,
           heir_);
  }
  term_ = term;
  vote_ = {};
  save_vote();
  become_follower({});
  // Several terms without an entry suggest that votes take longer than the timeout to reach disks.
  const std::uint64_t empty_terms = std::clamp<std::uint64_t>(term_ - log_.last().term, 3, 6);
  patience_ = patience_ * static_cast<std::int64_t>(empty_terms - 2);
}

void RaftGroup::become_follower(MemberId leader) {
  if (role_ == RaftRole::leader) {
    followers_.clear();
    drop_reads();
    heir_ = {};
    quiet_since_ = kept_up_at_ = context_.now;
  }
  role_ = RaftRole::follower;
  leader_ = leader;
  promised_ = {};
  matched_ = answered_ = 0;
  owes_answer_ = false;
  repair_until_ = 0;
  incoming_ = {};  // the application forgets its half, too, when it hears of another leader
  be_patient();
}

void RaftGroup::save_vote() const {
  const SaveVote vote{log_id_, term_, vote_.value, is_whole_};
  std::vector<StoreWish>& wishes = context_.store->list;
  SaveVote* const last = wishes.empty() ? nullptr : std::get_if<SaveVote>(&wishes.back());
  if (last != nullptr && last->log == log_id_) {
    *last = vote;
  } else {
    wishes.emplace_back(vote);
  }
}

void RaftGroup::write(const RaftEntry& entry, std::string_view text) const {
  AppendEntry append;
  append.log = log_id_;
  append.index = entry.at.index;
  append.term = entry.at.term;
  append.sequence = entry.sequence;
  append.text_at = static_cast<std::uint32_t>(context_.store->text.size());
  append.text_size = static_cast<std::uint32_t>(text.size());
  append.body = entry.body;
  append.is_urgent = entry.is_urgent;
  context_.store->text.append(text);
  wish(std::move(append));
}

void RaftGroup::append(RaftEntry entry) {
  write(entry, entry.text.view());
  if (entry.is_own()) {
    std::optional<OwnEntry> own = read_own_entry(entry);
    ensure(own.has_value(), "own entries were looked at before");
    if (own->membership.has_value()) {
      memberships_.append(entry.at.index, std::move(*own->membership));
    }
  }
  log_.append(std::move(entry));
}

void RaftGroup::cut(std::uint64_t after) {
  ensure(after >= commit_, "what is committed stays");
  log_.cut(after);
  memberships_.cut(after);
  matched_ = std::min(matched_, after);
  wish(DropSuffix{log_id_, after, ++cuts_});
  if (applied_ > after) {
    applied_ = after;
    is_undone_ = true;
    context_.news.emplace_back(EntriesUndone{id_, after});
  }
}

void RaftGroup::tell() {
  if (commit_ > told_commit_) {
    told_commit_ = commit_;
    context_.news.emplace_back(CommitAdvanced{id_, commit_});
  }
  const std::uint64_t newest = memberships_.last_index();
  if (newest > told_membership_ && newest <= commit_) {
    if (told_membership_ != 0) {
      report(RaftEventKind::membership_changed);
    }
    told_membership_ = newest;
    context_.news.emplace_back(MembershipCommitted{id_, membership()});
  }
  tell_leader();
}

void RaftGroup::tell_leader() {
  const bool is_ours = is_ready();
  const MemberId leader = role_ == RaftRole::leader && !is_ours ? MemberId() : leader_;
  if (leader != told_leader_ || (leader.value != 0 && term_ != told_term_)) {
    told_leader_ = leader;
    told_term_ = term_;
    context_.news.emplace_back(LeaderChanged{id_, term_, leader, is_ours});
  }
}

}  // namespace rubus

// How a leader brings its log to the others, and how it changes who they are (thesis 3.5, 3.10, 4,
// 10.2).
#include <algorithm>
#include <utility>

#include "engine/raft/own_entry.h"
#include "engine/raft/raft_group.h"

namespace rubus {

namespace {

// Of an entry, besides its bytes: keeps messages of many empty ones bounded.
constexpr std::uint64_t entry_overhead = 32;

void insert(std::vector<MemberId>& members, MemberId member) {
  members.insert(std::lower_bound(members.begin(), members.end(), member), member);
}

void erase(std::vector<MemberId>& members, MemberId member) {
  members.erase(std::remove(members.begin(), members.end(), member), members.end());
}

}  // namespace

// ---- wishes -------------------------------------------------------------------------------------

bool RaftGroup::may_propose() const {
  return is_leading() && (context_.space_left != SpaceLeft::none || can_store_messages()) &&
         uncommitted_before_ + uncommitted_behind_ < context_.settings.uncommitted_bytes_max;
}

bool RaftGroup::has_quorum_with_space() const {
  if (context_.without_space.empty() || is_replicated_memory_log(log_id_)) {
    return true;
  }
  const auto with_space = std::ranges::count_if(membership().voters, [this](MemberId voter) {
    return !context_.without_space.contains(voter);
  });
  return static_cast<std::size_t>(with_space) >= membership().quorum();
}

std::uint64_t RaftGroup::propose(std::string_view text, Slice body, std::uint64_t sequence,
                                 bool is_urgent) {
  ensure(is_leading(), "whoever proposes has asked");
  RaftEntry entry;
  entry.at = {term_, log_.last().index + 1};
  entry.sequence = sequence;
  entry.body = std::move(body);
  entry.is_urgent = is_urgent;
  write(entry, text);
  uncommitted_behind_ += text.size() + entry.body.size() + entry_overhead;
  if (!followers_.empty()) {
    entry.text = context_.keep(text);
  }
  log_.append(std::move(entry));
  if (followers_.empty()) {
    log_.trim(index_max, 0);  // its text was not kept: whoever joins later reads it from the disk
  }
  return ++applied_;
}

ChangeVerdict RaftGroup::change(MembershipStep step, MemberId member) {
  if (!is_ready() || heir_.value != 0) {
    return ChangeVerdict::not_leading;
  }
  if (memberships_.last_index() > commit_) {
    return ChangeVerdict::change_is_open;
  }
  Membership next = membership();
  if (step == MembershipStep::promote) {
    if (!next.is_learner(member)) {
      return ChangeVerdict::pointless;
    }
    // Whoever lends no vote yet would leave the others without a quorum if this leader went now.
    const FollowerProgress& learner = *find(member);
    if (!learner.has_caught_up || !learner.is_counted) {
      return ChangeVerdict::not_caught_up;
    }
  }
  const bool is_member = next.is_voter(member) || next.is_learner(member);
  erase(next.voters, member);
  erase(next.learners, member);
  if (step != MembershipStep::remove) {
    insert(step == MembershipStep::promote ? next.voters : next.learners, member);
  }
  if (is_member == (step == MembershipStep::add_learner) || !rubus::is_sound(next)) {
    return ChangeVerdict::pointless;
  }
  append(own_entry(context_, {term_, log_.last().index + 1}, &next));
  applied_ = log_.last().index;
  follow_membership();
  return ChangeVerdict::accepted;
}

const FollowerProgress* RaftGroup::find_heir(MemberId to) const {
  const FollowerProgress* heir = nullptr;
  for (const FollowerProgress& each : followers_) {
    if (membership().is_voter(each.id) && each.is_counted && is_there(each) &&
        (to.value == 0 || each.id == to) && (heir == nullptr || each.match > heir->match)) {
      heir = &each;
    }
  }
  return heir;
}

bool RaftGroup::hand_over(MemberId to) {
  const FollowerProgress* const heir = find_heir(to);
  if (role_ != RaftRole::leader || heir == nullptr) {
    return false;
  }
  heir_ = heir->id;
  heir_until_ = context_.now + context_.settings.election_timeout;
  is_heir_told_ = false;
  return true;
}

void RaftGroup::beat() { wants_beat_ = true; }

// ---- who they are -------------------------------------------------------------------------------

FollowerProgress* RaftGroup::find(MemberId member) {
  const auto found =
      std::find_if(followers_.begin(), followers_.end(),
                   [member](const FollowerProgress& each) { return each.id == member; });
  return found == followers_.end() ? nullptr : &*found;
}

void RaftGroup::follow_membership() {
  std::vector<MemberId> others = membership().voters;
  for (const MemberId learner : membership().learners) {
    insert(others, learner);
  }
  erase(others, context_.self);
  std::vector<FollowerProgress> followers;
  for (const MemberId member : others) {
    FollowerProgress* const known = find(member);
    followers.push_back(known != nullptr
                            ? std::move(*known)
                            : FollowerProgress(member, log_.last().index, context_.now));
  }
  followers_ = std::move(followers);
  if (is_alone()) {
    quorum_check_at_ = Instant::never();
  } else if (quorum_check_at_ == Instant::never()) {
    quorum_check_at_ = context_.now + context_.settings.election_timeout;
  }
}

void RaftGroup::watch_learner(FollowerProgress& learner) const {
  if (learner.has_caught_up || learner.match < learner.round_end) {
    return;
  }
  // In an idle group the next round is empty, and no reply would ever end it.
  learner.has_caught_up = learner.match == log_.last().index ||
                          context_.now <= learner.round_began + context_.settings.election_timeout;
  learner.round_end = log_.last().index;
  learner.round_began = context_.now;
}

// ---- answers ------------------------------------------------------------------------------------

void RaftGroup::on(MemberId from, const AppendReply& reply) {
  FollowerProgress* const follower = find(from);
  if (follower == nullptr) {
    return;
  }
  follower->heard = context_.now;
  follower->is_counted = reply.is_counted;
  if (reply.is_refused) {
    on_refused(*follower, reply);
    return;
  }
  if (reply.index > log_.last().index) {
    return;  // nobody has more of our log than we do
  }
  follower->note_match(reply.index);
  const bool has_arrived = follower->state == FollowerProgress::State::snapshot &&
                           follower->match >= follower->snapshot.at.index;
  if (follower->state == FollowerProgress::State::probing || has_arrived) {
    follower->change(FollowerProgress::State::streaming, follower->match + 1);
  }
  watch_learner(*follower);
}

// Where may the logs meet? Both sides skip whole terms, so that a few questions are enough.
void RaftGroup::on_refused(FollowerProgress& from, const AppendReply& reply) {
  const bool is_probing = from.state == FollowerProgress::State::probing;
  const bool is_asked_for = is_probing && reply.index == from.next - 1;
  if (!from.is_counted || (is_asked_for && reply.index == from.match)) {
    // It lost what it had acknowledged, whether it knows that or not.
    from.lose_match(log_.last().index, context_.now);
  }
  const bool is_late = is_probing ? !is_asked_for : reply.index <= from.match;
  if (from.state == FollowerProgress::State::snapshot || is_late) {
    return;
  }
  if (reply.index <= log_.base().index) {
    begin_snapshot(from);
    return;
  }
  const LogPosition meet =
      log_.last_at_most(std::min(reply.hint.index, reply.index - 1), reply.hint.term);
  from.change(FollowerProgress::State::probing, meet.index + 1);
}

void RaftGroup::on(MemberId from, const BeatReply& reply) {
  FollowerProgress* const follower = find(from);
  if (follower == nullptr) {
    return;
  }
  follower->heard = context_.now;
  follower->round = std::max(follower->round, std::min(reply.round, round_));
  if (reply.is_behind && follower->state == FollowerProgress::State::streaming &&
      !follower->is_waiting()) {
    follower->change(FollowerProgress::State::probing, follower->next);
  }
}

void RaftGroup::on(EntriesRead& read) {
  if (read.ticket == applying_) {
    applying_ = {};
    EntriesCommitted news{id_, {}};
    for (StoredEntry& each : read.entries) {
      RaftEntry entry{{each.term, each.index}, each.sequence, {}, std::move(each.bytes), true};
      if (entry.at.index == applied_ + 1 && applied_ < commit_) {
        ++applied_;
        if (!entry.is_own()) {
          news.entries.push_back(std::move(entry));
        }
      }
    }
    if (!news.entries.empty()) {
      context_.news.emplace_back(std::move(news));
    }
    return;
  }
  const auto reader =
      std::find_if(followers_.begin(), followers_.end(),
                   [&read](const FollowerProgress& each) { return each.reading == read.ticket; });
  if (reader == followers_.end()) {
    return;
  }
  reader->reading = {};
  damaged_ = std::max(damaged_, read.damaged);
  if (read.entries.empty() || read.entries.front().index != reader->next ||
      reader->next <= log_.base().index) {
    begin_snapshot(*reader);
    return;
  }
  AppendRequest request{log_.at(reader->next - 1), commit_, {}};
  std::uint64_t bytes = 0;
  for (StoredEntry& each : read.entries) {
    bytes += each.bytes.size() + entry_overhead;
    request.entries.push_back({{each.term, each.index}, each.sequence, {}, std::move(each.bytes)});
  }
  const std::uint64_t last = request.entries.back().at.index;
  send(reader->id, std::move(request));
  reader->note_sent(last, bytes, context_.now);
}

// ---- what follows -------------------------------------------------------------------------------

void RaftGroup::replicate(FollowerProgress& to) {
  while (to.may_send(context_.settings) &&
         (to.state == FollowerProgress::State::probing || to.next <= log_.last().index) &&
         send_entries(to)) {
  }
}

// False: they have to be read first, or are no more.
bool RaftGroup::send_entries(FollowerProgress& to) {
  const RaftSettings& settings = context_.settings;
  if (to.next <= std::max(log_.base().index, damaged_)) {
    begin_snapshot(to);
    return false;
  }
  AppendRequest request{log_.at(to.next - 1), commit_, {}};
  std::uint64_t bytes = 0;
  for (std::uint64_t index = to.next;
       bytes < settings.message_bytes_max && request.entries.size() < settings.message_entries_max;
       ++index) {
    const RaftEntry* const entry = log_.find(index);
    if (entry == nullptr) {
      break;
    }
    bytes += entry->size() + entry_overhead;
    request.entries.push_back(*entry);
  }
  if (request.entries.empty() && to.next <= log_.last().index) {
    to.reading = {++tickets_};
    const bool is_vital = to.next > commit_;  // no checkpoint can stand for it
    wish(ReadEntries{to.reading, log_id_, to.next, log_.last().index, settings.message_bytes_max,
                     is_vital});
    return false;
  }
  const std::uint64_t last = to.next - 1 + request.entries.size();
  send(to.id, std::move(request));
  to.note_sent(last, bytes, context_.now);
  return true;
}

// No answer: a question without entries tells what was lost on the way.
void RaftGroup::ask_again(FollowerProgress& to) {
  to.sent = context_.now;
  // A full follower cannot reach a purge that comes after messages. A snapshot skips them.
  if (to.state == FollowerProgress::State::probing && to.next <= checkpoint_.at.index &&
      context_.without_space.contains(to.id) && is_there(to)) {
    begin_snapshot(to);
    return;
  }
  if (to.state == FollowerProgress::State::probing) {
    to.is_asked = false;
  } else if (to.state == FollowerProgress::State::snapshot) {
    context_.news.emplace_back(SnapshotWanted{id_, to.id, to.snapshot.at, to.offset});
  } else if (to.next <= log_.base().index) {
    begin_snapshot(to);
  } else {
    send(to.id, AppendRequest{log_.at(to.next - 1), commit_, {}});
  }
}

void RaftGroup::finish_leading() {
  advance_commit();
  if (!membership().is_voter(context_.self) && memberships_.last_index() <= commit_) {
    report(RaftEventKind::stepped_down_after_removal);
    retire();
    become_follower({});
    return;
  }
  answer_reads();
  for (FollowerProgress& each : followers_) {
    replicate(each);
    if (wants_beat_) {
      send(each.id, Beat{commit_, round_});
      beat_at_ = context_.now;
    }
  }
  wants_beat_ = false;
  const FollowerProgress* const heir = heir_.value == 0 ? nullptr : find(heir_);
  if (heir != nullptr && !is_heir_told_ && heir->match == log_.last().index) {
    is_heir_told_ = true;
    send(heir_, TakeOver());
  }
}

// Leads no more: the next one need not wait until that is noticed.
void RaftGroup::retire() {
  if (hand_over({})) {
    send(heir_, TakeOver());
  }
}

}  // namespace rubus

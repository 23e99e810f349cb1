#include "tests/engine/raft/raft_world.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "engine/base/checksum.h"
#include "engine/base/ensure.h"
#include "engine/base/packed.h"

namespace rubus::raft_test {

namespace {

// Parts of a checkpoint: the application's hash, and what the group keeps.
constexpr std::uint64_t state_key = 0;
constexpr std::uint64_t group_key = 1;
// A state is padded, so that it takes several pieces to send it.
constexpr std::size_t state_bytes = 250;
constexpr int rounds_at_most = 10'000;  // of a step

std::string state_text(std::uint64_t index, std::uint64_t state) {
  std::string text;
  PackWriter writer(text);
  writer.number(index);
  writer.number(state);
  text.resize(state_bytes, '.');
  return text;
}

std::pair<std::uint64_t, std::uint64_t> read_state(std::string_view text) {
  PackReader reader(text);
  const std::uint64_t index = reader.number();
  return {index, reader.number()};
}

}  // namespace

std::string text_of(RaftRole role) {
  constexpr std::array<const char*, 4> names{"follower", "trial", "candidate", "leader"};
  return names.at(static_cast<std::size_t>(role));
}

std::string text_of(const RaftMessage& message) {
  constexpr std::array<const char*, 11> names{
      "vote_request", "vote_reply", "append",         "append_reply",   "beat",        "beat_reply",
      "take_over",    "snapshot",   "snapshot_reply", "repair_request", "repair_reply"};
  std::string text = names.at(message.body.index());
  text += " term=" + std::to_string(message.term);
  const auto number = [&text](const char* name, std::uint64_t value) {
    text += std::string(" ") + name + "=" + std::to_string(value);
  };
  if (const auto* const request = std::get_if<VoteRequest>(&message.body)) {
    text += request->is_trial ? " trial" : "";
    number("last", request->last.index);
  } else if (const auto* const vote = std::get_if<VoteReply>(&message.body)) {
    text += vote->is_trial ? " trial" : "";
    text += vote->is_granted ? " granted" : " denied";
  } else if (const auto* const append = std::get_if<AppendRequest>(&message.body)) {
    number("before", append->before.index);
    number("entries", append->entries.size());
    number("commit", append->commit);
  } else if (const auto* const reply = std::get_if<AppendReply>(&message.body)) {
    text += reply->is_refused ? " refused" : "";
    text += reply->is_counted ? "" : " damaged";
    number("index", reply->index);
    if (reply->held > reply->index) {
      number("held", reply->held);
    }
  } else if (const auto* const piece = std::get_if<SnapshotPiece>(&message.body)) {
    number("at", piece->snapshot.at.index);
    number("offset", piece->offset);
  }
  return text;
}

RaftWorld::RaftWorld(std::uint64_t seed, const RaftSettings& settings)
    : seed_(seed), settings_(settings) {}

Member& RaftWorld::add_member(bool joins) {
  members_.push_back(std::make_unique<Member>(MemberId{members_.size() + 1}, pool_));
  members_.back()->joins = joins;
  start(*members_.back());
  return *members_.back();
}

void RaftWorld::found(std::size_t members) {
  Membership first;
  for (std::size_t number = 1; number <= members; ++number) {
    first.voters.push_back({number});
  }
  while (members_.size() < members) {
    add_member();
  }
  for (const std::unique_ptr<Member>& each : members_) {
    step(*each, [&first](RaftGroup& group) { group.found(first); });
  }
}

// ---- life of a member ---------------------------------------------------------------------------

void RaftWorld::start(Member& member) {
  ++member.starts;
  member.context = std::make_unique<RaftContext>(
      settings_, pool_, member.id,
      hash_of("start " + std::to_string(member.starts), seed_ + member.id.value));
  member.context->loss_entry = "loss";
  member.context->now = now;
  member.context->store = &wishes_;
  member.group = std::make_unique<RaftGroup>(*member.context, group_id, log);
  for (StoreEvent& event : member.store.start()) {
    if (auto* const found = std::get_if<LogFound>(&event)) {
      std::string kept;
      for (const CheckpointPart& part : found->parts) {
        if (part.key == group_key) {
          kept = part.bytes;
        } else {
          const auto [index, state] = read_state(part.bytes);
          member.states[index] = state;
        }
      }
      ensure(member.group->restore(*found, kept), "what was written can be read");
    } else if (auto* const entries = std::get_if<EntriesFound>(&event)) {
      for (const StoredEntry& entry : entries->entries) {
        ensure(member.group->restore(entry), "what was written can be read");
      }
    }
  }
  step(member, [&member](RaftGroup& each) {
    each.begin();
    if (member.joins && each.term() == 0) {
      each.join();
    }
    if (std::optional<HeldEntries> held = std::exchange(member.held, std::nullopt)) {
      each.restore(std::move(*held));
    }
  });
}

void RaftWorld::begin_anew(Member& member) {
  crash(member, 0);
  judge.note_loss(member, member.store.disk(log), false);
  member.store.forget(log);
  member.joins = true;
  start(member);
}

void RaftWorld::crash(Member& member, std::size_t survivors, bool is_outage) {
  member.held = is_outage ? member.group->held_entries() : std::nullopt;
  const bool keeps_memory = is_outage && member.group->log().durable() != 0;
  member.group.reset();
  member.context.reset();
  member.store.crash(survivors);
  member.lost_memory =
      member.store.disk(log).vote.is_marked && (member.lost_memory || !keeps_memory);
  member.states.clear();
  member.incoming.clear();
  member.reads.clear();
}

void RaftWorld::disconnect(Member& member, MemberId peer) {
  if (member.is_up()) {
    step(member, [peer](RaftGroup& group) { group.on_disconnected(peer); });
  }
}

Member* RaftWorld::leader() {
  Member* newest = nullptr;
  for (const std::unique_ptr<Member>& each : members_) {
    if (each->is_up() && each->group->role() == RaftRole::leader &&
        (newest == nullptr || each->group->term() > newest->group->term())) {
      newest = each.get();
    }
  }
  return newest;
}

void RaftWorld::step(Member& member, const std::function<void(RaftGroup&)>& deed) {
  ensure(member.is_up(), "only who is up does something");
  member.context->now = now;
  deed(*member.group);
  finish(member);
}

void RaftWorld::finish(Member& member) {
  bool goes_on = true;
  for (int rounds = 0; goes_on; ++rounds) {
    ensure(rounds < rounds_at_most, "a step comes to its end");
    member.group->finish_step();
    goes_on = take_news(member);
    judge.look_at(member, wishes_, member.store.now(log));
    std::vector<StoreEvent> events;
    member.store.perform(wishes_, events);
    wishes_.clear();
    take_letters(member);
    for (StoreEvent& event : events) {
      auto& read = std::get<EntriesRead>(event);
      if (reads_are_late) {
        late_reads.push_back({member.id, member.starts, std::move(read)});
      } else {
        member.group->on(read);
        goes_on = true;
      }
    }
  }
  judge.look_at(member, members_);
  member.lost_memory = member.lost_memory && member.group->is_stale();
}

void RaftWorld::take_letters(Member& member) {
  for (RaftLetter& letter : std::exchange(member.context->letters, {})) {
    judge.look_at(member, letter, member.store.disk(log));
    if (trace) {
      trace("  " + std::to_string(member.id.value) + " > " + std::to_string(letter.to.value) + " " +
            text_of(letter.message));
    }
    if (std::holds_alternative<RepairReply>(letter.message.body)) {
      this->member(letter.to.value).repair_reply = Flight{member.id, letter};
    } else if (std::holds_alternative<RepairRequest>(letter.message.body) && member.lost_memory &&
               member.repair_reply.has_value()) {
      flights.push_back(*member.repair_reply);
    }
    flights.push_back({member.id, std::move(letter)});
  }
}

bool RaftWorld::take_news(Member& member) {
  std::vector<RaftNews> all = std::exchange(member.context->news, {});
  for (RaftNews& news : all) {
    std::visit([this, &member](auto& each) { this->on(member, each); }, news);
  }
  return !all.empty();
}

void RaftWorld::deliver(std::span<Flight> batch) {
  Member& to = member(batch.front().letter.to.value);
  if (!to.is_up()) {
    return;
  }
  step(to, [&](RaftGroup& group) {
    for (Flight& flight : batch) {
      // This world has no GroupTable, so a beat's reply stands for that of a pulse.
      if (std::holds_alternative<BeatReply>(flight.letter.message.body)) {
        to.context->answered_pulses[flight.from] = ++to.context->last_pulse;
      }
      group.on_message(flight.from, flight.letter.message);
    }
  });
}

void RaftWorld::bring(LateRead late) {
  Member& to = member(late.member.value);
  if (to.is_up() && to.starts == late.starts) {
    step(to, [&late](RaftGroup& each) { each.on(late.read); });
  }
}

void RaftWorld::flush(Member& member, std::size_t writes) {
  std::vector<StoreEvent> events;
  member.store.flush(writes, events);
  step(member, [&events](RaftGroup& each) {
    for (const StoreEvent& event : events) {
      if (const auto* const entries = std::get_if<EntriesDurable>(&event)) {
        each.on(*entries);
      } else if (const auto* const vote = std::get_if<VoteDurable>(&event)) {
        each.on(*vote);
      }
    }
  });
}

// ---- the application ----------------------------------------------------------------------------

void RaftWorld::apply(Member& member, std::uint64_t index, std::string_view bytes) {
  const std::uint64_t before = member.states.empty() ? 0 : member.states.rbegin()->second;
  if (applied(member) >= index) {
    judge.complain("an entry is applied twice");
  }
  member.states[index] = hash_of(bytes, before + index);
}

bool RaftWorld::propose(Member& member, std::string_view text) {
  bool is_taken = false;
  step(member, [&](RaftGroup& each) {
    each.set_commits_from_memory(judge.allows_memory_commits);
    is_taken = each.may_propose();
    if (is_taken) {
      const std::size_t half = text.size() / 2;
      // Most entries bring a message, which the leader may hold or send as a lazy entry.
      const std::uint64_t sequence = hash_of(text) % 24 == 0 ? 0 : each.log().last().index + 1;
      const std::uint64_t index = each.propose(
          text.substr(0, half), Slice::copy_of(pool_, text.substr(half)), sequence, true);
      apply(member, index, text);
    }
  });
  return is_taken;
}

void RaftWorld::on(Member& member, EntriesCommitted& news) {
  ensure(!news.entries.empty(), "news of entries names one");
  if (news.entries.back().at.index <= member.group->checkpoint().at.index) {
    return;  // as in the server: a snapshot of the same round has replaced them
  }
  for (const RaftEntry& entry : news.entries) {
    apply(member, entry.at.index, std::string(entry.text.view()) + std::string(entry.body.view()));
  }
}

// It goes back to its last checkpoint, as a real one would.
void RaftWorld::on(Member& member, const EntriesUndone& news) {
  const std::uint64_t checkpoint = std::min(member.store.now(log).checkpoint, news.after);
  member.states.erase(member.states.upper_bound(checkpoint), member.states.end());
  member.group->apply_from(checkpoint);
}

void RaftWorld::on(Member& member, const CommitAdvanced& news) {
  auto state = member.states.upper_bound(news.index);
  if (state != member.states.begin()) {
    --state;
    judge.look_at_state(member, state->first, state->second);
  }
}

void RaftWorld::on(Member& member, const ReadAnswered& news) {
  member.reads[news.ticket.value] = news.is_granted;
  if (news.is_granted && news.index < news.ticket.value) {  // tickets are what was committed then
    judge.complain("a read is answered with an old state");
  }
}

void RaftWorld::save_checkpoint(Member& member) {
  step(member, [this, &member](RaftGroup& /*group*/) { write_checkpoint(member); });
}

void RaftWorld::write_checkpoint(Member& member) {
  RaftGroup& group = *member.group;
  const std::uint64_t index = std::min(group.commit(), group.applied());
  if (index <= member.store.now(log).checkpoint) {
    return;
  }
  auto state = member.states.upper_bound(index);
  const std::uint64_t hash = state == member.states.begin() ? 0 : std::prev(state)->second;
  const std::uint64_t at = state == member.states.begin() ? 0 : std::prev(state)->first;
  std::string kept;
  group.write_state(kept, index);
  wishes_.list.emplace_back(
      SaveCheckpoint{log, index, {{state_key, state_text(at, hash)}, {group_key, kept}}});
  group.on_checkpoint(index);
}

void RaftWorld::on(Member& member, const SnapshotWanted& news) {
  const KeptLog& kept = member.store.now(log);
  const std::string& state = kept.parts.at(state_key);
  // Only the newest checkpoint is there; who wanted an older one begins anew.
  const bool is_newest = kept.checkpoint == news.at.index;
  // Like a stream, it can only repeat its last piece, send the next one, or start again.
  std::uint64_t& offset = member.sent_offsets[news.to];
  const bool can_continue = is_newest && news.offset < state.size() &&
                            (news.offset == offset || news.offset == offset + piece_bytes);
  offset = can_continue ? news.offset : 0;
  const LogPosition at = member.group->log().at(kept.checkpoint);
  const std::string piece = state.substr(offset, piece_bytes);
  member.group->send_snapshot(news.to, at, offset, Slice::copy_of(pool_, piece),
                              offset + piece.size() == state.size());
}

void RaftWorld::on(Member& member, SnapshotArrived& news) {
  if (news.offset == 0) {
    member.incoming.clear();
  }
  if (member.incoming.size() != news.offset) {
    judge.complain("a snapshot goes on that nobody began");
    return;
  }
  member.incoming.append(news.bytes.view());
  if (!news.is_last || !member.group->install_snapshot(news.at)) {
    return;
  }
  const auto [index, state] = read_state(member.incoming);
  member.states = {{index, state}};
  std::string kept;
  member.group->write_state(kept, news.at.index);
  wishes_.list.emplace_back(
      SaveCheckpoint{log, news.at.index, {{state_key, member.incoming}, {group_key, kept}}});
}

}  // namespace rubus::raft_test

#include "tests/engine/raft/scenario.h"

#include <algorithm>
#include <array>
#include <map>
#include <sstream>

#include "engine/raft/own_entry.h"

namespace rubus::raft_test {

namespace {

constexpr int settled_after_rounds = 10'000;

std::uint64_t number(const std::string& word) { return std::stoull(word); }

// "2>3", or "2-3" for both ways.
std::pair<std::uint64_t, std::uint64_t> read_arrow(const std::string& word) {
  const std::size_t at = word.find_first_of(">-");
  return {number(word.substr(0, at)), number(word.substr(at + 1))};
}

bool has_word(const std::string& text, const std::string& word) {
  return (" " + text + " ").find(" " + word + " ") != std::string::npos;
}

template <class List, class Text>
std::string joined(const List& list, const Text& text) {
  std::string all;
  for (const auto& each : list) {
    all += (all.empty() ? "" : ",") + text(each);
  }
  return all.empty() ? "none" : all;
}

std::string text_of(const std::vector<MemberId>& members) {
  return joined(members, [](MemberId member) { return std::to_string(member.value); });
}

RaftSettings settings() {
  RaftSettings settings;
  settings.in_flight_messages_max = 3;
  settings.message_entries_max = 1;
  return settings;
}

}  // namespace

Scenario::Scenario() : world_(1, settings()) {}

std::optional<std::string> Scenario::play(const std::string& line) {
  std::istringstream stream(line.substr(0, line.find('#')));
  Words words;
  for (std::string word; stream >> word;) {
    words.push_back(word);
  }
  if (words.empty()) {
    return std::nullopt;
  }
  std::optional<std::string> wrong = act(words);
  if (!world_.judge.complaint().empty()) {
    return "the judge says: " + world_.judge.complaint();
  }
  return wrong;
}

std::optional<std::string> Scenario::act(const Words& words) {
  const std::string& verb = words[0];
  if (verb == "members") {
    world_.found(number(words[1]));
  } else if (verb == "voters") {
    voters_ = number(words[1]);
  } else if (verb == "given") {
    given(words);
  } else if (verb == "settle") {
    settle();
  } else if (verb == "wait" || verb == "pass") {
    pass(static_cast<std::int64_t>(number(words[1])), verb == "wait");
  } else if (verb == "join") {
    world_.add_member(words.size() > 1 && words[1] == "late");
  } else if (verb == "cut") {
    const Arrow arrow = read_arrow(words[1]);
    cut_.insert(arrow);
    if (words[1].find('-') != std::string::npos) {
      cut_.insert({arrow.second, arrow.first});
    }
  } else if (verb == "heal") {
    cut_.clear();
  } else if (verb == "deliver" || verb == "drop") {
    deliver(words[1], words.size() > 2 ? number(words[2]) : 1'000'000, verb == "drop");
  } else if (verb == "expect") {
    return words[1].find('>') == std::string::npos ? expect(words) : expect_letter(words);
  } else {
    return act_on_member(words);
  }
  return std::nullopt;
}

std::optional<std::string> Scenario::act_on_member(const Words& words) {
  const std::string& verb = words[0];
  if (words.size() < 2 || number(words[1]) == 0 || number(words[1]) > world_.members().size()) {
    return "there is no such word or member";
  }
  Member& member = world_.member(number(words[1]));
  const auto step = [&](const std::function<void(RaftGroup&)>& deed) { world_.step(member, deed); };
  if (verb == "campaign") {
    world_.now = std::max(world_.now, member.group->wake_at());
    step([](RaftGroup& group) { group.on_time(); });
  } else if (verb == "propose") {
    for (std::size_t at = 2; at < words.size(); ++at) {
      if (!world_.propose(member, words[at])) {
        return "nothing may be proposed there";
      }
    }
  } else if (verb == "write") {
    world_.flush(member, words.size() > 2 ? number(words[2]) : member.store.waiting());
  } else if (verb == "crash") {
    world_.crash(member, words.size() > 2 ? number(words[2]) : 0);
  } else if (verb == "start") {
    world_.start(member);
  } else if (verb == "damage") {
    member.store.damage(RaftWorld::log, number(words[2]));
  } else if (verb == "forget") {
    member.store.damage(RaftWorld::log, number(words[2]), false);
  } else if (verb == "spoil") {
    member.store.spoil(RaftWorld::log, number(words[2]));
  } else if (verb == "disconnect") {
    step([&words](RaftGroup& group) { group.on_disconnected({number(words[2])}); });
  } else if (verb == "fail_disk") {
    step([](RaftGroup& group) { group.on_store_failed(); });
  } else if (verb == "fill_disk") {
    member.context->space_left = SpaceLeft::none;
  } else if (verb == "beat") {
    step([](RaftGroup& group) { group.beat(); });
  } else if (verb == "checkpoint") {
    world_.save_checkpoint(member);
  } else if (verb == "hand_over") {
    const MemberId heir{words.size() > 2 ? number(words[2]) : 0};
    step([heir](RaftGroup& group) { group.hand_over(heir); });
  } else if (verb == "read") {
    step([&words](RaftGroup& group) { group.read({number(words[2])}); });
  } else if (verb == "change") {
    return change(member, words);
  } else {
    return "there is no word '" + verb + "'";
  }
  return std::nullopt;
}

// change 1 promote 4 accepted
std::optional<std::string> Scenario::change(Member& member, const Words& words) {
  const std::map<std::string, MembershipStep> steps{{"add_learner", MembershipStep::add_learner},
                                                    {"promote", MembershipStep::promote},
                                                    {"remove", MembershipStep::remove}};
  constexpr std::array<const char*, 5> verdicts{"accepted", "not_leading", "change_is_open",
                                                "pointless", "not_caught_up"};
  std::string verdict;
  world_.step(member, [&](RaftGroup& group) {
    verdict =
        verdicts.at(static_cast<std::size_t>(group.change(steps.at(words[2]), {number(words[3])})));
  });
  return verdict == words.at(4) ? std::nullopt : std::optional("the verdict is " + verdict);
}

// given 2: 1 1 4 4: a member whose log has entries of these terms behind the founding one.
void Scenario::given(const Words& words) {
  const std::uint64_t id = number(words[1]);
  Membership first;
  for (std::uint64_t each = 1; each <= voters_; ++each) {
    first.voters.push_back({each});
  }
  Member& member = world_.add_member();
  ensure(member.id.value == id, "members are given in their order");
  StoreWishes wishes;
  const auto append = [&wishes](std::uint64_t index, std::uint64_t term, const std::string& text) {
    AppendEntry entry;
    entry.log = RaftWorld::log;
    entry.index = index;
    entry.term = term;
    entry.text_at = static_cast<std::uint32_t>(wishes.text.size());
    entry.text_size = static_cast<std::uint32_t>(text.size());
    wishes.text += text;
    wishes.list.emplace_back(entry);
  };
  append(1, 1, std::string(own_entry(*member.context, {1, 1}, &first).text.view()));
  std::uint64_t term = 1;
  for (std::size_t at = 2; at < words.size(); ++at) {
    term = number(words[at]);
    append(at, term, "entry " + std::to_string(at) + " of term " + words[at]);
  }
  wishes.list.emplace_back(SaveVote{RaftWorld::log, term, 0, true});
  world_.crash(member, 0);
  std::vector<StoreEvent> events;
  member.store.perform(wishes, events);
  member.store.flush(member.store.waiting(), events);
  world_.start(member);
}

void Scenario::settle() {
  for (int round = 0; round < settled_after_rounds; ++round) {
    bool is_still = true;
    for (Flight& flight : std::exchange(world_.flights, {})) {
      is_still = false;
      if (!is_cut(flight)) {
        world_.deliver(std::move(flight));
      }
    }
    for (const std::unique_ptr<Member>& each : world_.members()) {
      if (each->is_up() && each->store.waiting() > 0) {
        is_still = false;
        world_.flush(*each, each->store.waiting());
      }
    }
    if (is_still) {
      return;
    }
  }
  world_.judge.complain("the group never comes to rest");
}

// Whoever is due wakes. If things settle, leaders beat, too, as the pulse would.
void Scenario::pass(std::int64_t milliseconds_long, bool settles) {
  const Instant end = world_.now + milliseconds(milliseconds_long);
  while (world_.now < end) {
    world_.now = std::min(end, world_.now + milliseconds(50));
    for (const std::unique_ptr<Member>& each : world_.members()) {
      if (each->is_up()) {
        world_.step(*each, [settles](RaftGroup& group) {
          group.on_time();
          if (settles) {
            group.beat();
          }
        });
      }
    }
    if (settles) {
      settle();
    }
  }
}

void Scenario::deliver(const std::string& arrow, std::size_t count, bool is_lost) {
  const Arrow wanted = read_arrow(arrow);
  std::vector<Flight> flights = std::exchange(world_.flights, {});
  for (Flight& flight : flights) {
    const bool is_wanted = Arrow{flight.from.value, flight.letter.to.value} == wanted && count > 0;
    if (!is_wanted) {
      world_.flights.push_back(std::move(flight));
      continue;
    }
    --count;
    if (!is_lost && !is_cut(flight)) {
      world_.deliver(std::move(flight));
    }
  }
}

std::string Scenario::seen(Member& member) {
  if (!member.is_up()) {
    return "down";
  }
  const RaftGroup& group = *member.group;
  std::string text = text_of(group.role());
  const auto add = [&text](const char* name, std::uint64_t value) {
    text += std::string(" ") + name + "=" + std::to_string(value);
  };
  add("term", group.term());
  add("vote", group.vote().value);
  add("leader", group.leader().value);
  add("last", group.log().last().index);
  add("durable", group.log().durable());
  add("commit", group.commit());
  add("applied", group.applied());
  add("reads",
      static_cast<std::uint64_t>(std::count_if(member.reads.begin(), member.reads.end(),
                                               [](const auto& read) { return read.second; })));
  std::vector<std::uint64_t> terms;
  for (std::uint64_t at = group.log().base().index + 1; at <= group.log().last().index; ++at) {
    terms.push_back(group.log().term_at(at));
  }
  text += " log=" + joined(terms, [](std::uint64_t term) { return std::to_string(term); });
  text += " voters=" + text_of(group.membership().voters);
  text += " learners=" + text_of(group.membership().learners);
  text += group.is_whole() ? " whole" : " damaged";
  text += group.may_propose() ? " ready" : " not_ready";
  constexpr std::array<const char*, 3> states{"probing", "streaming", "snapshot"};
  for (const FollowerProgress& each : group.followers()) {
    text += " " + std::to_string(each.id.value) + ":" +
            states.at(static_cast<std::size_t>(each.state)) + "/" + std::to_string(each.match);
  }
  return text;
}

// expect 1 leader term=2: each of the words is among those that describe the member.
std::optional<std::string> Scenario::expect(const Words& words) {
  const std::string text = seen(world_.member(number(words[1])));
  for (std::size_t at = 2; at < words.size(); ++at) {
    if (!has_word(text, words[at])) {
      return "not '" + words[at] + "' but: " + text;
    }
  }
  return std::nullopt;
}

// expect 1>2 append before=3: some letter is described by all of the words; or: expect 1>2 nothing
std::optional<std::string> Scenario::expect_letter(const Words& words) {
  const Arrow arrow = read_arrow(words[1]);
  std::string under_way;
  for (const Flight& flight : world_.flights) {
    if (Arrow{flight.from.value, flight.letter.to.value} != arrow) {
      continue;
    }
    const std::string text = text_of(flight.letter.message);
    if (std::all_of(words.begin() + 2, words.end(),
                    [&text](const std::string& word) { return has_word(text, word); })) {
      return std::nullopt;
    }
    under_way += "\n    " + text;
  }
  if (words[2] == "nothing" && under_way.empty()) {
    return std::nullopt;
  }
  return "under way is" + (under_way.empty() ? " nothing" : under_way);
}

}  // namespace rubus::raft_test

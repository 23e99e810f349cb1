#include "tests/engine/raft/simulation.h"

#include <algorithm>
#include <deque>
#include <map>
#include <stdexcept>
#include <utility>

#include "tests/engine/raft/climate.h"
#include "tests/engine/raft/failover_drills.h"
#include "tests/engine/raft/wires.h"

namespace rubus::raft_test {

namespace {

constexpr Duration faults_last = seconds(12);
constexpr Duration calm_lasts = seconds(6);
constexpr Duration beat_interval = milliseconds(100);
constexpr Duration lazy_wait = milliseconds(250);
constexpr std::size_t members_at_most = 7;
constexpr std::size_t steps_at_most = 200'000;  // usual are 4000

class Simulation {
 public:
  explicit Simulation(const Plan& plan);
  Outcome run();
  // An ensure failed.
  Outcome broken(const std::string& sentence) {
    world_.judge.complain(sentence);
    return result();
  }

 private:
  using Deed = std::function<void()>;

  void at(Instant when, Deed deed) { deeds_.emplace(when, std::move(deed)); }
  bool chance(RandomStream& random, std::uint64_t percent) { return random.below(100) < percent; }
  // Often the leader: most of what can go wrong begins with its loss.
  Member& any(RandomStream& random) {
    Member* const first = chance(random, 40) ? leader() : nullptr;
    Member& other = world_.member(1 + random.below(world_.members().size()));
    return first != nullptr ? *first : other;
  }
  Member* leader() { return world_.leader(); }
  void run_until(Instant end);
  void after_step();
  // Up, and not paused.
  bool is_awake(const Member& member) {
    return member.is_up() && asleep_until_[member.id.value] <= world_.now;
  }
  void arrive_later(std::vector<Wires::Arrival> arrivals);
  void arrive(Flight flight);
  Duration disk_time() {
    const std::uint64_t most_us = is_calm_ ? 5'000 : climate_.disk_us;
    return microseconds(static_cast<std::int64_t>(100 + disks_.below(most_us)));
  }
  void watch_disk(Member& member);
  void write(Member& member, std::size_t writes, int starts);
  void watch_clock();
  void beat();
  void propose();
  void propose_to(Member& member);
  void commit_fault();
  void carry_out(Fault fault, RandomStream& random);
  void crash(Member& member, RandomStream& random, bool is_outage = false);
  void disconnect(const Member& member, RandomStream& random);
  void crash_several(Fault fault, RandomStream& random);
  void pause(Member& member, RandomStream& random);
  void change_members(Fault fault, const Member& one, RandomStream& random);
  void change(MembershipStep step, MemberId member);
  void take_in(RandomStream& random);
  void rearrange(RandomStream& random);
  void settle_members();
  void come_back();
  void damage(Member& member, RandomStream& random);
  void calm_down();
  void check_end();
  Outcome result();

  const Plan plan_;
  const Climate climate_;
  RandomStream disks_;
  RandomStream clients_;
  bool has_changes_;
  bool has_damage_;
  RaftWorld world_;
  Wires wires_;  // its letters have bytes of the world's pool
  std::multimap<Instant, Deed> deeds_;
  std::map<std::uint64_t, Instant> disk_free_at_;
  std::map<std::uint64_t, Instant> asleep_until_;
  std::map<std::uint64_t, Instant> lazy_until_;
  std::map<std::uint64_t, std::vector<Flight>> batches_;
  std::set<std::uint64_t> writing_;
  std::set<std::uint64_t> wanted_;  // as voters; none: whoever they are
  const Instant calm_at_ = world_.now + faults_last;
  bool is_calm_ = false;
  std::uint64_t committed_before_calm_ = 0;
  std::size_t proposed_ = 0;
  Outcome outcome_;
  std::deque<std::string> lines_;
};

Simulation::Simulation(const Plan& plan)
    : plan_(plan),
      climate_(plan.seed),
      disks_(plan.seed, "disks"),
      clients_(plan.seed, "clients"),
      has_changes_(climate_.has_changes),
      has_damage_(climate_.has_damage),
      world_(plan.seed, draw_settings(plan.seed)),
      wires_(plan.seed, climate_) {
  world_.judge.allows_memory_commits = climate_.commits_from_memory;
  world_.piece_bytes *= climate_.has_small_snapshots ? 3 : 1;
  world_.reads_are_late = climate_.reads_are_late;
  if (plan_.has_trace) {
    world_.trace = [this](const std::string& line) {
      lines_.push_back(std::to_string((world_.now.nanoseconds / 1000) % 1'000'000'000) + line);
      if (lines_.size() > 60) {
        lines_.pop_front();
      }
    };
  }
}

// ---- what goes on by itself ---------------------------------------------------------------------

void Simulation::arrive_later(std::vector<Wires::Arrival> arrivals) {
  for (Wires::Arrival& each : arrivals) {
    at(world_.now + each.after,
       [this, flight = std::move(each.flight)]() mutable { arrive(std::move(flight)); });
  }
}

void Simulation::arrive(Flight flight) {
  const Member& to = world_.member(flight.letter.to.value);
  if (to.is_up() && !is_awake(to)) {
    at(asleep_until_[to.id.value],
       [this, flight = std::move(flight)]() mutable { arrive(std::move(flight)); });
  } else if (climate_.batch_us < 0 || is_calm_) {
    world_.deliver(std::move(flight));
  } else if (auto& batch = batches_[to.id.value]; batch.push_back(flight), batch.size() == 1) {
    at(world_.now + microseconds(climate_.batch_us), [this, &batch] {
      world_.deliver(batch);
      batch.clear();
    });
  }
}

// One flush at a time; the next takes what waited.
void Simulation::watch_disk(Member& member) {
  const std::uint64_t number = member.id.value;
  if (!member.is_up() || member.store.waiting() == 0 || writing_.contains(number)) {
    return;
  }
  const Instant lazy_until = lazy_until_.try_emplace(number, world_.now + lazy_wait).first->second;
  if (!member.store.is_urgent() && world_.now < lazy_until) {
    return;
  }
  lazy_until_.erase(number);
  writing_.insert(number);
  const std::size_t writes = member.store.waiting();
  at(std::max(world_.now, disk_free_at_[number]) + disk_time(),
     [this, &member, writes, starts = member.starts] { write(member, writes, starts); });
}

void Simulation::write(Member& member, std::size_t writes, int starts) {
  if (member.starts != starts || !member.is_up()) {
    return;
  }
  if (!is_awake(member)) {
    at(asleep_until_[member.id.value],
       [this, &member, writes, starts] { write(member, writes, starts); });
    return;
  }
  writing_.erase(member.id.value);
  world_.flush(member, writes);
}

void Simulation::after_step() {
  for (Flight& flight : std::exchange(world_.flights, {})) {
    arrive_later(wires_.send(std::move(flight)));
  }
  for (LateRead& late : std::exchange(world_.late_reads, {})) {
    at(world_.now + disk_time(),
       [this, late = std::move(late)]() mutable { world_.bring(std::move(late)); });
  }
  for (const std::unique_ptr<Member>& each : world_.members()) {
    watch_disk(*each);
  }
}

void Simulation::watch_clock() {
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (is_awake(*each) && each->group->wake_at() <= world_.now) {
      world_.step(*each, [](RaftGroup& group) { group.on_time(); });
    }
  }
}

void Simulation::beat() {
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (is_awake(*each) && each->group->role() == RaftRole::leader) {
      world_.step(*each, [](RaftGroup& group) { group.beat(); });
    }
  }
  at(world_.now + beat_interval, [this] { beat(); });
}

void Simulation::propose() {
  if (is_calm_ && world_.judge.committed() >= committed_before_calm_ + 100) {
    return;  // so that everybody can come to the same end
  }
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (is_awake(*each) && each->group->may_propose()) {
      propose_to(*each);
    }
  }
  at(world_.now + milliseconds(static_cast<std::int64_t>(5 + clients_.below(60))),
     [this] { propose(); });
}

void Simulation::propose_to(Member& member) {
  for (std::uint64_t left = 1 + clients_.below(4); left > 0; --left) {
    world_.propose(member, "entry " + std::to_string(++proposed_));
  }
  if (chance(clients_, 20)) {
    const ReadTicket ticket{world_.judge.committed()};
    world_.step(member, [ticket](RaftGroup& group) { group.read(ticket); });
  }
}

// ---- faults -------------------------------------------------------------------------------------

void Simulation::commit_fault() {
  if (is_calm_) {
    return;
  }
  const std::size_t number = outcome_.faults++;
  RandomStream random(plan_.seed, "fault " + std::to_string(number));
  const Duration until_next =
      milliseconds(static_cast<std::int64_t>(20 + random.below(climate_.between_ms)));
  const Fault fault = climate_.draw(random);
  if (plan_.left_out.contains(number)) {
    ++outcome_.left_out;
  } else {
    if (world_.trace) {
      world_.trace(" fault " + std::to_string(number) + ": kind " +
                   std::to_string(static_cast<int>(fault)));
    }
    carry_out(fault, random);
  }
  at(world_.now + until_next, [this] { commit_fault(); });
}

void Simulation::crash(Member& member, RandomStream& random, bool is_outage) {
  if (member.is_up()) {
    writing_.erase(member.id.value);
    asleep_until_.erase(member.id.value);
    world_.crash(member, random.below(member.store.waiting() + 1), is_outage);
    at(world_.now + milliseconds(static_cast<std::int64_t>(random.below(1500))), [this, &member] {
      if (!member.is_up()) {
        world_.start(member);
      }
    });
  }
}

// Some of the others see their connection to it close.
void Simulation::crash_several(Fault fault, RandomStream& random) {
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (fault != Fault::crash_most || chance(random, 70)) {
      crash(*each, random, fault == Fault::outage);
    }
  }
}

void Simulation::disconnect(const Member& member, RandomStream& random) {
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (chance(random, 60) && is_awake(*each)) {
      world_.disconnect(*each, member.id);
    }
  }
}

// As a machine that was suspended. What came meanwhile is there when it wakes, its clients too.
void Simulation::pause(Member& member, RandomStream& random) {
  if (is_awake(member)) {
    const auto drawn = milliseconds(static_cast<std::int64_t>(random.below(4000)));
    const Instant until = std::min(world_.now + drawn, calm_at_);
    asleep_until_[member.id.value] = until;
    at(until, [this, &member] {
      if (is_awake(member) && member.group->may_propose()) {
        propose_to(member);
      }
    });
  }
}

void Simulation::change(MembershipStep step, MemberId member) {
  if (Member* const now = leader(); now != nullptr && has_changes_) {
    world_.step(*now, [step, member](RaftGroup& group) { group.change(step, member); });
  }
}

// Somebody new, or a former member.
void Simulation::take_in(RandomStream& random) {
  const Member* const now = leader();
  if (now == nullptr || !has_changes_) {
    return;
  }
  std::vector<MemberId> candidates;
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (now->group->is_stranger(each->id)) {
      candidates.push_back(each->id);
    }
  }
  if (world_.members().size() < members_at_most && random.below(candidates.size() + 1) == 0) {
    candidates = {world_.add_member(climate_.newcomers_join).id};
  }
  if (!candidates.empty()) {
    change(MembershipStep::add_learner, candidates[random.below(candidates.size())]);
  }
}

void Simulation::rearrange(RandomStream& random) {
  if (has_changes_ && world_.members().size() < members_at_most) {
    world_.add_member(climate_.newcomers_join);
  }
  wanted_.clear();
  for (std::uint64_t left = 1 + random.below(5); left > 0 && has_changes_; --left) {
    wanted_.insert(1 + random.below(world_.members().size()));
  }
}

// As the server does it: one at a time, and first those who come.
void Simulation::settle_members() {
  at(world_.now + beat_interval, [this] { settle_members(); });
  const Member* const now = leader();
  if (wanted_.empty() || now == nullptr) {
    return;
  }
  const Membership members = now->group->membership();
  for (const std::uint64_t each : wanted_) {
    if (!members.is_voter({each})) {
      change(members.is_learner({each}) ? MembershipStep::promote : MembershipStep::add_learner,
             {each});
      return;
    }
  }
  for (const std::vector<MemberId>& all : {members.learners, members.voters}) {
    for (const MemberId each : all) {
      if (!wanted_.contains(each.value)) {
        change(MembershipStep::remove, each);
        return;
      }
    }
  }
  if (climate_.newcomers_join) {
    come_back();
  }
}

void Simulation::come_back() {
  const Member* const now = leader();
  // Else a later leader, who is away, may have taken them in again.
  const bool knows_all =
      has_changes_ && now != nullptr && now->group->commit() == world_.judge.committed();
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (knows_all && each->is_up() && now->group->is_stranger(each->id)) {
      writing_.erase(each->id.value);
      asleep_until_.erase(each->id.value);
      world_.begin_anew(*each);
    }
  }
}

// Once in a run, and then nobody leaves: more may take the last copy of something.
void Simulation::damage(Member& member, RandomStream& random) {
  const Member* const now = leader();
  if (!has_damage_ || !member.is_up() || now == nullptr ||
      now->group->membership().voters.size() < 3) {
    return;
  }
  // Nor while a removal is open: it may take the damaged one to win against the log that has it.
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (!each->is_up() || each->group->membership() != now->group->membership()) {
      return;
    }
  }
  has_damage_ = has_changes_ = false;
  crash(member, random);
  const KeptLog& log = member.store.disk(RaftWorld::log);
  const std::uint64_t above = std::max(log.before, log.checkpoint);
  if (log.last() > above) {
    world_.judge.note_loss(member, log, true);
    member.store.damage(RaftWorld::log, above + random.below(log.last() - above));
  }
}

void Simulation::change_members(Fault fault, const Member& one, RandomStream& random) {
  if (fault == Fault::add_learner) {
    take_in(random);
  } else if (fault == Fault::promote) {
    for (std::uint64_t each = 1; each <= world_.members().size(); ++each) {
      change(MembershipStep::promote, {each});
    }
  } else if (fault == Fault::remove) {
    change(MembershipStep::remove, one.id);
  } else if (fault == Fault::rearrange) {
    rearrange(random);
  } else {
    come_back();
  }
}

void Simulation::carry_out(Fault fault, RandomStream& random) {
  Member& one = any(random);
  Member& other = any(random);
  const std::uint64_t members = world_.members().size();
  switch (fault) {
    case Fault::crash:
      crash(one, random);
      [[fallthrough]];
    case Fault::disconnect:
      disconnect(one, random);
      break;
    case Fault::crash_all:
    case Fault::crash_most:
    case Fault::outage:
      crash_several(fault, random);
      break;
    case Fault::cut:
      wires_.cut(one.id, other.id);
      [[fallthrough]];
    case Fault::cut_one_way:
      wires_.cut(other.id, one.id);
      break;
    case Fault::isolate:
      wires_.isolate(one.id, members);
      break;
    case Fault::split:
      wires_.split(members, random);
      break;
    case Fault::heal:
      arrive_later(wires_.heal());
      break;
    case Fault::stall_disk:
      disk_free_at_[one.id.value] =
          world_.now + milliseconds(static_cast<std::int64_t>(random.below(1000)));
      break;
    case Fault::pause:
      pause(one, random);
      break;
    case Fault::damage:
      damage(one, random);
      break;
    case Fault::hand_over:
      if (Member* const now = leader(); now != nullptr) {
        world_.step(*now, [](RaftGroup& group) { group.hand_over({}); });
      }
      break;
    case Fault::add_learner:
    case Fault::promote:
    case Fault::remove:
    case Fault::rearrange:
    case Fault::come_back:
      change_members(fault, one, random);
      break;
    case Fault::checkpoint:
      for (const std::unique_ptr<Member>& each : world_.members()) {
        if (each->is_up()) {
          world_.save_checkpoint(*each);
        }
      }
      break;
    case Fault::fail_disk:
      if (one.is_up()) {
        world_.step(one, [](RaftGroup& group) { group.on_store_failed(); });
        crash(one, random);
      }
      break;
  }
}

// ---- the end ------------------------------------------------------------------------------------

void Simulation::calm_down() {
  is_calm_ = true;
  committed_before_calm_ = world_.judge.committed();
  wires_.calm_down();
  arrive_later(wires_.heal());
  disk_free_at_.clear();
  wanted_.clear();
  for (const std::unique_ptr<Member>& each : world_.members()) {
    if (!each->is_up()) {
      world_.start(*each);
    }
  }
}

void Simulation::check_end() {
  const Member* const first = leader();
  if (first == nullptr || world_.judge.committed() < committed_before_calm_ + 20) {
    world_.judge.complain("all is well again, but the group does not go on");
    return;
  }
  const RaftGroup& group = *first->group;
  outcome_.leaders = group.term();
  for (const std::unique_ptr<Member>& each : world_.members()) {
    const bool is_member =
        group.membership().is_voter(each->id) || group.membership().is_learner(each->id);
    if (is_member && (each->group->applied() != group.commit() || !each->group->is_whole() ||
                      each->group->is_stale())) {
      world_.judge.complain("all is well again, but member " + std::to_string(each->id.value) +
                            " stays behind");
    }
  }
}

Outcome Simulation::run() {
  world_.found(climate_.members);
  after_step();
  at(world_.now + beat_interval, [this] { beat(); });
  at(world_.now + milliseconds(20), [this] { propose(); });
  at(world_.now + beat_interval, [this] { settle_members(); });
  at(world_.now + milliseconds(900), [this] { commit_fault(); });
  at(calm_at_, [this] { calm_down(); });
  run_until(calm_at_ + calm_lasts);
  if (world_.judge.complaint().empty()) {
    check_end();
  }
  if (world_.judge.complaint().empty()) {
    run_failover_drills(world_, plan_.seed, [this](Instant end) { run_until(end); });
  }
  return result();
}

void Simulation::run_until(Instant end) {
  after_step();
  at(end, [] {});
  while (world_.now < end && world_.judge.complaint().empty()) {
    Instant next = deeds_.begin()->first;
    for (const std::unique_ptr<Member>& each : world_.members()) {
      next = is_awake(*each) ? std::min(next, each->group->wake_at()) : next;
    }
    world_.now = std::max(world_.now, next);
    if (deeds_.begin()->first <= world_.now) {
      const Deed deed = std::move(deeds_.begin()->second);
      deeds_.erase(deeds_.begin());
      deed();
    } else {
      watch_clock();
    }
    after_step();
    if (++outcome_.steps > steps_at_most) {
      world_.judge.complain("they talk without end");
    }
  }
}

Outcome Simulation::result() {
  outcome_.complaint = world_.judge.complaint();
  outcome_.committed = world_.judge.committed();
  for (const std::string& line : lines_) {
    outcome_.trace += line + "\n";
  }
  return outcome_;
}

}  // namespace

Outcome simulate(const Plan& plan) {
  Simulation simulation(plan);
  try {
    return simulation.run();
  } catch (const std::logic_error& broken) {
    return simulation.broken(broken.what());
  }
}

Plan shrink(Plan plan) {
  const std::size_t faults = simulate(plan).faults;
  for (std::size_t chunk = std::max<std::size_t>(faults / 2, 1); chunk > 0; chunk /= 2) {
    for (std::size_t first = 0; first < faults; first += chunk) {
      Plan smaller = plan;
      for (std::size_t each = first; each < std::min(first + chunk, faults); ++each) {
        smaller.left_out.insert(each);
      }
      if (smaller.left_out != plan.left_out && !simulate(smaller).complaint.empty()) {
        plan = std::move(smaller);
      }
    }
  }
  return plan;
}

}  // namespace rubus::raft_test

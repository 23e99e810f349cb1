#include "tests/engine/raft/failover_drills.h"

#include <string>
#include <vector>

#include "engine/base/random.h"

namespace rubus::raft_test {

namespace {

class FailoverDrills {
 public:
  FailoverDrills(RaftWorld& world, std::uint64_t seed,
                 const std::function<void(Instant)>& run_until)
      : world_(world), random_(seed, "drills"), run_until_(run_until) {}

  void close_one_connection() {
    const MemberId leader = world_.leader()->id;
    const std::uint64_t term = world_.leader()->group->term();
    Member& follower = world_.member(shuffled_followers().front().value);
    world_.disconnect(follower, leader);
    run_until_(world_.now + milliseconds(200));
    if (follower.group->term() != term || follower.group->leader() != leader) {
      world_.judge.complain("one closed connection disturbs a live leader");
    }
  }

  void transfer() {
    Member& leader = *world_.leader();
    const std::uint64_t term = leader.group->term();
    world_.step(leader, [](RaftGroup& group) { group.hand_over({}); });
    expect_leader(term + 1, world_.now + milliseconds(100), "a transfer");
  }

  void crash_leader() {
    Member& leader = *world_.leader();
    const std::uint64_t term = leader.group->term();
    const std::vector<MemberId> followers = shuffled_followers();
    // The last entry reaches only one follower, so the first to campaign may be unable to win.
    world_.propose(leader, "last entry");
    const MemberId reached = followers[random_.below(followers.size())];
    std::erase_if(world_.flights,
                  [reached](const Flight& flight) { return flight.letter.to != reached; });
    world_.crash(leader, 0);
    const Instant crashed_at = world_.now;
    if (random_.below(3) == 0) {
      expect_leader(term + 1, crashed_at + milliseconds(1500), "the leader went silent");
      return;
    }
    for (const MemberId follower : followers) {
      run_until_(world_.now + milliseconds(1 + static_cast<std::int64_t>(random_.below(30))));
      world_.disconnect(world_.member(follower.value), leader.id);
    }
    expect_leader(term + 1, crashed_at + milliseconds(400), "the leader's connections closed");
  }

 private:
  std::vector<MemberId> shuffled_followers() {
    std::vector<MemberId> followers = world_.leader()->group->membership().voters;
    std::erase(followers, world_.leader()->id);
    for (std::size_t count = followers.size(); count > 1; --count) {
      std::swap(followers[count - 1], followers[random_.below(count)]);
    }
    return followers;
  }

  void expect_leader(std::uint64_t term, Instant deadline, const std::string& cause) {
    run_until_(deadline);
    const Member* const leader = world_.leader();
    if (leader == nullptr || !leader->group->is_leading() || leader->group->term() != term) {
      world_.judge.complain("the next term has no leader in time after " + cause);
    }
  }

  RaftWorld& world_;
  RandomStream random_;
  const std::function<void(Instant)>& run_until_;
};

}  // namespace

void run_failover_drills(RaftWorld& world, std::uint64_t seed,
                         const std::function<void(Instant)>& run_until) {
  if (world.leader()->group->membership().voters.size() < 3) {
    return;
  }
  FailoverDrills drills(world, seed, run_until);
  for (const auto drill : {&FailoverDrills::close_one_connection, &FailoverDrills::transfer,
                           &FailoverDrills::crash_leader}) {
    if (world.judge.complaint().empty()) {
      (drills.*drill)();
    }
  }
}

}  // namespace rubus::raft_test

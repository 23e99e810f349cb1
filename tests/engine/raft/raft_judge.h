// RaftJudge: what must hold after every step of every member, whatever happened.
//
// The invariants of the TLA+ specification, and what it takes for granted:
//   one leader a term · logs match where an entry matches · a leader has all that is committed ·
//   committed logs are prefixes of one history · what is committed is on a quorum's disks, and
//   stays in a log of every quorum · nobody without it could win an election · promises (votes,
//   acknowledgements) rest on the disk and are kept; whoever lost something promises nothing · only
//   the leader of a term is obeyed in it · the newest membership of a log is in force · reads are
//   not old.
// With commits from memory: a committed entry that is not on a quorum's disks is a message within
// the window, and a quorum plus one hold it under a marker or are stale · only a declared loss
// takes such entries back, and only after more than a quorum lost their memory. "Nobody without it"
// stands for MoreUpToDateCorrectInv, which is too strong word by word: a member that is catching up
// knows as committed what a stale log of a later term lacks. The first complaint is kept.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/raft/raft_group.h"
#include "tests/engine/raft/memory_store.h"

namespace rubus::raft_test {

struct Member;

class RaftJudge {
 public:
  using Members = std::vector<std::unique_ptr<Member>>;

  // Before the wishes are carried out.
  void look_at(const Member& member, const StoreWishes& wishes, const KeptLog& log);
  // Before the letter leaves.
  void look_at(const Member& member, const RaftLetter& letter, const KeptLog& disk);
  // After a step.
  void look_at(const Member& member, const Members& all);
  // The application of a member holds this state, which is committed.
  void look_at_state(const Member& member, std::uint64_t index, std::uint64_t state);

  // A member is about to lose some of its log: no vote from it until it has again what it has now
  // of the committed. Without `has_votes` it also forgets for whom it voted.
  void note_loss(const Member& member, const KeptLog& disk, bool has_votes);

  bool allows_memory_commits = false;

  std::uint64_t committed() const { return history_.size(); }
  void complain(const std::string& what) { complaint_ = complaint_.empty() ? what : complaint_; }
  const std::string& complaint() const { return complaint_; }

 private:
  struct Written {
    std::uint64_t term_before = 0;
    std::uint64_t hash = 0;
  };

  void look_at_entry(const AppendEntry& entry, const std::string& bytes, std::uint64_t term_before);
  void look_at_future(std::uint64_t index, const Membership& members, const Members& all);
  void extend_history(const Member& member, const Members& all);
  bool is_on_quorum_disks(std::uint64_t index, const Membership& members, const Members& all) const;
  bool has_history(const RaftGroup& group, std::uint64_t index) const;
  void look_at_memory_commit(const Member& member, std::uint64_t index, const Members& all);
  void look_at_holders(const Members& all);
  void look_at_loss(const Member& member, const Members& all);
  void look_at_beliefs(const Member& member, const KeptLog& disk);

  std::map<std::uint64_t, std::uint64_t> leaders_;                          // by term
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> votes_;  // by member and term
  std::map<std::pair<std::uint64_t, std::uint64_t>, Written> written_;      // by index and term
  std::vector<std::uint64_t> history_;              // term of each committed entry
  std::vector<std::uint64_t> committed_in_;         // term of the leader that committed it
  std::map<std::uint64_t, std::uint64_t> states_;   // of the application, by index
  std::map<std::uint64_t, std::uint64_t> commits_;  // by member, since its start
  std::map<std::uint64_t, int> starts_;
  std::map<std::uint64_t, std::uint64_t> owed_;  // by member that lost something: an index
  std::map<std::pair<std::uint64_t, std::uint64_t>, Membership> memberships_;  // by index and term
  std::uint64_t on_disks_ = 0;  // committed entries up to here are on a quorum's disks
  Membership holders_;          // that committed the later ones
  std::string complaint_;
};

}  // namespace rubus::raft_test

#include "engine/jetstream/replication/pair_survivors.h"

#include <algorithm>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/meta/lost_quorum.h"
#include "engine/text/quoted.h"

namespace rubus {

bool PairSurvivors::must_watch(GroupId id) const {
  const Catalogue& catalogue = context_.catalogue->certain();
  const StreamMove* const move = catalogue.find_move(id);
  if (move == nullptr || catalogue.feature_level() < feature::pair_survivors) {
    return false;
  }
  const CatalogueStream& stream = *catalogue.find(id);
  return stream.config.storage == StorageKind::file &&
         std::min(move->members.size(), stream.members.size()) <= 2;
}

// Only the metadata can tell who votes: the corrupt log may have lost a change of members.
void PairSurvivors::set_partner(GroupId id) {
  if (context_.groups->find(id)->is_whole()) {
    return;
  }
  const Catalogue& catalogue = context_.catalogue->certain();
  const CatalogueStream* const stream = catalogue.find(id);
  std::vector<MemberId> others;
  if (stream != nullptr && stream->config.storage == StorageKind::file &&
      catalogue.find_move(id) == nullptr && catalogue.feature_level() >= feature::pair_survivors) {
    others = stream->members;
  }
  const bool is_pair = std::erase(others, context_.groups->self()) == 1 && others.size() == 1;
  context_.groups->use(id)->trust_partner(is_pair ? others.front() : MemberId());
}

// A removed server that still runs hands over by itself.
bool PairSurvivors::is_lost(MemberId member) const {
  return member != context_.groups->self() &&
         context_.catalogue->certain().find(member) == nullptr &&
         !context_.catalogue->is_connected(member);
}

// The other replica could commit without this one only after promoting a learner, after an
// assignment that left this server out, or under a larger membership whose successor is not
// committed. It has promoted no learner if this server was the last leader.
bool PairSurvivors::has_every_commit(const RaftGroup& group, const CatalogueStream& stream,
                                     std::uint64_t voted_term) const {
  const MemberId self = context_.groups->self();
  const std::vector<MemberId>& before =
      context_.catalogue->certain().find_move(group.id())->members;
  const Membership& committed = group.committed_membership();
  const bool is_in_every_majority =
      committed.voters.size() <= 2 &&
      (committed.is_voter(self) || std::ranges::is_permutation(group.membership().voters, before));
  // Among three voters, a candidate may have lost the term in which it voted for itself.
  const bool has_led_last = before.size() <= 2 && group.vote() == self &&
                            (group.term() == group.log().last().term || group.term() == voted_term);
  const std::uint64_t returns = stream.departures_of(self);
  const bool has_stayed_assigned =
      returns == 0 || (returns <= returns_max && group.log_id() == log_of(group.id(), returns));
  return is_in_every_majority && has_stayed_assigned && group.is_whole() && !group.is_stale() &&
         (has_led_last || group.membership().learners.empty());
}

bool PairSurvivors::recover(GroupId id, std::uint64_t& voted_term) {
  const Catalogue& catalogue = context_.catalogue->certain();
  const CatalogueStream& stream = *catalogue.find(id);
  const RaftGroup& group = *context_.groups->find(id);
  const std::vector<MemberId>& voters = group.membership().voters;
  const MemberId self = context_.groups->self();
  if (voters.size() != 2 || (group.leader() != MemberId() && group.leader() != self) ||
      !group.membership().is_voter(self) ||
      std::ranges::none_of(voters, [this](MemberId member) { return is_lost(member); })) {
    return false;
  }
  if (!has_every_commit(group, stream, voted_term)) {
    const std::vector<MemberId> present = context_.catalogue->present();
    if (!has_lost_quorum(catalogue, id, stream, &present)) {  // or every server counts it already
      offline_.insert(id);
    }
    if (context_.step.now >= next_warning_) {
      next_warning_ = context_.step.now + seconds(60);
      warn(stream,
           "stays offline: its other replica is lost, and this one may lack messages; copy this "
           "store, delete the stream, then use 'rubus stream copy NAME --from-store DIR'");
    }
  } else if (group.role() == RaftRole::leader) {
    // It steps down at its next quorum check.
  } else if (voted_term == 0 || group.term() != voted_term) {
    const bool has_voted = context_.groups->use(id)->vote_by_decision(group.term() + 1, self);
    voted_term = has_voted ? group.term() : 0;
  } else if (group.durable_vote() == self) {
    warn(stream, "continues from this server's replica because its other replica is lost");
    voted_term = 0;
    context_.groups->use(id)->lead_by_decision({{self}, {}});
  }
  return true;
}

void PairSurvivors::warn(const CatalogueStream& stream, std::string_view text) const {
  const std::string name = in_quotes(stream.account + " > " + stream.config.name);
  context_.step.log(LogLevel::warning, ("JetStream stream " + name + " ").append(text));
}

}  // namespace rubus

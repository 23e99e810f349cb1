#include "engine/jetstream/catalogue/catalogue_keeper.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/meta/lost_quorum.h"
#include "engine/text/quoted.h"

namespace rubus {

// ---- start --------------------------------------------------------------------------------------

void CatalogueKeeper::restore(std::span<const CheckpointPart> checkpoint) {
  if (!std::exchange(restored_, {}).finish_checkpoint(certain_, latest_)) {
    halt_at_unreadable("the checkpoint");
  }
  require_level(certain_.feature_level());
  saved_.restore(certain_, checkpoint);
  saved_at_ = certain_.applied();
}

void CatalogueKeeper::begin() {
  if (groups_.find(catalogue_group) == nullptr) {
    const LogId log = log_of(catalogue_group);
    context_.step.store->list.emplace_back(OpenLog{log, false});
    groups_.add(catalogue_group, log).begin();
  }
  identity_.set_origin(certain_.origin());
  found_if_complete();
}

// ---- feature levels -----------------------------------------------------------------------------

void CatalogueKeeper::halt_at_unreadable(const std::string& what) {
  halt_reason_ = "this server cannot read " + what +
                 " of the cluster metadata and applies nothing after it; a newer release probably "
                 "wrote it: upgrade this server";
}

bool CatalogueKeeper::require_level(FeatureLevel level) {
  const FeatureLevel supported = supported_feature_level(context_);
  if (level > supported) {
    halt_reason_ = "the cluster uses feature level " + number_text(level) +
                   " and this server supports level " + number_text(supported) +
                   ": upgrade this server";
  }
  return level <= supported;
}

FeatureLevel CatalogueKeeper::peer_level(MemberId member) const {
  const auto found = greetings_.find(member);
  return found == greetings_.end() ? 0 : found->second.supported_level;
}

bool CatalogueKeeper::has_peer_below(FeatureLevel level) const {
  return std::ranges::any_of(
      greetings_, [level](const auto& each) { return each.second.supported_level < level; });
}

bool CatalogueKeeper::refuses(MemberId member) const {
  const auto found = greetings_.find(member);
  return found != greetings_.end() &&
         (found->second.supported_level < certain_.feature_level() || is_foreign(found->second));
}

// A server with an empty store joins the most recently recovered cluster that it meets.
void CatalogueKeeper::learn_cluster_id(MemberId from, const Greeting& greeting) {
  if (!identity_.is_succeeded_by(greeting)) {
    return;
  }
  if (own_greeting().is_founded) {
    halt_reason_ =
        "server " + in_quotes(name_of(from)) +
        " belongs to a cluster that 'rubus recover' created without this server; to join "
        "it, start with an empty store directory";
    return;
  }
  identity_.join(greeting);
}

// An offline member counts as level 0, so the level waits until it returns or is removed.
void CatalogueKeeper::raise_feature_level() {
  FeatureLevel level = supported_feature_level(context_);
  if (level <= latest_.feature_level()) {
    return;
  }
  const Membership& members = group().membership();
  for (const std::vector<MemberId>& some : {members.voters, members.learners, present()}) {
    for (const MemberId member : some) {
      level = member == self() ? level : std::min(level, peer_level(member));
    }
  }
  if (level > latest_.feature_level()) {
    context_.step.log(LogLevel::info, "JetStream cluster moves to feature level " +
                                          number_text(level) + "; servers below it cannot join");
    const bool sets_origin = level >= feature::cluster_origins && latest_.origin() == 0;
    propose(FeatureLevelRaised{level, sets_origin ? ClusterIdentity::new_origin(self()) : 0});
  }
}

// ---- who is there -------------------------------------------------------------------------------

// Whoever lost the catalogue had one: it is never formed a second time.
Greeting CatalogueKeeper::own_greeting() const {
  const Options& options = *context_.step.options;
  const bool is_founded = group().log().last().index > 0 || !group().is_whole();
  Greeting greeting{options.cluster.jetstream_peers,
                    0,
                    is_founded,
                    chosen_,
                    options.identity.node_hash,
                    {options.jetstream.max_memory_bytes, options.jetstream.max_file_bytes},
                    options.monitor.tags,
                    supported_feature_level(context_),
                    certain_.feature_level()};
  identity_.describe(greeting);
  if (greeting.nodes == 0) {
    greeting.nodes = links_.named_servers().size();
    greeting.named = named_servers_digest(links_.named_servers());
  }
  return greeting;
}

void CatalogueKeeper::greet(MemberId to) {
  send_node_frame(links_, context_.step.pool, to, greeting_frame(own_greeting()));
}

bool CatalogueKeeper::on_greeting(MemberId from, std::string_view text) {
  std::optional<Greeting> greeting = read_greeting(text);
  if (!greeting.has_value()) {
    return false;
  }
  if (!require_level(greeting->committed_level)) {
    return true;
  }
  learn_cluster_id(from, *greeting);
  greetings_[from] = *std::move(greeting);
  replacer_.on_metadata_replaced();
  if (refuses(from)) {
    if (context_.step.now >= next_refusal_log_) {
      next_refusal_log_ = context_.step.now + seconds(30);
      const std::string reason =
          is_foreign(greetings_[from])
              ? std::string(identity_.difference(greetings_[from]))
              : "it supports feature level " + number_text(peer_level(from)) +
                    " and the cluster uses level " + number_text(certain_.feature_level()) +
                    "; upgrade that server";
      context_.step.log(LogLevel::error,
                        "JetStream refuses server " + in_quotes(name_of(from)) + ": " + reason);
    }
    return false;
  }
  found_if_complete();
  tell_greeting();
  return true;
}

// What others know of this node is true again.
void CatalogueKeeper::tell_greeting() {
  if (Greeting own = own_greeting(); !(own == told_)) {
    told_ = std::move(own);
    for (const auto& [member, session] : links_.all()) {
      greet(member);
    }
  }
}

std::string_view CatalogueKeeper::name_of(MemberId member) const {
  const MemberNode* const node = links_.find(member);
  return member == groups_.self() ? std::string_view(context_.step.options->identity.server_name)
         : node == nullptr        ? std::string_view()
                                  : std::string_view(node->server_name);
}

bool CatalogueKeeper::is_here(std::string_view server) const {
  const std::vector<MemberId> here = present();
  return std::any_of(here.begin(), here.end(),
                     [&](MemberId member) { return name_of(member) == server; });
}

std::string_view CatalogueKeeper::process_of(MemberId member) const {
  const MemberNode* const node = links_.find(member);
  return member == groups_.self() ? std::string_view(context_.step.options->identity.server_id)
         : node == nullptr        ? std::string_view()
                                  : std::string_view(node->server_id);
}

std::string_view CatalogueKeeper::known_name(MemberId member) const {
  if (member == groups_.self()) {
    return context_.step.options->identity.server_name;
  }
  const CatalogueNode* const node = latest_.find(member);
  return node == nullptr ? std::string_view() : std::string_view(node->server_name);
}

std::vector<MemberId> CatalogueKeeper::present() const {
  std::vector<MemberId> members{groups_.self()};
  for (const auto& [member, greeting] : greetings_) {
    if (links_.find(member) != nullptr && greeting.supported_level >= latest_.feature_level() &&
        !is_foreign(greeting)) {
      members.push_back(member);
    }
  }
  std::sort(members.begin(), members.end());
  return members;
}

SortedMap<MemberId, StorageRoom> CatalogueKeeper::rooms() const {
  SortedMap<MemberId, StorageRoom> rooms{{self(), own_greeting().room}};
  for (const auto& [member, greeting] : greetings_) {
    rooms[member] = greeting.room;
  }
  return rooms;
}

std::vector<MemberId> CatalogueKeeper::avoided() const {
  std::vector<MemberId> members;
  for (const auto& [member, node] : latest_.nodes()) {
    if (groups_.lacks_space(member) || groups_.is_stopping(member) ||
        (!node.evacuated_process.empty() && node.evacuated_process == process_of(member))) {
      members.push_back(member);
    }
  }
  return members;
}

// The first by name of those who are there. A node stays with its choice for as long as that one
// does, so that of more servers than are to begin no two sets that overlap can do so.
void CatalogueKeeper::choose_founder() {
  const auto theirs = greetings_.find(chosen_);
  if (theirs != greetings_.end() && links_.find(chosen_) != nullptr &&
      theirs->second.chosen == chosen_) {
    return;
  }
  const std::vector<MemberId> nodes = present();
  chosen_ = *std::min_element(nodes.begin(), nodes.end(), [this](MemberId a, MemberId b) {
    return std::pair(name_of(a), a) < std::pair(name_of(b), b);
  });
}

void CatalogueKeeper::found_if_complete() {
  choose_founder();
  const Greeting own = own_greeting();
  std::vector<BootstrapServer> servers;
  for (const MemberId member : own.is_founded ? std::vector{self()} : present()) {
    servers.push_back({member, name_of(member), process_of(member),
                       member == self() ? &own : &greetings_.find(member)->second});
  }
  const std::vector<MemberId> nodes = bootstrap_.decide(self(), std::move(servers));
  if (nodes.empty()) {
    return;
  }
  context_.step.log(LogLevel::info, "JetStream meta group bootstrapped with " +
                                        number_text(std::uint64_t{nodes.size()}) + " servers");
  RaftGroup& group = *groups_.use(catalogue_group);
  group.found({nodes, {}});
  group.go_first();
}

// ---- commands -----------------------------------------------------------------------------------

bool CatalogueKeeper::is_current() const {
  constexpr std::uint64_t lag_max = 100;  // any burst leaves a short lag
  const RaftGroup& own = group();
  return halt_reason_.empty() && leader_.value != 0 && own.commit() > 0 && own.has_caught_up() &&
         own.lag() <= lag_max && own.applied() >= own.commit() &&
         own.log().term_at(own.commit()) == own.term();
}

// By what is certain: a leader that nobody follows any more may have written off the others.
// After a restart, nothing beyond the checkpoint is certain until a leader has been elected.
std::size_t CatalogueKeeper::reached_voters() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(group().membership().voters, [this](MemberId member) {
        const CatalogueNode* const node = certain_.find(member);
        return node != nullptr ? is_here(node->server_name) : !name_of(member).empty();
      }));
}

bool CatalogueKeeper::has_former_self() const {
  return std::ranges::any_of(certain_.nodes(), [this](const auto& node) {
    return node.first != self() && node.second.server_name == known_name(self());
  });
}

bool CatalogueKeeper::is_moving_in(bool skips_stalled) const {
  const CatalogueNode* const own = certain_.find(self());
  const std::vector<MemberId>& voters = group().membership().voters;
  const auto is_known = [this](MemberId member) { return certain_.find(member) != nullptr; };
  if (own == nullptr || !group().membership().is_voter(self()) ||
      !std::all_of(voters.begin(), voters.end(), is_known)) {
    return true;  // a former self that still votes makes each loss count twice
  }
  const auto is_absent = [&](MemberId member) { return is_known(member) && !is_connected(member); };
  const auto is_changing = [&](const auto& each) {
    if (has_lost_quorum(certain_, each.first, each.second)) {
      return false;  // no wait brings it back
    }
    if (const StreamMove* const move = certain_.find_move(each.first);
        move != nullptr && has_pair_survivor(certain_, each.second, move->members)) {
      return true;  // it has one copy, wherever the second is going
    }
    const std::vector<MemberId>& members = each.second.members;
    const RaftGroup* const here = groups_.find(each.first);
    if (skips_stalled && here != nullptr && here->membership().is_voter(self()) &&
        std::ranges::any_of(here->membership().learners, is_absent)) {
      return false;
    }
    if (here != nullptr && (!here->membership().learners.empty() ||
                            here->membership().voters.size() != members.size())) {
      return true;
    }
    // Between the farewell to a member and the choice of another one; for good where there is none.
    return members.size() <= certain_.nodes().size() &&
           !std::all_of(members.begin(), members.end(), is_known);
  };
  return has_former_self() ||
         std::any_of(certain_.streams().begin(), certain_.streams().end(), is_changing);
}

void CatalogueKeeper::propose(const CatalogueCommand& command) {
  ensure(leads(), "only the leader proposes");
  const std::uint64_t index =
      groups_.use(catalogue_group)->propose(catalogue_entry(command), {}, 0, true);
  latest_.apply(index, command);
  proposed_.push_back({index, command});
}

void CatalogueKeeper::submit(const CatalogueCommand& command) {
  if (!leads()) {
    send_node_frame(links_, context_.step.pool, leader_,
                    begin_node_frame(NodeFrame::proposal) + catalogue_entry(command));
    return;
  }
  const auto* const finished = std::get_if<MoveFinished>(&command);
  if (finished != nullptr && latest_.find_move(finished->group) == nullptr) {
    return;
  }
  const auto* const saved = std::get_if<MemoryConsumerSaved>(&command);
  if (saved != nullptr && (!group().may_propose() || !latest_.consumers().is_change(*saved))) {
    return;
  }
  const auto* const adopted = std::get_if<StreamAdopted>(&command);
  if (adopted == nullptr ||
      (latest_.find(adopted->account, adopted->config.name) == GroupId() &&
       !check_subject_overlap(context_, latest_, adopted->account, adopted->config).has_value())) {
    propose(command);
  }
}

bool CatalogueKeeper::on_proposal(std::string_view frame) {
  CatalogueCommand command;
  if (!read_catalogue_entry(open_node_frame(frame).rest(), command)) {
    return false;
  }
  if (leads() && group().may_propose() && latest_.feature_level() >= feature::node_reports) {
    submit(command);
  }
  return true;
}

CatalogueKeeper::Change CatalogueKeeper::commit(std::uint64_t index, CatalogueCommand command) {
  const auto* const unwanted = std::get_if<StreamUnwanted>(&command);
  const CatalogueStream* const deleted =
      unwanted == nullptr ? nullptr : certain_.find(unwanted->group);
  std::string name = deleted == nullptr ? std::string() : deleted->config.name;
  const GroupId changed = certain_.apply(index, command);
  saved_.note_change(certain_, changed);
  identity_.set_origin(certain_.origin());
  return {changed, std::move(command), std::move(name)};
}

std::vector<CatalogueKeeper::Change> CatalogueKeeper::settle_proposed(std::uint64_t index) {
  std::vector<Change> changes;
  for (; !proposed_.empty() && proposed_.front().index <= index; proposed_.pop_front()) {
    Proposed& first = proposed_.front();
    changes.push_back(commit(first.index, std::move(first.command)));
  }
  return changes;
}

std::vector<CatalogueKeeper::Change> CatalogueKeeper::on(const EntriesCommitted& news) {
  // Of what this node proposed while it led, all that lies before them is certain as well.
  std::vector<Change> changes = settle_proposed(news.entries.front().at.index);
  ensure(proposed_.empty(), "whoever follows has no proposals behind those of the leader");
  for (const RaftEntry& entry : news.entries) {
    CatalogueCommand command;
    const Slice& bytes = entry.text.empty() ? entry.body : entry.text;
    if (!read_catalogue_entry(bytes.view(), command)) {
      halt_at_unreadable("committed entry " + number_text(entry.at.index));
    } else if (const auto* const raised = std::get_if<FeatureLevelRaised>(&command)) {
      require_level(raised->level);
    }
    if (!halt_reason_.empty()) {
      break;
    }
    latest_.apply(entry.at.index, command);
    changes.push_back(commit(entry.at.index, std::move(command)));
  }
  return changes;
}

std::vector<CatalogueKeeper::Change> CatalogueKeeper::on(const CommitAdvanced& news) {
  std::vector<Change> changes = settle_proposed(news.index);
  if (!changes.empty()) {
    groups_.use(catalogue_group)->beat();  // the others are to act at once, too
  }
  return changes;
}

void CatalogueKeeper::on(const LeaderChanged& news) {
  is_leading_ = news.is_ours;
  leader_ = news.leader;
  replacer_.on_metadata_replaced();
  const std::string_view name = name_of(leader_);
  if (leader_.value != 0) {
    context_.step.log(LogLevel::info, "JetStream cluster leader: " + std::string(name));
  }
  look();
}

// What was proposed on top of what is certain never was.
void CatalogueKeeper::undo() {
  proposed_.clear();
  latest_ = certain_;
  replacer_.on_metadata_replaced();
  groups_.use(catalogue_group)->apply_from(certain_.applied());
}

void CatalogueKeeper::save_checkpoint() {
  if (certain_.applied() == saved_at_ || group().applied() < certain_.applied()) {
    return;
  }
  store_saved();
  groups_.use(catalogue_group)->on_checkpoint(saved_at_);
}

void CatalogueKeeper::store_saved() {
  context_.step.note_activity("checkpoint of the metadata");
  saved_at_ = certain_.applied();
  SaveCheckpoint checkpoint{log_of(catalogue_group), saved_at_, {}};
  saved_.save(certain_, checkpoint);
  checkpoint.parts.push_back({raft_state_key, {}});
  group().write_state(checkpoint.parts.back().bytes, saved_at_);
  context_.step.work.charge(checkpoint.parts.size() * work_per_saved_part);
  context_.step.store->list.emplace_back(std::move(checkpoint));
}

// What is still encoded takes the place of latest_, for a server that is short of memory.
bool CatalogueKeeper::install(CatalogueDecoder snapshot, LogPosition at) {
  latest_ = {};
  std::optional<CatalogueDecoder::Result> decoded = snapshot.finish();
  if (!decoded.has_value() || decoded->catalogue.applied() != at.index ||
      !require_level(decoded->catalogue.feature_level()) ||
      !groups_.use(catalogue_group)->install_snapshot(at)) {
    decoded.reset();
    latest_ = certain_;
    std::ranges::for_each(proposed_, [&](auto& each) { latest_.apply(each.index, each.command); });
    return false;
  }
  saved_ = std::move(decoded->saved);
  proposed_.clear();
  certain_ = std::move(decoded->catalogue);
  latest_ = decoded->copy.has_value() ? std::move(*decoded->copy) : Catalogue(certain_);
  replacer_.on_metadata_replaced();
  identity_.set_origin(certain_.origin());
  store_saved();
  return true;
}

// ---- now and then -------------------------------------------------------------------------------

void CatalogueKeeper::look() {
  tell_greeting();
  found_if_complete();
  if (leads() && proposed_.empty()) {
    raise_feature_level();
    know_nodes();
    forget_replaced();
    RaftGroup& group = *groups_.use(catalogue_group);
    let_go(group);  // first: beside its successor, a lost voter would raise the quorum
    take_in(group);
    replacer_.begin_if_due();
  }
}

// Whoever takes part in the catalogue hears what is wanted of it, and may be given streams.
void CatalogueKeeper::know_nodes() {
  for (const MemberId member : present()) {
    if (is_dismissed(member) || !group().membership().is_voter(member)) {
      continue;
    }
    const CatalogueNode* const known = latest_.find(member);
    const auto told = greetings_.find(member);
    const Greeting greeting = told == greetings_.end() ? own_greeting() : told->second;
    if (known == nullptr || known->server_name != name_of(member) || known->tags != greeting.tags) {
      propose(NodeKnown{member, std::string(name_of(member)), greeting.hash, greeting.tags});
    }
  }
}

void CatalogueKeeper::dismiss(MemberId member) {
  const bool is_permanent = latest_.feature_level() >= feature::permanent_removal;
  propose(
      NodeGone{member, std::string(is_permanent ? NodeGone::every_process : process_of(member))});
}

bool CatalogueKeeper::is_dismissed(MemberId member) const {
  return latest_.is_dismissed(member, process_of(member));
}

// One change of the group at a time; those that are not possible yet are tried again, and hold up
// nobody else.
void CatalogueKeeper::take_in(RaftGroup& group) {
  const Membership members = group.membership();
  for (const MemberId member : present()) {
    // A removed server follows the metadata until its replicas have moved.
    if (members.is_voter(member) ||
        (is_dismissed(member) && (members.is_learner(member) || !latest_.is_moving_off(member)))) {
      continue;
    }
    const MembershipStep step =
        members.is_learner(member) ? MembershipStep::promote : MembershipStep::add_learner;
    if (group.change(step, member) == ChangeVerdict::accepted) {
      return;
    }
  }
}

// Who is neither here nor known, who was dismissed, and whose server is here as another member.
void CatalogueKeeper::let_go(RaftGroup& group) {
  const Membership members = group.membership();
  for (const std::vector<MemberId>& some : {members.learners, members.voters}) {
    for (const MemberId member : some) {
      std::vector<MemberId> others = members.voters;
      std::erase(others, member);
      const bool is_present = std::ranges::binary_search(present(), member);
      const CatalogueNode* const node = latest_.find(member);
      const bool must_leave =
          node != nullptr ? !is_present && is_here(node->server_name)
                          : !is_present || (is_dismissed(member) && !latest_.is_moving_off(member));
      if (must_leave && group.has_synced_majority(others, latest_.applied()) &&
          group.change(MembershipStep::remove, member) == ChangeVerdict::accepted) {
        return;
      }
    }
  }
}

// A lost directory: the same server, by its name, is here as another member. The former one keeps
// the number of servers up until that one can take replicas, but its streams cannot wait for long.
void CatalogueKeeper::forget_replaced() {
  constexpr Duration successor_wait = seconds(2);
  const std::vector<MemberId> here = present();
  std::vector<MemberId> replaced;
  for (const auto& [member, node] : latest_.nodes()) {
    if (!std::binary_search(here.begin(), here.end(), member) && is_here(node.server_name)) {
      replaced.push_back(member);
    }
  }
  const Instant now = context_.step.now;
  forget_at_ = replaced.empty() ? Instant::never() : std::min(forget_at_, now + successor_wait);
  const auto is_known = [this](MemberId member) { return latest_.find(member) != nullptr; };
  if (now >= forget_at_ || std::ranges::all_of(here, is_known)) {
    for (const MemberId member : replaced) {
      propose(NodeGone{member, {}});
    }
  }
}

// Waits until the earlier commands have committed, so that no server gets a large batch to apply.
bool CatalogueKeeper::continue_placement() {
  return proposed_.empty() && leads() && replacer_.continue_pass();
}

}  // namespace rubus

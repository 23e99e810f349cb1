#include "engine/startup_gate.h"

#include <algorithm>
#include <iterator>
#include <type_traits>
#include <utility>
#include <vector>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/jetstream/relay/leader_choice.h"
#include "engine/wire/flow_control.h"

namespace rubus {

namespace {

// Core messaging must not wait for ever for a volume that hangs.
constexpr Duration recovery_wait_max = seconds(60);
// A cluster of one elects its leaders after recovery. A stream that was lost never gets one.
constexpr Duration election_wait_max = seconds(3);
// For its store, and again for the meta leader: clients give up on a request after 5 s.
constexpr Duration member_wait_max = seconds(2);
// The fetches of expired lookups end meanwhile. Their failures would end the next pass.
constexpr Duration lookup_pause = milliseconds(250);

bool starts_alone(const ClusterOptions& cluster) {
  return !cluster.enabled || cluster.jetstream_peers == 1;
}

// Until when the requests of a cluster member's clients wait, once it has read its store.
Instant joining_deadline(const JetStreamContext& context) {
  if (context.catalogue->is_current()) {
    return context.serving_since;
  }
  return context.serving_since +
         (context.catalogue->has_quorum() ? member_wait_max : connecting_max);
}

}  // namespace

void StartupGate::begin() {
  const Options& options = *step_.options;
  if (options.jetstream.enabled) {
    const Duration wait_max = starts_alone(options.cluster) ? recovery_wait_max : member_wait_max;
    step_.flow->close(startup_gate, step_.now + wait_max, FlowControl::Scope::publishers);
    state_ = options.shard.index == 0 ? State::closed : State::unused;
  }
}

bool StartupGate::is_being_resolved(const std::string& account) const {
  return directory_.is_requested(account) ||
         (directory_.is_valid(account) && !directory_.is_ready(account));
}

// An account's imports may lead to its streams. Lookups can expire while they wait for each other,
// so they are repeated in passes, until two passes in a row have resolved no account.
bool StartupGate::continue_lookups() {
  if (!awaited_.empty()) {
    next_pass_at_ = step_.now + lookup_pause;
  }
  for (auto at = awaited_.begin(); at != awaited_.end();) {
    at = is_being_resolved(*at) ? std::next(at) : awaited_.erase(at);
  }
  if (!awaited_.empty()) {
    return true;
  }
  std::vector<std::string> missing;
  for (const auto& [name, account] : jetstream_.context().accounts.all()) {
    if (jetstream_.streams().find_account(name) != nullptr && !directory_.is_ready(name)) {
      missing.push_back(name);
    }
  }
  const bool is_idle = missing.size() >= missing_;
  if (missing.empty() || (is_idle && was_idle_)) {
    return false;
  }
  if (step_.now < next_pass_at_) {
    return true;
  }
  was_idle_ = is_idle;
  missing_ = missing.size();
  for (const std::string& name : missing) {
    if (directory_.request(name) || is_being_resolved(name)) {
      awaited_.insert(name);
    }
  }
  return !awaited_.empty();
}

bool StartupGate::are_streams_starting() const {
  if (jetstream_.state() != JetStream::State::serving) {
    return jetstream_.state() == JetStream::State::starting;
  }
  const JetStreamContext& context = jetstream_.context();
  if (!starts_alone(step_.options->cluster)) {
    return step_.now < joining_deadline(context);
  }
  const Catalogue& catalogue = context.metadata->certain();
  if (step_.now >= context.serving_since + election_wait_max || catalogue.nodes().size() > 1) {
    return false;
  }
  const auto has_no_leader = [this](const auto& each) {
    const AccountStreams* const account = jetstream_.streams().find_account(each.second.account);
    const StreamHost* const host =
        account == nullptr ? nullptr : account->find(each.second.config.name);
    return host == nullptr || !host->leads();
  };
  return !context.metadata->leads() || std::ranges::any_of(catalogue.streams(), has_no_leader);
}

void StartupGate::end_round() {
  if (state_ != State::closed) {
    return;
  }
  const bool is_alone = starts_alone(step_.options->cluster);
  const bool is_serving = jetstream_.state() == JetStream::State::serving;
  if (!are_streams_starting() && !(is_alone && is_serving && continue_lookups())) {
    state_ = State::open;
    step_.flow->open(startup_gate);
    tell_siblings();
  } else if (!is_alone && is_serving) {
    // A long recovery has let requests pass, which other servers answered.
    step_.flow->close(startup_gate, joining_deadline(jetstream_.context()),
                      FlowControl::Scope::publishers);
  }
}

void StartupGate::tell_siblings() {
  if (state_ != State::open) {
    return;
  }
  connections_.for_each_peer([](auto& peer) {
    if constexpr (std::is_same_v<std::decay_t<decltype(peer)>, SiblingSession>) {
      peer.send_streams_started();
    }
  });
}

}  // namespace rubus

#include "engine/startup_gate.h"

#include <algorithm>
#include <type_traits>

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

// The account's imports may lead to its streams. Every lookup ends after the resolver's timeout.
bool StartupGate::is_resolving_stream_account() const {
  return std::ranges::any_of(directory_.open_requests(), [this](const std::string& account) {
    return jetstream_.streams().find_account(account) != nullptr;
  });
}

bool StartupGate::are_streams_starting() const {
  if (jetstream_.state() != JetStream::State::serving) {
    return jetstream_.state() == JetStream::State::starting;
  }
  const JetStreamContext& context = jetstream_.context();
  if (!starts_alone(step_.options->cluster)) {
    return step_.now < joining_deadline(context);
  }
  if (is_resolving_stream_account()) {
    return true;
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
  if (!are_streams_starting()) {
    state_ = State::open;
    step_.flow->open(startup_gate);
    tell_siblings();
  } else if (!starts_alone(step_.options->cluster) &&
             jetstream_.state() == JetStream::State::serving) {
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

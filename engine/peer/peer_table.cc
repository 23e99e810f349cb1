// Who belongs to the cluster, and what its members tell each other.
#include "engine/peer/peer_table.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/peer/route_session.h"
#include "engine/text/address_text.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

// Two servers that dial each other do so within this time of each other.
constexpr Duration dialing_in_step = seconds(2);

}  // namespace

PeerTable::PeerTable(StepContext& step)
    : step_(step), is_name_dynamic_(step.options->cluster.is_name_dynamic) {
  step.cluster_name = step.options->cluster.name;
}

bool PeerTable::accepts_cluster(std::string_view name, bool is_dynamic) {
  if (name == step_.cluster_name) {
    return true;
  }
  if (!is_name_dynamic_ || name.empty() || (is_dynamic && name < step_.cluster_name)) {
    return false;
  }
  step_.cluster_name.assign(name);
  is_name_dynamic_ = is_dynamic;
  step_.log(LogLevel::info, "Cluster name updated to " + step_.cluster_name);
  step_.is_cluster_renamed = true;
  // Who knows us by the old name has to hear the new one; spares first, lest one of them follows.
  std::vector<RouteSession*> leaving;
  for (const auto& [id, spare] : spares_) {
    leaving.push_back(spare);
  }
  for (const auto& [id, member] : members_) {
    leaving.push_back(member);
  }
  for (RouteSession* session : leaving) {
    session->close("Cluster Name Conflict", false);
  }
  return true;
}

void PeerTable::on_opened(RouteSession& session) {
  sessions_.emplace(session.id(), &session);
  if (Target* const target = target_of(session.dial()); target != nullptr) {
    target->is_connected = true;
  }
}

bool PeerTable::must_recognise(DialTicket dial) const {
  const Target* const target = target_of(dial);
  return target != nullptr && target->is_in_doubt;
}

bool PeerTable::recognises(DialTicket dial, const RouteInfo& info) {
  Target* const target = target_of(dial);
  ensure(target != nullptr, "an address in doubt has its target");
  target->is_in_doubt = !known_.contains(info) && !members_.contains(info.server_id) &&
                        info.server_id != step_.options->identity.server_id;
  if (target->is_in_doubt) {
    resolve(target->seed);  // the name may confirm the address
  }
  return !target->is_in_doubt;
}

Admission PeerTable::refuse(RouteSession& session, std::string_view text) {
  session.refuse(text);
  return Admission::refused;
}

// A connection has told who is at its other end.
Admission PeerTable::admit(RouteSession& session) {
  const RouteInfo& info = session.info();
  const ServerIdentity& own = step_.options->identity;
  Target* const target = target_of(session.dial());
  if (target != nullptr) {
    target->server_id = info.server_id;
  }
  if (info.server_id == own.server_id) {
    step_.reached.mark(Reached::route_to_self);
    if (target != nullptr) {
      target->is_self = true;
    }
    // Behind our INFO: the end that dialed is to learn whom it has reached.
    session.close("Duplicate Route: it leads to this server itself", true);
    return Admission::refused;
  }
  if (info.server_id.empty()) {
    return refuse(session, "the peer sent no server id");
  }
  constexpr std::int64_t protocol_min = 2;  // below, interest names no accounts
  if (info.proto < protocol_min) {
    return refuse(session,
                  "the version of the peer " + in_quotes(info.server_name) +
                      " is too old: version " + in_quotes(info.version) + ", protocol " +
                      number_text(static_cast<std::uint64_t>(info.proto < 0 ? 0 : info.proto)));
  }
  if (!info.cluster.empty() && !accepts_cluster(info.cluster, info.is_cluster_dynamic)) {
    step_.reached.mark(Reached::route_wrong_cluster);
    return refuse(session, "Rejecting connection, cluster name " + in_quotes(info.cluster) +
                               " does not match " + in_quotes(step_.cluster_name));
  }
  const auto present = members_.find(info.server_id);
  if (present != members_.end()) {
    return settle_duplicate(session, *present->second);
  }
  if (refuses_name_of(session)) {
    return Admission::refused;
  }
  if (is_choice_of_other(info)) {
    spares_.emplace(session.id(), &session);
    return Admission::spare;
  }
  return make_member(session);
}

bool PeerTable::refuses_name_of(RouteSession& session) {
  const RouteInfo& info = session.info();
  bool is_taken =
      !info.server_name.empty() && info.server_name == step_.options->identity.server_name;
  for (const auto& [id, member] : members_) {
    if (!info.server_name.empty() && member->info().server_name == info.server_name) {
      is_taken = true;
      // If it is the same server after a restart, this finds out that the old one is gone.
      member->ping();
    }
  }
  if (is_taken) {
    step_.reached.mark(Reached::route_name_taken);
    refuse(session, "Remote server has a duplicate name: " + in_quotes(info.server_name));
  }
  return is_taken;
}

bool PeerTable::is_choice_of_other(const RouteInfo& info) const {
  return !info.rubus.empty() && info.server_id < step_.options->identity.server_id;
}

// One more connection to a member. Whoever dialed it closes it, and in step with the present one so
// does the end that chose; nats-server may want to keep the later one, so towards it ours waits.
Admission PeerTable::settle_duplicate(RouteSession& session, RouteSession& present) {
  step_.reached.mark(Reached::route_duplicate);
  const RouteInfo& info = session.info();
  const bool is_same_dialer = session.is_dialed() == present.is_dialed();
  const bool is_in_step = step_.now - present.joined_at() <= dialing_in_step;
  const bool is_own_choice = !info.rubus.empty() && !is_choice_of_other(info);
  const bool is_too_many = session.is_dialed() ? is_same_dialer || !info.rubus.empty()
                                               : !is_same_dialer && is_own_choice && is_in_step;
  if (is_too_many) {
    // Behind our INFO: the other end is to learn whom it has reached.
    session.close("Duplicate Route", !is_same_dialer);
    return Admission::refused;
  }
  // The other end may have lost the present one: whoever claims to be that server has to wait until
  // the present one turns out to be dead.
  spares_.emplace(session.id(), &session);
  present.ping();
  return Admission::spare;
}

void PeerTable::on_spare_spoke(RouteSession& session) {
  if (members_.find(session.info().server_id) == members_.end()) {
    spares_.erase(session.id());
    if (!refuses_name_of(session)) {
      make_member(session);
    }
  }
}

void PeerTable::replace(RouteSession& present) {
  members_.erase(present.info().server_id);
  present.close("Duplicate Route", false);
}

// Its time is over: either the first connection was dead all the while, or this one is too many.
void PeerTable::on_spare_timeout(RouteSession& session) {
  const auto member = members_.find(session.info().server_id);
  const bool is_first_alive =
      member != members_.end() && member->second->heard_at() > session.spare_since();
  if (is_first_alive) {
    session.close("Duplicate Route", false);
    return;
  }
  if (member != members_.end()) {
    replace(*member->second);
  }
  on_spare_spoke(session);
}

Admission PeerTable::make_member(RouteSession& session) {
  const RouteInfo& info = session.info();
  const auto [place, is_new] = members_.emplace(info.server_id, &session);
  ensure(is_new, "a server is a member once");
  constexpr std::size_t known_names_max = 1024;
  if (known_names_.contains(info.server_name)) {
    step_.reached.mark(Reached::interest_resync);
  } else if (known_names_.size() < known_names_max) {
    known_names_.insert(info.server_name);
  }
  session.join();
  if (session.is_closing()) {
    return Admission::refused;
  }
  if (info.gossip_mode != 1) {
    tell_others(session);
  }
  tell_clients();
  return Admission::joined;
}

bool PeerTable::is_lasting(const RouteSession& session) const {
  return step_.now - session.joined_at() >= Redial::lasting_time;
}

void PeerTable::on_closed(RouteSession& session) {
  sessions_.erase(session.id());
  spares_.erase(session.id());
  const std::string server_id = session.info().server_id;
  const auto member = members_.find(server_id);
  const bool was_member = member != members_.end() && member->second == &session;
  if (was_member) {
    members_.erase(member);
    known_.add(session.info());
    for (const auto& [id, spare] : spares_) {
      if (spare->info().server_id == server_id) {
        RouteSession& next = *spare;
        spares_.erase(id);
        make_member(next);
        break;
      }
    }
    tell_clients();
  }
  if (const auto dialed = dialing_.find(session.dial()); dialed != dialing_.end()) {
    Target& target = targets_.find(dialed->second)->second;
    target.pending = {};
    target.is_connected = false;
    target.has_spoken = session.heard_at() != Instant() && !target.is_in_doubt;
    const std::uint32_t number = dialed->second;
    dialing_.erase(dialed);
    // Who closes soon does not want us; the dialed end is first told who it has reached.
    const bool was_wanted = was_member && is_lasting(session);
    // One connection too many says nothing about whether we are wanted.
    const bool is_member_still = members_.find(server_id) != members_.end();
    target.redial.failures = 0;
    if (was_wanted) {
      target.redial.refusals = 0;
    } else if (!is_member_still) {
      ++target.redial.refusals;
    }
    if (const auto seed = seeds_.find(target.seed); was_wanted && seed != seeds_.end()) {
      seed->second.last_alive = step_.now;
    }
    consider(number);
  }
  if (was_member && is_started_) {
    const bool was_lasting = is_lasting(session);
    for (auto& [number, target] : targets_) {
      if (target.server_id == server_id) {
        target.redial.refusals = was_lasting ? 0 : target.redial.refusals;
        if (target.pending.value == 0) {
          dial_later(number);
        }
      }
    }
  }
}

// Everybody is told of a newcomer, so that they dial it; the newcomer need not dial them.
void PeerTable::tell_others(const RouteSession& newcomer) const {
  RouteInfo told = newcomer.info();
  told.nonce.clear();
  told.member = {};
  told.gossip_mode = 1;
  if (told.ip.empty()) {
    Address address = newcomer.link().remote();
    address.port = static_cast<std::uint16_t>(told.port);
    told.ip = "nats-route://" + host_and_port_text(address) + "/";
  }
  const std::string line = build_route_info(told);
  for (const auto& [id, member] : members_) {
    if (member != &newcomer) {
      step_.reached.mark(Reached::gossip_sent);
      member->link().send(line);
    }
  }
}

namespace {

// "nats-route://host:port/"
bool split_route_url(std::string_view text, RemoteUrl& url) {
  constexpr std::string_view scheme = "nats-route://";
  if (text.substr(0, scheme.size()) != scheme) {
    return false;
  }
  text.remove_prefix(scheme.size());
  if (!text.empty() && text.back() == '/') {
    text.remove_suffix(1);
  }
  return split_host_and_port(text, url.host, url.port);
}

}  // namespace

void PeerTable::on_gossip(RouteSession& from, const RouteInfo& info) {
  if (info.server_id.empty() || info.server_id == step_.options->identity.server_id ||
      members_.find(info.server_id) != members_.end() || !is_started_) {
    return;
  }
  RemoteUrl url;
  if (!split_route_url(info.ip, url)) {
    if (info.host.empty() || info.port <= 0 || info.port > 65'535) {
      from.link().log(LogLevel::error, "the peer announced a server without an address");
      return;
    }
    url.host = info.host;
    url.port = static_cast<std::uint16_t>(info.port);
  }
  known_.add(info);
  for (auto& [number, seed] : seeds_) {
    if (seed.url.host == url.host && seed.url.port == url.port) {
      seed.last_alive = step_.now;
      seed.failures = 0;
      // First all, then each: considering one may take the whole seed away.
      std::vector<std::uint32_t> numbers;
      for (auto& [target_number, target] : targets_) {
        if (target.seed == number) {
          target.redial.failures = 0;
          numbers.push_back(target_number);
        }
      }
      retry_refused(number);
      resolve(number);  // an announced name may have a new address
      for (const std::uint32_t target : numbers) {
        consider(target);
      }
      return;
    }
  }
  constexpr std::size_t learned_max = 256;
  if (seeds_.size() >= learned_max) {
    return;
  }
  step_.reached.mark(Reached::gossip_dial);
  resolve(add_seed(url, true));
}

void PeerTable::on_news(RouteSession& session) {
  if (session.is_lame_duck()) {
    step_.reached.mark(Reached::lame_duck_told);
  }
  tell_clients();
}

void PeerTable::announce_lame_duck() {
  RouteInfo own = own_route_info(*step_.options, step_.cluster_name);
  own.lame_duck = true;
  const std::string line = build_route_info(own);
  for (const auto& [id, member] : members_) {
    member->link().send(line);
  }
  stop();  // who leaves looks for nobody: a route lost now must not be dialed again
}

// A host can have one address of each family, and listen on only one of them.
const PeerTable::Target* PeerTable::only_server_of(std::uint32_t seed) const {
  const Target* only = nullptr;
  SortedSet<bool> families;
  for (const auto& [number, target] : targets_) {
    if (target.seed != seed || !target.is_current) {
      continue;
    }
    const bool has_answered = !target.server_id.empty();
    if (!families.insert(target.address.is_v6).second ||
        (has_answered && only != nullptr && only->server_id != target.server_id)) {
      return nullptr;
    }
    only = has_answered ? &target : only;
  }
  return only;
}

std::vector<std::string> PeerTable::named_servers() const {
  SortedSet<std::string> ids{step_.options->identity.server_id};
  for (const auto& [number, seed] : seeds_) {
    if (seed.is_learned) {
      continue;
    }
    const Target* const only = only_server_of(number);
    if (only == nullptr) {
      return {};
    }
    const auto route = members_.find(only->server_id);
    const bool never_joins = route != members_.end() && (route->second->info().rubus.empty() ||
                                                         route->second->info().is_core_only);
    if (!only->is_self && !never_joins) {
      ids.insert(only->server_id);
    }
  }
  return {ids.begin(), ids.end()};
}

std::vector<std::string> PeerTable::connect_urls(ConnectionType type) const {
  const bool is_websocket = type == ConnectionType::websocket;
  const Options& options = *step_.options;
  if (!options.cluster.enabled || options.cluster.no_advertise) {
    return {};
  }
  std::vector<std::string> urls;
  if (!step_.lame_duck) {
    urls = is_websocket ? options.websocket.connect_urls : options.identity.connect_urls;
  }
  for (const auto& [id, member] : members_) {
    if (!member->is_lame_duck()) {
      const std::vector<std::string>& theirs =
          is_websocket ? member->info().websocket_urls : member->info().connect_urls;
      urls.insert(urls.end(), theirs.begin(), theirs.end());
    }
  }
  std::sort(urls.begin(), urls.end());
  urls.erase(std::unique(urls.begin(), urls.end()), urls.end());
  return urls;
}

void PeerTable::tell_clients() {
  std::vector<std::string> urls = connect_urls(ConnectionType::standard);
  std::vector<std::string> websocket_urls = connect_urls(ConnectionType::websocket);
  if (urls != step_.connect_urls || websocket_urls != step_.websocket_urls) {
    step_.websocket_urls = std::move(websocket_urls);
    step_.connect_urls = std::move(urls);
    step_.connect_urls_changed = true;
  }
  std::vector<std::string> leafnode_urls;
  for (const auto& [id, member] : members_) {
    const std::vector<std::string>& theirs = member->info().leafnode_urls;
    leafnode_urls.insert(leafnode_urls.end(), theirs.begin(), theirs.end());
  }
  std::sort(leafnode_urls.begin(), leafnode_urls.end());
  if (leafnode_urls != step_.leafnode_urls) {
    step_.leafnode_urls = std::move(leafnode_urls);
    step_.leafnode_urls_changed = true;
  }
}

RemoteUrl PeerTable::login_of(DialTicket dial) const {
  const Target* const target = target_of(dial);
  if (target == nullptr) {
    return {};
  }
  const auto seed = seeds_.find(target->seed);
  if (seed == seeds_.end()) {
    return {};
  }
  RemoteUrl url = seed->second.url;
  if (seed->second.is_learned) {
    url.username = step_.options->cluster.username;
    url.password = step_.options->cluster.password;
  }
  return url;
}

bool PeerTable::is_configured(DialTicket dial) const {
  const Target* const target = target_of(dial);
  if (target == nullptr) {
    return false;
  }
  const auto seed = seeds_.find(target->seed);
  return seed != seeds_.end() && !seed->second.is_learned;
}

}  // namespace rubus

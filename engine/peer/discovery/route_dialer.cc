#include "engine/peer/discovery/route_dialer.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/peer/certificate_name.h"
#include "engine/text/address_text.h"

namespace rubus {

namespace {

constexpr Duration resolve_again = seconds(2);
constexpr Duration resolve_idle = seconds(30);
constexpr Duration learned_time = seconds(600);
// The first failure of a row is worth a line, then one in so many.
constexpr std::uint32_t failures_per_line = 120;

bool is_same_place(const Address& a, const Address& b) {
  return a.bytes == b.bytes && a.port == b.port && a.is_v6 == b.is_v6;
}

}  // namespace

void RouteDialer::start() {
  is_started_ = true;
  started_at_ = step_.now;
  for (const RemoteUrl& url : step_.options->cluster.routes) {
    resolve(add_seed(url, false));
  }
}

void RouteDialer::stop() {
  is_started_ = false;
  for (auto& [number, seed] : seeds_) {
    if (seed.timer != Instant::never()) {
      step_.timers.disarm({seed.timer, {no_connection_slot, number}, TimerKind::resolve});
      seed.timer = Instant::never();
    }
  }
  for (auto& [number, target] : targets_) {
    disarm(target, number);
  }
}

void RouteDialer::on_options(const Options& before) {
  const ClusterOptions& cluster = step_.options->cluster;
  const auto has = [](const std::vector<RemoteUrl>& urls, const RemoteUrl& wanted) {
    return std::any_of(urls.begin(), urls.end(), [&wanted](const RemoteUrl& each) {
      return each.host == wanted.host && each.port == wanted.port &&
             each.username == wanted.username && each.password == wanted.password;
    });
  };
  std::vector<std::uint32_t> gone;
  for (const auto& [number, seed] : seeds_) {
    if (!seed.is_learned && !has(cluster.routes, seed.url)) {
      gone.push_back(number);
    }
  }
  for (const std::uint32_t number : gone) {
    remove_seed(number);
  }
  for (const RemoteUrl& url : cluster.routes) {
    if (is_started_ && !has(before.cluster.routes, url)) {
      resolve(add_seed(url, false));
    }
  }
}

std::uint32_t RouteDialer::add_seed(const RemoteUrl& url, bool is_learned) {
  const std::uint32_t number = ++numbers_made_;
  Seed seed;
  seed.url = url;
  seed.is_learned = is_learned;
  seed.last_alive = step_.now;
  seeds_.emplace(number, seed);
  return number;
}

// Its connections close too, so that a reload can detach a server.
void RouteDialer::remove_seed(std::uint32_t number) {
  const auto found = seeds_.find(number);
  ensure(found != seeds_.end(), "only a known seed is removed");
  if (found->second.timer != Instant::never()) {
    step_.timers.disarm({found->second.timer, {no_connection_slot, number}, TimerKind::resolve});
  }
  seeds_.erase(found);
  std::vector<std::uint32_t> gone;
  for (const auto& [target_number, target] : targets_) {
    if (target.seed == number) {
      gone.push_back(target_number);
    }
  }
  for (const std::uint32_t target : gone) {
    drop_target(target);
  }
  // An address belongs to the first name that led to it: the others may need it now.
  for (const auto& [each, seed] : seeds_) {
    if (!has_target(each)) {
      resolve(each);
    }
  }
}

bool RouteDialer::has_target(std::uint32_t seed) const {
  return std::any_of(targets_.begin(), targets_.end(),
                     [seed](const auto& target) { return target.second.seed == seed; });
}

// All its addresses belong to other names. One that gossip told is not needed; a configured one is
// asked again, in case it comes to lead elsewhere.
void RouteDialer::settle_without_target(std::uint32_t number) {
  const auto seed = seeds_.find(number);
  if (seed == seeds_.end() || has_target(number)) {
    return;
  }
  if (seed->second.is_learned) {
    remove_seed(number);
  } else {
    resolve_later(number, resolve_idle);
  }
}

void RouteDialer::drop_target(std::uint32_t number) {
  const auto found = targets_.find(number);
  ensure(found != targets_.end(), "only a known target is dropped");
  disarm(found->second, number);
  const DialTicket dial = found->second.pending;
  targets_.erase(found);
  if (dial.value == 0) {
    return;
  }
  dialing_.erase(dial);
  routes_.close_dialed(dial);
}

// ---- names --------------------------------------------------------------------------------------

void RouteDialer::resolve(std::uint32_t number) {
  const auto found = seeds_.find(number);
  if (found == seeds_.end() || found->second.is_resolving || !is_started_) {
    return;
  }
  found->second.is_resolving = true;
  const ResolveTicket ticket{++resolves_made_};
  resolving_.emplace(ticket, number);
  step_.output->resolves.push_back({ticket, found->second.url.host});
}

void RouteDialer::resolve_later(std::uint32_t number, Duration delay) {
  const auto found = seeds_.find(number);
  if (found == seeds_.end() || found->second.is_resolving || !is_started_ ||
      found->second.timer != Instant::never()) {
    return;
  }
  found->second.timer = step_.now + delay;
  step_.timers.arm({found->second.timer, {no_connection_slot, number}, TimerKind::resolve});
}

void RouteDialer::on_unresolved(std::uint32_t number, Seed& seed, const std::string& trouble) {
  step_.reached.mark(Reached::resolve_failed);
  if (seed.failures++ % failures_per_line == 0) {
    step_.log(LogLevel::error, "Error trying to connect to route (attempt " +
                                   number_text(std::uint64_t{seed.failures}) + "): lookup " +
                                   seed.url.host + ": " + trouble);
  }
  if (is_given_up(seed)) {
    step_.reached.mark(Reached::redial_given_up);
    remove_seed(number);
    return;
  }
  resolve_later(number, seed.failures > 4 ? resolve_again : Redial::delay_most);
}

void RouteDialer::on_resolved(ResolveTicket ticket, const HostAddresses& found) {
  const auto asked = resolving_.find(ticket);
  ensure(asked != resolving_.end(), "the answer belongs to this table");
  const std::uint32_t number = asked->second;
  resolving_.erase(asked);
  const auto place = seeds_.find(number);
  if (place == seeds_.end() || !is_started_) {
    return;
  }
  Seed& seed = place->second;
  seed.is_resolving = false;
  seed.resolved_at = step_.now;
  if (found.addresses.empty()) {
    on_unresolved(number, seed, found.trouble);
    return;
  }
  seed.failures = 0;
  const bool is_name = !is_address_text(seed.url.host);
  if (is_name) {
    seed.trusted_until = step_.now + resolve_again;
  }
  if (found.addresses.size() > 1) {
    step_.reached.mark(Reached::resolve_many);
  }
  for (auto& [target_number, target] : targets_) {
    target.is_current = target.is_current && target.seed != number;
  }
  std::vector<std::uint32_t> fresh;
  std::vector<std::uint32_t> former_owners;
  for (Address address : found.addresses) {
    address.port = seed.url.port;
    Target* known = nullptr;
    for (auto& [target_number, target] : targets_) {
      known = is_same_place(target.address, address) ? &target : known;
    }
    if (known != nullptr) {
      // A configured name takes over what gossip told first: when the address fails, it is the name
      // that has to be asked again.
      const auto owner = seeds_.find(known->seed);
      if (!seed.is_learned && (owner == seeds_.end() || owner->second.is_learned)) {
        former_owners.push_back(std::exchange(known->seed, number));
      }
      known->is_current = known->is_current || known->seed == number;
      continue;
    }
    Target target;
    target.seed = number;
    target.address = address;
    const std::uint32_t made = ++numbers_made_;
    targets_.emplace(made, target);
    fresh.push_back(made);
  }
  drop_former_addresses(number);
  if (is_name) {
    retry_refused(number);
  }
  for (const std::uint32_t made : fresh) {
    consider(made);
  }
  settle_without_target(number);
  for (const std::uint32_t owner : former_owners) {
    settle_without_target(owner);
  }
}

void RouteDialer::drop_former_addresses(std::uint32_t number) {
  std::vector<std::uint32_t> gone;
  for (const auto& [target_number, target] : targets_) {
    // An address that left the name stays while its connection stands.
    if (target.seed == number && !target.is_current && target.pending.value == 0) {
      gone.push_back(target_number);
    }
  }
  for (const std::uint32_t old : gone) {
    drop_target(old);
  }
}

void RouteDialer::on_announced(const RemoteUrl& url) {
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

// A host can have one address of each family, and listen on only one of them.
const RouteDialer::Target* RouteDialer::only_server_of(std::uint32_t seed) const {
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

std::optional<std::vector<std::string>> RouteDialer::configured_servers() const {
  std::vector<std::string> ids;
  for (const auto& [number, seed] : seeds_) {
    if (seed.is_learned) {
      continue;
    }
    const Target* const only = only_server_of(number);
    if (only == nullptr) {
      return std::nullopt;
    }
    if (!only->is_self) {
      ids.push_back(only->server_id);
    }
  }
  return ids;
}

// ---- addresses ----------------------------------------------------------------------------------

bool RouteDialer::is_satisfied(const Target& target) const {
  return target.is_self || target.pending.value != 0 ||
         (!target.server_id.empty() && routes_.is_member(target.server_id));
}

Neighbours RouteDialer::neighbours() const {
  if (!is_started_) {
    return Neighbours::met;
  }
  bool seeks = false;
  for (const auto& [number, target] : targets_) {
    if (target.is_self) {
      continue;
    }
    if (target.has_spoken && target.redial.refusals > 0 && target.redial.failures == 0) {
      return Neighbours::refusing;
    }
    seeks = true;
  }
  for (const auto& [number, seed] : seeds_) {
    seeks = seeks || !has_target(number);
  }
  return seeks ? Neighbours::sought : Neighbours::met;
}

bool RouteDialer::is_given_up(const Seed& seed) const {
  if (!seed.is_learned) {
    return false;
  }
  for (const auto& [number, target] : targets_) {
    const auto of = seeds_.find(target.seed);
    if (target.is_connected && of != seeds_.end() && &of->second == &seed) {
      return false;
    }
  }
  const std::uint32_t retries = step_.options->cluster.connect_retries;
  return step_.now - seed.last_alive > learned_time || (retries > 0 && seed.failures > retries);
}

// A server that was refused as unknown need not wait for the backoff.
void RouteDialer::retry_refused(std::uint32_t seed) {
  for (auto& [number, target] : targets_) {
    if (target.seed == seed && target.is_in_doubt && target.pending.value == 0) {
      target.is_in_doubt = false;
      target.redial.refusals = 0;
      disarm(target, number);
      dial_later(number);
    }
  }
}

// Dials now what was never dialed, later what failed or was lost.
void RouteDialer::consider(std::uint32_t number) {
  const auto found = targets_.find(number);
  if (found == targets_.end() || !is_started_ || is_satisfied(found->second)) {
    return;
  }
  if (found->second.redial.failures == 0 && found->second.redial.refusals == 0 &&
      found->second.server_id.empty()) {
    dial(number);
  } else {
    dial_later(number);
  }
}

void RouteDialer::disarm(Target& target, std::uint32_t number) {
  if (target.timer != Instant::never()) {
    step_.timers.disarm({target.timer, {no_connection_slot, number}, TimerKind::redial});
    target.timer = Instant::never();
  }
}

void RouteDialer::dial_later(std::uint32_t number) {
  const auto found = targets_.find(number);
  if (found == targets_.end() || !is_started_ || found->second.timer != Instant::never()) {
    return;
  }
  found->second.timer = step_.now + found->second.redial.delay(step_);
  step_.timers.arm({found->second.timer, {no_connection_slot, number}, TimerKind::redial});
}

void RouteDialer::dial(std::uint32_t number) {
  Target& target = targets_.find(number)->second;
  const auto seed = seeds_.find(target.seed);
  ensure(seed != seeds_.end(), "a target has a seed");
  if (is_given_up(seed->second)) {
    step_.reached.mark(Reached::redial_given_up);
    remove_seed(seed->first);
    return;
  }
  disarm(target, number);
  const Seed& source = seed->second;
  target.is_in_doubt =
      (source.is_learned || !is_address_text(source.url.host)) && step_.now >= source.trusted_until;
  target.pending = DialTicket{++dials_made_};
  dialing_.emplace(target.pending, number);
  step_.output->dials.push_back(
      dial_request(target, target.pending, target.redial.begin(step_.now)));
}

DialPeer RouteDialer::dial_request(const Target& target, DialTicket ticket,
                                   Duration patience) const {
  const auto seed = seeds_.find(target.seed);
  ensure(seed != seeds_.end(), "a target has a seed");
  return {ticket,
          ConnectionKind::route,
          target.address,
          certificate_name(seed->second.url.host, step_.options->cluster.routes),
          0,
          patience,
          std::nullopt,
          seed->second.url.host};
}

DialPeer RouteDialer::dial_beside(DialTicket dial, DialTicket ticket, Duration patience) const {
  const Target* const target = target_of(dial);
  ensure(target != nullptr, "a connection that was dialed has its target");
  return dial_request(*target, ticket, patience);
}

void RouteDialer::on_dial_failed(DialTicket ticket, std::string_view trouble) {
  step_.reached.mark(Reached::dial_failed);
  const auto dialed = dialing_.find(ticket);
  ensure(dialed != dialing_.end(), "the answer belongs to this table");
  const std::uint32_t number = dialed->second;
  dialing_.erase(dialed);
  Target& target = targets_.find(number)->second;
  target.pending = {};
  target.is_in_doubt = false;
  if (target.redial.failures++ % failures_per_line == 0) {
    step_.log(LogLevel::error, "Error trying to connect to route (attempt " +
                                   number_text(std::uint64_t{target.redial.failures}) +
                                   "): dial tcp " + host_and_port_text(target.address) + ": " +
                                   std::string(trouble));
  }
  const auto seed = seeds_.find(target.seed);
  ensure(seed != seeds_.end(), "a target has a seed");
  seed->second.failures = std::max(seed->second.failures, target.redial.failures);
  // The name may lead elsewhere by now.
  if (step_.now - seed->second.resolved_at > resolve_again) {
    resolve(target.seed);
  }
  consider(number);
}

void RouteDialer::on_timer(const Timer& timer) {
  const std::uint32_t number = timer.connection.generation;
  if (timer.kind == TimerKind::resolve) {
    if (const auto seed = seeds_.find(number); seed != seeds_.end()) {
      seed->second.timer = Instant::never();
      resolve(number);
    }
    return;
  }
  const auto found = targets_.find(number);
  if (found == targets_.end()) {
    return;
  }
  found->second.timer = Instant::never();
  if (!found->second.is_current) {
    const std::uint32_t seed = found->second.seed;
    drop_target(number);
    settle_without_target(seed);
  } else if (is_started_ && !is_satisfied(found->second)) {
    dial(number);
  }
}

// ---- connections --------------------------------------------------------------------------------

void RouteDialer::on_connected(DialTicket dial) {
  if (Target* const target = target_of(dial); target != nullptr) {
    target->is_connected = true;
  }
}

bool RouteDialer::is_in_doubt(DialTicket dial) const {
  const Target* const target = target_of(dial);
  return target != nullptr && target->is_in_doubt;
}

void RouteDialer::settle_doubt(DialTicket dial, bool is_known_server) {
  Target* const target = target_of(dial);
  ensure(target != nullptr, "an address in doubt has its target");
  target->is_in_doubt = !is_known_server;
  if (target->is_in_doubt) {
    resolve(target->seed);  // the name may confirm the address
  }
}

void RouteDialer::on_answered(DialTicket dial, const std::string& server_id) {
  if (Target* const target = target_of(dial); target != nullptr) {
    target->server_id = server_id;
    target->is_self = target->is_self || server_id == step_.options->identity.server_id;
  }
}

void RouteDialer::on_disconnected(DialTicket dial, const Ending& ending) {
  const auto dialed = dialing_.find(dial);
  if (dialed == dialing_.end()) {
    return;
  }
  const std::uint32_t number = dialed->second;
  dialing_.erase(dialed);
  Target& target = targets_.find(number)->second;
  target.pending = {};
  target.is_connected = false;
  target.has_spoken = ending.has_spoken && !target.is_in_doubt;
  target.redial.failures = 0;
  if (ending.was_lasting) {
    target.redial.refusals = 0;
    if (const auto seed = seeds_.find(target.seed); seed != seeds_.end()) {
      seed->second.last_alive = step_.now;
    }
  } else if (!routes_.is_member(ending.server_id)) {  // a closed duplicate is no refusal
    ++target.redial.refusals;
  }
  consider(number);
}

void RouteDialer::on_member_lost(const std::string& server_id, bool was_lasting) {
  if (!is_started_) {
    return;
  }
  for (auto& [number, target] : targets_) {
    if (target.server_id == server_id) {
      target.redial.refusals = was_lasting ? 0 : target.redial.refusals;
      if (target.pending.value == 0) {
        dial_later(number);
      }
    }
  }
}

RemoteUrl RouteDialer::login_of(DialTicket dial) const {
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

bool RouteDialer::is_configured(DialTicket dial) const {
  const Target* const target = target_of(dial);
  if (target == nullptr) {
    return false;
  }
  const auto seed = seeds_.find(target->seed);
  return seed != seeds_.end() && !seed->second.is_learned;
}

RouteDialer::Target* RouteDialer::target_of(DialTicket dial) {
  const auto found = dialing_.find(dial);
  return found == dialing_.end() ? nullptr : &targets_.find(found->second)->second;
}

const RouteDialer::Target* RouteDialer::target_of(DialTicket dial) const {
  const auto found = dialing_.find(dial);
  return found == dialing_.end() ? nullptr : &targets_.find(found->second)->second;
}

}  // namespace rubus

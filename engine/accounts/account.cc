#include "engine/accounts/account.h"

#include <utility>

#include "engine/accounts/account_imports.h"
#include "engine/accounts/service_responses.h"
#include "engine/base/ensure.h"
#include "engine/links/peer_links.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/service.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

// Clients, leaf nodes, streams and the server's inboxes receive what stream imports bring. Other
// servers and shards have shadows of their own.
bool receives_imports(const Subscription& subscription) {
  if (subscription.kind != SubscriptionKind::service) {
    return subscription.kind == SubscriptionKind::client ||
           (subscription.kind == SubscriptionKind::peer &&
            peer_kind_of(subscription) == ConnectionKind::leaf);
  }
  const ServiceKind kind = subscription.service->kind;
  return kind == ServiceKind::inbox ||
         ((kind == ServiceKind::stream || kind == ServiceKind::stand_in) &&
          !is_jetstream_request(subscription.subject()));
}

}  // namespace

Account::Account(std::string name, bool cached, bool is_system, std::uint64_t seed)
    : name_(std::move(name)), index_(seed), cache_(cached, seed), is_system_(is_system) {}

Account::~Account() {
  for (Subscription* const each : mapped_) {
    Subscription::destroy(each);
  }
}

std::size_t Account::pending_responses() const {
  return responses_ == nullptr ? 0 : responses_->pending();
}

void Account::set_mappings(const std::vector<MappingOptions>& options, std::string_view cluster) {
  const SubjectMappings replaced = std::exchange(mappings, {});
  mappings.set(options, cluster);
  std::vector<Subscription*> before;
  before.swap(mapped_);
  // Known to every server with the same configuration, as service imports are.
  static constexpr Service as_import{ServiceKind::service_import, nullptr, 0};
  for (const SubjectMapping& each : mappings.all()) {
    mapped_.push_back(Subscription::create_for_service(&as_import, each.source()));
  }
  for (Subscription* const each : mapped_) {
    if (interest_ != nullptr) {
      count(*each, 1);
    }
  }
  if (interest_ != nullptr) {
    links_->on_mappings(*this, replaced);
  }
  for (Subscription* const each : before) {
    if (interest_ != nullptr) {
      count(*each, -1);
    }
    Subscription::destroy(each);
  }
}

AccountImports& Account::make_imports(Accounts& accounts) {
  if (imports_ == nullptr) {
    imports_ = std::make_unique<AccountImports>(accounts, *this);
  }
  return *imports_;
}

ServiceResponses& Account::responses(Accounts& accounts) {
  if (responses_ == nullptr) {
    responses_ = std::make_unique<ServiceResponses>(accounts, *this);
  }
  return *responses_;
}

void Account::renew_service_shadows() {
  for (Subscription* at = importing_services_.first(); at != nullptr; at = at->owner_next) {
    imports_->renew_shadows(*at);
  }
}

std::uint64_t* Account::counter_of(const Subscription& subscription) {
  if (subscription.kind == SubscriptionKind::service) {
    return &services_;
  }
  const bool is_sibling = subscription.kind == SubscriptionKind::peer &&
                          peer_kind_of(subscription) == ConnectionKind::sibling;
  return is_sibling ? &sibling_wishes_ : nullptr;
}

void Account::insert(Subscription* subscription) {
  cache_.on_change(subscription->subject(), has_wildcard(subscription->subject()));
  index_.insert(subscription);
  ++inserts_;
  if (std::uint64_t* const counter = counter_of(*subscription); counter != nullptr) {
    ++*counter;
  }
  if (subscription->kind == SubscriptionKind::service && receives_imports(*subscription)) {
    importing_services_.append(subscription);
  }
  if (imports_ != nullptr && imports_->has_streams() && receives_imports(*subscription)) {
    imports_->add_shadows(*subscription);
  }
  if (interest_ != nullptr) {
    count(*subscription, 1);
  }
}

void Account::remove(Subscription* subscription) {
  cache_.on_change(subscription->subject(), has_wildcard(subscription->subject()));
  index_.remove(subscription);
  ++removes_;
  if (std::uint64_t* const counter = counter_of(*subscription); counter != nullptr) {
    ensure(*counter > 0, "what is removed was counted");
    --*counter;
  }
  if (subscription->kind == SubscriptionKind::service && receives_imports(*subscription)) {
    importing_services_.unlink(subscription);
  }
  if (subscription->shadows != nullptr) [[unlikely]] {
    AccountImports::drop_shadows(*subscription);
  }
  if (interest_ != nullptr) {
    count(*subscription, -1);
  }
}

void Account::hide(SubjectIndex::Predicate is_hidden) {
  if (is_hidden != nullptr || index_.hides()) {
    cache_.on_change({}, true);
    index_.hide(is_hidden);
  }
}

void Account::set_concealed(Subscription& subscription, bool is_concealed) {
  ensure(subscription.is_concealed != is_concealed, "interest is withdrawn or restored once");
  for (const Shadow* shadow = subscription.shadows; shadow != nullptr; shadow = shadow->next) {
    shadow->exporter->set_concealed(*shadow->subscription, is_concealed);
  }
  subscription.is_concealed = false;
  if (interest_ != nullptr) {
    count(subscription, is_concealed ? -1 : 1);
  }
  subscription.is_concealed = is_concealed;
}

namespace {

// The lower of two bounds; negative: none.
std::int64_t lower_bound_of(std::int64_t a, std::int64_t b) {
  return a < 0 || b < 0 ? std::max(a, b) : std::min(a, b);
}

}  // namespace

void Account::add_client() {
  ++connections;
  tell_connections();
}

void Account::remove_client() {
  ensure(connections > 0, "only a client that was counted leaves");
  --connections;
  tell_connections();
}

void Account::tell_connections() const {
  if (links_ != nullptr) {
    links_->tell_connections(*this);
  }
}

bool Account::set_connections_of(std::uint32_t shard, std::uint64_t count) {
  std::uint64_t& known = connections_elsewhere_[shard];
  const bool is_news = known != count;
  known = count;
  return is_news;
}

bool Account::is_full() const {
  std::uint64_t all = connections + remote_connections;
  for (const auto& [shard, count] : connections_elsewhere_) {
    all += count;
  }
  return limits.connections_max >= 0 && all >= static_cast<std::uint64_t>(limits.connections_max);
}

std::int64_t Account::payload_max(const Limits& server) const {
  return lower_bound_of(server.max_payload, limits.payload_max);
}

std::int64_t Account::subscriptions_max(const Limits& server) const {
  const std::int64_t own = server.max_subscriptions > 0 ? server.max_subscriptions : -1;
  return lower_bound_of(own, limits.subscriptions_max);
}

void Account::reweigh(Subscription* subscription, std::uint32_t weight) {
  ensure(subscription->kind == SubscriptionKind::peer, "only peers' subscriptions have weights");
  // One change, not two: nobody is told that the last member has gone.
  const std::int64_t delta = std::int64_t{weight} - subscription->weight;
  subscription->weight = weight;
  if (interest_ != nullptr) {
    links_->on_change(*this, interest_->add(*subscription, side_of(*subscription), delta));
  }
}

void Account::set_observer(Subscription& subscription, bool is_observer) {
  if (subscription.is_observer == is_observer) {
    return;
  }
  subscription.is_observer = is_observer;
  if (interest_ != nullptr) {
    links_->on_change(*this,
                      interest_->add(subscription, side_of(subscription), 0, is_observer ? 1 : -1));
  }
}

void Account::join(PeerLinks& links) {
  ensure(links_ == nullptr, "an account is joined once");
  links_ = &links;
  interest_ = std::make_unique<InterestTable>();
  for (const Subscription* const each : mapped_) {
    count(*each, 1);
  }
}

void Account::count(const Subscription& subscription, std::int64_t delta) {
  if (subscription.is_concealed) {
    return;
  }
  const std::int64_t weight = subscription.is_queue() ? subscription.weight : 1;
  links_->on_change(*this, interest_->add(subscription, side_of(subscription), delta * weight));
}

}  // namespace rubus

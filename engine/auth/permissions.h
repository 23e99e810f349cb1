// PermissionSet: what one connection may publish and subscribe, built from its user's Permissions.
//
// SubjectRules evaluates the lists. A wildcard subscription wider than a deny entry is accepted,
// and the denied messages are filtered at delivery. With allow_responses and no publish allow
// list, only responses may be published. On a link to another server, the publish lists say what
// may be forwarded, and can then have queue entries too.
// An MQTT filter may also be wider than the allow list, and an ACL file narrows both lists.
// Publish verdicts are cached per connection, bounded.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/auth/subject_rules.h"
#include "engine/auth/topic_acl.h"
#include "engine/base/lookup.h"
#include "engine/base/memory_budget.h"
#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/seam/options.h"

namespace rubus {

bool same_permissions(const std::optional<Permissions>& a, const std::optional<Permissions>& b);
// Counts the session's PermissionSet too.
std::uint64_t permission_bytes(const std::optional<Permissions>& permissions);

class PermissionSet {
 public:
  explicit PermissionSet(const Permissions& permissions,
                         DollarSubjects dollar_subjects = DollarSubjects::match_wildcards,
                         std::unique_ptr<TopicAcl> acl = nullptr);

  // Returns `after`, which still permits the pending responses unless it has an ACL. Either may be
  // null.
  static std::unique_ptr<PermissionSet> replace(std::unique_ptr<PermissionSet> before,
                                                std::unique_ptr<PermissionSet> after);

  // For a client, before the first question: the lists then treat "$JS.API.X" and X under this
  // prefix as one subject. Either spelling allows the latter, and either denies it.
  void set_own_domain(std::string api_prefix) { own_domain_prefix_ = std::move(api_prefix); }
  const TopicAcl* acl() const { return acl_.get(); }
  std::uint64_t acl_bytes() const { return acl_ == nullptr ? 0 : acl_->memory_bytes(); }

  // By the lists alone.
  bool may_publish(std::string_view subject);
  // By a remembered reply; counts the use. To be asked when may_publish() said no.
  bool may_respond(std::string_view subject, Instant now);
  bool may_subscribe(std::string_view subject, std::string_view queue) const;
  // For MQTT filters. An ACL file refuses none, as in Mosquitto.
  bool may_subscribe_to_part(std::string_view subject, std::string_view queue) const {
    return subscribe_.permits_part_of(subject, queue);
  }
  // Whether some permitted subscription in `queue` could receive the message.
  bool may_receive(std::string_view subject, std::string_view queue) const;
  // For links: may_subscribe() and may_receive() of the other server, by the publish lists.
  bool accepts_interest(std::string_view subject, std::string_view queue);
  bool may_forward(std::string_view subject, std::string_view queue);
  // An accepted wildcard subscription that some deny pattern cuts into, or a wide MQTT filter.
  bool needs_filter(std::string_view subject, std::string_view queue) const;
  bool is_delivery_denied(std::string_view subject, std::string_view queue) const;
  // A message with `reply` was delivered: with allow_responses the reply becomes publishable.
  void remember_reply(std::string_view reply, Instant now, MemoryBudget& memory,
                      bool is_restricted = true);
  // Call periodically, or an idle client keeps memory that all reply tables share.
  void forget_expired_replies(Instant now);
  // False only for a remembered reply that all of its requesters may publish to.
  bool is_reply_restricted(std::string_view subject) const;

  template <class V>
  void visit(V& v) const {
    v("replies", replies_.size());
  }

 private:
  static constexpr std::size_t cached_verdicts_max = 256;
  static constexpr std::size_t replies_max = 32'768;
  static constexpr std::size_t expiry_interval = 4096;  // in remembered replies
  static constexpr std::size_t reply_overhead = 96;
  static constexpr std::size_t reply_bytes_min = 16'384;  // even if the budget admits none

  struct Reply {
    Instant remembered;
    std::int64_t used = 0;
    bool is_restricted = true;
  };

  bool lists_permit(std::string_view subject) const;
  bool is_expired(const Reply& reply, Instant now) const;
  bool is_reply_table_full(const MemoryBudget& memory) const;
  void forget_oldest_replies(std::size_t count);
  using Replies = SortedMap<std::string, Reply>;
  Replies::iterator forget_reply(Replies::iterator reply);

  bool publishes_only_responses_ = false;
  // Nothing but subjects that begin with '$' is denied: the rest needs no look-up.
  bool denies_reserved_only_ = false;
  bool is_mqtt_ = false;
  std::unique_ptr<TopicAcl> acl_;
  std::string own_domain_prefix_;
  SubjectRules publish_;
  SubjectRules subscribe_;
  std::optional<ResponsePermission> responses_;
  LookupMap<std::string, bool> verdicts_;
  Replies replies_;
  std::size_t added_since_pruning_ = 0;
  std::unique_ptr<MemoryCharge> reply_memory_;  // from the first reply on
};

}  // namespace rubus

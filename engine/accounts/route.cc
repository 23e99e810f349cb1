#include "engine/accounts/route.h"

#include "engine/accounts/service_responses.h"
#include "engine/links/peer_links.h"

namespace rubus {

// A Route serves one reply subject here, so the importer never changes.
const MatchResult& Route::follow_import(Accounts& accounts, const Account& exporter,
                                        std::string_view subject, int imports_left) {
  const MatchResult& wanted = match_.result();
  std::pair<const Account*, std::string_view> requester;
  const bool is_on_this_shard =
      wanted.services.size() == 1 &&
      wanted.services.front()->service->kind == ServiceKind::import_response;
  const Subscription* const peer = wanted.peers.size() == 1 ? wanted.peers.front() : nullptr;
  // The account names of a leaf node mean nothing here.
  const bool is_routed = !is_on_this_shard && peer != nullptr &&
                         peer_kind_of(*peer) == ConnectionKind::route && peer->origin == 0;
  if (is_on_this_shard) {
    requester = exporter.known_responses()->requester_of(subject);
  } else if (is_routed || (peer != nullptr && peer_kind_of(*peer) == ConnectionKind::sibling)) {
    requester = ServiceResponses::requester_named_in(accounts, subject);
  }
  const auto [importer, reply] = requester;
  if (importer == nullptr && !is_on_this_shard) {
    return wanted;
  }
  if (in_importer_ == nullptr) {
    in_importer_ = std::make_unique<Route>();
  }
  if (importer == nullptr) {
    *in_importer_ = Route();
    return in_importer_->match_.result();
  }
  const MatchResult& next = in_importer_->find(*importer, reply);
  const MatchResult& receivers =
      imports_left > 1 && reply.starts_with("_R_.")
          ? in_importer_->follow_import(accounts, *importer, reply, imports_left - 1)
          : next;
  has_seen_requester_ = has_seen_requester_ || !receivers.empty();
  // A mapping may still lead to a subscriber, and route permissions may hide one.
  const bool may_be_hidden = receivers.empty() && (importer->mappings.concerns(reply) ||
                                                   (is_routed && !has_seen_requester_));
  return may_be_hidden ? wanted : receivers;
}

}  // namespace rubus

#include "engine/routing/subscription.h"

#include <limits>

#include "engine/base/ensure.h"
#include "engine/routing/subject.h"

namespace rubus {

namespace {

Focus focus_of_subject(std::string_view subject) {
  TokenCursor tokens(subject);
  std::size_t literal_tokens = 0;
  for (std::string_view token; tokens.next(token); ++literal_tokens) {
    if (token == "*" || token == ">") {
      return literal_tokens == 0 ? Focus::any : literal_tokens == 1 ? Focus::token : Focus::prefix;
    }
  }
  return Focus::literal;
}

}  // namespace

Subscription* Subscription::make(std::string_view subject, std::string_view queue,
                                 std::string_view sid) {
  constexpr std::size_t text_max = std::numeric_limits<std::uint32_t>::max();
  ensure(subject.size() <= text_max && queue.size() <= text_max && sid.size() <= text_max,
         "a control line bounds the texts of a subscription");
  Subscription* const made = make_with_text<Subscription>({subject, queue, sid});
  made->subject_size = static_cast<std::uint32_t>(subject.size());
  made->queue_size = static_cast<std::uint32_t>(queue.size());
  made->sid_size = static_cast<std::uint32_t>(sid.size());
  made->focus = focus_of_subject(subject);
  return made;
}

Subscription* Subscription::create(ClientConnection* session, std::string_view subject,
                                   std::string_view queue, std::string_view sid) {
  Subscription* const made = make(subject, queue, sid);
  made->session = session;
  return made;
}

Subscription* Subscription::create_for_peer(PeerLink* peer, std::string_view subject,
                                            std::string_view queue, std::string_view account) {
  Subscription* const made = make(subject, queue, account);
  made->kind = SubscriptionKind::peer;
  made->peer = peer;
  made->window = {};
  return made;
}

Subscription* Subscription::create_shadow(const Shadow* shadow, ClientConnection* session,
                                          std::string_view subject, std::string_view queue) {
  Subscription* const made = make(subject, queue, {});
  made->kind = SubscriptionKind::shadow;
  made->session = session;
  made->shadow = shadow;
  return made;
}

Subscription* Subscription::create_for_service(const Service* service, std::string_view subject) {
  Subscription* const made = make(subject, {}, {});
  made->kind = SubscriptionKind::service;
  made->service = service;
  return made;
}

std::uint64_t Subscription::memory_bytes(std::string_view subject, std::string_view queue,
                                         std::string_view sid) {
  constexpr std::uint64_t fixed_bytes = 320;
  constexpr std::uint64_t trie_node_bytes = 192;
  const std::uint64_t trie_nodes = has_wildcard(subject) ? count_tokens(subject) : 0;
  return fixed_bytes + 2 * (subject.size() + queue.size()) + sid.size() +
         trie_nodes * trie_node_bytes;
}

void Subscription::destroy(Subscription* subscription) { destroy_with_text(subscription); }

}  // namespace rubus

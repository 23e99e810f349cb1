#include "engine/mqtt_state/saved_sessions.h"

#include <algorithm>

namespace rubus::mqtt_state {

namespace {

// A stored format: each session is followed by its subscriptions and its queue.
struct SavedSession {
  std::string_view client_id;
  std::uint32_t expiry = 0;
  static auto fields(auto& v) { return std::tie(v.client_id, v.expiry); }
};
struct SavedEnd {
  std::uint64_t records = 0;  // before this one
  static auto fields(auto& v) { return std::tie(v.records); }
};
// Positions give the packet ids. A client drops a message with the id of an unfinished exchange.
struct SavedExchanges {
  SavedSession session;
  std::uint64_t first_position = 0;
  static auto fields(auto& v) { return std::tie(v.session, v.first_position); }
};
// Follows the queue of such a session. Items below this position may have reached the client.
struct SavedSent {
  std::uint64_t position = 0;
  static auto fields(auto& v) { return std::tie(v.position); }
};
using SavedRecord =
    std::variant<SavedEnd, SavedSession, Subscribe, Enqueued, SavedExchanges, SavedSent>;

constexpr std::size_t saved_text_max = 65'535;  // of any MQTT string
constexpr std::uint64_t saved_position_max = std::uint64_t{1} << 60U;

bool is_saved_identifier(std::uint32_t identifier) { return identifier < (1U << 28U); }

bool is_restorable(const StateSubscription& subscription) {
  return subscription.qos <= 2 && is_saved_identifier(subscription.identifier) &&
         !subscription.filter.empty() && subscription.filter.size() <= saved_text_max &&
         subscription.subject.size() <= 4 * saved_text_max;
}

bool is_restorable(const Enqueued& queued) {
  const QueueItem& item = queued.item;
  return item.qos <= 2 && item.stage <= Stage::finished && is_saved_identifier(item.identifier) &&
         std::ranges::all_of(queued.more_identifiers, [](std::uint32_t each) {
           return each != 0 && is_saved_identifier(each);
         });
}

bool receives_at_qos_2(const Session& session) {
  return std::ranges::any_of(session.subscriptions,
                             [](const auto& each) { return each.second->subscription.qos == 2; }) ||
         std::any_of(session.queue.begin(), session.queue.end(),
                     [](const QueueItem& each) { return each.qos == 2; });
}

}  // namespace

std::string save_sessions(const SessionTable& table, bool keeps_exchanges) {
  std::string bytes;
  std::uint64_t records = 0;
  const auto put = [&](const SavedRecord& record) {
    Encoder(bytes).put(record);
    ++records;
  };
  for (const auto& [number, session] : table.sessions()) {
    if (!session->is_persistent) {
      continue;
    }
    const SavedSession saved{session->client_id, session->expiry};
    const bool has_exchanges = keeps_exchanges && receives_at_qos_2(*session);
    put(has_exchanges ? SavedRecord(SavedExchanges{saved, session->first_position}) : saved);
    for (const auto& [filter, entry] : session->subscriptions) {
      put(Subscribe{entry->subscription});
    }
    std::uint64_t position = session->first_position;
    for (QueueItem item : session->queue) {
      item.identifier &= ~plain_copy_flag;  // a backup can be restored at any feature level
      if (has_exchanges || item.stage == Stage::queued) {  // the client has confirmed the others
        put(Enqueued{item, session->more_identifiers_at(position)});
      }
      ++position;
    }
    if (has_exchanges && session->sent > session->first_position && !session->queue.empty()) {
      put(SavedSent{std::min(session->sent, position)});
    }
  }
  if (records > 0) {
    put(SavedEnd{records});
  }
  return bytes;
}

std::string SessionLoader::load_piece(SessionTable& table, const HasMessage& has_message) {
  constexpr std::size_t piece_records = 1024;
  constexpr std::size_t piece_bytes = std::size_t{64} << 10U;
  std::string changes;
  for (std::size_t count = 0;
       count < piece_records && changes.size() < piece_bytes && !is_complete_ && !has_failed_;
       ++count, ++records_) {
    has_failed_ = !load_record(table, has_message, changes);
  }
  return changes;
}

bool SessionLoader::load_record(SessionTable& table, const HasMessage& has_message,
                                std::string& changes) {
  const auto apply = [&](const Change& change) {
    const bool is_applied = table.apply(change);
    if (is_applied) {
      Encoder(changes).put(change);
    }
    return is_applied;
  };
  SavedRecord record;
  if (!decoder_.next(record)) {
    return false;
  }
  const auto create = [&](const SavedSession& saved, std::uint64_t first_position) {
    session_ = table.unused_number();
    has_exchanges_ = std::holds_alternative<SavedExchanges>(record);
    return !saved.client_id.empty() && saved.client_id.size() <= saved_text_max &&
           first_position <= saved_position_max &&
           apply(SessionCreated{session_, saved.client_id, true, first_position}) &&
           apply(SessionChanged{session_, SessionDisconnected{now_milliseconds_, saved.expiry, 0}});
  };
  if (const auto* const saved = std::get_if<SavedSession>(&record)) {
    return create(*saved, 0);
  }
  if (const auto* const saved = std::get_if<SavedExchanges>(&record)) {
    return create(saved->session, saved->first_position);
  }
  if (const auto* const end = std::get_if<SavedEnd>(&record)) {
    is_complete_ = end->records == records_ && decoder_.is_done();
    return is_complete_;
  }
  const Session* const session = table.find(session_);
  if (session == nullptr) {
    return false;
  }
  if (const auto* const subscribe = std::get_if<Subscribe>(&record)) {
    return is_restorable(subscribe->subscription) && apply(SessionChanged{session_, *subscribe});
  }
  if (const auto* const saved = std::get_if<SavedSent>(&record)) {
    const std::uint64_t sent = std::min(saved->position, session->end_position());
    return sent == 0 ||
           (apply(SessionChanged{session_,
                                 SessionDisconnected{now_milliseconds_, session->expiry, sent}}) &&
            apply(SessionChanged{session_, SendLimitRaised{sent}}));
  }
  auto& queued = std::get<Enqueued>(record);
  if (!is_restorable(queued)) {
    return false;
  }
  // An item that is finished or has no message only keeps the later ones in their positions.
  queued.item.sequence = has_message(queued.item.sequence) ? queued.item.sequence : 0;
  const bool is_unneeded = queued.item.stage == Stage::finished || queued.item.sequence == 0;
  return (is_unneeded && !has_exchanges_) || apply(SessionChanged{session_, queued});
}

}  // namespace rubus::mqtt_state

#include "engine/mqtt_state/session_table.h"

#include <algorithm>

#include "engine/routing/subject.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::uint64_t incoming_bytes = 24;
constexpr std::uint64_t position_max = std::uint64_t{1} << 62U;

std::uint64_t bytes_of(const std::vector<std::uint32_t>& identifiers) {
  return 64 + 4 * identifiers.size();
}

std::uint64_t bytes_of(const LiveMessage& live) {
  return 128 + live.message.size() + 16 * live.queued_for.size();
}

void write_session(Encoder& out, const Session& session) {
  const auto put = [&](auto change) {
    out.put(Change(SessionChanged{session.number, std::move(change)}));
  };
  out.put(Change(SessionCreated{session.number, session.client_id, session.is_persistent,
                                session.first_position}));
  put(SessionConnected{session.gateway, session.connection, session.connect_index, session.expiry,
                       session.will, session.will_delay});
  if (!session.is_connected()) {
    put(SessionDisconnected{session.disconnected_at, session.expiry, session.sent});
  }
  if (session.will_sequence > 0) {
    put(WillDated{session.will_sequence});
  }
  if (session.send_limit > 0) {
    put(SendLimitRaised{session.send_limit});
  }
  for (const auto& [filter, entry] : session.subscriptions) {
    put(Subscribe{entry->subscription});
    if (!entry->unsent().empty()) {
      put(RetainedUnsent{filter, entry->unsent()});
    }
  }
  for (const auto& [packet_id, token] : session.incoming) {
    put(IncomingRecorded{packet_id, token});
  }
  std::uint64_t position = session.first_position;
  for (const QueueItem& item : session.queue) {
    put(Enqueued{item, session.more_identifiers_at(position++)});
  }
}

}  // namespace

const QueueItem* Session::find_item(std::uint64_t position) const {
  if (position < first_position || position >= end_position()) {
    return nullptr;
  }
  const QueueItem& item = queue[static_cast<std::size_t>(position - first_position)];
  return item.stage == Stage::finished ? nullptr : &item;
}

std::vector<std::uint32_t> Session::more_identifiers_at(std::uint64_t position) const {
  const auto found = more_identifiers.find(position + shifts);
  return found == more_identifiers.end() ? std::vector<std::uint32_t>() : found->second;
}

RetainedRange Session::unsent_retained(std::string_view filter) const {
  const auto found = subscriptions.find(filter);
  return found == subscriptions.end() ? RetainedRange() : found->second->unsent();
}

std::optional<std::uint64_t> Session::deadline() const {
  if (is_connected() || (will.empty() && expiry == mqtt::session_never_expires)) {
    return std::nullopt;
  }
  return disconnected_at +
         std::uint64_t{1000} * (will.empty() ? expiry : std::min(expiry, will_delay));
}

bool SessionTable::apply(const Change& change) {
  if (!std::holds_alternative<SessionChanged>(change) &&
      !std::holds_alternative<SessionCreated>(change)) {
    return std::visit([this](const auto& each) { return this->execute(each); }, change);
  }
  // Before it is executed, because its texts may lie in the session.
  const std::string encoded = changes_.is_recording() ? encode(change) : std::string();
  const bool is_valid =
      std::visit([this](const auto& each) { return this->execute(each); }, change);
  if (is_valid) {
    changes_.record(snapshot_bytes(), [&encoded](std::string& changes) { changes += encoded; });
  }
  return is_valid;
}

bool SessionTable::replay(std::string_view changes) {
  Decoder decoder(changes);
  for (Change change; decoder.next(change);) {
    if (!apply(change)) {
      return false;
    }
  }
  return decoder.is_done();
}

bool SessionTable::replay_part(std::string_view part, bool are_rows) {
  Decoder decoder(part);
  bool is_known_row = false;
  for (Change change; decoder.next(change);) {
    const auto* const created = std::get_if<SessionCreated>(&change);
    const auto* const changed = std::get_if<SessionChanged>(&change);
    if (created != nullptr) {
      is_known_row = are_rows && find(created->session) != nullptr;
    } else if (changed == nullptr) {
      return false;
    }
    if (!is_known_row && (created != nullptr || find(changed->session) != nullptr) &&
        !apply(change)) {
      return false;
    }
  }
  return decoder.is_done();
}

// Removes what the old changes have left behind. The snapshot has the gateways that still exist.
void SessionTable::end_parts() {
  erase_if(gateways_, [](const auto& each) { return each.second.connections.empty(); });
  unreferenced_ = std::vector<std::uint64_t>();
  changes_.restart(snapshot_bytes(), true);
}

std::uint64_t SessionTable::copy_sessions(SessionNumber from, std::uint64_t bytes,
                                          std::string& rows) const {
  Encoder out(rows);
  auto at = sessions_.lower_bound(from);
  for (; at != sessions_.end() && rows.size() < bytes; ++at) {
    write_session(out, *at->second);
  }
  return at == sessions_.end() ? 0 : at->first;
}

std::string SessionTable::snapshot(bool has_sessions) const {
  std::string bytes;
  bytes.reserve(has_sessions ? snapshot_bytes() : 0);
  Encoder out(bytes);
  for (const auto& [id, gateway] : gateways_) {
    out.put(Change(BatchApplied{id, gateway.batch, gateway.verdicts}));
    if (gateway.is_lagging) {
      out.put(Change(GatewayLagging{id, true}));
    }
    if (gateway.heard_sequence > 0) {
      out.put(Change(GatewayHeard{id, gateway.heard_sequence}));
    }
  }
  if (has_sessions) {
    copy_sessions(0, ~std::uint64_t{0}, bytes);
  }
  for (const WillFired& will : fired_wills_) {
    out.put(Change(will));
  }
  for (const LiveMessage& live : unsettled_) {
    out.put(Change(live));
  }
  return bytes;
}

// A new message can be discarded from one queue and then enter another.
std::vector<std::uint64_t> SessionTable::take_unreferenced() {
  std::vector<std::uint64_t> sequences = std::exchange(unreferenced_, {});
  std::erase_if(sequences, [this](std::uint64_t each) { return is_referenced(each); });
  std::sort(sequences.begin(), sequences.end());
  sequences.erase(std::unique(sequences.begin(), sequences.end()), sequences.end());
  return sequences;
}

Session* SessionTable::find(SessionNumber number) const {
  const auto found = sessions_.find(number);
  return found == sessions_.end() ? nullptr : found->second.get();
}

Session* SessionTable::find(std::string_view client_id) const {
  const auto found = by_client_id_.find(client_id);
  return found == by_client_id_.end() ? nullptr : found->second;
}

Session* SessionTable::find(GatewayId gateway, ConnectionNumber connection) const {
  const auto record = gateways_.find(gateway);
  if (record == gateways_.end()) {
    return nullptr;
  }
  const auto found = record->second.connections.find(connection);
  return found == record->second.connections.end() ? nullptr : found->second;
}

void SessionTable::unlist(const Session& session) {
  other_bytes_ -= session.client_id.size() + session.will.size();
  if (session.is_connected()) {
    gateways_[session.gateway].connections.erase(session.connection);
  } else if (const std::optional<std::uint64_t> deadline = session.deadline()) {
    deadlines_.erase(std::pair(*deadline, session.number));
  }
}

void SessionTable::list(Session& session) {
  other_bytes_ += session.client_id.size() + session.will.size();
  if (session.is_connected()) {
    gateways_[session.gateway].connections[session.connection] = &session;
  } else if (const std::optional<std::uint64_t> deadline = session.deadline()) {
    deadlines_.emplace(*deadline, session.number);
  }
}

bool SessionTable::execute(const SessionCreated& change) {
  if (find(change.session) != nullptr || find(change.client_id) != nullptr ||
      change.first_position > position_max) {
    return false;
  }
  Session& session = *(sessions_[change.session] = std::make_unique<Session>());
  session.number = change.session;
  session.client_id = change.client_id;
  session.is_persistent = change.is_persistent;
  session.first_position = change.first_position;
  by_client_id_[session.client_id] = &session;
  persistent_sessions_ += session.is_persistent ? 1U : 0U;
  list(session);
  return true;
}

bool SessionTable::execute(const SessionChanged& change) {
  Session* const session = find(change.session);
  return session != nullptr &&
         std::visit([&](const auto& each) { return this->execute(*session, each); }, change.change);
}

bool SessionTable::execute(const BatchApplied& change) {
  GatewayRecord& gateway = gateways_[change.gateway];
  gateway.batch = change.batch;
  gateway.verdicts = change.verdicts;
  return true;
}

bool SessionTable::execute(const GatewayRemoved& change) {
  return gateways_[change.gateway].connections.empty() && gateways_.erase(change.gateway) == 1;
}

bool SessionTable::execute(const WillFired& change) {
  other_bytes_ += change.message.size();
  fired_wills_.push_back(change);
  return true;
}

bool SessionTable::execute(const WillPublished& /*change*/) {
  if (fired_wills_.empty()) {
    return false;
  }
  other_bytes_ -= fired_wills_.front().message.size();
  fired_wills_.pop_front();
  return true;
}

bool SessionTable::execute(const LiveMessage& change) {
  other_bytes_ += bytes_of(change);
  unsettled_.push_back(change);
  return true;
}

bool SessionTable::execute(const LiveSettled& change) {
  for (; !unsettled_.empty() && unsettled_.front().position <= change.position;
       unsettled_.pop_front()) {
    other_bytes_ -= bytes_of(unsettled_.front());
  }
  return true;
}

bool SessionTable::execute(const GatewayLagging& change) {
  gateways_[change.gateway].is_lagging = change.is_lagging;
  return true;
}

bool SessionTable::execute(const GatewayHeard& change) {
  gateways_[change.gateway].heard_sequence = change.sequence;
  return true;
}

bool SessionTable::execute(Session& session, const SessionConnected& change) {
  if (session.is_connected() || find(change.gateway, change.connection) != nullptr) {
    return false;
  }
  unlist(session);
  session.gateway = change.gateway;
  session.connection = change.gateway == 0 ? 0 : change.connection;
  session.connect_index = change.index;
  session.expiry = change.expiry;
  session.will = change.will;
  session.will_delay = change.will_delay;
  session.will_sequence = 0;
  session.offline_since = Instant::never();
  list(session);
  return true;
}

bool SessionTable::execute(Session& session, const SessionDisconnected& change) {
  unlist(session);
  session.gateway = session.connection = 0;
  session.disconnected_at = change.time;
  session.expiry = change.expiry;
  session.sent = change.sent;
  list(session);
  return true;
}

bool SessionTable::execute(Session& session, const SessionRemoved& /*change*/) {
  while (!session.queue.empty()) {
    finish(session, session.first_position);
  }
  unlist(session);
  other_bytes_ -= incoming_bytes * session.incoming.size();
  persistent_sessions_ -= session.is_persistent ? 1U : 0U;
  by_client_id_.erase(session.client_id);
  sessions_.erase(sessions_.find(session.number));
  return true;
}

bool SessionTable::execute(Session& session, const WillCleared& /*change*/) {
  unlist(session);
  std::string().swap(session.will);
  list(session);
  return true;
}

bool SessionTable::execute(Session& session, const WillDated& change) {
  session.will_sequence = change.sequence;
  return true;
}

bool SessionTable::execute(Session& session, const Subscribe& change) {
  if (!is_valid_subject(change.subscription.subject)) {
    return false;
  }
  const RetainedRange unsent = session.unsent_retained(change.subscription.filter);
  session.subscriptions.erase(change.subscription.filter);
  auto entry = std::make_unique<FilterTable::Entry>(filters_, session, change.subscription);
  entry->set_unsent(unsent);
  const std::string_view filter = entry->subscription.filter;
  session.subscriptions[filter] = std::move(entry);
  return true;
}

bool SessionTable::execute(Session& session, const Unsubscribe& change) {
  return session.subscriptions.erase(change.filter) == 1;
}

bool SessionTable::execute(Session& session, const RetainedUnsent& change) {
  const auto found = session.subscriptions.find(change.filter);
  if (found == session.subscriptions.end()) {
    return false;
  }
  found->second->set_unsent(change.range);
  return true;
}

bool SessionTable::execute(Session& session, const Enqueued& change) {
  if (change.item.stage != Stage::finished) {
    ++references_[change.item.sequence];
    session.queued_bytes += change.item.size;
    if (!change.more_identifiers.empty()) {
      session.more_identifiers[session.end_position() + session.shifts] = change.more_identifiers;
      other_bytes_ += bytes_of(change.more_identifiers);
    }
  } else if (session.queue.empty()) {
    return false;
  }
  session.queue.push_back(change.item);
  ++queued_items_;
  return true;
}

bool SessionTable::execute(Session& session, const Acknowledge& change) {
  if (session.find_item(change.position) == nullptr) {
    return false;
  }
  if (change.is_final) {
    finish(session, change.position);
  } else {
    session.queue[static_cast<std::size_t>(change.position - session.first_position)].stage =
        Stage::received;
  }
  return true;
}

// Takes time in proportion to the items before the discarded one, which have been sent.
bool SessionTable::execute(Session& session, const Discarded& change) {
  if (session.find_item(change.position) == nullptr || change.position == session.first_position) {
    return false;
  }
  finish(session, change.position);
  for (auto at = static_cast<std::size_t>(change.position - session.first_position); at > 0; --at) {
    session.queue[at] = session.queue[at - 1];
    const std::uint64_t key = session.first_position + at - 1 + session.shifts;
    if (auto more = session.more_identifiers.extract(key)) {
      session.more_identifiers[key + 1] = std::move(more.mapped());
    }
  }
  session.queue.pop_front();
  ++session.shifts;
  --queued_items_;
  return true;
}

bool SessionTable::execute(Session& session, const SendLimitRaised& change) {
  return std::exchange(session.send_limit, change.position) < change.position;
}

void SessionTable::finish(Session& session, std::uint64_t position) {
  QueueItem& item = session.queue[static_cast<std::size_t>(position - session.first_position)];
  item.stage = Stage::finished;
  session.queued_bytes -= item.size;
  const auto references = references_.find(item.sequence);
  ensure(references != references_.end(), "an unfinished item references its message");
  if (--references->second == 0) {
    references_.erase(references);
    unreferenced_.push_back(item.sequence);
  }
  if (const auto more = session.more_identifiers.find(position + session.shifts);
      more != session.more_identifiers.end()) {
    other_bytes_ -= bytes_of(more->second);
    session.more_identifiers.erase(more);
  }
  while (!session.queue.empty() && session.queue.front().stage == Stage::finished) {
    session.queue.pop_front();
    ++session.first_position;
    --queued_items_;
  }
}

bool SessionTable::execute(Session& session, const IncomingRecorded& change) {
  const bool is_new = session.incoming.emplace(change.packet_id, change.token).second;
  other_bytes_ += is_new ? incoming_bytes : 0;
  return is_new;
}

bool SessionTable::execute(Session& session, const Release& change) {
  const bool is_known = session.incoming.erase(change.packet_id) == 1;
  other_bytes_ -= is_known ? incoming_bytes : 0;
  return is_known;
}

}  // namespace rubus::mqtt_state

// Forwards the protocol functions of ClientConnection to the session that derives from it. A
// session must define every one of them.
#include "engine/client/client_session.h"
#include "engine/mqtt/session.h"
#include "engine/session/client_connection.h"

namespace rubus {

namespace {

template <class Use>
auto dispatch(ClientConnection& client, const Use& use) {
  if (client.protocol() == ClientProtocol::mqtt) {
    return use(static_cast<mqtt::Session&>(client));
  }
  return use(static_cast<ClientSession&>(client));
}

template <class Use>
auto dispatch(const ClientConnection& client, const Use& use) {
  if (client.protocol() == ClientProtocol::mqtt) {
    return use(static_cast<const mqtt::Session&>(client));
  }
  return use(static_cast<const ClientSession&>(client));
}

}  // namespace

OwnedClient make_client(SessionContext& context, const ConnectionOpened& opened,
                        ClientNumber number) {
  if (opened.kind == ConnectionKind::mqtt) {
    return OwnedClient(std::make_unique<mqtt::Session>(context, opened, number).release());
  }
  return OwnedClient(std::make_unique<ClientSession>(context, opened, number).release());
}

void ClientDeleter::operator()(ClientConnection* client) const {
  dispatch(*client,
           []<class Session>(Session& session) { std::default_delete<Session>()(&session); });
}

void ClientConnection::open() {
  dispatch(*this, [](auto& session) { session.open(); });
}

void ClientConnection::on_bytes(const Slice& bytes) {
  dispatch(*this, [&](auto& session) { session.on_bytes(bytes); });
}

void ClientConnection::on_tls(const TlsChanged& changed) {
  dispatch(*this, [&](auto& session) { session.on_tls(changed); });
}

void ClientConnection::on_timer(const Timer& timer) {
  dispatch(*this, [&](auto& session) { session.on_timer(timer); });
}

void ClientConnection::on_options(const Options& before) {
  dispatch(*this, [&](auto& session) { session.on_options(before); });
}

void ClientConnection::on_gone(CloseCause cause) {
  dispatch(*this, [&](auto& session) { session.on_gone(cause); });
}

void ClientConnection::on_shards_synced() {
  dispatch(*this, [](auto& session) { session.on_shards_synced(); });
}

void ClientConnection::resume() {
  dispatch(*this, [](auto& session) { session.resume(); });
}

bool ClientConnection::deliver(Subscription& subscription, const PublishCommand& publish,
                               const ClientConnection* from) {
  return dispatch(*this,
                  [&](auto& session) { return session.deliver(subscription, publish, from); });
}

bool ClientConnection::send_no_responders(std::string_view reply, std::string_view subject) {
  return dispatch(*this, [&](auto& session) { return session.send_no_responders(reply, subject); });
}

void ClientConnection::send_lame_duck_info() {
  dispatch(*this, [](auto& session) { session.send_lame_duck_info(); });
}

void ClientConnection::send_news_info() {
  dispatch(*this, [](auto& session) { session.send_news_info(); });
}

void ClientConnection::close(CloseReason reason, bool after_flush) {
  dispatch(*this, [&](auto& session) { session.close(reason, after_flush); });
}

void ClientConnection::close_with_error(std::string_view error, CloseReason reason) {
  dispatch(*this, [&](auto& session) { session.close_with_error(error, reason); });
}

void ClientConnection::drop_subscriptions() {
  dispatch(*this, [](auto& session) { session.drop_subscriptions(); });
}

void ClientConnection::remove_subscription(Subscription* subscription) {
  dispatch(*this, [&](auto& session) { session.remove_subscription(subscription); });
}

const User* ClientConnection::user() const {
  return dispatch(*this, [](auto& session) { return session.user(); });
}

std::size_t ClientConnection::subscriptions() const {
  return dispatch(*this, [](auto& session) { return session.subscriptions(); });
}

ConnectionRecord ClientConnection::record() const {
  return dispatch(*this, [](auto& session) { return session.record(); });
}

std::uint64_t ClientConnection::backlog_bytes() const {
  return dispatch(*this, [](auto& session) { return session.backlog_bytes(); });
}

void ClientConnection::log(LogLevel level, std::string_view text) const {
  dispatch(*this, [&](auto& session) { session.log(level, text); });
}

void ClientConnection::visit(DigestVisitor& v) const {
  dispatch(*this, [&](auto& session) { session.visit(v); });
}

void ClientConnection::visit(TextVisitor& v) const {
  dispatch(*this, [&](auto& session) { session.visit(v); });
}

}  // namespace rubus

#include "io/socket/handshake.h"

#include <algorithm>
#include <array>
#include <utility>

namespace rubus::io {

namespace {

// An estimate of what the shell holds for the connection when it is busy.
std::uint64_t transport_memory(const TransportFacts& facts) {
  constexpr std::uint64_t base = 1024;
  constexpr std::uint64_t tls = 45 * 1024;
  constexpr std::uint64_t compression = 64 * 1024;  // an inflater, one read and one frame
  return base + (facts.tls != nullptr ? tls : 0) + (facts.is_compressed ? compression : 0) +
         facts.cookie_jwt.size() + facts.cookie_username.size() + facts.cookie_password.size() +
         facts.cookie_token.size();
}

}  // namespace

HandshakePlan plan_websocket_dial(const DialPeer& peer, std::shared_ptr<const TlsContext> tls) {
  const std::string key = websocket::make_upgrade_key();
  HandshakePlan plan;
  plan.tls = std::move(tls);
  plan.read_head = [key, dial = *peer.websocket](std::string_view head) {
    return websocket::read_upgrade_response(head, dial, key);
  };
  plan.timeout = peer.patience;
  plan.host = peer.host;
  plan.url_host = peer.url_host;
  plan.request = websocket::upgrade_request(peer, key);
  return plan;
}

Handshake::Handshake(std::shared_ptr<const HandshakePlan> plan) : plan_(std::move(plan)) {
  result_.kind = plan_->kind;
  if (plan_->tls == nullptr) {
    send(plan_->request);
  } else if (plan_->is_dialed()) {
    result_.tls = std::make_unique<TlsStream>(plan_->tls, plan_->host, plan_->url_host);
  } else {
    result_.tls = std::make_unique<TlsStream>(plan_->tls);
  }
}

void Handshake::receive(std::string_view bytes) {
  if (result_.tls != nullptr) {
    decrypt(bytes);
  } else {
    result_.received.append(bytes);
  }
  if (!is_decided_ && !result_.received.empty()) {
    read_head();
  }
}

void Handshake::decrypt(std::string_view bytes) {
  TlsStream& tls = *result_.tls;
  const bool was_established = tls.has_been_established();
  tls.feed(bytes);
  std::array<char, TlsStream::record_bytes_max> buffer;
  while (const std::size_t count = tls.read(buffer.data(), buffer.size())) {
    result_.received.append(buffer.data(), count);
  }
  if (tls.state() == TlsStream::State::failed) {
    fail(tls.problem());
  } else if (tls.has_been_established() && !was_established) {
    send(plan_->request);
    is_decided_ = plan_->read_head == nullptr;
  } else if (tls.state() == TlsStream::State::ended && result_.received.empty()) {
    fail("EOF");
  }
}

void Handshake::read_head() {
  constexpr std::string_view empty_line = "\r\n\r\n";
  std::string& received = result_.received;
  const std::size_t end = received.find(empty_line, searched_);
  // Other protocols never send the empty line. Their first byte gives most of them away.
  const char first = received.front();
  const bool may_be_http = plan_->is_dialed() ? first == 'H' : first >= 'A' && first <= 'Z';
  if (end == std::string::npos && may_be_http && received.size() <= websocket::head_bytes_max) {
    searched_ = received.size() - std::min(received.size(), empty_line.size());
    return;
  }
  const std::size_t size = end == std::string::npos ? received.size() : end + empty_line.size();
  websocket::Upgrade upgrade = plan_->read_head(std::string_view(received).substr(0, size));
  received.erase(0, size);
  if (upgrade.error.empty() && !received.empty() && !plan_->is_dialed()) {
    return fail("client sent data before handshake is complete");
  }
  send(upgrade.response);
  if (!upgrade.error.empty()) {
    return fail(upgrade.error);
  }
  is_final_ = upgrade.is_final;
  page_ = upgrade.page;
  result_.kind = upgrade.kind;
  result_.frames = upgrade.frames;
  result_.facts = std::move(upgrade.facts);
  result_.facts.is_websocket = true;
  result_.facts.is_compressed = upgrade.frames.compression;
  is_decided_ = true;
}

void Handshake::send(std::string_view plaintext) {
  if (result_.tls == nullptr) {
    outgoing_.append(plaintext);
    return;
  }
  const iovec piece{const_cast<char*>(plaintext.data()), plaintext.size()};
  if (result_.tls->write({&piece, 1}) < plaintext.size()) {
    fail("cannot encrypt the HTTP header");
  }
}

std::string_view Handshake::outgoing() const {
  return result_.tls != nullptr ? result_.tls->outgoing() : outgoing_;
}

void Handshake::consume_outgoing(std::size_t bytes) {
  if (result_.tls != nullptr) {
    result_.tls->consume_outgoing(bytes);
  } else {
    outgoing_.erase(0, bytes);
  }
  if (!page_.empty() && outgoing().empty()) {  // in pieces, so that it fits a handshake's memory
    const std::string_view piece = page_.substr(0, TlsStream::record_bytes_max);
    page_.remove_prefix(piece.size());
    send(piece);
  }
}

std::string Handshake::describe(std::string_view cause) const {
  const bool is_in_tls = plan_->read_head == nullptr ||
                         (result_.tls != nullptr && !result_.tls->has_been_established());
  return std::string(is_in_tls ? "TLS" : "websocket").append(" handshake error: ").append(cause);
}

void Handshake::fail(std::string_view cause) {
  error_ = describe(cause);
  is_decided_ = true;
}

std::shared_ptr<Negotiated> Handshake::take_result() {
  if (result_.tls != nullptr) {
    result_.facts.tls = result_.tls->facts();
  }
  result_.facts.memory_bytes = transport_memory(result_.facts);
  return std::make_shared<Negotiated>(std::move(result_));
}

}  // namespace rubus::io

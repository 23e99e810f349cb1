// Handshake: TLS, an HTTP upgrade, or one after the other, without a socket.
//
// These handshakes precede the first protocol byte, and the upgrade decides which protocol that is.
// The engine therefore learns of the connection only after them. See ADR 50.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "io/socket/tls_stream.h"
#include "io/websocket/upgrade.h"

namespace rubus::io {

// What a shard takes over together with the socket.
struct Negotiated {
  ConnectionKind kind = ConnectionKind::client;
  TransportFacts facts;
  std::unique_ptr<TlsStream> tls;
  websocket::FrameSettings frames;
  std::string received;  // plaintext that followed the handshakes
};

struct HandshakePlan {
  ConnectionKind kind = ConnectionKind::client;  // unless the upgrade decides
  std::shared_ptr<const TlsContext> tls;         // null: none
  // Null: no upgrade.
  std::function<websocket::Upgrade(std::string_view head)> read_head;
  Duration timeout;
  // Set on the side that dialed.
  std::string host;
  std::string url_host;
  std::string request;

  bool is_dialed() const { return !request.empty(); }
};

HandshakePlan plan_websocket_dial(const DialPeer& peer, std::shared_ptr<const TlsContext> tls);

class Handshake {
 public:
  explicit Handshake(std::shared_ptr<const HandshakePlan> plan);

  void receive(std::string_view bytes);
  std::string_view outgoing() const;
  void consume_outgoing(std::size_t bytes);

  // It has succeeded or failed; only outgoing() remains to be sent.
  bool is_decided() const { return is_decided_; }
  // It has answered an ordinary HTTP request, so there is no connection to take over.
  bool is_final() const { return is_final_; }
  const std::string& error() const { return error_; }
  // `cause` with the name of the current stage, for the log.
  std::string describe(std::string_view cause) const;
  std::shared_ptr<Negotiated> take_result();

 private:
  void decrypt(std::string_view bytes);
  void read_head();
  void send(std::string_view plaintext);
  void fail(std::string_view cause);

  std::shared_ptr<const HandshakePlan> plan_;
  Negotiated result_;
  std::string outgoing_;      // without TLS
  std::size_t searched_ = 0;  // the end of the head does not begin before this offset
  std::string_view page_;     // what follows outgoing()
  std::string error_;
  bool is_final_ = false;
  bool is_decided_ = false;
};

}  // namespace rubus::io

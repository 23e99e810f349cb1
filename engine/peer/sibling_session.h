// SiblingSession: the link to another shard of this process.
//
// The protocol of routes without a handshake: the shell joins the shards, nobody else can. PING
// only confirms interest, and never times out; it ends with the process. Shard 0 speaks for all
// shards towards other servers. Source: architecture.md section 5.
#pragma once

#include <string>
#include <string_view>

#include "engine/peer/peer_link.h"

namespace rubus {

// "INFO {"connections_of":"A","connections":5}": clients of that account at the shard that says it.
std::string sibling_connections_line(const Account& account);

class SiblingSession {
 public:
  SiblingSession(SessionContext& context, const ConnectionOpened& opened, ClientNumber number)
      : context_(context), link_(context, opened, number), shard_(opened.sibling) {}

  void open();
  void on_bytes(const Slice& bytes);
  void on_sent(std::uint64_t count) { link_.wire.on_sent(count); }
  void on_tls(const TlsChanged& /*changed*/) {}
  void on_job_done(bool /*accepted*/) {}
  void on_timer(const Timer& timer);
  void on_options() { link_.on_options(); }
  void on_slow() {}
  void on_gone(CloseCause cause);
  void close(std::string_view why, bool after_flush);

  // What clients are told of the cluster; only shard 0 knows.
  void send_cluster();
  // From shard 0: the other shard may open its startup gate.
  void send_streams_started() { link_.send("INFO {\"streams_started\":true}\r\n"); }
  // In lame duck mode: this shard has no clients any more, so that shard 0 may leave the cluster.
  void send_clients_left();
  bool have_its_clients_left() const { return have_its_clients_left_; }

  PeerLink& link() { return link_; }
  const PeerLink& link() const { return link_; }
  ConnectionId id() const { return link_.wire.id(); }
  bool is_closing() const { return link_.has_ended(); }
  bool may_send() const { return link_.may_send(); }
  std::uint32_t shard() const { return shard_; }

  template <class V>
  void visit(V& v) const {
    v("shard", shard_);
    v("have_its_clients_left", have_its_clients_left_);
    link_.visit(v);
  }

 private:
  void run();
  void parse();
  void on_info(std::string_view json);

  SessionContext& context_;
  PeerLink link_;
  const std::uint32_t shard_;
  bool have_own_clients_left_ = false;  // and the other shard was told
  bool have_its_clients_left_ = false;
};

}  // namespace rubus

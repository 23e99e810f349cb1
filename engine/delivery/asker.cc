// Delivery: what services of other accounts are told of who asks.
#include "engine/accounts/account.h"
#include "engine/accounts/request_info.h"
#include "engine/client/client_session.h"
#include "engine/delivery.h"
#include "engine/peer/peer_link.h"
#include "engine/text/address_text.h"

namespace rubus {

void Delivery::tell_server(const MessageSource& source, RequestInfo& info) const {
  const bool is_leaf = source.client == nullptr && source.peer != nullptr;
  info.server = is_leaf ? source.peer->remote_name : step_.options->identity.server_name;
  info.cluster = step_.cluster_name;
}

void Delivery::tell_asker(const MessageSource& source, bool in_full, RequestInfo& info) const {
  if (source.client != nullptr) {
    info.account = source.client->account()->name();
    info.round_trip = source.client->wire().keepalive.round_trip_estimate();
  } else if (source.peer != nullptr) {
    info.round_trip = source.peer->wire.keepalive.round_trip_estimate();
  }
  if (!in_full) {
    return;
  }
  if (source.client != nullptr) {
    const ConnectionRecord record = source.client->record();
    info.start = record.start;
    info.host = host_text(record.remote);
    info.id = record.number.value;
    info.user = record.user;
    info.name = record.name;
    info.lang = record.lang;
    info.version = record.version;
    info.kind = "Client";
    info.client_type = record.client_type();
  } else if (source.peer != nullptr) {
    info.start = source.peer->started();
    info.host = host_text(source.peer->remote());
    info.id = source.peer->number().value;
    info.kind = "Leafnode";
  }
}

}  // namespace rubus

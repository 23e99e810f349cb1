// RequestInfo: what a service learns of who asks, as the header Nats-Request-Info.
//
// Always: the account and the round trip time. With `share` on the import: the connection too. A
// request that passes several imports names the account in between as the service's.
// Fields and their order are those of nats-server 2.15 (JSON, empty fields left out).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/wire/publish_command.h"

namespace rubus {

constexpr std::string_view request_info_header = "Nats-Request-Info";

struct RequestInfo {
  WallTime start;  // 0: not shared
  std::string host;
  std::uint64_t id = 0;
  std::string account;
  std::string service;
  std::string user;
  std::string name;
  std::string lang;
  std::string version;
  Duration round_trip;
  std::string server;
  std::string cluster;
  std::string kind;
  std::string client_type;
  std::string reply;  // only of a fast batch, whose parameters are in the reply subject

  std::string json() const;
};

constexpr std::string_view fast_batch_suffix = ".$FI";

// The account is empty if the block has no header of that name.
RequestInfo read_request_info(std::string_view headers);
// Whether the name of the header occurs anywhere in the block, in any case.
bool mentions_request_info(std::string_view headers);
// The block without anything that a client library could read as this header: lines of that name in
// any case go, and a bare CR or LF becomes a space. Empty if only the version line would remain.
std::string without_request_info(std::string_view headers);

// Whether this is a request to the JetStream API whose header names a client.
bool names_api_client(const PublishCommand& publish);
// The block with a header that names nobody, and is no larger. The header itself stays, because it
// shows that the request was imported.
std::string with_anonymous_request_info(std::string_view headers);

// The publisher's own reply subject if an import has replaced that of a fast batch, else empty.
std::string imported_fast_batch_reply(const PublishCommand& publish);

}  // namespace rubus

// What a server is known by besides its keys (server_secrets.h): the name of a cluster that was
// given none, and where clients reach it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/auth/nkey.h"
#include "io/process/entropy_source.h"

namespace rubus::io {

// `algorithm`: EVP_PKEY_ED25519 or EVP_PKEY_X25519. Any 32 bytes are a secret.
PublicKey public_key_of(int algorithm, const PublicKey& secret);

// 22 letters and digits.
std::string make_cluster_name(EntropySource& entropy);

// Eight letters and digits of the SHA-256 of a server's name: what JetStream calls a node.
std::string node_hash(std::string_view server_name);

// Where clients of other nodes reach a listener, as "host:port": for an unspecified host the
// addresses of the machine that others can route to; empty if there are none.
std::vector<std::string> reachable_urls(const std::string& host, std::uint16_t port);

// The first of them without its port; `host` itself where it is specified.
std::string reachable_host(const std::string& host);

}  // namespace rubus::io

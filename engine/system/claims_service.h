// ClaimsService: the system account's requests to push, read, list and delete account JWTs.
// It runs on shard 0. The shell verifies and stores a change before the reply is sent.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/resolver/account_directory.h"
#include "engine/resolver/resolver_channel.h"

namespace rubus {

class ClaimsService {
 public:
  ClaimsService(ResolverChannel& channel, const AccountDirectory& directory);

 private:
  using Request = ResolverChannel::Message;

  void on_update(const Request& request);
  void on_delete(const Request& request);
  void on_list(const Request& request);
  // An empty `error` means success.
  void respond(std::string_view reply, const std::string& account, std::string message,
               std::string_view error);

  ResolverChannel& channel_;
  const AccountDirectory& directory_;
  const ResolverKind kind_;
  std::uint64_t replies_ = 0;
};

}  // namespace rubus

// ResolverSync: the CLAIMS.PACK exchange, by which full resolvers catch up on missed pushes.
//
// A request carries the hash of the sender's JWTs. A server with other contents answers with one
// "key|jwt" message per account. An empty message ends the answer.
#pragma once

#include <deque>
#include <string>

#include "engine/resolver/account_directory.h"
#include "engine/resolver/resolver_channel.h"

namespace rubus {

class ResolverSync {
 public:
  ResolverSync(ResolverChannel& channel, const AccountDirectory& directory);

  void request();
  // Sends the next part of an answer.
  void on_time();
  Instant wake_at() const { return answers_.empty() ? Instant::never() : next_part_; }

 private:
  struct Answer {
    std::string reply;
    std::string last_key;
  };

  void on_request(const ResolverChannel::Message& request);
  void on_entry(std::string_view line);

  ResolverChannel& channel_;
  const AccountDirectory& directory_;
  std::deque<Answer> answers_;
  Instant next_part_;
};

}  // namespace rubus

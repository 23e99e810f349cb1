// AccountLookups: fetches the account JWTs that the directory lacks, from the resolver's URL or
// from other servers. A lookup ends when the account is ready, every source has answered, or time
// is up.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/resolver/account_directory.h"
#include "engine/resolver/resolver_channel.h"

namespace rubus {

class AccountLookups {
 public:
  AccountLookups(ResolverChannel& channel, AccountDirectory& directory);

  // Asks for the account even if the directory has it.
  void start(const std::string& key);
  void on_directory_changed() { has_news_ = true; }
  bool has_news() const { return has_news_ || wake_at_ <= channel_.step.now; }
  std::vector<std::string> take_finished();
  Instant wake_at() const { return wake_at_; }

 private:
  struct Lookup {
    Instant deadline;
    std::uint64_t answers_missing;
  };

  std::uint64_t count_responders(std::string_view subject) const;
  void on_answer(const std::string& key, std::string_view jwt);
  void count_answer(const std::string& key, std::string_view error);

  ResolverChannel& channel_;
  AccountDirectory& directory_;
  SortedMap<std::string, Lookup> open_;
  Instant wake_at_ = Instant::never();
  bool has_news_ = false;
};

}  // namespace rubus

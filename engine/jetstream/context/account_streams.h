// AccountStreams: the streams of one account by name, what they use and what they may use.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/accounts/account.h"
#include "engine/base/byte_words.h"
#include "engine/base/sorted.h"
#include "engine/seam/options.h"
#include "engine/stream/stream_config.h"

namespace rubus {

class StreamHost;

// Of all messages.
struct StoredBytes {
  std::uint64_t memory = 0;
  std::uint64_t file = 0;
  std::uint64_t& of(StorageKind kind) { return kind == StorageKind::memory ? memory : file; }
};

// What one or more servers contribute to an account's totals.
struct AccountUsage {
  StoredBytes stored;
  std::uint64_t consumers = 0;  // of the streams that they lead
  std::uint64_t requests = 0;
  std::uint64_t refusals = 0;

  void add(const AccountUsage& other) {
    stored.memory += other.stored.memory;
    stored.file += other.stored.file;
    consumers += other.consumers;
    requests += other.requests;
    refusals += other.refusals;
  }
};

// What an account's streams of one replica count use.
struct TierUsage {
  StoredBytes stored;
  AccountUsage remote;
};

struct AccountStreams {
  using ByName = SortedMap<std::string, StreamHost*>;

  explicit AccountStreams(Account& of) : account(of) {}
  AccountStreams(const AccountStreams&) = delete;
  AccountStreams& operator=(const AccountStreams&) = delete;

  StreamHost* find(std::string_view name) const {
    if (recent_ == nullptr || !is_same_name(recent_->first, name)) {
      const auto found = names_.find(name);
      recent_ = found == names_.end() ? nullptr : &*found;
    }
    return recent_ == nullptr ? nullptr : recent_->second;
  }
  // The result serves one change, with no find() before its end.
  ByName& edit_names() {
    recent_ = nullptr;
    return names_;
  }

  // Null if the account has no tier for streams with this many replicas.
  const AccountJetstream* find_tier(std::int64_t replicas) const {
    const auto found =
        std::ranges::find(tiers, std::max<std::int64_t>(replicas, 1), &JetstreamTier::replicas);
    return found == tiers.end() ? nullptr : &found->limits;
  }
  bool lacks_tier(std::int64_t replicas) const {
    return !tiers.empty() && find_tier(replicas) == nullptr;
  }
  const AccountJetstream& limits_for(std::int64_t replicas) const {
    const AccountJetstream* const tier = find_tier(replicas);
    return tier == nullptr ? limits : *tier;
  }
  static std::size_t tier_index(std::int64_t replicas) {
    return static_cast<std::size_t>(std::clamp<std::int64_t>(replicas, 1, 6) - 1);
  }

  Account& account;
  bool is_listening = false;  // for API requests
  bool is_enabled = false;    // else its requests are refused
  AccountJetstream limits;
  std::vector<JetstreamTier> tiers;     // if any, they replace `limits`
  std::array<TierUsage, 6> tier_usage;  // see tier_index(); no stream is in the last
  std::string ack_scope;                // see ack_scope.h
  const ByName& by_name = names_;
  StoredBytes stored;
  std::uint64_t requests = 0;
  std::uint64_t refusals = 0;
  AccountUsage remote;  // on the other servers, as last reported

 private:
  ByName names_;
  mutable const ByName::value_type* recent_ = nullptr;  // acknowledgements come in runs
};

}  // namespace rubus

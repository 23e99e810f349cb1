// AccountStreams: the streams of one account by name, what they use and what they may use.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/accounts/account.h"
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

struct AccountStreams {
  explicit AccountStreams(Account& of) : account(of) {}

  StreamHost* find(std::string_view name) const {
    const auto found = by_name.find(name);
    return found == by_name.end() ? nullptr : found->second;
  }

  Account& account;
  bool is_enabled = false;  // else its requests are refused
  AccountJetstream limits;
  std::string ack_scope;  // see ack_scope.h
  SortedMap<std::string, StreamHost*> by_name;
  StoredBytes stored;
  std::uint64_t requests = 0;
  std::uint64_t refusals = 0;
  AccountUsage remote;  // on the other servers, as last reported
};

}  // namespace rubus

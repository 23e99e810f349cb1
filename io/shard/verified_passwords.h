// VerifiedPasswords: the pairs of hash and password that matched in the last minutes (ADR 113).
//
// A device that gave up waiting for its check is admitted at once when it tries again, and so are
// devices that share a user. Only keyed digests are kept. Safe to call from any thread.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "engine/base/time.h"
#include "engine/seam/output.h"

namespace rubus::io {

class VerifiedPasswords {
 public:
  // Both ignore jobs that check no password.
  bool contains(const Job& job, Instant now);
  void add(const Job& job, Instant now);

 private:
  using Digest = std::array<std::uint8_t, 32>;

  std::optional<Digest> digest_of(const Job& job);
  void forget_old(Instant now);

  std::mutex mutex_;  // guards all members
  std::optional<Digest> key_;
  std::set<Digest> digests_;
  std::deque<std::pair<Instant, Digest>> by_age_;
};

}  // namespace rubus::io

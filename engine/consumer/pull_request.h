// PullRequest: a client asks a consumer for messages, by CONSUMER.MSG.NEXT or after +NXT.
// Source: jetstream_api.md section 6.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/time.h"

namespace rubus {

struct PullRequest {
  std::int64_t batch = 1;
  std::int64_t max_bytes = 0;  // 0: no bound
  Duration expires;            // 0: does not
  Duration idle_heartbeat;     // 0: none
  bool no_wait = false;
  // For consumers with a priority policy.
  std::string group;
  std::string pin;
  std::int64_t min_pending = 0;
  std::int64_t min_ack_pending = 0;
  std::int64_t priority = 0;  // 0 is served first

  friend bool operator==(const PullRequest&, const PullRequest&) = default;
};

// Empty: it can be served. Otherwise the status line to answer with, "400 Bad Request - …".
std::string read_pull_request(std::string_view body, PullRequest& request);
// False for an empty body or a bare batch size.
bool has_pull_options(std::string_view body);

}  // namespace rubus

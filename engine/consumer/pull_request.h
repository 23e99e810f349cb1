// PullRequest: a client asks a consumer for messages, by CONSUMER.MSG.NEXT or after +NXT.
// Source: jetstream_api.md section 6.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/consumer/consumer_config.h"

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

// The priority of a request without options: after all that a request can name.
inline constexpr std::int64_t no_priority = 10;

// A request on its way from one leader to the next.
struct WaitingPull {
  std::string consumer;
  std::string reply;  // a reply address
  PullRequest request;
};

// The request for what `request` still has to get. `time_left` is 0 if it does not expire.
PullRequest rest_of(PullRequest request, std::int64_t messages_left, std::int64_t bytes_left,
                    Duration time_left);
// On one line.
std::string pull_request_text(const PullRequest& request);

// Empty: it can be served. Otherwise the status line to answer with, "400 Bad Request - …".
std::string read_pull_request(std::string_view body, PullRequest& request);
// False for an empty body or a bare batch size.
bool has_pull_options(std::string_view body);
// The status with which a consumer's limits, or its priority policy, refuse a request; or empty.
std::string pull_refusal(const ConsumerConfig& config, const PullRequest& request);
std::string_view priority_refusal(const ConsumerConfig& config, const PullRequest& request);

}  // namespace rubus

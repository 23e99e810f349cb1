// What a consumer may be: defaults are filled in, and what makes no sense is refused with the words
// and in the order of nats-server.
//
// The order for a request is: read, settle_names, find the stream, complete, find the consumer. If
// it exists, check_update; if not, whether there may be one more (10026; 10149 if the action is
// update). Then check_beside for both.
// Source: jetstream_api.md sections 1 and 4; checked on a running server.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "engine/consumer/consumer_config.h"
#include "engine/consumer/consumer_config_json.h"
#include "engine/stream/api_error.h"
#include "engine/stream/stream_config.h"

namespace rubus {

// What the subject of a create request says.
struct ConsumerAddress {
  std::string_view stream;
  std::string_view consumer;  // empty: the form for ephemerals without a name
  std::string_view filter;    // empty: none
  bool is_durable_form = false;
};

// What the server and the account allow. 0 and below: no bound.
struct ConsumerRules {
  bool is_clustered = false;
  bool is_pedantic = false;  // as the request says: refuse values rather than correct them
  std::int64_t max_ack_pending = 0;
  std::int64_t max_batch = 0;
};

// Subject and body must agree; then config.name is the name in the subject.
std::optional<ApiError> settle_names(const ConsumerAddress& address, ConsumerRequest& request);

std::optional<ApiError> complete(ConsumerConfig& config, const StreamConfig& stream,
                                 const ConsumerRules& rules);

// Both are complete. `is_bound`: somebody listens on the present deliver subject. An action create
// asks for no change. `wanted` keeps what only other requests reach (pause_until).
std::optional<ApiError> check_update(const ConsumerConfig& now, ConsumerConfig& wanted,
                                     ConsumerAction action, bool is_bound);

// A work queue gives each message to one consumer only. `others` are all consumers but this one.
std::optional<ApiError> check_beside(const ConsumerConfig& config, const StreamConfig& stream,
                                     std::span<const ConsumerConfig* const> others);

// Level of the API that the configuration asks for.
int required_level(const ConsumerConfig& config);

// The configuration with the stream's replica count, if a change of the stream has made its own
// invalid.
std::optional<ConsumerConfig> scaled_with(const ConsumerConfig& config, const StreamConfig& stream);

}  // namespace rubus

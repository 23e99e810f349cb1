// Validation of priority groups, consumer resets, and the consumers that feed mirrors and sources.
// Error codes and texts are those of nats-server.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/consumer/consumer_config.h"
#include "engine/stream/api_error.h"

namespace rubus {

class Stream;

void set_feature_defaults(ConsumerConfig& config, bool is_pedantic);
std::optional<ApiError> check_flow_control_acks(const ConsumerConfig& config);
std::optional<ApiError> check_direct(const ConsumerConfig& config);
std::optional<ApiError> check_priority(const ConsumerConfig& config);
std::optional<ApiError> check_group_name(std::string_view group);
bool has_priority_group(const ConsumerConfig& config, std::string_view group);

// A reset to `sequence` must not deliver what the deliver policy excludes. 0 is the ack floor.
std::optional<ApiError> check_reset(const ConsumerConfig& config, const Stream& stream,
                                    std::uint64_t sequence);

// A mirror or source asks for a named, direct, sourcing consumer. Where acknowledgements remove
// messages it gets a durable one instead; elsewhere `suffix` makes the name unique.
void adapt_sourcing_request(ConsumerConfig& config, Retention retention, std::string_view suffix);

// The first setting that servers below feature level 2 cannot read; empty if there is none.
std::string_view first_level_2_setting(const ConsumerConfig& config);

namespace api_errors {
inline constexpr ApiErrorKind pull_with_rate_limit{
    400, 10086, "consumer in pull mode can not have rate limit set"};
inline constexpr ApiErrorKind unknown_priority_group{
    400, 10160, "Provided priority group does not exist for this consumer"};
inline constexpr ApiErrorKind invalid_reset{400, 10204, "invalid reset: {err}"};
}  // namespace api_errors

// True if its start may list the last message of every subject of the stream.
bool may_list_all_subjects(const ConsumerConfig& config);

}  // namespace rubus

// ApiError: why a request to the JetStream API, or a publish to a stream, was refused.
//
// The table holds every refusal that Rubus can say. Clients decide by error_code, people read the
// text, so both are nats-server's; what stands in braces in a text is filled by with().
// Source: js_errors.json.
#pragma once

#include <string>
#include <string_view>

namespace rubus {

class JsonWriter;
struct ApiErrorKind;

struct ApiError {
  int code = 0;        // as of HTTP
  int error_code = 0;  // tells them apart
  std::string description;

  ApiError() = default;
  ApiError(const ApiErrorKind& kind);  // so that `return api_errors::stream_not_found;` will do

  friend bool operator==(const ApiError&, const ApiError&) = default;
};

struct ApiErrorKind {
  int code;
  int error_code;
  std::string_view text;

  ApiError with(std::string_view detail) const;
};

// "error":{"code":404,"err_code":10059,"description":"stream not found"}
void write(JsonWriter& json, const ApiError& error);

namespace api_errors {

// Any request.
inline constexpr ApiErrorKind account_resources_exceeded{400, 10002,
                                                         "resource limits exceeded for account"};
inline constexpr ApiErrorKind bad_request{400, 10003, "bad request"};
inline constexpr ApiErrorKind insufficient_resources{503, 10023, "insufficient resources"};
inline constexpr ApiErrorKind insufficient_memory{500, 10028,
                                                  "insufficient memory resources available"};
inline constexpr ApiErrorKind insufficient_storage{500, 10047,
                                                   "insufficient storage resources available"};
inline constexpr ApiErrorKind invalid_json{400, 10025, "invalid JSON: {err}"};
inline constexpr ApiErrorKind request_not_empty{400, 10038, "expected an empty request payload"};
inline constexpr ApiErrorKind not_enabled_for_account{503, 10039,
                                                      "JetStream not enabled for account"};
inline constexpr ApiErrorKind pedantic{400, 10157, "pedantic mode: {err}"};
inline constexpr ApiErrorKind api_level_required{412, 10185,
                                                 "JetStream minimum api level required"};

// Nodes.
inline constexpr ApiErrorKind no_suitable_peers{400, 10005, "{err}"};
inline constexpr ApiErrorKind cluster_not_available{503, 10008,
                                                    "JetStream system temporarily unavailable"};
inline constexpr ApiErrorKind cluster_required{503, 10010, "JetStream clustering support required"};
inline constexpr ApiErrorKind peer_not_member{400, 10040, "peer not a member"};
inline constexpr ApiErrorKind server_not_member{400, 10044,
                                                "server is not a member of the cluster"};
inline constexpr ApiErrorKind peer_remap_failed{503, 10075, "peer remap failed"};
inline constexpr ApiErrorKind move_and_scale{400, 10123,
                                             "can not move and scale a stream in a single update"};

// Streams.
inline constexpr ApiErrorKind no_tier{400, 10120,
                                      "no JetStream default or applicable tiered limit present"};
inline constexpr ApiErrorKind too_many_streams{400, 10027, "maximum number of streams reached"};
inline constexpr ApiErrorKind no_message_found{404, 10037, "no message found"};
inline constexpr ApiErrorKind sequence_not_found{400, 10043, "sequence {seq} not found"};
inline constexpr ApiErrorKind stream_invalid_config{500, 10052, "{err}"};
inline constexpr ApiErrorKind stream_name_mismatch{400, 10056,
                                                   "stream name in subject does not match request"};
inline constexpr ApiErrorKind message_delete_failed{500, 10057, "{err}"};
inline constexpr ApiErrorKind stream_name_in_use{
    400, 10058, "stream name already in use with a different configuration"};
inline constexpr ApiErrorKind stream_not_found{404, 10059, "stream not found"};
inline constexpr ApiErrorKind stream_offline{500, 10194, "stream is offline: {err}"};
inline constexpr ApiErrorKind subjects_overlap{400, 10065,
                                               "subjects overlap with an existing stream"};
inline constexpr ApiErrorKind replicas_need_cluster{
    500, 10074, "replicas > 1 not supported in non-clustered mode"};
inline constexpr ApiErrorKind stream_sealed{400, 10109, "invalid operation on sealed stream"};
inline constexpr ApiErrorKind purge_failed{500, 10110, "{err}"};
inline constexpr ApiErrorKind max_bytes_required{
    400, 10113, "account requires a stream config to have max bytes set"};
inline constexpr ApiErrorKind max_bytes_exceeded{
    400, 10122, "stream max bytes exceeds account limit max stream bytes"};
inline constexpr ApiErrorKind stream_name_has_path{400, 10128,
                                                   "Stream name can not contain path separators"};
inline constexpr ApiErrorKind negative_replicas{400, 10133, "replicas count cannot be negative"};

// Publishing.
inline constexpr ApiErrorKind message_too_large{400, 10054, "message size exceeds maximum allowed"};
inline constexpr ApiErrorKind expected_stream_differs{400, 10060, "expected stream does not match"};
inline constexpr ApiErrorKind wrong_last_message_id{400, 10070, "wrong last msg ID: {id}"};
inline constexpr ApiErrorKind wrong_last_sequence{400, 10071, "wrong last sequence: {seq}"};
inline constexpr ApiErrorKind store_failed{503, 10077, "{err}"};
inline constexpr ApiErrorKind header_too_large{400, 10097,
                                               "header size exceeds maximum allowed of 64k"};
inline constexpr ApiErrorKind rollup_failed{500, 10111, "{err}"};
inline constexpr ApiErrorKind wrong_last_sequence_unnamed{400, 10164, "wrong last sequence"};
inline constexpr ApiErrorKind message_ttl_invalid{400, 10165, "invalid per-message TTL"};
inline constexpr ApiErrorKind message_ttl_disabled{400, 10166, "per-message TTL is disabled"};
inline constexpr ApiErrorKind too_many_requests{429, 10167, "too many requests"};
inline constexpr ApiErrorKind too_many_erasures{
    429, 10167,
    "too many requests: earlier messages are still being erased; retry, or set no_erase"};
inline constexpr ApiErrorKind last_subject_sequence_invalid{
    400, 10193, "missing sequence for expected last sequence per subject"};

inline constexpr ApiErrorKind counters_disabled{400, 10168, "message counters is disabled"};
inline constexpr ApiErrorKind schedules_disabled{400, 10188, "message schedules is disabled"};

// Atomic batches.
inline constexpr ApiErrorKind atomic_disabled{400, 10174, "atomic publish is disabled"};
inline constexpr ApiErrorKind atomic_sequence_missing{400, 10175,
                                                      "atomic publish sequence is missing"};
inline constexpr ApiErrorKind atomic_incomplete{400, 10176, "atomic publish batch is incomplete"};
inline constexpr ApiErrorKind atomic_header_unsupported{
    400, 10177, "atomic publish unsupported header used: {header}"};
inline constexpr ApiErrorKind atomic_id_invalid{400, 10179, "atomic publish batch ID is invalid"};
inline constexpr ApiErrorKind atomic_too_large{400, 10199,
                                               "atomic publish batch is too large: {size}"};
inline constexpr ApiErrorKind atomic_commit_invalid{400, 10200,
                                                    "atomic publish batch commit is invalid"};
inline constexpr ApiErrorKind atomic_duplicate{
    400, 10201, "atomic publish batch contains duplicate message id"};
inline constexpr ApiErrorKind atomic_too_many{429, 10210, "atomic publish too many inflight"};

// Fast batches.
inline constexpr ApiErrorKind batch_disabled{400, 10205, "batch publish is disabled"};
inline constexpr ApiErrorKind batch_pattern_invalid{400, 10206, "batch publish pattern is invalid"};
inline constexpr ApiErrorKind batch_id_invalid{400, 10207, "batch publish ID is invalid"};
inline constexpr ApiErrorKind batch_id_unknown{400, 10208, "batch publish ID unknown"};
inline constexpr ApiErrorKind batch_too_many{429, 10211, "batch publish too many inflight"};

// Consumers and the names of their requests.
inline constexpr ApiErrorKind consumer_create_failed{500, 10012, "{err}"};
inline constexpr ApiErrorKind consumer_name_in_use{400, 10013, "consumer name already in use"};
inline constexpr ApiErrorKind consumer_not_found{404, 10014, "consumer not found"};
inline constexpr ApiErrorKind durable_name_mismatch{
    400, 10017, "consumer name in subject does not match durable name in request"};
inline constexpr ApiErrorKind durable_name_missing{
    400, 10018, "consumer expected to be durable but a durable name was not set"};
inline constexpr ApiErrorKind durable_name_unexpected{
    400, 10020, "consumer expected to be ephemeral but a durable name was set in request"};
inline constexpr ApiErrorKind too_many_consumers{400, 10026, "maximum consumers limit reached"};
inline constexpr ApiErrorKind consumer_name_too_long{
    400, 10102, "consumer name is too long, maximum allowed is {max}"};
inline constexpr ApiErrorKind consumer_name_has_path{
    400, 10127, "Consumer name can not contain path separators"};
inline constexpr ApiErrorKind filter_mismatch{
    400, 10131, "Consumer create request did not match filtered subject from create subject"};
inline constexpr ApiErrorKind filters_in_subject{
    400, 10137, "consumer with multiple subject filters cannot use subject based API"};
inline constexpr ApiErrorKind consumer_exists{400, 10148, "consumer already exists"};
inline constexpr ApiErrorKind consumer_does_not_exist{400, 10149, "consumer does not exist"};

// What a consumer may not be.
inline constexpr ApiErrorKind deliver_subject_has_wildcards{
    400, 10079, "consumer deliver subject has wildcards"};
inline constexpr ApiErrorKind push_with_max_waiting{
    400, 10080, "consumer in push mode can not set max waiting"};
inline constexpr ApiErrorKind deliver_subject_cycle{400, 10081,
                                                    "consumer deliver subject forms a cycle"};
inline constexpr ApiErrorKind max_ack_pending_without_acks{
    400, 10082, "consumer requires ack policy for max ack pending"};
inline constexpr ApiErrorKind heartbeat_too_small{400, 10083,
                                                  "consumer idle heartbeat needs to be >= 100ms"};
inline constexpr ApiErrorKind pull_needs_acks{
    400, 10084, "consumer in pull mode requires explicit ack policy on workqueue stream"};
inline constexpr ApiErrorKind heartbeat_needs_push{
    400, 10088, "consumer idle heartbeat requires a push based consumer"};
inline constexpr ApiErrorKind flow_control_needs_push{
    400, 10089, "consumer flow control requires a push based consumer"};
inline constexpr ApiErrorKind invalid_deliver_policy{400, 10094, "{err}"};
inline constexpr ApiErrorKind invalid_sampling{
    400, 10095, "failed to parse consumer sampling configuration: {err}"};
inline constexpr ApiErrorKind workqueue_needs_explicit_acks{
    400, 10098, "workqueue stream requires explicit ack"};
inline constexpr ApiErrorKind workqueue_has_unfiltered{
    400, 10099, "multiple non-filtered consumers not allowed on workqueue stream"};
inline constexpr ApiErrorKind workqueue_filter_not_unique{
    400, 10100, "filtered consumer not unique on workqueue stream"};
inline constexpr ApiErrorKind workqueue_needs_deliver_all{
    400, 10101, "consumer must be deliver all on workqueue stream"};
inline constexpr ApiErrorKind consumer_description_too_long{
    400, 10107, "consumer description is too long, maximum allowed is {max}"};
inline constexpr ApiErrorKind flow_control_needs_heartbeats{
    400, 10108, "consumer with flow control also needs heartbeats"};
inline constexpr ApiErrorKind deliver_subject_invalid{400, 10112,
                                                      "invalid push consumer deliver subject"};
inline constexpr ApiErrorKind max_expires_too_small{
    400, 10115, "consumer max request expires needs to be >= 1ms"};
inline constexpr ApiErrorKind max_deliver_below_backoff{
    400, 10116, "max deliver is required to be > length of backoff values"};
inline constexpr ApiErrorKind max_ack_pending_exceeded{
    400, 10121, "consumer max ack pending exceeds system limit of {limit}"};
inline constexpr ApiErrorKind max_batch_exceeded{
    400, 10125, "consumer max request batch exceeds server limit of {limit}"};
inline constexpr ApiErrorKind consumer_replicas_exceed_stream{
    400, 10126, "consumer config replica count exceeds parent stream"};
inline constexpr ApiErrorKind consumer_replicas_differ{
    400, 10134, "consumer config replicas must match interest retention stream's replicas"};
inline constexpr ApiErrorKind consumer_metadata_too_large{
    400, 10135, "consumer metadata exceeds maximum size of {limit}"};
inline constexpr ApiErrorKind filter_subject_twice{
    400, 10136, "consumer cannot have both FilterSubject and FilterSubjects specified"};
inline constexpr ApiErrorKind filters_overlap{400, 10138,
                                              "consumer subject filters cannot overlap"};
inline constexpr ApiErrorKind filter_empty{400, 10139,
                                           "consumer filter in FilterSubjects cannot be empty"};
inline constexpr ApiErrorKind inactive_threshold_exceeded{
    400, 10153, "consumer inactive threshold exceeds system limit of {limit}"};
inline constexpr ApiErrorKind ack_wait_negative{400, 10183,
                                                "consumer ack wait needs to be positive"};
inline constexpr ApiErrorKind backoff_negative{400, 10184, "consumer backoff needs to be positive"};

}  // namespace api_errors

}  // namespace rubus

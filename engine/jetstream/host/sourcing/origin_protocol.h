// What a mirror or source exchanges with its origin: the ordinary consumer API, used as nats-server
// uses it, so that either side may be a nats-server.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/jetstream/host/state/source_positions.h"
#include "engine/stream/api_error.h"
#include "engine/wire/publish_command.h"

namespace rubus {

// An origin refuses a request that names the identity of an earlier stream with the same name.
inline constexpr std::string_view stream_identity_header = "Nats-Stream-Identity";
inline constexpr ApiErrorKind stream_identity_mismatch{
    400, 10225, "consumer's stream identity does not match: {msg}"};
// Asks a Rubus origin for its identity in the body. nats-server sends it as a header.
inline constexpr std::string_view wants_identity_header = "Rubus-Wants-Identity";
std::string stream_identity_text(WallTime created);
// In that refusal, before a sequence: the origin was restored from the earlier stream, and has the
// same messages up to there.
inline constexpr std::string_view restored_origin_mark = ", restored up to sequence ";
// The last sequence that a source has copied. An origin that has lost it answers with that refusal.
inline constexpr std::string_view copied_sequence_header = "Rubus-Copied-Sequence";
// "IDENTITY:SEQUENCE," for each of the last streams of that name that a source has copied.
inline constexpr std::string_view earlier_origins_header = "Rubus-Earlier-Origins";
std::string with_earlier_origin(std::string_view earlier, const SourcePosition& latest);
// In that refusal, before a sequence: the source has copied the origin's messages up to there from
// one of those.
inline constexpr std::string_view copied_earlier_mark = ", copied up to sequence ";
// That sequence, from the notes of the origin; 0 if it was restored from none of them.
std::uint64_t find_copied_earlier(std::string_view earlier, const SourcePositions& notes);
// How far the source has copied an origin with this identity before; 0 if it has not.
std::uint64_t find_copied_from(std::string_view earlier, std::string_view identity);
// Safe to put into a header.
bool is_valid_identity(std::string_view identity);

struct OriginRequest {
  std::string subject;
  std::string headers;
  std::string body;
};
struct OriginConsumer {
  std::string name;
  std::string deliver_subject;
  Metadata metadata;
  bool is_legacy = false;      // the origin is below API level 4
  bool is_for_mirror = false;  // which cannot store a sequence again
  std::string earlier_origins = {};
};
std::string origin_api_subject(const SourceConfig& source, std::string_view operation);
// Creates the consumer so that it starts after `position`, or resets the user's own.
OriginRequest consumer_request(const SourceConfig& source, const OriginConsumer& consumer,
                               const SourcePosition& position);
// A request that the origin only refuses. It needs the same permissions as `subject`, that of the
// consumer request.
OriginRequest probe_request(std::string subject);

struct OriginResponse {
  std::optional<ApiError> error;
  std::string identity;
  std::uint64_t restored = 0;        // see restored_origin_mark
  std::uint64_t copied_earlier = 0;  // see copied_earlier_mark
  bool acks_by_flow_control = false;
  Duration heartbeat;
  std::uint64_t skipped = 0;  // the consumer starts after this sequence
  std::uint64_t pending = 0;
};
std::optional<OriginResponse> read_origin_response(std::string_view headers, std::string_view body);

struct OriginDelivery {
  std::string_view subject;  // of the stored message
  std::uint64_t sequence = 0;
  std::uint64_t consumer_sequence = 0;
  WallTime time;
  std::uint64_t pending = 0;
};
std::optional<OriginDelivery> read_origin_delivery(const PublishCommand& publish);

// Appends the header block, without its final empty line and without the conditions and batch
// marks that applied to the origin only.
void append_copied_headers(std::string& block, std::string_view headers, bool keeps_source);

}  // namespace rubus

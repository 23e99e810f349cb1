#include "engine/jetstream/backup/backup_requests.h"

#include <utility>

#include "engine/archive/message_block.h"
#include "engine/base/json_reader.h"
#include "engine/jetstream/api/requests.h"
#include "engine/stream/stream_config_json.h"
#include "engine/text/go_json.h"
#include "engine/text/go_text.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

std::optional<ApiError> read_required(std::string_view body, bool is_strict,
                                      const GoObject& object) {
  if (!check_empty(body).has_value()) {
    return api_errors::bad_request;
  }
  const std::string error = read_go_json(body, is_strict, object);
  return error.empty() ? std::nullopt : std::optional(api_errors::invalid_json.with(error));
}

}  // namespace

std::optional<ApiError> read_request(std::string_view body, bool is_strict,
                                     BackupRequest& request) {
  bool checks_messages = false;  // every read verifies checksums
  const GoField fields[] = {{"deliver_subject", &request.deliver_subject},
                            {"no_consumers", &request.omits_consumers},
                            {"chunk_size", GoInt{&request.chunk_size}},
                            {"window_size", GoInt{&request.window_size}},
                            {"jsck", &checks_messages}};
  return read_required(body, is_strict, {"JSApiStreamSnapshotRequest", fields});
}

std::optional<ApiError> read_request(std::string_view body, bool is_strict,
                                     RestoreRequest& request) {
  const GoField fields[] = {{"created", &request.created}};
  std::optional<ApiError> error = read_required(body, false, {"JSApiStreamRestoreRequest", fields});
  if (!archive::is_valid_time(request.created.value_or(WallTime()))) {
    return api_errors::invalid_json.with("creation time out of range");
  }
  JsonReader reader(body);
  reader.begin_object();
  std::string key;
  for (std::string_view value; !error && reader.next_member(key) && reader.read_raw(value);) {
    if (equals_ignoring_case(key, "config")) {
      StreamRequest stream;
      error = read_stream_request(value, is_strict, stream);
      request.config = std::move(stream.config);
    } else if (equals_ignoring_case(key, "state")) {
      const std::optional<archive::StreamState> state = archive::read_stream_state(value);
      std::int64_t replaced_bytes = -1;
      const GoField extensions[] = {{"rubus_replaced_bytes", &replaced_bytes}};
      if (!state.has_value() || !read_go_json(value, false, {"StreamState", extensions}).empty()) {
        return api_errors::invalid_json.with("invalid stream state");
      }
      request.state = *state;
      if (replaced_bytes >= 0) {
        request.replaced_bytes = static_cast<std::uint64_t>(replaced_bytes);
      }
    } else if (is_strict && !equals_ignoring_case(key, "created")) {
      return api_errors::invalid_json.with("json: unknown field " + go_quoted(key));
    }
  }
  if (!error.has_value() && reader.failed()) {
    return api_errors::bad_request;
  }
  return error;
}

}  // namespace rubus

// A StreamConfig as JSON: read from requests, shown in answers, and kept in the log.
//
// Read as Go's decoder reads it, texts of its complaints included. Written in nats-server's
// order. What is written without a server is the stored form: reading it gives an equal value back,
// and later versions must still read it.
// Source: jetstream_api.md sections 0 and 3.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/stream/api_error.h"
#include "engine/stream/asset_metadata.h"
#include "engine/stream/stream_config.h"

namespace rubus {

// STREAM.CREATE and STREAM.UPDATE.
struct StreamRequest {
  StreamConfig config;  // what was not said is as in StreamConfig{}
  bool pedantic = false;
};

// Not strict: unknown fields are skipped. Nothing but white space is an empty request.
std::optional<ApiError> read_stream_request(std::string_view json, bool is_strict,
                                            StreamRequest& request);

// `server` null: the stored form, which lists show as well. An empty key: an element, or the whole.
void write_stream_config(JsonWriter& json, std::string_view key, const StreamConfig& config,
                         const ApiServer* server);

std::string stored_text(const StreamConfig& config);
// False: not a text of stored_text(), by this version or an earlier one.
bool read_stored(std::string_view text, StreamConfig& config);
// Without the internal fields, for archives and requests to other servers.
std::string client_text(const StreamConfig& config);

}  // namespace rubus

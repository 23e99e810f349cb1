// What an origin sends to a mirror or source, their configuration, and the status of a memory
// replica: any bytes are rejected, or give a value that survives being written and read again.
#include <string>

#include "engine/jetstream/host/sourcing/origin_protocol.h"
#include "engine/jetstream/replication/memory/replica_status.h"
#include "engine/stream/publish_headers.h"
#include "engine/stream/stream_config_json.h"
#include "engine/stream/stream_config_rules.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

namespace {

void check_position(const SourcePosition& position) {
  std::string header;
  append_source_header(header, position, "a.b");
  const auto again = read_source_header(header);
  law(again.has_value() && again->key == position.key && again->sequence == position.sequence &&
          again->identity == position.identity,
      "a source header gives its position back", header);
}

}  // namespace

void run_target(std::string_view input) {
  if (StreamRequest request;
      !read_stream_request(input, true, request) && !complete(request.config, {})) {
    StreamConfig stored;
    law(read_stored(stored_text(request.config), stored) &&
            stored.mirror == request.config.mirror && stored.sources == request.config.sources,
        "origins survive being stored");
    for (const SourceConfig& source : stored.sources) {
      check_position({source_key(source), 1, {}});
    }
  }
  if (const auto position = read_source_header(input)) {
    check_position(*position);
  }
  if (const auto response = read_origin_response({}, input)) {
    check_position({"S > >", response->skipped, response->identity});
  }
  const std::string earlier = with_earlier_origin(input, {"", 1, "id"});
  law(earlier.size() < 2048 && earlier.find_first_of("\r\n") == std::string::npos,
      "earlier origins fit a header");
  PublishCommand publish;
  publish.subject = "subject";
  publish.reply = input;
  if (const auto delivery = read_origin_delivery(publish)) {
    law(!delivery->subject.empty() && delivery->time.nanoseconds >= 0, "a delivery can be stored");
  }
  std::string headers;
  append_copied_headers(headers, input, false);
  law(read_publish_headers(headers).stream_source.empty(), "an origin cannot set the position");
  if (SourcePositions positions; positions.decode(input)) {
    law(SourcePositions().decode(positions.encode()), "positions survive a checkpoint");
  }
  if (const auto status = decode_replica_status({1}, input)) {
    const auto again = decode_replica_status({1}, encode_replica_status(*status));
    law(again.has_value() && again->last == status->last && again->voters == status->voters,
        "a replica status survives being sent");
  }
}

}  // namespace rubus::fuzz

// The headers that ask for a message trace or a latency sample.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/text/json_writer.h"
#include "engine/wire/rewritten_publish.h"

namespace rubus {

constexpr std::string_view trace_destination_header = "Nats-Trace-Dest";
constexpr std::string_view trace_hop_header = "Nats-Trace-Hop";

inline std::string_view header_block_of(const PublishCommand& publish) {
  return publish.body.substr(0, publish.header_size);
}

// A quick filter for the publish path. `account_destination`: the account's msg_trace subject.
inline bool may_request_trace(const PublishCommand& publish,
                              const std::string& account_destination) {
  return publish.has_headers && (!account_destination.empty() ||
                                 header_block_of(publish).find("Trace-") != std::string_view::npos);
}

struct TraceHeaders {
  std::string_view destination;  // empty or a literal subject
  std::string_view hop;
  bool is_trace_only = false;
  bool is_disabled = false;         // by another server, or by an invalid destination
  bool has_sampled_parent = false;  // a W3C traceparent with the sampled flag
  bool is_direct_get_response = false;
};
TraceHeaders read_trace_headers(std::string_view block);

// Marks the message so that no later server traces it.
void disable_trace(BlockPool& pool, RewrittenPublish& message);

using HeaderMap = SortedMap<std::string, std::vector<std::string>>;
// The headers with a value whose names start with `prefix`; at most 256 and 16 KiB of them.
HeaderMap read_header_map(std::string_view block, std::string_view prefix);
void write_header_map(JsonWriter& json, const HeaderMap& headers);

// The Jaeger, Zipkin or W3C context of a request, with canonical names. Empty unless it is sampled.
HeaderMap sampled_trace_context(std::string_view block);

}  // namespace rubus

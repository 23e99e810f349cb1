// MessageTrace: the record of what one server does with one traced message. See ADR 54.
//
// The shard where the message enters owns the report. Another shard continues the trace from a
// handoff and returns its events to be merged. Events past the size limit are left out, and the
// report says so.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/step_context.h"
#include "engine/trace/trace_headers.h"

namespace rubus {

// A connection, as events name it.
struct TraceEndpoint {
  ConnectionKind kind = ConnectionKind::client;
  std::uint64_t number = 0;
  std::string name;
};

struct TraceEgress {
  std::string_view account = {};  // of a client or leaf node
  std::string_view subscription = {};
  std::string_view queue = {};
  std::string_view hop = {};
  std::string_view error = {};
};

class MessageTrace {
 public:
  MessageTrace(const StepContext& step, std::uint64_t number, std::string ingress_account,
               TraceEndpoint from, const PublishCommand& publish, const TraceHeaders& headers);
  // Continues the trace of another shard.
  MessageTrace(const StepContext& step, std::string_view handoff);

  std::uint64_t id() const { return static_cast<std::uint64_t>(id_); }
  const std::string& account() const { return account_; }
  bool is_trace_only() const { return is_trace_only_; }
  // How many servers and shards have received the message from this shard.
  std::int64_t forwards() const { return hops_ + handoffs_; }
  bool awaits_shards() const { return merged_ < handoffs_; }
  std::size_t memory_bytes() const;

  void set_ingress_error(std::string error) { ingress_error_ = std::move(error); }
  void add_mapping(std::string_view to);
  void add_stream_export(std::string_view importer, std::string_view to);
  void add_service_import(std::string_view exporter, std::string_view from, std::string_view to);
  void add_stream(std::string_view stream, std::string_view subject, bool lacks_interest,
                  std::string_view error);
  void add_egress(const TraceEndpoint& to, const TraceEgress& egress);
  // The Nats-Trace-Hop value for the next server.
  std::string next_hop();

  // JSON objects that travel between shards.
  std::string hand_off();
  std::string result() const;
  static bool is_handoff(std::string_view json) { return json.starts_with("{\"trace\":"); }
  // 0 if `json` is not a result.
  static std::uint64_t id_of_result(std::string_view json);
  void merge(std::string_view shard_result);

  // The members of the report that follow "server".
  void write_report(JsonWriter& json) const;

  // Where reports go, in the account that the message is passing through.
  std::string destination;

 private:
  template <class Write>
  void add_event(std::string_view type, const Write& write);
  void append_events(std::string_view events);
  std::size_t report_size_max() const;

  const StepContext& step_;
  const WallTime start_;
  std::int64_t id_ = 0;
  std::string account_;
  std::string hop_;
  bool is_trace_only_ = false;
  TraceEndpoint from_;
  std::string subject_;
  std::string request_;  // JSON
  std::string ingress_error_;
  std::string events_;  // JSON objects, separated by commas
  bool is_truncated_ = false;
  std::int64_t hop_offset_ = 0;
  std::int64_t hops_ = 0;
  std::int64_t handoffs_ = 0;
  std::int64_t merged_ = 0;
};

}  // namespace rubus

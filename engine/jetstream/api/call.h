// ApiCall: one request to the JetStream API on its way through a handler.
//
// The table of endpoints says which subjects there are, how their answers are called and what
// stands behind an error; handlers are plain functions that read the request, do it and answer
// once. Whoever asks without a reply subject is served without an answer. Source: jetstream_api.md
// sections 0 and 1.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/accounts/request_info.h"
#include "engine/jetstream/api/requests.h"
#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/meta/request_origin.h"
#include "engine/stream/api_error.h"
#include "engine/stream/stream_config_rules.h"
#include "engine/text/json_writer.h"

namespace rubus {

class ConsumerHost;
class Replication;
class StreamHost;
class StreamTable;
class Transfers;
class ApiCall;
struct OversizedStream;
struct Trim;

struct ApiEndpoint {
  std::string_view subject;   // behind "$JS.API."; '*' stands for a name
  std::string_view type;      // "stream_info"; the answer is called "…_response"
  std::string_view on_error;  // members that follow an error
  void (*handle)(ApiCall& call) = nullptr;
  bool is_for_operators = false;  // only for the system account
  bool needs_cluster = false;
};

class ApiCall {
 public:
  static constexpr std::size_t names_max = 2;

  ApiCall(JetStreamContext& shared, StreamTable& all, AccountStreams& of_account)
      : context(shared), table(all), streams(of_account) {}

  // Whether the endpoint is for this subject; then the names in it are taken out.
  bool is_for(const ApiEndpoint& candidate, std::string_view subject);
  void serve();
  // No endpoint has this subject.
  void refuse_unknown(std::string_view subject);
  // The metadata, if this server leads it. Otherwise another server answers, or it was refused.
  MetaGroup* find_metadata();
  // To answer later, possibly on another server: keep `reply` and origin(), then resume().
  RequestOrigin origin() const;
  void resume(const ApiEndpoint& original, std::string_view inbox, const RequestOrigin& from);
  // To continue later on this server: a copy that owns its texts. The endpoint must be static.
  std::shared_ptr<ApiCall> keep() const;
  std::uint64_t size() const {
    return sizeof *this + subject_.size() + headers.size() + body.size();
  }
  // The request can do with the level of the API that there is (Nats-Required-Api-Level).
  bool is_level_served() const;

  std::string_view name(std::size_t place) const { return names[place]; }
  // Null: refused already, or it is for another node to answer, or the stream is busy and the
  // request will be served again.
  StreamHost* find_stream();
  // Null unless the stream is oversized and this server answers for it.
  const OversizedStream* find_oversized() const;
  void refuse_oversized();
  ConsumerHost* find_consumer(StreamHost& home);
  // Serves the request again from its start once the stream's index has made progress.
  void retry_later(StreamHost& home);
  // Calls `step` now, or once the stream is not busy, and then after each index page until it
  // returns true.
  using Step = std::function<bool(ApiCall&, StreamHost&)>;
  void continue_with(StreamHost& home, Step step);
  // Calls `then` with the number of removed messages once the trim has ended. This server may no
  // longer lead the stream by then.
  void after_trim(StreamHost& home, const Trim& trim,
                  std::function<void(ApiCall&, StreamHost&, std::uint64_t)> then);
  // Serves the request again from its start then.
  void retry_after_trim(StreamHost& home, const Trim& trim);
  // True: refused.
  template <class Request>
  bool refuses(const Request& error) {
    if (error.has_value()) {
      refuse(*error);
    }
    return error.has_value();
  }
  // Of a stream that was found a refusal waits like an answer: it may rest on what is not certain.
  void refuse(const ApiError& error);
  // The answer is about this stream.
  void be_about(StreamHost& home) { home_ = &home; }
  // Unknown fields are refused.
  bool is_strict() const { return context.step.options->jetstream.strict; }
  // Reads the request and finds its stream; null: refused already.
  template <class Request>
  StreamHost* read_for_stream(Request& request) {
    return refuses_malformed(read_request(body, is_strict(), request)) ? nullptr : find_stream();
  }
  // refuses() for a check that every server of a cluster makes: only one of them replies.
  bool refuses_malformed(const std::optional<ApiError>& error) {
    return home_ != nullptr || answers_for_cluster() ? refuses(error) : error.has_value();
  }

  // `write(json)` adds the members behind the type. With `home` the answer waits until everything
  // that the stream has been told is durable.
  template <class Write>
  void answer(StreamHost* home, const Write& write) {
    std::string text;
    JsonWriter json(text, JsonStyle::compact);
    json.begin_object({});
    json.text("type", type_text());
    write(json);
    json.end_object();
    say(home, text);
  }
  void say(StreamHost* home, std::string_view text);
  // Logs that the sender deleted or purged the stream of the request.
  void log_removal(std::string_view event, std::string_view detail = {}) const;

  JetStreamContext& context;
  StreamTable& table;
  AccountStreams& streams;
  const ApiEndpoint* endpoint = nullptr;
  std::array<std::string_view, names_max> names;
  std::string_view rest;  // tokens behind those of the endpoint
  std::string_view headers;
  std::string_view body;
  std::string_view reply;              // a reply address
  std::string_view sender;             // only if is_logged_request()
  bool is_from_client = false;         // of this server, not of another one
  bool is_addressed = false;           // to this server: no other one answers
  RequestInfo asker;                   // of the audit; without a server: nobody watches
  Replication* replication = nullptr;  // for what a cluster decides (cluster_requests.cc)
  Transfers* transfers = nullptr;
  // Of a stream update: what the stream's leader has said; see MetaGroup.
  std::optional<std::string> consumers_exceeding;

 private:
  std::string type_text() const;
  // Every server hears a request without an address. This one gives the answers that any of them
  // could give.
  bool answers_for_cluster() const;
  // It changes nothing, so one server may refuse it while another answers.
  bool is_query() const;
  void tell_audit(std::string_view answer);
  bool refuses_pending_transfer();

  std::string resumed_client_;      // in place of `asker`
  std::string subject_;             // as asked, for the audit
  std::vector<std::string> texts_;  // of a copy made by keep()
  StreamHost* home_ = nullptr;      // whose state a refusal rests on; null: nobody's
};

std::span<const ApiEndpoint> stream_endpoints();
std::span<const ApiEndpoint> consumer_endpoints();
std::span<const ApiEndpoint> mqtt_endpoints();

// What the server and the account of a request allow.
StreamRules stream_rules(const ApiCall& call, const StreamConfig& config, bool is_pedantic);
// This server's share of the account's totals.
AccountUsage local_usage(const AccountStreams& streams);
// The same for the streams with this many replicas.
AccountUsage local_tier_usage(const AccountStreams& streams, std::int64_t replicas);
// The answer to INFO.
void answer_account_info(ApiCall& call);

}  // namespace rubus

// The input is read as a header block, as a latency report and as the claims of a callout response.
// A trace destination is safe to put in a protocol line, a disabled trace stays disabled, and what
// the server writes from the input is JSON.
#include "engine/accounts/latency_sample.h"
#include "engine/auth/callout_claims.h"
#include "engine/auth/nkey.h"
#include "engine/base/json_reader.h"
#include "engine/wire/header_edit.h"
#include "fuzz/target.h"

namespace rubus::fuzz {

namespace {

std::string token_segment(std::string_view text) {
  return encode_base64_url(std::vector<std::uint8_t>(text.begin(), text.end()));
}

}  // namespace

void run_target(std::string_view input) {
  law(read_trace_headers(input).destination.find_first_of(" \t\r\n") == std::string_view::npos,
      "a trace destination is one word");
  const std::string disabled = set_header(input, trace_destination_header, "trace disabled");
  law(read_trace_headers(disabled).is_disabled, "no header undoes a disabled trace");

  LatencySample sample;
  sample.requester = "{}";
  sample.elapsed = milliseconds(1);
  sample.trace_context = sampled_trace_context(input);
  if (const std::optional<ResponderReport> report = ResponderReport::parse(input)) {
    sample.responder = report->timing;
  }
  std::string metric;
  JsonWriter json(metric, JsonStyle::compact);
  json.begin_object({});
  sample.write(json, LatencyStatus::ok);
  json.end_object();
  JsonReader reader(metric);
  law(reader.skip_value() && reader.at_end(), "a latency metric is JSON", metric);

  std::string error;
  const std::optional<CalloutResponse> response =
      decode_callout_response(token_segment(R"({"typ":"JWT","alg":"ed25519-nkey"})") + "." +
                                  token_segment(input) + "." + token_segment(std::string(64, 's')),
                              error);
  law(response.has_value() == error.empty(), "a refused response has a reason");
  law(!response.has_value() || response->user.has_value() == response->refusal.empty(),
      "a response has either a user or an error");
}

}  // namespace rubus::fuzz

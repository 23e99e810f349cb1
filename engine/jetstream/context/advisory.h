// The envelope that all JetStream advisories share.
#pragma once

#include <string>
#include <string_view>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

namespace rubus {

// Publishes "$JS.EVENT.ADVISORY.<event>", or the same for a metric, if it has a subscriber.
// `write(json)` adds the fields.
template <class Write>
void publish_advisory(JetStreamContext& context, Account& account, std::string_view event,
                      std::string_view type, const Write& write, bool is_metric = false) {
  constexpr std::size_t advisory_id_size = 22;
  const std::string subject =
      std::string(is_metric ? "$JS.EVENT.METRIC." : "$JS.EVENT.ADVISORY.").append(event);
  if (!context.post.is_heard(account, subject)) {
    return;
  }
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("type", std::string(is_metric ? "io.nats.jetstream.metric.v1."
                                          : "io.nats.jetstream.advisory.v1.")
                        .append(type));
  json.text("id", context.tokens.token(advisory_id_size));
  json.text("timestamp", go_time_text(context.step.wall));
  write(json);
  json.text_if_set("domain", context.step.options->jetstream.domain);
  json.end_object();
  context.post.send_event(account, subject, text);
}

// An advisory about a leader or a quorum, of which the system account gets a copy.
template <class Write>
void publish_group_advisory(JetStreamContext& context, Account& account, std::string_view event,
                            std::string_view type, const Write& write) {
  publish_advisory(context, account, event, type, write);
  Account* const system = context.accounts.find(context.step.options->system_account);
  if (system != nullptr && system->is_system()) {
    publish_advisory(context, *system, event, type, [&](JsonWriter& json) {
      json.text("account", account.name());
      write(json);
    });
  }
}

}  // namespace rubus

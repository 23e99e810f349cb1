#include "engine/jetstream/mqtt/gateway/provisional.h"

#include "engine/mqtt_state/live_copy.h"
#include "engine/mqtt_state/publisher_mark.h"

namespace rubus::mqtt_state {

void publish_provisionally(GatewayContext& context, const StateMessage& message,
                           mqtt::SessionClient* publisher) {
  std::string headers;
  LiveCopy(context.step, context.account, without_publisher_mark(message, headers),
           {false, false, false, message.retain})
      .fan_out(context.jetstream.delivery, publisher);
}

void publish_will_provisionally(GatewayContext& context, std::string_view encoded,
                                std::uint64_t time, bool is_registered) {
  StateMessage will;
  ensure(decode(encoded, will), "a gateway can read its own wills");
  if (will.retain) {
    keep_retained(context, will.subject, {{std::string(encoded), time, 0}, 0, is_registered});
  }
  std::string unmarked;
  will = without_publisher_mark(will, unmarked);
  std::string headers(will.headers);
  headers.replace(0, qos_0_headers.size(), qos_0_headers);
  will.headers = headers;
  LiveCopy(context.step, context.account, will, {false, is_registered, false, will.retain})
      .fan_out(context.jetstream.delivery);
}

void keep_retained(GatewayContext& context, std::string_view subject,
                   UnstoredRetained::Entry entry) {
  if (!context.unstored.put(subject, std::move(entry))) {
    context.jetstream.drops.add(
        context.account.name(), state_stream_name,
        "a retained MQTT message cannot be stored, and there is no memory to keep it until then");
  }
}

void send_unstored_retained(GatewayContext& context, const StateSubscription& subscription,
                            mqtt::SessionClient* const& client) {
  const std::span identifiers(&subscription.identifier, subscription.identifier == 0 ? 0U : 1U);
  context.unstored.match(subscription.subject, [&](StateMessage message) {
    if (client != nullptr) {
      message.qos = 0;
      context.live.note_unordered(message.subject);
      client->on_delivery({message, identifiers, 0, false});
    }
  });
}

}  // namespace rubus::mqtt_state

// The MQTT model reports each kind of violation, and accepts what the specifications allow.
#include "sim/model/mqtt_model.h"

#include <gtest/gtest.h>

#include "sim/model/mqtt_convergence.h"

namespace rubus::sim {
namespace {

TEST(MqttModel, OnlyAcknowledgedMessagesMustArrive) {
  MqttModel model;
  model.add_receiver("r", {});
  const MqttMessage message = model.next_message("a", 1, false);
  EXPECT_EQ(model.first_missing("r"), "");
  model.on_acknowledged(message);
  EXPECT_EQ(model.first_missing("r"), "r never received a #1");
  EXPECT_EQ(model.on_delivered("r", message), "");
  EXPECT_EQ(model.first_missing("r"), "");
}

TEST(MqttModel, OnlyQos1MayRepeatAndNoFirstCopyMayBeLate) {
  for (const std::uint32_t qos : {1U, 2U}) {
    MqttModel model;
    model.add_receiver("r", {});
    const MqttMessage first = model.next_message("a", qos, false);
    const MqttMessage second = model.next_message("a", qos, false);
    EXPECT_EQ(model.on_delivered("r", second), "");
    EXPECT_EQ(model.on_delivered("r", first), "r received a #1 after #2");
    EXPECT_EQ(model.on_delivered("r", first), qos == 1 ? "" : "r received a #1 twice at QoS 2");
    EXPECT_EQ(model.on_delivered("r", {"a", 3}), "r received a #3, which was not published for it");
  }
}

TEST(MqttConvergence, AWatcherNeedsTheRetainedValueAndEveryAcknowledgedMessageInOneOrder) {
  MqttConvergence model;
  for (const char* name : {"w", "other", "reader"}) {
    model.on_connected(name);
  }
  model.on_subscribed("w");
  MqttMessage first = model.next_message("a", 1);
  MqttMessage second = model.next_message("a", 1);
  EXPECT_EQ(model.on_delivered("reader", second), "");
  first.retain = second.retain = false;
  EXPECT_EQ(model.first_difference("w", "reader"), "w ends with a #0, but #2 is retained");
  EXPECT_EQ(model.on_delivered("w", second), "");
  EXPECT_EQ(model.first_difference("w", "reader"), "");
  model.on_acknowledged(first);
  EXPECT_EQ(model.first_difference("w", "reader"), "w stayed connected, but never received #1");
  EXPECT_EQ(model.on_delivered("w", first), "");
  EXPECT_EQ(model.on_delivered("other", first), "");
  EXPECT_EQ(model.on_delivered("other", second), "other received #2 after #1, unlike w");
}

}  // namespace
}  // namespace rubus::sim

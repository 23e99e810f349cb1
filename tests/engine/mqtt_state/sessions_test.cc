// The replicated MQTT state as an MQTT 3.1.1 client sees it, on one server with a simulated disk.
#include "tests/engine/mqtt_state/mqtt_sessions.h"

namespace rubus::test {
namespace {

TEST_F(MqttSessions, PubackWaitsForTheDiskOnlyIfSomethingStoresTheMessage) {
  stage->add_stream("S");
  stage->shard.hang_up(subscriber("s"));
  const int client = connect("p");
  for (const std::string& stored :
       {publish(qos1, 2, "m"), publish(qos1 | retain, 2, "m", "r"), publish(qos1, 2, "m", "S/a")}) {
    stage->shard.stall_disk(true);
    EXPECT_EQ(send(client, publish(qos1, 1, "m", "other")), puback(1));
    EXPECT_EQ(send(client, stored), "");
    EXPECT_EQ(wait(client, seconds(2)), "");
    stage->shard.stall_disk(false);
    EXPECT_EQ(wait(client, seconds(1)), puback(2));
  }
  EXPECT_TRUE(has(info("S"), R"("messages":1,)"));
}

TEST_F(MqttSessions, AMessageIsStoredOnceUntilTheLastAcknowledgement) {
  const int first = subscriber("1");
  const int second = subscriber("2");
  send(connect("p"), publish(qos1, 9, "m"));
  EXPECT_EQ(send(first, puback(1)), publish(qos1, 1, "m"));
  EXPECT_TRUE(has(info(), R"("messages":1,)"));
  send(second, puback(1));
  EXPECT_TRUE(has(info(), R"("messages":0,)"));
  EXPECT_TRUE(has(info(), R"("last_seq":1,)"));
}

TEST_F(MqttSessions, FrequentAcknowledgementsShareABatchUnlessTheWindowIsSmall) {
  for (const std::int64_t window : {1024, 3}) {
    options.mqtt.max_ack_pending = window;
    stage.emplace(options);
    const int reader = subscriber("s");
    send(connect("p"), publish(qos1, 1, "a") + publish(qos1, 2, "b") + publish(qos1, 3, "c"));
    stage->shard.send_only(reader, puback(1));
    stage->shard.advance(milliseconds(1));
    EXPECT_TRUE(has(info(), R"("messages":2,)")) << "the first does not wait";
    send(connect("p"), publish(qos1, 4, "d"));
    stage->shard.send_only(reader, puback(2));
    stage->shard.advance(milliseconds(1));
    stage->shard.send_only(reader, puback(3));
    EXPECT_TRUE(has(info(), window == 3 ? R"("messages":1,)" : R"("messages":2,)")) << window;
    stage->shard.advance(milliseconds(10));
    EXPECT_TRUE(has(info(), R"("messages":1,)"));
  }
}

TEST_F(MqttSessions, Qos2SurvivesACrashOnBothSides) {
  stage->add_stream("T");
  const int reader = subscriber("s");
  EXPECT_EQ(send(connect("p"), publish(qos2, 7, "a") + publish(qos2, 8, "b")),
            pubrec(7) + pubrec(8));
  EXPECT_EQ(send(reader, pubrec(1)), publish(qos2, 1, "a") + publish(qos2, 2, "b") + pubrel(1));
  crash();
  const int writer = connect("p");
  EXPECT_EQ(send(writer, publish(qos2 | dup, 8, "b")), pubrec(8));
  EXPECT_EQ(send(writer, pubrel(8)), pubcomp(8));
  connect("s");
  EXPECT_EQ(greeting, resumed() + pubrel(1) + publish(qos2 | dup, 2, "b"));
  EXPECT_TRUE(has(info("T"), R"("messages":2,)"));
}

TEST_F(MqttSessions, QueuesAndRetainedMessagesSurviveACheckpoint) {
  stage->shard.hang_up(subscriber("s"));
  send(connect("p"), publish(qos1 | retain, 1, "a") + publish(qos1 | retain, 2, "b"));
  stage->add_stream("FILL", R"(,"max_msgs":1)");
  for (int count = 0; count < 20; ++count) {
    stage->ask("FILL.a", std::string(500'000, 'x'));
  }
  crash();
  connect("s");
  EXPECT_EQ(greeting, resumed() + publish(qos1, 1, "a") + publish(qos1, 2, "b"));
  subscriber("new");
  EXPECT_EQ(greeting.substr(5), publish(qos1 | retain, 1, "b"));
}

TEST_F(MqttSessions, ACrashPublishesTheWillsOfClientsThatStayAway) {
  subscriber("s");
  connect("away", "gone");
  connect("back", "wrong");
  crash();
  connect("back", "wrong");
  const int reader = connect("s");
  EXPECT_EQ(greeting + wait(reader, seconds(8)), resumed());
  EXPECT_EQ(wait(reader, seconds(30)), publish(qos1, 1, "gone"));
}

TEST_F(MqttSessions, AStalledDiskDisconnectsNoClient) {
  const int client = subscriber("s");
  stage->shard.stall_disk(true);
  send(client, publish(qos1, 5, "m"));
  EXPECT_EQ(wait(client, seconds(15)), "");
  stage->shard.stall_disk(false);
  EXPECT_EQ(wait(client, seconds(1)), publish(qos1, 1, "m") + puback(5));
}

TEST_F(MqttSessions, CleanClientsWorkWhileTheDiskHangsAndAreStoredAfterwards) {
  const int watcher = clean_subscriber("watcher");
  const int device = connect_clean("device");
  stage->shard.stall_disk(true);
  send(device, publish(retain, 0, "on") + publish(0, 0, "pressed", "T/b"));
  EXPECT_EQ(wait(watcher, seconds(4)), publish(0, 0, "on") + publish(0, 0, "pressed", "T/b"));

  const int late = connect_clean("late");
  EXPECT_EQ(greeting, accepted());
  EXPECT_EQ(send(late, publish(qos1, 7, "durable", "other") + publish(retain, 0, "off")), "");
  EXPECT_EQ(wait(watcher, seconds(20)), publish(0, 0, "off"));
  clean_subscriber("second");
  EXPECT_EQ(greeting, suback() + publish(retain, 0, "off"));

  stage->shard.stall_disk(false);
  EXPECT_EQ(wait(late, seconds(5)), puback(7));
  EXPECT_EQ(wait(watcher, seconds(1)), publish(0, 0, "off"));
  crash();
  clean_subscriber("new");
  EXPECT_EQ(greeting, suback() + publish(retain, 0, "off"));
}

TEST_F(MqttSessions, AWillDuringAnOutageLosesOnlyAgainstTheNextConnection) {
  for (const bool returns : {false, true}) {
    const int watcher = clean_subscriber("watcher");
    const int device = connect_clean("device", "offline");
    send(device, publish(retain, 0, "online"));
    wait(watcher, seconds(1));
    stage->shard.stall_disk(true);
    stage->shard.hang_up(device);
    EXPECT_EQ(wait(watcher, seconds(4)), publish(0, 0, "offline"));
    if (returns) {
      send(connect_clean("device", "offline"), publish(retain, 0, "back"));
    }
    stage->shard.stall_disk(false);
    const std::string last = returns ? "back" : "offline";
    EXPECT_TRUE(wait(watcher, seconds(5)).ends_with(last));
    clean_subscriber("new");
    EXPECT_EQ(greeting, suback() + publish(retain, 0, last));
  }
}

TEST_F(MqttSessions, AWillAfterACrashYieldsToTheStatusOfANewClientId) {
  send(connect_clean("first", "offline"), publish(retain, 0, "online"));
  crash();
  const int watcher = clean_subscriber("watcher");
  send(connect_clean("second"), publish(retain, 0, "back"));
  EXPECT_EQ(wait(watcher, seconds(15)), publish(0, 0, "back"));
  clean_subscriber("new");
  EXPECT_EQ(greeting, suback() + publish(retain, 0, "back"));
}

TEST_F(MqttSessions, AWillAfterAKeepAliveTimeoutYieldsOnlyToALaterStatus) {
  const int watcher = clean_subscriber("watcher");
  for (const bool returns : {true, false}) {
    const int device = stage->shard.open_peer(ConnectionKind::mqtt, {});
    send(device, packet(0x10, text("MQTT") + word(0x426) + word(4) + text("first") + text("T/a") +
                                  text("offline")));
    send(device, publish(retain, 0, "online"));
    EXPECT_EQ(wait(watcher, seconds(1)), publish(0, 0, "online"));
    if (returns) {
      send(connect_clean("second", "offline"), publish(retain, 0, "back"));
    }
    EXPECT_EQ(wait(watcher, seconds(10)), publish(0, 0, returns ? "back" : "offline"));
  }
}

TEST_F(MqttSessions, ATimelyWillReplacesTheMessageOfAnotherClient) {
  const int device = connect_clean("device", "offline");
  wait(device, seconds(5));
  send(connect_clean("other"), publish(retain, 0, "other"));
  stage->shard.hang_up(device);
  clean_subscriber("new");
  EXPECT_EQ(greeting, suback() + publish(retain, 0, "offline"));
}

TEST_F(MqttSessions, AJumpOfTheClockExpiresNoSession) {
  options.mqtt.abandoned_session_expiry = seconds(60);
  stage->shard.reload(options);
  stage->shard.hang_up(subscriber("early"));
  stage->shard.hang_up(subscriber("late"));
  const int writer = connect_clean("p");
  send(writer, publish(qos1, 1, "m"));
  stage->shard.set_clock_error(seconds(86'400));
  wait(writer, seconds(40));
  connect("early");
  EXPECT_EQ(greeting, resumed() + publish(qos1, 1, "m"));
  wait(writer, seconds(40));
  connect("late");
  EXPECT_EQ(greeting, accepted());
}

TEST_F(MqttSessions, APersistentSessionGetsQos0DuringAnOutageAndItsQueueAfterwards) {
  stage->shard.hang_up(subscriber("lamp"));
  const int home = connect_clean("home");
  send(home, publish(qos1, 1, "queued"));
  stage->shard.stall_disk(true);
  const int lamp = connect("lamp");
  EXPECT_EQ(wait(lamp, seconds(5)), resumed());
  EXPECT_EQ(send(lamp, packet(0x82, word(1) + text("live") + '\0')), packet(0x90, word(1) + '\0'));
  EXPECT_EQ(send(lamp, packet(0x82, word(1) + text("durable") + "\1")), "");
  send(home, publish(0, 0, "stored filter") + publish(0, 0, "new filter", "live"));
  EXPECT_EQ(wait(lamp, seconds(20)),
            publish(0, 0, "stored filter") + publish(0, 0, "new filter", "live"));
  stage->shard.stall_disk(false);
  const std::string later = wait(lamp, seconds(5));
  EXPECT_TRUE(has(later, publish(qos1, 1, "queued")) && has(later, suback()));
  EXPECT_FALSE(stage->shard.is_closed(lamp));
}

TEST_F(MqttSessions, ASessionThatWasWronglyPresumedStartsAgainWithoutItsWill) {
  const int watcher = clean_subscriber("watcher");
  stage->shard.stall_disk(true);
  const int lamp = connect("lamp", "offline");
  EXPECT_EQ(wait(lamp, seconds(5)), resumed());
  stage->shard.stall_disk(false);
  wait(lamp, seconds(2));
  EXPECT_TRUE(stage->shard.is_closed(lamp));
  const int again = connect("lamp", "offline");
  EXPECT_EQ(greeting + wait(again, seconds(1)), accepted());
  EXPECT_EQ(wait(watcher, seconds(30)), "");
}

TEST_F(MqttSessions, AcknowledgeFromMemoryAnswersEachPublishOnceDuringAnOutage) {
  options.mqtt.acknowledge_from_memory = true;
  stage->shard.reload(options);
  const int watcher = clean_subscriber("watcher");
  const int bridge = connect("bridge");
  stage->shard.stall_disk(true);
  EXPECT_EQ(send(bridge, publish(qos1 | retain, 1, "early", "T/b")), "");
  EXPECT_EQ(wait(bridge, seconds(4)), puback(1));
  EXPECT_EQ(send(bridge, publish(qos1 | retain, 2, "online") + publish(qos2, 3, "once") +
                             publish(qos2 | dup, 3, "once") + pubrel(3)),
            puback(2) + pubrec(3) + pubrec(3) + pubcomp(3));
  EXPECT_EQ(send(bridge, packet(0x82, word(1) + text("set") + "\1")), suback());
  EXPECT_EQ(wait(watcher, seconds(1)),
            publish(0, 0, "early", "T/b") + publish(0, 0, "online") + publish(0, 0, "once"));
  stage->shard.stall_disk(false);
  EXPECT_EQ(wait(bridge, seconds(5)), "");
  crash();
  clean_subscriber("new");
  EXPECT_TRUE(has(greeting, "early") && has(greeting, "online"));
}

TEST_F(MqttSessions, AClientHasTimeForItsConnectUnlessTooManyWait) {
  std::vector<int> silent;
  silent.reserve(257);
  while (silent.size() < 257) {
    silent.push_back(stage->shard.open_peer(ConnectionKind::mqtt, {}));
  }
  stage->shard.advance(seconds(25));
  EXPECT_FALSE(stage->shard.is_closed(silent[255]));
  EXPECT_TRUE(stage->shard.is_closed(silent[256]));
  stage->shard.advance(seconds(6));
  EXPECT_TRUE(stage->shard.is_closed(silent[0]));
}

TEST_F(MqttSessions, APasswordThatWasNotCheckedIsNotCalledWrong) {
  options.authorization.users.push_back(
      {"u", "$2a$11$" + std::string(53, 'a'), {}, {}, std::nullopt, 0});
  stage->shard.reload(options);
  const auto skip_check = [this](int client, const std::string& login) {
    stage->shard.send_only(client, login);
    stage->shard.step({JobDone{stage->shard.jobs().back().ticket, false, job_not_run}});
    return wait(client, milliseconds(10));
  };
  const int device = stage->shard.open_peer(ConnectionKind::mqtt, {});
  EXPECT_EQ(skip_check(device, packet(0x10, text("MQTT") + word(0x4C2) + word(0) + text("id") +
                                                text("u") + text("p"))),
            "");
  EXPECT_TRUE(stage->shard.is_closed(device));
  EXPECT_TRUE(skip_check(stage->shard.open(), R"(CONNECT {"user":"u","pass":"p"})"
                                              "\r\n")
                  .ends_with("-ERR 'Authentication Timeout'\r\n"));
}

TEST_F(MqttSessions, AClientIdHasOneConnectionDuringAnOutage) {
  const int first = connect_clean("id");
  stage->shard.stall_disk(true);
  const int second = connect_clean("id");
  EXPECT_EQ(wait(second, seconds(4)), accepted());
  const int third = connect_clean("id");
  stage->shard.stall_disk(false);
  wait(third, seconds(5));
  EXPECT_TRUE(stage->shard.is_closed(first) && stage->shard.is_closed(second));
  EXPECT_EQ(send(third, publish(qos1 | retain, 1, "m")), puback(1));
}

TEST_F(MqttSessions, OnePublisherKeepsItsOrderAcrossQosLevels) {
  const int persistent = subscriber("persistent");
  const int clean = clean_subscriber("clean");
  const int writer = connect_clean("writer");
  send(writer, publish(0, 0, "1") + publish(qos1 | retain, 1, "2") + publish(retain, 0, "3") +
                   publish(0, 0, "4") + publish(qos1, 2, "5") + publish(0, 0, "6"));
  const auto expected = [](std::size_t last_id) {
    return publish(0, 0, "1") + publish(qos1, 1, "2") + publish(0, 0, "3") + publish(0, 0, "4") +
           publish(qos1, last_id, "5") + publish(0, 0, "6");
  };
  EXPECT_EQ(wait(clean, seconds(1)), expected(2));
  EXPECT_EQ(wait(persistent, seconds(1)), expected(4));  // packet ids are queue positions
}

TEST_F(MqttSessions, NoMessageOvertakesOneThatTheStateRefused) {
  options.mqtt.max_retained_messages = 1;
  stage->shard.reload(options);
  const int reader = subscriber("s");
  const int writer = connect("p");
  stage->shard.stall_disk(true);
  send(writer, publish(qos1 | retain, 1, "a") + publish(qos1 | retain, 2, "refused", "T/b"));
  send(writer, publish(qos1, 3, "later", "T/b"));
  stage->shard.stall_disk(false);
  EXPECT_EQ(wait(reader, seconds(1)), publish(qos1, 1, "a"));
  EXPECT_TRUE(stage->shard.is_closed(writer));
}

TEST_F(MqttSessions, NoMessageOvertakesOneThatAStreamRefused) {
  stage->add_stream("T", R"(,"max_msg_size":200)");
  const int writer = connect("p");
  stage->shard.stall_disk(true);
  send(writer, publish(qos1, 1, "a") + publish(qos1, 2, std::string(300, 'x')));
  send(writer, publish(qos1, 3, "c"));
  stage->shard.stall_disk(false);
  wait(writer, seconds(1));
  EXPECT_TRUE(stage->shard.is_closed(writer));
  EXPECT_TRUE(has(info("T"), R"("messages":1,)"));
}

TEST_F(MqttSessions, ARetainedMessageAtQos0DoesNotOvertakeABacklog) {
  options.mqtt.max_ack_pending = 1;
  stage->shard.reload(options);
  const int reader = subscriber("s");
  send(connect("p"),
       publish(qos1 | retain, 1, "a") + publish(qos1 | retain, 2, "b") + publish(retain, 0, "c"));
  EXPECT_EQ(wait(reader, seconds(1)), publish(qos1, 1, "a"));
  EXPECT_EQ(send(reader, puback(1)), publish(qos1, 2, "b"));
  EXPECT_EQ(send(reader, puback(2)), publish(0, 0, "c"));
  EXPECT_TRUE(has(info(), R"("messages":1,)"));
}

TEST_F(MqttSessions, AFullQueueAffectsOnlyItsSession) {
  options.mqtt.max_queued_messages = 4;
  stage->shard.reload(options);
  stage->shard.hang_up(subscriber("away"));
  const int reader = subscriber("s");
  const int writer = connect("p");
  for (std::size_t id = 1; id <= 6; ++id) {
    EXPECT_EQ(send(writer, publish(qos1, id, std::to_string(id))), puback(id));
    EXPECT_EQ(send(reader, puback(id)), publish(qos1, id, std::to_string(id)));
  }
  connect("away");
  EXPECT_EQ(greeting, resumed() + publish(qos1, 3, "3") + publish(qos1, 4, "4") +
                          publish(qos1, 5, "5") + publish(qos1, 6, "6"));
}

TEST_F(MqttSessions, AFullQueueKeepsItsQos2MessagesInFlightAcrossACheckpointAndACrash) {
  options.mqtt.max_queued_messages = 4;
  stage->shard.reload(options);
  const int reader = subscriber("s");
  const auto publish_range = [this](std::size_t first, std::size_t last) {
    const int writer = connect("p");
    for (std::size_t id = first; id <= last; ++id) {
      send(writer, publish(qos2, id, std::to_string(id)));
    }
    wait(writer, seconds(1));
  };
  publish_range(1, 2);
  send(reader, pubrec(1));
  stage->shard.hang_up(reader);
  publish_range(3, 10);
  stage->add_stream("FILL", R"(,"max_msgs":1)");
  for (int count = 0; count < 20; ++count) {
    stage->ask("FILL.a", std::string(500'000, 'x'));
  }
  publish_range(11, 11);
  crash();
  const int resumer = connect("s");
  EXPECT_EQ(greeting + wait(resumer, seconds(1)),
            resumed() + pubrel(1) + publish(qos2 | dup, 2, "2") + publish(qos2, 3, "10") +
                publish(qos2, 4, "11"));
}

TEST_F(MqttSessions, AClientThatNeverAcknowledgesKeepsOneMessageBeyondItsLimit) {
  options.mqtt.max_queued_messages = 2;
  stage->shard.reload(options);
  const int reader = subscriber("s");
  const int writer = connect("p");
  for (std::size_t id = 1; id <= 9; ++id) {
    send(writer, publish(qos1, id, std::to_string(id)));
  }
  EXPECT_EQ(wait(reader, seconds(1)), publish(qos1, 1, "1") + publish(qos1, 2, "2"));
  EXPECT_TRUE(has(info(), R"("messages":3,)"));
  EXPECT_EQ(send(reader, puback(1)), publish(qos1, 3, "9"));
}

TEST_F(MqttSessions, AMessageThatOneQueueDiscardsAtOnceStaysForTheOthers) {
  options.mqtt.max_queued_messages = 1;
  stage->shard.reload(options);
  const int stalled = subscriber("stalled");
  send(stalled, packet(0x82, word(2) + text("$share/g/T/a") + "\1"));
  const int reader = connect("reader");
  send(reader, packet(0x82, word(1) + text("$share/h/T/a") + "\1"));
  const int writer = connect("p");
  for (std::size_t id = 1; id <= 4; ++id) {
    send(writer, publish(qos1, id, "m"));
    EXPECT_EQ(send(reader, puback(id)), publish(qos1, id, "m"));
  }
}

TEST_F(MqttSessions, ACrashLeavesMostOfABacklogDiscardable) {
  options.mqtt.max_queued_messages = 1000;
  options.mqtt.max_ack_pending = 1;
  stage->shard.reload(options);
  subscriber("s");
  const auto publish_range = [this](std::size_t first, std::size_t last) {
    std::string messages;
    for (std::size_t id = first; id <= last; ++id) {
      messages += publish(qos2, id, "<" + std::to_string(id) + ">");
    }
    const int writer = connect("p");
    send(writer, messages);
    wait(writer, seconds(1));
  };
  publish_range(1, 1000);
  options.mqtt.max_ack_pending = 1000;
  crash();
  publish_range(1001, 1010);
  const int reader = connect("s");
  const std::string received = greeting + wait(reader, seconds(1));
  EXPECT_EQ(count_of(received, "T/a"), 1000U);
  EXPECT_TRUE(has(received, "<1>") && has(received, "<1001>") && has(received, "<1010>"));
}

TEST_F(MqttSessions, PacketIdsWrapPastASkippedOne) {
  options.mqtt.discards_new = true;
  options.mqtt.max_queued_messages = 200'000;  // no throttling
  stage->shard.reload(options);
  const int reader = subscriber("s");
  const int writer = connect("p");
  std::size_t delivered = 0;
  for (std::size_t first = 1; first <= 0x10000; first += 512) {
    std::string messages;
    std::string acks;
    for (std::size_t id = first; id < first + 512; ++id) {
      messages += publish(qos1, id - first + 1, "m");
      acks += id == 1 || id > 0xFFFF ? "" : puback(id);
    }
    send(writer, messages);
    delivered += send(reader, acks).size() / publish(qos1, 1, "m").size();
  }
  EXPECT_EQ(delivered, 0x10000U);
  send(writer, publish(qos1, 1, "next"));
  EXPECT_EQ(wait(reader, seconds(1)), publish(qos1, 2, "next"));
  send(reader, puback(1) + puback(2));
  EXPECT_TRUE(has(info(), R"("messages":0,)"));
}

TEST_F(MqttSessions, TheStateStreamIsHiddenFromSubscribersAndKeepsItsSettings) {
  const int watcher = stage->shard.connect();
  stage->shard.send(watcher, "SUB > 1\r\n");
  const int client = subscriber("secret");
  EXPECT_FALSE(has(stage->shard.take(watcher), "secret"));
  EXPECT_TRUE(has(
      stage->answer("$JS.API.STREAM.UPDATE.$MQTT_state", R"({"name":"$MQTT_state","max_msgs":1})"),
      "reserved"));
  stage->ask("$JS.API.STREAM.DELETE.$MQTT_state", "");
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.RESTORE.$MQTT_state",
                                R"({"config":{"allow_rollup_hdrs":true,"allow_msg_ttl":true,)"
                                R"("max_msgs":1},"state":{}})"),
                  "reserved"));
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.CREATE.$MQTT_state", R"({"name":"$MQTT_state"})"),
                  "reserved"));
  wait(client, seconds(2));
  EXPECT_TRUE(stage->shard.is_closed(client));
  connect("secret");
  EXPECT_EQ(greeting, packet(0x20, word(0)));
}

TEST_F(MqttSessions, AtFeatureLevel3LiveCopiesComeFromThePublisher) {
  options.jetstream.max_feature_level = 3;
  stage.emplace(options);
  const int watcher = clean_subscriber("watcher");
  EXPECT_EQ(send(connect("p"), publish(qos1 | retain, 1, "a") + publish(0, 0, "b")), puback(1));
  EXPECT_EQ(wait(watcher, seconds(1)), publish(qos1, 1, "a") + publish(0, 0, "b"));
  stage->shard.stall_disk(true);
  EXPECT_EQ(wait(connect_clean("late"), seconds(9)), packet(0x20, word(3)));
}

TEST_F(MqttSessions, NeedFeatureLevel3) {
  options.jetstream.max_feature_level = 2;
  crash();
  connect("c");
  EXPECT_EQ(greeting, packet(0x20, word(3)));
}

}  // namespace
}  // namespace rubus::test

// Uses mqtt.js as Zigbee2MQTT does. Usage: zigbee2mqtt.cjs URL PROTOCOL_LEVEL BASE_TOPIC
// It reports "online" when its own bridge/info has come back, and confirms each command.
const mqtt = require("mqtt");

async function main(url, level, base) {
  const retained = { qos: 1, retain: true };
  const client = await mqtt.connectAsync(url, {
    protocolVersion: Number(level),
    keepalive: 60,
    reconnectPeriod: 0,
    properties: { maximumPacketSize: 1 << 20, topicAliasMaximum: 4 },
    autoAssignTopicAlias: true,
    will: { topic: `${base}/bridge/state`, payload: "offline", ...retained },
  });
  client.on("message", (topic, payload) => {
    if (topic === `${base}/bridge/info`) {
      client.publish(`${base}/bridge/state`, "online", retained);
    } else if (topic.endsWith("/set")) {
      client.publish(topic.slice(0, -"/set".length), payload, { qos: 2 });
    }
  });
  await client.subscribeAsync(`${base}/#`);
  await client.publishAsync(`${base}/bridge/devices`, "x".repeat(300_000), { retain: true });
  await client.publishAsync(`${base}/bridge/info`, "{}", { retain: true });
}

main(...process.argv.slice(2));

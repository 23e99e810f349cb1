// The MQTT behaviour of Zigbee2MQTT, with one sensor. Usage: zigbee2mqtt_bridge.cjs PORT STATE
// Each start has a new client id. It subscribes only after the PUBACK for its status, and does not
// retain the state, which it repeats when Home Assistant starts.
const mqtt = require("mqtt");

async function main(port, first) {
  const status = "zigbee2mqtt/bridge/state";
  const retained = { qos: 1, retain: true };
  let state = first;
  const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, {
    will: { topic: status, payload: '{"state":"offline"}', ...retained },
  });
  const report = () => client.publish("zigbee2mqtt/zigbee", state);
  const announce = async () => {
    await client.publishAsync(status, '{"state":"online"}', retained);
    await client.subscribeAsync(["zigbee2mqtt/#", "homeassistant/status"]);
    console.log("subscribed");
  };
  client.on("error", (error) => console.log(error.message));
  client.on("message", (topic, payload) => {
    if (topic === "zigbee2mqtt/zigbee/set") {
      state = payload.toString();
      report();
    } else if (topic === "homeassistant/status") {
      setTimeout(report, 3000);
    }
  });
  await announce();
  client.on("connect", () => announce().catch((error) => console.log(error.message)));
  const sensor = {
    name: "zigbee",
    state_topic: "zigbee2mqtt/zigbee",
    availability: [{ topic: status, value_template: "{{ value_json.state }}" }],
  };
  await client.publishAsync("homeassistant/sensor/zigbee/config", JSON.stringify(sensor), retained);
  setInterval(report, 5000); // the sensor's own reports
}

main(...process.argv.slice(2));

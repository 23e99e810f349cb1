// Runs in Chromium for clients_test.py, bundled with the official JavaScript client.
const { wsconnect, headers } = require("@nats-io/nats-core");
const { jetstream, jetstreamManager } = require("@nats-io/jetstream");

let connection;
const timeout = 20000;

window.connect = async (servers) => {
  try {
    connection = await wsconnect({ servers, reconnectTimeWait: 50, maxReconnectAttempts: -1 });
  } catch (error) {
    return `refused: ${error.message}`;
  }
  connection.subscribe("echo", {
    callback: (_, message) => message.respond(message.data, { headers: message.headers }),
  });
  return "connected";
};

window.echo = async (size) => {
  const body = Array.from({ length: size / 8 }, (_, i) => String(i).padStart(8)).join("");
  const sent = headers();
  sent.set("Size", String(size));
  const reply = await connection.request("echo", body, { headers: sent, timeout });
  return reply.string() === body && Number(reply.headers.get("Size"));
};

window.store = async (count) => {
  const manager = await jetstreamManager(connection, { timeout });
  await manager.streams.add({ name: "S", subjects: ["s"] });
  const client = jetstream(connection, { timeout });
  await Promise.all(Array.from({ length: count }, (_, i) => client.publish("s", String(i))));
};

window.load = async (count) => {
  const consumer = await jetstream(connection, { timeout }).consumers.get("S");
  const values = [];
  for await (const message of await consumer.fetch({ max_messages: count })) {
    values.push(message.json());
  }
  return values;
};

window.isConnectedTo = (id) =>
  connection.info?.server_id === id && connection.rtt().then(() => true, () => false);

window.extensions = () => connection.protocol.transport.socket.extensions;

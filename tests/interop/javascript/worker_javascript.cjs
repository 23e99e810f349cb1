// An ordinary worker with nats.js; see worker.go. Usage: node worker_javascript.cjs URL,URL…
"use strict";

const { connect } = require("@nats-io/transport-node");
const { jetstream } = require("@nats-io/jetstream");

async function main() {
  const nc = await connect({
    servers: process.argv[2].split(","), maxReconnectAttempts: -1, reconnectTimeWait: 100 });
  const consumer = await jetstream(nc).consumers.get("S", "C");
  console.log("ready");
  for (;;) {
    const message = await consumer.next({ expires: 1000 }).catch(() => null);
    if (!message) continue;
    console.log(`${Date.now() * 1000} ${message.subject} ${message.string()}`);
    message[{ b: "term", f: "nak" }[message.string()[0]] ?? "ack"]();
  }
}

main();

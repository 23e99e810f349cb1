// Retained messages, which are read from the MQTT state stream, and publishing as an MQTT 5 client.
import {currentLogin, getMessage, type HeaderList, keyAuthenticator, type Message, nameText,
        readHeaders, serverUrl, timeoutMs} from "./bus";
import {confirmed, notify} from "./dom";
import {mqttState} from "./topics";

// Both formats write a number as seven bits a byte, lowest first.
class ByteReader {
  at = 0;

  constructor(private readonly data: Uint8Array) {}

  take(size: number): Uint8Array {
    if (size > this.data.length - this.at) throw new RangeError("The data ends too early.");
    return this.data.subarray(this.at, this.at += size);
  }

  number(): number {
    let value = 0;
    for (let weight = 1; weight < 2 ** 49; weight *= 128) {
      const [byte] = this.take(1);
      value += (byte & 127) * weight;
      if (byte < 128) return value;
    }
    throw new RangeError("A number is too long.");
  }

  sized(): Uint8Array {
    return this.take(this.number());
  }
}

// The message inside a record of the state stream: StateMessage in engine/mqtt_state/codec.h.
// Returns any other message unchanged.
export function unwrapped(record: Message): Message {
  try {
    const reader = new ByteReader(record.data);
    const [subject, , block] = [reader.sized(), reader.sized(), reader.sized()].map(nameText);
    const [qos, , hasExpiry] = [reader.number(), reader.number(), reader.number()];
    if (hasExpiry) reader.number();
    const flags: HeaderList = [["Nmqtt-Pub", String(qos)]];
    if (/^(retained|reserved)\./.test(record.subject)) flags.push(["Nmqtt-Retain", "1"]);
    const own = readHeaders(block).filter(([name]) => !flags.some(([each]) => each === name));
    return {...record, subject, headers: [...flags, ...own], data: reader.sized()};
  } catch {
    return record;
  }
}

// The state stream keeps topics that begin with "$" apart, so that wildcards do not match them.
export const retainedSubject = (subject: string): string =>
  (subject.startsWith("$") ? "reserved." : "retained.") + subject;

export async function retainedMessage(subject: string): Promise<Message | undefined> {
  const record = await getMessage(mqttState, {last_by_subj: retainedSubject(subject)});
  return record && unwrapped(record);
}

export interface MqttPublish {
  topic: string;
  payload: string;
  qos: number;
  retain: boolean;
  properties: HeaderList;
}

const kinds = {connect: 1, connack: 2, publish: 3, puback: 4, pubrec: 5, pubrel: 6, pubcomp: 7,
               pingreq: 12, pingresp: 13, disconnect: 14};
const reasons: Record<number, string> = {
  0x86: "bad user name or password", 0x87: "not authorized", 0x88: "server unavailable",
  0x90: "invalid topic", 0x95: "packet too large", 0x97: "quota exceeded"};
const packetId = [0, 1];

const utf8 = (text: string): number[] => Array.from(new TextEncoder().encode(text));
const varint = (value: number): number[] =>
  value < 128 ? [value] : [value & 127 | 128, ...varint(value >> 7)];

function mqttString(text: string): number[] {
  const data = utf8(text);
  if (data.length > 0xFFFF) throw new Error("An MQTT topic or property has at most 65,535 bytes.");
  return [data.length >> 8, data.length & 255, ...data];
}

type Packet = Uint8Array<ArrayBuffer>;

function packet(kind: number, flags: number, ...parts: number[][]): Packet {
  const body = parts.flat();
  return Uint8Array.from([kind << 4 | flags].concat(varint(body.length), body));
}

// A token or a bearer JWT goes in the password field. The server chooses the client id.
function connectPacket(): Packet {
  const login = currentLogin();
  const signed = keyAuthenticator(login)?.("") as {jwt?: string} | undefined;
  if (signed && !signed.jwt) throw new Error("MQTT has no login with an nkey.");
  const user = signed ? "console" : login.user;
  const password = signed?.jwt ?? login.pass ?? login.token;
  const cleanStart = 0x02;
  return packet(kinds.connect, 0, mqttString("MQTT"),
    [5, cleanStart | (user ? 0x80 : 0) | (password ? 0x40 : 0), 0, 60, 0], mqttString(""),
    ...[user, password].map(each => each ? mqttString(each) : []));
}

function publishPacket({topic, payload, qos, retain, properties}: MqttPublish): Packet {
  const userProperty = 0x26;
  const list = properties.flatMap(pair => [userProperty, ...pair.flatMap(mqttString)]);
  return packet(kinds.publish, qos << 1 | Number(retain), mqttString(topic), qos ? packetId : [],
                varint(list.length), list, utf8(payload));
}

// Throws if the packet has a reason code that reports a failure.
function checkReason(kind: number, body: Uint8Array): void {
  const code = body[kind === kinds.connack ? 1 : kind === kinds.disconnect ? 0 : 2] ?? 0;
  if (code < 0x80) return;
  throw new Error(`The server refused the MQTT ${kind === kinds.connack ? "login" : "publish"}: ${
    reasons[code] ?? `reason code 0x${code.toString(16)}`}.`);
}

// On a connection of its own with the person's login, so that MQTT's permissions apply.
export async function publishMqtt(message: MqttPublish): Promise<void> {
  const [hello, publish] = [connectPacket(), publishPacket(message)];
  const answers: Record<number, Packet[]> = {
    [kinds.connack]: message.qos > 0 ? [publish] : [publish, packet(kinds.pingreq, 0)],
    [kinds.pubrec]: [packet(kinds.pubrel, 2, packetId)]};
  const lastKind = [kinds.pingresp, kinds.puback, kinds.pubcomp][message.qos];
  const socket = Object.assign(new WebSocket(serverUrl(), "mqtt"), {binaryType: "arraybuffer"});
  let unread: number[] = [];
  // True when the exchange is complete. Throws RangeError while a packet is incomplete.
  const takePacket = (): boolean => {
    const reader = new ByteReader(Uint8Array.from(unread));
    const [kind, body] = [reader.take(1)[0] >> 4, reader.sized()];
    unread = unread.slice(reader.at);
    checkReason(kind, body);
    for (const each of answers[kind] ?? []) socket.send(each);
    return kind === lastKind || takePacket();
  };
  await new Promise<void>((resolve, reject) => {
    setTimeout(() => reject(new Error("No MQTT acknowledgement in time.")), 2 * timeoutMs);
    socket.onopen = () => socket.send(hello);
    socket.onclose = () => reject(new Error("The server closed the MQTT connection. Is MQTT on?"));
    socket.onmessage = ({data}: MessageEvent<ArrayBuffer>) => {
      unread = unread.concat(Array.from(new Uint8Array(data)));
      try {
        takePacket();
        socket.send(packet(kinds.disconnect, 0));
        resolve();
      } catch (error) {
        if (!(error instanceof RangeError)) reject(error);
      }
    };
  }).finally(() => socket.close());
}

// An empty retained message, which also tells the subscribers.
export function clearRetained(topic: string): void {
  confirmed("Clear",
    `This removes the retained message of ${topic}, and sends its subscribers an empty one.`,
    ["mosquitto_pub", "-t", topic, "-q", "1", "-r", "-n"], async () => {
      await publishMqtt({topic, payload: "", qos: 1, retain: true, properties: []});
      notify(`Cleared ${topic}.`);
    });
}

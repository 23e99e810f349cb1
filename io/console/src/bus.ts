// The connections and the JetStream API.
import {type Authenticator, type ConnectionOptions, createInbox, credsAuthenticator, headers,
        type Msg, type NatsConnection, nkeyAuthenticator, RequestError, TimeoutError,
        wsconnect} from "@nats-io/nats-core";

export type HeaderList = [string, string][];
export type Config = Record<string, unknown> & {metadata?: Record<string, string>};

export interface Message {
  subject: string;
  data: Uint8Array;
  headers: HeaderList;
  time: string;
  seq: number;  // 0 unless it is from a stream
}

export interface StreamInfo {
  config: Config & {name: string; subjects?: string[]; num_replicas: number; retention: string};
  state: {messages: number; bytes: number; first_seq: number; last_seq: number;
          num_subjects?: number; consumer_count: number; subjects?: Record<string, number>};
  cluster?: {leader?: string; replicas?: {name: string; offline?: boolean}[]};
  ts?: string;
}

export interface ConsumerInfo {
  name: string;
  stream_name: string;
  config: Config & {filter_subject?: string; filter_subjects?: string[]; deliver_subject?: string;
                    max_ack_pending?: number};
  delivered: {stream_seq: number};
  ack_floor: {stream_seq: number};
  num_pending: number;
  num_ack_pending: number;
  num_redelivered: number;
  num_waiting: number;
  paused?: boolean;
  push_bound?: boolean;
  rubus_settings?: {dead_letter?: string; order_by?: string};
  rubus?: {
    dead_letters_moved?: number; dead_letters_lost?: number; dead_letter_error?: string;
    num_blocked_keys?: number; look_ahead_full?: boolean;
    blocked_keys?: {key: string; waiting: number; stream_seq: number; deliveries: number;
                    state: string}[];
  };
}

export interface Login {
  user?: string;
  pass?: string;
  token?: string;
  secret?: string;  // a .creds file or an nkey seed
  inboxPrefix?: string;
}

export class ApiError extends Error {
  constructor(description: string, readonly code: number) {
    super(description);
  }
}

const noMessage = 10037;
export const streamNotFound = 10059;
export const timeoutMs = 6000;
const transferMsMax = 600_000;
const decoder = new TextDecoder();
const exactDecoder = new TextDecoder("utf-8", {ignoreBOM: true});
let session: {login: Login; requests: NatsConnection; observer: NatsConnection} | undefined;
let lastError: Error | undefined;
let clockOffset = 0;

// Streams that were last seen to allow direct gets.
export const directStreams = new Set<string>();
// Sends "error" with a permission violation as its detail, "disconnect" when a connection is lost,
// and "reconnect" when both are back.
export const connectionEvents = new EventTarget();

// A call of the decoder costs more than a short ASCII text does.
export function textOf(data: Uint8Array): string {
  if (data.length > 64) return decoder.decode(data);
  for (let at = 0; at < data.length; ++at) if (data[at] > 127) return decoder.decode(data);
  return Reflect.apply(String.fromCharCode, undefined, data) as string;
}

// A byte order mark at the start of a name is part of that name.
export const nameText = (data: Uint8Array): string => exactDecoder.decode(data);

export const isConnected = (): boolean =>
  session !== undefined && !session.requests.isClosed() && !session.observer.isClosed();
// In milliseconds. Stored messages have the server's time, which may differ from the browser's.
export const serverNow = (): number => Date.now() + clockOffset;

export function onServerError(error: Error): void {
  connectionEvents.dispatchEvent(new CustomEvent("error", {detail: lastError = error}));
}

function current(): NonNullable<typeof session> {
  if (!session) throw new Error("Not connected.");
  return session;
}

export const bus = (): NatsConnection => current().requests;
// Its subscriptions receive only publishes, and are nobody's interest. It cannot make requests.
export const observer = (): NatsConnection => current().observer;
export const currentLogin = (): Login => current().login;
export const newInbox = (): string => createInbox(currentLogin().inboxPrefix);

// Only the server of this page: the other servers' addresses may be unreachable from here.
export const serverUrl = (): string =>
  `${location.protocol === "https:" ? "wss" : "ws"}://${location.host}${location.pathname}`;

export function keyAuthenticator({secret}: Login): Authenticator | undefined {
  const withKey = secret?.includes("-----") ? credsAuthenticator : nkeyAuthenticator;
  return secret ? withKey(new TextEncoder().encode(secret)) : undefined;
}

// The client's own field, in the version that the lock file pins.
interface RawConnection {
  protocol: {sendCommand(text: string): void; heartbeats: {_reset(): void}};
}

// Any data counts as a PONG, because on a slow link the PONG waits behind that data.
async function dial(options: ConnectionOptions): Promise<NatsConnection> {
  let raw: RawConnection | undefined;
  const connection = await wsconnect({...options, wsFactory: (url: string) => {
    const socket = new WebSocket(url);
    socket.addEventListener("message", () => raw?.protocol.heartbeats._reset());
    return Promise.resolve({socket, encrypted: url.startsWith("wss:")});
  }});
  raw = connection as unknown as RawConnection;
  return connection;
}

export async function connect(login: Login): Promise<void> {
  const {secret: _, ...options} = login;
  const signer = keyAuthenticator(login);
  // The client copies what an authenticator returns into CONNECT.
  const open = (name: string, fields: object): Promise<NatsConnection> => dial({
    servers: serverUrl(), name, ignoreClusterUpdates: true, maxReconnectAttempts: -1,
    reconnectTimeWait: 1000, pingInterval: 10_000, noEcho: true, noAsyncTraces: true, ...options,
    authenticator: nonce => ({...signer?.(nonce), ...fields}) as ReturnType<Authenticator>});
  const requests = await open("Rubus console", {});
  const watching = await open("Rubus console observer", {rubus_observer: true})
    .catch(async error => {
      await requests.close();
      throw error;
    });
  const previous = session;
  session = {login, requests, observer: watching};
  await Promise.all([previous?.requests.close(), previous?.observer.close()]);
}

function wireHeaders(list: HeaderList): ReturnType<typeof headers> | undefined {
  const block = headers();
  for (const [name, value] of list) block.append(name, value);
  return list.length > 0 ? block : undefined;
}

// The lines behind the first, as engine/wire/header_read.h reads them.
export function readHeaders(block: string): HeaderList {
  if (!block.includes(":")) return [];
  return block.split("\r\n").slice(1).filter(line => line.includes(":")).map(line => [
    line.slice(0, line.indexOf(":")),
    line.slice(line.indexOf(":") + 1).replace(/^[ \t]+|(?<![ \t])[ \t]+$/g, "")]);
}

export const headerOf = (message: Message, name: string): string =>
  message.headers.find(([each]) => each === name)?.[1] ?? "";

// The client's own fields, in the version that the lock file pins.
interface RawMessage {
  _rdata: Uint8Array;
  _msg: {hdr: number; subject: Uint8Array};
}

// The client's own parser is slow, reorders headers and throws at names that a server accepts.
export function headerText(message: Msg): string {
  const raw = message as unknown as RawMessage;
  return raw._msg.hdr > 0 ? textOf(raw._rdata.subarray(0, raw._msg.hdr)) : "";
}

// The number in the last token of the subject, without decoding the others.
export function replyNumber(message: Msg): number {
  const {subject} = (message as unknown as RawMessage)._msg;
  const [dot, zero] = [0x2E, 0x30];
  let number = 0;
  for (let at = subject.lastIndexOf(dot) + 1; at < subject.length; ++at) {
    number = 10 * number + subject[at] - zero;
  }
  return number;
}

// In one write. The client's own publish encodes twice for each request, which would take a sixth
// of the time of reading a history.
export function publishAll(subject: string, requests: [reply: string, ascii: string][]): void {
  if (/[ \t\r\n]/.test(subject)) throw new Error("A subject cannot contain spaces.");
  (bus() as unknown as RawConnection).protocol.sendCommand(requests
    .map(([reply, body]) => `PUB ${subject} ${reply} ${body.length}\r\n${body}\r\n`).join(""));
}

export function received(message: Msg): Message {
  const subject = nameText((message as unknown as RawMessage)._msg.subject);
  return {subject, data: message.data, headers: readHeaders(headerText(message)),
          time: new Date(serverNow()).toISOString(), seq: 0};
}

// The server reports a refusal before it answers the ping.
export async function publish(subject: string, data: string, list: HeaderList): Promise<void> {
  const before = lastError;
  bus().publish(subject, data, {headers: wireHeaders(list)});
  await bus().flush();
  await new Promise(resolve => setTimeout(resolve));
  if (lastError !== before) throw lastError;
}

// Waits for what the server has sent so far, or for the loss of the connection. Only then is a
// response missing, and not just behind others on a slow link.
export const caughtUp = (): Promise<void> => bus().flush().catch(() => undefined);

export async function request(subject: string, data: string | Uint8Array,
                              list: HeaderList = []): Promise<Msg> {
  let timer = 0;
  try {
    return await new Promise<Msg>((resolve, reject) => {
      bus().request(subject, data, {timeout: transferMsMax, headers: wireHeaders(list)})
        .then(resolve, reject);
      // The inner timer lets a response win that arrived together with the PONG.
      timer = setTimeout(() => caughtUp().then(() => setTimeout(() => reject(new TimeoutError()))),
                         timeoutMs);
    });
  } catch (error) {
    if (error instanceof TimeoutError) throw new Error(`No answer from ${subject} in time.`);
    if (error instanceof RequestError && error.isNoResponders()) {
      throw new Error(`Nobody responds to ${subject}.${
        subject.startsWith("$JS.API.") ? " Is JetStream enabled for this account?" : ""}`);
    }
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

function parsed<T>(response: Msg): T {
  const answer = response.json<T & {error?: {description: string; err_code: number}}>();
  if (answer.error) throw new ApiError(answer.error.description, answer.error.err_code);
  return answer;
}

export const jsonRequest = async <T>(subject: string, data: string | Uint8Array,
                                     list: HeaderList = []): Promise<T> =>
  parsed<T>(await request(subject, data, list));

export const api = <T>(operation: string, body?: object): Promise<T> =>
  jsonRequest<T>(`$JS.API.${operation}`, body ? JSON.stringify(body) : "");

// Reads a configuration and sends it back changed. JSON.parse rounds an integer above 2^53, such as
// the largest possible limit, so each unchanged one gets its digits back.
export async function amend<T>(info: string, update: string,
                               change: (current: T) => object): Promise<void> {
  const large = /("\w+":)(\d{16,})/g;
  const response = await request(`$JS.API.${info}`, "");
  const exact = new Map(Array.from(response.string().matchAll(large),
                                   ([text, key, digits]) => [key + Number(digits), text]));
  await jsonRequest(`$JS.API.${update}`,
    JSON.stringify(change(parsed<T>(response))).replace(large, text => exact.get(text) ?? text));
}

export interface Listing<T> {
  found: T[];
  offline: string[];  // the names of those that no server reports
  total: number;
}

// The first thousand or so.
export async function listed<T>(operation: string, key: string): Promise<Listing<T>> {
  const listing: Listing<T> = {found: [], offline: [], total: 1};
  for (let offset = 0; offset < Math.min(listing.total, 1000);) {
    const answer = await api<Record<string, unknown>>(operation, {offset});
    const size = listing.found.push(...answer[key] as T[] | null ?? []) +
      listing.offline.push(...answer.missing as string[] | null ?? []);
    listing.total = answer.total as number;
    if (size === offset) break;
    offset = size;
  }
  return listing;
}

function noted(info: StreamInfo): StreamInfo {
  if (info.config.allow_direct) directStreams.add(info.config.name);
  else directStreams.delete(info.config.name);
  // A smaller difference may be the time that the response took.
  const offset = Date.parse(info.ts ?? "") - Date.now();
  if (offset > 0 || offset < -10_000) clockOffset = offset;
  return info;
}

export const streamInfo = async (name: string, body?: object): Promise<StreamInfo> =>
  noted(await api<StreamInfo>(`STREAM.INFO.${name}`, body));

export async function listStreams(): Promise<Listing<StreamInfo>> {
  const listing = await listed<StreamInfo>("STREAM.LIST", "streams");
  listing.found.forEach(noted);
  return listing;
}

export async function streamOf(subject: string): Promise<string | undefined> {
  return (await api<{streams: string[] | null}>("STREAM.NAMES", {subject})).streams?.[0];
}

function decoded(base64 = ""): Uint8Array {
  const text = atob(base64);
  const data = new Uint8Array(text.length);
  for (let at = 0; at < text.length; ++at) data[at] = text.charCodeAt(at);
  return data;
}

// The message in the response to a get.
export function storedMessage(response: Msg): Message | undefined {
  type Stored = {subject: string; seq: number; time: string; data?: string; hdrs?: string};
  try {
    const {subject, seq, time, data, hdrs} = parsed<{message: Stored}>(response).message;
    return {subject, seq, time, data: decoded(data),
            headers: hdrs ? readHeaders(textOf(decoded(hdrs))) : []};
  } catch (error) {
    if (error instanceof ApiError && error.code === noMessage) return undefined;
    throw error;
  }
}

export const getMessage = async (stream: string, which: object): Promise<Message | undefined> =>
  storedMessage(await request(`$JS.API.STREAM.MSG.GET.${stream}`, JSON.stringify(which)));

// Runs a few actions at a time, so that their responses cannot flood the connection.
export async function forAll<T>(items: T[], action: (item: T) => Promise<void>): Promise<void> {
  const left = items.values();
  await Promise.all(Array.from({length: 12}, async () => {
    for (const item of left) await action(item);
  }));
}

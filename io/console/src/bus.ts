// The connection and the JetStream API. Reading uses message gets, which disturb no consumer.
import {type ConnectionOptions, headers, type Msg, type NatsConnection, RequestError, TimeoutError,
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
  cluster?: {leader?: string};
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

export class ApiError extends Error {
  constructor(description: string, readonly code: number) {
    super(description);
  }
}

const noMessage = 10037;
const pageBytesMax = 4 << 20;
const decoder = new TextDecoder();
let connection: NatsConnection | undefined;
let lastError: Error | undefined;

export const textOf = (data: Uint8Array): string => decoder.decode(data);
export const isConnected = (): boolean => connection !== undefined && !connection.isClosed();

export function onServerError(error: Error): void {
  lastError = error;
}

export function bus(): NatsConnection {
  if (!connection) throw new Error("Not connected.");
  return connection;
}

// Only to the server of this page: the other servers' addresses may be unreachable from here.
export async function connect(login: Partial<ConnectionOptions>): Promise<NatsConnection> {
  const scheme = location.protocol === "https:" ? "wss" : "ws";
  const fresh = await wsconnect({
    servers: `${scheme}://${location.host}${location.pathname}`, name: "Rubus console",
    ignoreClusterUpdates: true, maxReconnectAttempts: -1, reconnectTimeWait: 1000,
    pingInterval: 10_000, noEcho: true, ...login});
  const previous = connection;
  connection = fresh;
  await previous?.close();
  return fresh;
}

function wireHeaders(list: HeaderList): ReturnType<typeof headers> | undefined {
  const block = headers();
  for (const [name, value] of list) block.append(name, value);
  return list.length > 0 ? block : undefined;
}

export function readHeaders(lines: string): HeaderList {
  return lines.split(/\r?\n/).filter(line => line.includes(":")).map(line =>
    [line.slice(0, line.indexOf(":")).trim(), line.slice(line.indexOf(":") + 1).trim()]);
}

export const headerOf = (message: Message, name: string): string =>
  message.headers.find(([each]) => each === name)?.[1] ?? "";

export function received(message: Msg): Message {
  const list = [...message.headers ?? []].flatMap(([name, values]) =>
    values.map((value): [string, string] => [name, value]));
  return {subject: message.subject, data: message.data, headers: list,
          time: new Date().toISOString(), seq: 0};
}

// The server reports a refusal before it answers the ping.
export async function publish(subject: string, data: string, list: HeaderList): Promise<void> {
  const before = lastError;
  bus().publish(subject, data, {headers: wireHeaders(list)});
  await bus().flush();
  await new Promise(resolve => setTimeout(resolve));
  if (lastError !== before) throw lastError;
}

export async function request(subject: string, data: string | Uint8Array,
                              list: HeaderList = []): Promise<Msg> {
  try {
    return await bus().request(subject, data, {timeout: 6000, headers: wireHeaders(list)});
  } catch (error) {
    if (error instanceof TimeoutError) throw new Error(`No answer from ${subject} in time.`);
    if (error instanceof RequestError && error.isNoResponders()) {
      throw new Error(`Nobody responds to ${subject}.${
        subject.startsWith("$JS.API.") ? " Is JetStream enabled for this account?" : ""}`);
    }
    throw error;
  }
}

export async function jsonRequest<T>(subject: string, data: string | Uint8Array,
                                     list: HeaderList = []): Promise<T> {
  const reply = await request(subject, data, list);
  const answer = reply.json<T & {error?: {description: string; err_code: number}}>();
  if (answer.error) throw new ApiError(answer.error.description, answer.error.err_code);
  return answer;
}

export const api = <T>(operation: string, body?: object): Promise<T> =>
  jsonRequest<T>(`$JS.API.${operation}`, body ? JSON.stringify(body) : "");

// The first thousand or so, and how many there are.
export async function listed<T>(operation: string, key: string): Promise<[T[], number]> {
  const found: T[] = [];
  for (;;) {
    const answer = await api<Record<string, unknown>>(operation, {offset: found.length});
    const [more, total] = [answer[key] as T[] | null ?? [], answer.total as number];
    if (found.push(...more) >= Math.min(total, 1000) || more.length === 0) return [found, total];
  }
}

export async function streamOf(subject: string): Promise<string | undefined> {
  return (await api<{streams: string[] | null}>("STREAM.NAMES", {subject})).streams?.[0];
}

const decoded = (base64 = ""): Uint8Array => Uint8Array.from(atob(base64), c => c.charCodeAt(0));

export async function getMessage(stream: string, which: object): Promise<Message | undefined> {
  type Stored = {subject: string; seq: number; time: string; data?: string; hdrs?: string};
  try {
    const {message} = await api<{message: Stored}>(`STREAM.MSG.GET.${stream}`, which);
    return {...message, data: decoded(message.data),
            headers: readHeaders(textOf(decoded(message.hdrs)))};
  } catch (error) {
    if (error instanceof ApiError && error.code === noMessage) return undefined;
    throw error;
  }
}

export type Start = {seq: number} | {start_time: string};

export async function* walk(stream: string, subject: string,
                            start: Start): AsyncGenerator<Message> {
  for (;;) {
    const message = await getMessage(stream, {...start, next_by_subj: subject});
    if (!message) return;
    yield message;
    start = {seq: message.seq + 1};
  }
}

// Fewer than `size` if they are large.
export async function page(stream: string, subject: string, start: Start,
                           size: number): Promise<Message[]> {
  const found: Message[] = [];
  let total = 0;
  for await (const message of walk(stream, subject, start)) {
    total += message.data.length;
    if (found.push(message) === size || total > pageBytesMax) break;
  }
  return found;
}

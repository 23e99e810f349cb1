// Sends dead letters back to their consumer, by the rules of `rubus stream redrive`: a letter is
// deleted only once the consumer has it safely, and only if its sequence still names it.
import {type MsgHdrs, PermissionViolationError} from "@nats-io/nats-core";
import {api, ApiError, bus, type ConsumerInfo, type Message, streamInfo, timeoutMs} from "./bus";
import {pause} from "./dom";

interface Stored {
  time: string;
  hdrs?: string;
  data?: string;
}

interface Redriven {
  error?: {description: string; err_code: number};
  mem_storage?: boolean;
}

export type Outcome = "moved" | "kept" | "gone";

const patienceMs = 30_000;
const noMessage = 10037;
const noLeader = 10008;
const busy = 10167;

const bytesOf = (base64 = ""): Uint8Array =>
  Uint8Array.from(atob(base64), each => each.charCodeAt(0));

// Repeats a request across a leader change, a reconnect or a short backup.
async function patiently<T>(action: () => Promise<T>): Promise<T> {
  for (const end = Date.now() + patienceMs; ; await pause(200)) {
    try {
      return await action();
    } catch (error) {
      const isFinal = error instanceof ApiError ? error.code !== noLeader && error.code !== busy
        : (error as Error).cause instanceof PermissionViolationError || bus().isClosed();
      if (isFinal || Date.now() > end) throw error;
    }
  }
}

// Undefined if the letter was deleted, or if its stream was restored or created again and the
// sequence names another message.
async function storedLetter(stream: string, letter: Message): Promise<Stored | undefined> {
  try {
    const {message} = await patiently(() =>
      api<{message: Stored}>(`STREAM.MSG.GET.${stream}`, {seq: letter.seq}));
    return message.time === letter.time ? message : undefined;
  } catch (error) {
    if (error instanceof ApiError && error.code === noMessage) return undefined;
    throw error;
  }
}

async function send(consumer: ConsumerInfo, block: Uint8Array,
                    data: Uint8Array): Promise<Redriven> {
  // The client's own headers would reorder the lines, and refuse names that a server accepts.
  const headers = {encode: () => block} as unknown as MsgHdrs;
  const answer = (await bus().request(
    `$JS.API.CONSUMER.REDRIVE.${consumer.stream_name}.${consumer.name}`, data,
    {timeout: timeoutMs, headers})).json<Redriven>();
  if (answer.error) throw new ApiError(answer.error.description, answer.error.err_code);
  return answer;
}

async function remove(stream: string, letter: Message): Promise<void> {
  try {
    await patiently(async () => await storedLetter(stream, letter) &&
      api(`STREAM.MSG.DELETE.${stream}`, {seq: letter.seq, no_erase: true}));
  } catch (error) {
    if (!await storedLetter(stream, letter)) return;
    throw new Error(`it was redriven, but not deleted: ${(error as Error).message}`);
  }
}

async function redriveOne(consumer: ConsumerInfo, stream: string,
                          letter: Message): Promise<Outcome> {
  const stored = await storedLetter(stream, letter);
  if (!stored) return "gone";
  const [block, data] = [bytesOf(stored.hdrs), bytesOf(stored.data)];
  if (block.length + data.length > (bus().info?.max_payload ?? Infinity)) {
    throw new Error("it exceeds max_payload, so it needs the command");
  }
  if ((await patiently(() => send(consumer, block, data))).mem_storage) return "kept";
  await remove(stream, letter);
  return "moved";
}

// Stops at the first failure.
export async function redrive(consumer: ConsumerInfo, stream: string,
                              letters: Message[]): Promise<Record<Outcome, number>> {
  if ((await patiently(() => streamInfo(stream))).config.deny_delete) {
    throw new Error(`${stream} has deny_delete. Use the command with --keep.`);
  }
  const counts = {moved: 0, kept: 0, gone: 0};
  for (const letter of letters) {
    ++counts[await redriveOne(consumer, stream, letter).catch((error: Error) => {
      throw new Error(`Stopped at sequence ${letter.seq} of ${stream}: ${error.message}`);
    })];
  }
  return counts;
}

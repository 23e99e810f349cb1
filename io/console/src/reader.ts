// Reads the messages of a subject filter in order. It creates no consumer, so it reads work queues
// too and changes nothing. It uses batched direct gets where the stream and the user's permissions
// allow them, and otherwise single gets for many ranges of sequences at once.
import {type Msg, PermissionViolationError} from "@nats-io/nats-core";
import {ApiError, bus, caughtUp, connectionEvents, directStreams, getMessage, headerText,
        type Message, newInbox, publishAll, readHeaders, replyNumber, storedMessage, streamInfo,
        streamNotFound, timeoutMs} from "./bus";
import {pause} from "./dom";

export interface Selection {
  stream: string;
  subject: string;
  first: number;
  last: number;
  omitsHeaders?: boolean;  // saves time; every MQTT message has some
  outlastsRestart?: boolean;  // for work that shows its progress and can be cancelled
}

interface Batch {
  messages: Message[];
  next: number;  // everything below this sequence has been read
}

const batchMessagesMax = 4096;
const batchBytesMin = 128 << 10;
const batchBytesMax = 2 << 20;
const batchMs = 2000;  // other responses wait behind a batch
const lanesMax = 512;  // of all readers together
const lanesMin = 8;
const laneStepsMax = 32;
const sliceMessagesMax = 512;
const pageBytesMax = 4 << 20;
const attemptsMax = 4;
const restartMsMax = 120_000;
const deniedStreams = new Set<string>();  // to whose direct get the user may not publish
const directHeaders = new RegExp("\r\nNats-Stream: ([^\r]*)\r\nNats-Subject: ([^\r]*)\r\n" +
  "Nats-Sequence: (\\d+)\r\nNats-Time-Stamp: (.*)\r\n.*\r\nNats-Last-Sequence: (\\d+)\r\n\r\n$");

let exchanges = 0;  // in progress

// The number ends the subject of the response.
type Send = (requests: [number: number, ascii: string][]) => void;

const asciiJson = (value: unknown): string => JSON.stringify(value).replace(/[^ -~]/g,
  letter => "\\u" + letter.charCodeAt(0).toString(16).padStart(4, "0"));

// Many requests or responses without a promise and a timer for each. `onResponse` returns true
// after the last one.
async function exchange(subject: string, begin: (send: Send) => void,
                        onResponse: (response: Msg, send: Send) => boolean): Promise<void> {
  const inbox = `${newInbox()}.`;
  const over = new AbortController();
  const {signal} = over;
  const send: Send = requests =>
    publishAll(subject, requests.map(([number, body]) => [inbox + number, body]));
  ++exchanges;
  signal.addEventListener("abort", () => --exchanges);
  await new Promise<void>((resolve, reject) => {
    let [heard, checked] = [0, 0];
    const timer = setInterval(async () => {
      const before = checked;
      checked = heard;
      if (heard === before) await caughtUp();
      if (heard === before) reject(new Error(`No answer from ${subject} in time.`));
    }, timeoutMs);
    const subscription = bus().subscribe(`${inbox}*`, {callback: (error, response) => {
      ++heard;
      try {
        if (error) throw error;
        if (signal.aborted) return;
        if (!onResponse(response, send)) return;
        resolve();
      } catch (failure) {
        reject(failure);
      }
      over.abort();
    }});
    signal.addEventListener("abort", () => {
      clearInterval(timer);
      subscription.unsubscribe();
    });
    connectionEvents.addEventListener("error", event => {
      const {detail} = event as CustomEvent<Error>;
      if (detail instanceof PermissionViolationError && detail.subject === subject) reject(detail);
    }, {signal});
    for (const kind of ["disconnect", "reconnect"]) {  // both discard what was not yet sent
      connectionEvents.addEventListener(kind,
        () => reject(new Error("The connection was lost.")), {signal});
    }
    begin(send);
  }).finally(() => over.abort());
}

class Reader {
  private batchSize = 256;
  private batchBytes = batchBytesMin;
  private lanes = 4;
  private laneLength = 1;
  private largest = 1;  // bytes of a message

  constructor(private readonly selection: Selection, private readonly limit: number,
              private readonly signal?: AbortSignal) {}

  // A leader change or a reconnect interrupts a request, so it tries again.
  async read(next: number): Promise<Batch> {
    const {stream, last, outlastsRestart} = this.selection;
    let deadline: number | undefined;
    for (let attempt = 1; ; ++attempt) {
      this.signal?.throwIfAborted();
      const isDirect = attempt % 2 === 1 && directStreams.has(stream) && !deniedStreams.has(stream);
      try {
        // A memory stream restarts empty, which would look like the end of the selection.
        if (outlastsRestart && deadline && (await streamInfo(stream)).state.last_seq < last) {
          throw new ApiError(`The stream ${stream} has lost its messages.`, streamNotFound);
        }
        return await this.readBatch(next, isDirect);
      } catch (error) {
        deadline ??= performance.now() + restartMsMax;
        const isDenied = error instanceof PermissionViolationError;
        const mayReturn = outlastsRestart && performance.now() < deadline &&
          !(error instanceof ApiError && error.code === streamNotFound);
        if (isDenied && isDirect) deniedStreams.add(stream);
        else if (isDenied || (attempt >= attemptsMax && !mayReturn)) throw error;
        else await pause(500);
      }
    }
  }

  // Fits the size of the next batch to the speed of the link.
  private async readBatch(next: number, isDirect: boolean): Promise<Batch> {
    const began = performance.now();
    const batch = await (isDirect ? this.readDirect(next) : this.readLanes(next));
    const fitting = this.batchBytes * Math.min(4, batchMs / (performance.now() - began));
    this.batchBytes = Math.max(batchBytesMin, Math.min(batchBytesMax, Math.floor(fitting)));
    return batch;
  }

  // A mirror answers for an origin that is down, and may lack messages. A status does not name its
  // sender, so single gets confirm that nothing is left.
  private async readDirect(seq: number): Promise<Batch> {
    const {stream, subject, last, omitsHeaders} = this.selection;
    const size = Math.min(this.batchSize, this.limit, last - seq + 1);
    const batch: Batch = {messages: [], next: seq};
    let previous = "0";
    await exchange(`$JS.API.DIRECT.GET.${stream}`,
      send => send([
        [0, asciiJson({seq, next_by_subj: subject, batch: size, max_bytes: this.batchBytes})]]),
      response => {
        // The server appends its headers to the stored ones, which may have the same names.
        const text = headerText(response);
        const found = directHeaders.exec(text);
        if (!found && /^NATS\/1.0 [24]04/.test(text)) return true;
        if (found?.[1] !== stream) throw new Error(`The stream ${stream} is not available.`);
        if (found[5] !== previous) throw new Error("A response was lost.");
        previous = found[3];
        batch.next = Number(previous) + 1;
        if (batch.next > last + 1) return true;
        batch.messages.push({subject: found[2], seq: Number(previous), time: found[4],
          data: response.data,
          headers: omitsHeaders ? [] : readHeaders(text.slice(0, found.index))});
        return false;
      });
    this.batchSize = Math.min(batchMessagesMax, this.batchSize * 4);
    return batch.next === seq ? this.readLanes(seq) : batch;
  }

  // A lane is a range of sequences that is read one message after another.
  private async readLanes(seq: number): Promise<Batch> {
    const {stream, subject, last, omitsHeaders} = this.selection;
    const share = Math.max(lanesMin, Math.floor(lanesMax / (exchanges + 1)));
    const count = Math.min(this.lanes, share, Math.ceil((last - seq + 1) / this.laneLength));
    const lanes = Array.from({length: count}, (_, at) => ({
      next: seq + at * this.laneLength, last: Math.min(last, seq + (at + 1) * this.laneLength - 1),
      messages: [] as Message[]}));
    const rest = asciiJson({next_by_subj: subject, no_hdr: omitsHeaders}).slice(1);
    const due = [...lanes.keys()];
    let [unanswered, total] = [0, 0];
    const ask = (send: Send): void => {
      unanswered += due.length;
      send(due.splice(0).map(at => [at, `{"seq":${lanes[at].next},${rest}`]));
    };
    await exchange(`$JS.API.STREAM.MSG.GET.${stream}`, ask, (response, send) => {
      if (response.data.length === 0) throw new Error(`The stream ${stream} is not available.`);
      const at = replyNumber(response);
      const lane = lanes[at];
      const message = storedMessage(response);
      lane.next = message?.seq ?? last + 1;
      if (message && message.seq <= lane.last) {
        lane.messages.push(message);
        ++lane.next;
      }
      this.largest = Math.max(this.largest, response.data.length);
      total += response.data.length;
      if (lane.next <= lane.last && lane.messages.length < laneStepsMax &&
          total < 4 * this.batchBytes) due.push(at);
      // The server works on one half of the lanes while the page works on the other.
      if (--unanswered <= due.length && due.length > 0) ask(send);
      return unanswered === 0;
    });
    // The lanes behind an unfinished one are read again, to keep the order.
    const unfinished = lanes.findIndex(lane => lane.next <= lane.last);
    const taken = unfinished < 0 ? lanes : lanes.slice(0, unfinished + 1);
    const isSparse = lanes.every(lane => lane.messages.length < laneStepsMax / 3);
    if (unfinished >= 0) {
      this.laneLength = Math.ceil(this.laneLength / 2);
    } else if (total < this.batchBytes && isSparse) {
      this.laneLength *= 2;
    }
    this.lanes = Math.min(lanesMax, this.limit, this.lanes * 2,
                          Math.ceil(2 * this.batchBytes / this.largest));
    return {messages: taken.flatMap(lane => lane.messages), next: taken[taken.length - 1].next};
  }
}

// Unlike a timer, this is not slowed down in a hidden tab.
const nextTask = (): Promise<unknown> => new Promise(resolve => {
  const {port1, port2} = new MessageChannel();
  port1.onmessage = () => resolve(port1.close());
  port2.postMessage(undefined);
});

// Yields batches, each with the share of the selection that has been read. `limit` is how many
// messages the caller will take at most.
export async function* read(selection: Selection, signal?: AbortSignal,
                            limit = Infinity): AsyncGenerator<[Message[], number]> {
  const {first, last} = selection;
  const reader = new Reader(selection, limit, signal);
  const shareBefore = (seq: number): number => Math.min(1, (seq - first) / (last - first + 1));
  let ahead: Promise<Batch> | undefined;
  for (let next = first; next <= last;) {
    const batch: Batch = await (ahead ?? reader.read(next));
    signal?.throwIfAborted();
    next = batch.next;
    ahead = next <= last && limit === Infinity ? reader.read(next) : undefined;
    ahead?.catch(() => undefined);  // the caller may stop before it
    // Between slices the page takes responses and asks for more, so the server is never idle.
    while (batch.messages.length > sliceMessagesMax) {
      const slice = batch.messages.splice(0, sliceMessagesMax);
      yield [slice, shareBefore(batch.messages[0].seq)];
      await nextTask();
      signal?.throwIfAborted();
    }
    yield [batch.messages, shareBefore(next)];
  }
}

// The first sequence at or after a time, in milliseconds.
export async function sequenceAt(stream: string, time: number): Promise<number> {
  const start = {start_time: new Date(Math.max(time, 1)).toISOString(), next_by_subj: ">"};
  return (await getMessage(stream, start))?.seq ?? Infinity;
}

const bytesOf = (messages: Message[]): number =>
  messages.reduce((sum, each) => sum + each.data.length, 0);

// The first `size` messages, or fewer if they are large.
export async function firstPage(selection: Selection, size: number): Promise<Message[]> {
  const found: Message[] = [];
  for await (const [messages] of read(selection, undefined, size)) {
    if (found.push(...messages) >= size || bytesOf(found) > pageBytesMax) break;
  }
  return found.slice(0, size);
}

// The last `size` messages. Gets go only forward, so it reads windows from the end backward:
// wider ones while they hold few messages, and narrower ones if they hold too many.
export async function lastPage(selection: Selection, size: number): Promise<Message[]> {
  let found: Message[] = [];
  let {last} = selection;
  for (let width = size;
       last >= selection.first && found.length < size && bytesOf(found) <= pageBytesMax;) {
    const first = Math.max(selection.first, last - width + 1);
    const more = await firstPage({...selection, first, last}, 2 * size);
    if ((more.length === 2 * size || bytesOf(more) > pageBytesMax) && more.at(-1)?.seq !== last) {
      width = Math.ceil((last - first + 1) / 4);
    } else {
      found = [...more, ...found];
      last = first - 1;
      width *= 2;
    }
  }
  return found.slice(-size);
}

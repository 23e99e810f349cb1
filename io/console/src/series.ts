// The readings of one subject: from the stream that stores them, and otherwise live.
import {ApiError, connectionEvents, getMessage, listStreams, type Message, serverNow, streamInfo,
        streamNotFound, streamOf} from "./bus";
import {Columns} from "./columns";
import {errorText, pause} from "./dom";
import {retainedMessage} from "./mqtt";
import {read, sequenceAt} from "./reader";
import {isRetained, type Values, valuesIn} from "./payload";
import {arrivalLagMs, Sampler, settleMs} from "./sampler";
import {matches} from "./topics";

const liveReadingsMax = 50_000;
const fieldsMax = 256;
const pollMs = 5000;
const fillAttemptsMax = 5;
const housekeeping = /^(battery|linkquality|voltage|rssi|id|ts|time|timestamp|last_seen)$/i;

export const secondsOf = (message: Message): number => Date.parse(message.time) / 1000;

// The stream that takes a subject, or else one that copies its messages from elsewhere.
async function holderOf(subject: string): Promise<string | undefined> {
  const own = await streamOf(subject);
  if (own) return own;
  const copying = (await listStreams()).found
    .filter(({config}) => config.mirror ?? config.sources ?? config.subject_transform);
  for (const {config: {name}} of copying.slice(0, 20)) {
    if (await getMessage(name, {last_by_subj: subject})) return name;
  }
  return undefined;
}

// What all series of a subject share. It outlasts a change of their range.
export class Source {
  readonly fields = new Set<string>();
  readonly sampler: Sampler;
  live: [number, Values][] = [];
  liveCount = 0;  // including those that `live` has dropped
  latest?: Message;
  hasRetained = false;
  oldest = Infinity;  // seconds
  stream?: string;
  // The stream keeps every reading, so a live message only tells that there is more to read.
  isStreamComplete = false;
  private location?: Promise<void>;
  private filled?: Message;  // the last that fillIn() has added; a retry reads it again

  constructor(readonly subject: string, signal: AbortSignal, known?: Message) {
    if (known) this.addLive(known);
    this.sampler = new Sampler(subject, signal, message => this.addLive(message),
                               () => void this.rereadLatest().catch(() => undefined));
    // Most accounts have no retained messages, and not every user may read them.
    retainedMessage(subject).then(message => {
      this.hasRetained ||= message !== undefined;
      if (message && !this.latest) this.addLive(message);
    }, () => undefined);
    let heardUntil = 0;
    connectionEvents.addEventListener("disconnect", () => {
      heardUntil = this.latest ? secondsOf(this.latest) : 0;
    }, {signal});
    let filling = Promise.resolve();  // one after another, because their ranges can overlap
    connectionEvents.addEventListener("reconnect", () => {
      const [after, before] = [heardUntil, serverNow() / 1000];
      filling = filling.then(() => this.fillIn(after, before, signal));
    }, {signal});
  }

  // The last message of a burst may be among the skipped ones.
  private async rereadLatest(): Promise<void> {
    const {latest} = this;
    await pause(settleMs);
    if (!latest || latest !== this.latest) return;
    const stored = await this.lastStored() ?? await retainedMessage(this.subject);
    if (stored && latest === this.latest &&
        secondsOf(stored) > secondsOf(latest) - arrivalLagMs / 1000) this.latest = stored;
  }

  // Adds what is left of the messages that a lost connection has hidden, where the series rely on
  // live ones. JetStream may need a moment after a restart.
  private async fillIn(after: number, before: number, signal: AbortSignal): Promise<void> {
    const {subject} = this;
    const add = (message?: Message): void => {
      if (!message || secondsOf(message) <= after || secondsOf(message) >= before) return;
      const {filled} = this;
      if (filled && message.seq <= filled.seq && secondsOf(message) <= secondsOf(filled)) return;
      this.addLive(this.filled = message);
    };
    for (let left = fillAttemptsMax; left > 0 && !this.isStreamComplete && !signal.aborted;) {
      try {
        const {stream} = this;
        if (!stream) return add(await retainedMessage(subject));
        const [first, newest] = await Promise.all([sequenceAt(stream, after * 1000),
                                                   getMessage(stream, {last_by_subj: subject})]);
        for await (const [messages] of
          read({stream, subject, first, last: newest?.seq ?? 0}, signal)) messages.forEach(add);
        return;
      } catch {
        --left;
        await pause(pollMs);
      }
    }
  }

  private addLive(message: Message): void {
    if (isRetained(message) && message.seq === 0) this.hasRetained = message.data.length > 0;
    const isEarlier = message.seq > 0 && this.latest && secondsOf(message) < secondsOf(this.latest);
    if (!isEarlier) this.latest = message;
    const values = this.valuesOf(message);
    if (this.isStreamComplete) this.live = [];
    else if (this.live.length === liveReadingsMax) this.live.splice(0, liveReadingsMax / 10);
    this.live.push([secondsOf(message), values]);
    ++this.liveCount;
    this.oldest = Math.min(this.oldest, secondsOf(message));
  }

  valuesOf(message: Message): Values {
    const values = valuesIn(message.data);
    for (const name of values.keys()) if (this.fields.size < fieldsMax) this.fields.add(name);
    return values;
  }

  get usualField(): string {
    return [...this.fields].find(name => !housekeeping.test(name)) ?? [...this.fields][0] ?? "";
  }

  async lastStored(): Promise<Message | undefined> {
    const last = this.stream && await getMessage(this.stream, {last_by_subj: this.subject})
      .catch(error => {
        if (!(error instanceof ApiError && error.code === streamNotFound)) throw error;
        [this.stream, this.location, this.isStreamComplete] = [undefined, undefined, false];
      });
    if (!last) return undefined;
    this.valuesOf(last);
    if (!this.latest || secondsOf(last) > secondsOf(this.latest)) this.latest = last;
    return last;
  }

  // Finds the stream once. After a failure, the next call tries again.
  locate(): Promise<void> {
    return this.location ??= this.findStream().catch(error => {
      this.location = undefined;
      throw error;
    });
  }

  private async findStream(): Promise<void> {
    const stream = this.stream = await holderOf(this.subject);
    if (!stream) return;
    const [{config}, first] = await Promise.all([streamInfo(stream),
      getMessage(stream, {seq: 1, next_by_subj: this.subject}), this.lastStored()]);
    const renamed = (config.subject_transform as {src?: string} | undefined)?.src;
    if (!first && renamed !== undefined && matches(renamed || ">", this.subject)) {
      this.stream = undefined;  // it stores the messages under another subject
      return;
    }
    const perSubject = Number(config.max_msgs_per_subject);
    this.isStreamComplete = config.retention === "limits" && !(perSubject > 0 && perSubject <= 64);
    if (first) this.oldest = Math.min(this.oldest, secondsOf(first));
  }
}

// In seconds. A range that follows the present has `to` at Infinity.
export interface Range {
  from: () => number;
  to: number;
}

// One field of a source in one range.
export class Series {
  readonly columns = new Columns();
  isState = false;
  progress = 0;  // of the first read
  version = 0;  // rises with each change
  error = "";
  private next = 0;  // sequence
  private liveTaken = 0;
  private storedUntil = -Infinity;

  constructor(readonly source: Source, public field: string, private readonly range: Range,
              private readonly signal: AbortSignal, private readonly onChange: () => void) {
    void this.run();
  }

  // A live message makes it look at the stream at once, and once more in case the message was not
  // yet committed. Polling fills in what a disconnect or a missing permission has hidden.
  private async run(): Promise<void> {
    for (let due = 0, heard = 0; !this.signal.aborted; await pause(250)) {
      const hasNews = heard !== this.source.liveCount;
      heard = this.source.liveCount;
      const wantsStream = this.progress < 1 || this.source.isStreamComplete;
      if (wantsStream && ((hasNews && !this.error) || performance.now() >= due)) {
        this.error = await this.readStored().then(() => "", errorText);
        const isForbidden = this.error.includes("Permissions Violation");
        due = isForbidden ? Infinity : performance.now() + (hasNews ? 1000 : pollMs);
      }
      if (!this.source.isStreamComplete) this.takeLive();
      if (!this.signal.aborted) this.onChange();
    }
  }

  private async readStored(): Promise<void> {
    const {source, range} = this;
    await source.locate();
    const {stream, subject} = source;
    const newest = await source.lastStored();
    // A stream that was created anew uses the same sequences again.
    if (newest && newest.seq < this.next && secondsOf(newest) > this.storedUntil) this.next = 0;
    if (stream && newest && newest.seq >= this.next) {
      const [first, end] = await Promise.all([
        this.next || sequenceAt(stream, Math.max(range.from(), this.storedUntil + 0.001) * 1000),
        range.to * 1000 < serverNow() ? sequenceAt(stream, range.to * 1000 + 1) : Infinity]);
      const selection = {stream, subject, first, last: Math.min(newest.seq, end - 1),
                         omitsHeaders: true};
      for await (const [messages, share] of read(selection, this.signal)) {
        for (const each of messages) this.add(secondsOf(each), source.valuesOf(each));
        this.next = Math.max(this.next, (messages.at(-1)?.seq ?? -1) + 1);
        this.progress = Math.max(this.progress, Math.min(share, 0.99));
        this.onChange();
      }
      this.next = newest.seq + 1;
      this.storedUntil = secondsOf(newest);
    }
    this.progress = 1;
  }

  private takeLive(): void {
    const {live, liveCount} = this.source;
    const fresh = live.slice(Math.max(0, live.length - (liveCount - this.liveTaken)));
    for (const [time, values] of fresh) if (time > this.storedUntil) this.add(time, values);
    this.liveTaken = liveCount;
  }

  private add(time: number, values: Values): void {
    this.field ||= this.source.usualField;
    const value = values.get(this.field);
    if (value === undefined || time < this.range.from() || time > this.range.to) return;
    this.isState = typeof value === "boolean" && (this.isState || this.version === 0);
    this.source.oldest = Math.min(this.source.oldest, time);
    this.columns.add([time, Number(value)]);
    ++this.version;
  }
}

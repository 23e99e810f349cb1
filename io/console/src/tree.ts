// The tree of subjects: the last message of each, how often it reports, and whether it is silent.
import {ApiError, connectionEvents, forAll, getMessage, headerOf, listStreams, type Message,
        type StreamInfo, streamInfo} from "./bus";
import {errorText, pause} from "./dom";
import {retainedSubject, unwrapped} from "./mqtt";
import {isRetained, preview} from "./payload";
import {arrivalLagMs, settleMs} from "./sampler";
import {matches, mqttState} from "./topics";

const nodesMax = 20_000;
const keptBytesMax = 32 << 20;
const storedSubjectsMax = 5000;
const storedStreamsMax = 100;
const silentAfterMsMin = 60_000;
const silentIntervals = 5;
const silentWithoutHistoryMs = 25 * 3600_000;
const retryMs = 5000;
const unavailable = 10008;
// Announcements and commands, which nobody publishes regularly.
const occasional = /(^|\.)(config|availability|LWT|status|set|get|command|(bridge|cmnd)\..*)$/;

export class Branch {
  readonly children = new Map<string, Branch>();
  value?: string;
  message?: Message;  // unless the tree holds too many bytes
  time = 0;  // of the last message, in milliseconds
  firstTime = Infinity;
  count = 0;
  isRetained = false;
  isRegular = true;
  isInDoubt = false;  // the page may have missed a later message
  arrived = 0;
  rate = 0;

  constructor(readonly token: string, readonly subject: string) {}

  get isCurrent(): boolean {
    return this.value !== undefined && !this.isInDoubt;
  }

  isSilent(now: number): boolean {
    if (this.value === undefined) return false;
    if (/^(offline|\{"state": ?"offline"\})$/i.test(this.value)) return true;
    const limit = this.count < 3 ? silentWithoutHistoryMs
      : silentIntervals * (this.time - this.firstTime) / (this.count - 1);
    return this.isRegular && now - this.time > Math.max(limit, silentAfterMsMin);
  }
}

export class SubjectTree {
  readonly root = new Branch("", "");
  readonly all: Branch[] = [];
  private keptBytes = 0;
  private ticks = 0;

  get isFull(): boolean {
    return this.all.length >= nodesMax;
  }

  find(subject: string): Branch | undefined {
    return subject.split(".").reduce<Branch | undefined>(
      (branch, token) => branch?.children.get(token), this.root);
  }

  // Undefined if the tree is full.
  private reach(subject: string, arrived: number): Branch | undefined {
    let branch = this.root;
    for (const token of subject.split(".")) {
      let child = branch.children.get(token);
      if (!child) {
        if (this.isFull) return undefined;
        child = new Branch(token, branch === this.root ? token : `${branch.subject}.${token}`);
        branch.children.set(token, child);
        this.all.push(child);
      }
      branch = child;
      branch.arrived += arrived;
    }
    return branch;
  }

  private take(branch: Branch, message: Message): void {
    const time = Date.parse(message.time);
    branch.firstTime = Math.min(branch.firstTime, time);
    if (time < branch.time - (branch.isInDoubt ? arrivalLagMs : 0)) return;
    branch.isInDoubt = false;
    const isCleared = isRetained(message) && message.data.length === 0;
    branch.time = time;
    branch.value = preview(message.data) || (isCleared ? "(cleared)" : "(empty)");
    branch.isRegular = !isCleared && !occasional.test(message.subject) &&
      !headerOf(message, "Rubus-Dead-Letter-Stream");
    this.keptBytes -= branch.message?.data.length ?? 0;
    // A copy, because the data is part of a whole WebSocket frame.
    branch.message = this.keptBytes + message.data.length > keptBytesMax
      ? undefined : {...message, data: message.data.slice()};
    this.keptBytes += branch.message?.data.length ?? 0;
  }

  addLive(message: Message): void {
    const branch = this.reach(message.subject, 1);
    if (!branch) return;
    ++branch.count;
    if (isRetained(message)) branch.isRetained = message.data.length > 0;
    this.take(branch, message);
  }

  addRetained(message: Message): void {
    const branch = this.reach(message.subject, 0);
    if (!branch) return;
    branch.isRetained = true;
    this.take(branch, message);
  }

  addStored(first: Message, last: Message, count: number): void {
    const branch = this.reach(last.subject, 0);
    if (!branch) return;
    branch.count = Math.max(branch.count, count);
    branch.firstTime = Math.min(branch.firstTime, Date.parse(first.time));
    this.take(branch, last);
  }

  // An average over about twenty ticks.
  updateRates(tickMs: number): void {
    const weight = 1 / Math.min(++this.ticks, 20);
    for (const branch of this.all) {
      branch.rate += (branch.arrived * 1000 / tickMs - branch.rate) * weight;
      branch.arrived = 0;
    }
  }
}

// Such a stream has the times of its copies, which would make a silent sensor look alive.
const hasSources = ({config}: StreamInfo): boolean => config.sources !== undefined;

const isTemporary = (error: unknown): boolean =>
  error instanceof ApiError ? error.code === unavailable : errorText(error).startsWith("No answer");

// Adds retained messages and the last stored message of each subject, and tells what it omits.
// It tries again while streams are offline, and reads everything anew after missed messages.
export class StoredValues {
  notes: string[] = [];
  isLoading = true;
  private left = storedSubjectsMax;
  private readonly loaded = new Map<string, string>();  // by stream: why values lack, if any do
  private due = 0;
  private rereadDue = Infinity;
  private restUntil = 0;  // repeated bursts keep it reading for at most a fifth of the time

  constructor(private readonly tree: SubjectTree, private readonly filter: string,
              private readonly signal: AbortSignal) {
    connectionEvents.addEventListener("reconnect", () => this.reread(0), {signal});
    void this.run();
  }

  // Each call postpones the reading, so it waits for the end of a flood.
  reread(due = Math.max(performance.now() + settleMs, this.restUntil)): void {
    for (const branch of this.tree.all) branch.isInDoubt = branch.value !== undefined;
    this.rereadDue = due;
  }

  private async run(): Promise<void> {
    for (; !this.signal.aborted; await pause(250)) {
      const began = performance.now();
      const isReread = began >= this.rereadDue;
      if (isReread) {
        this.loaded.clear();
        [this.left, this.rereadDue] = [storedSubjectsMax, Infinity];
      } else if (began < this.due) {
        continue;
      }
      this.due = Infinity;
      // A user without access to streams, or a server without them, still has live messages.
      this.notes = await this.load().catch(error => {
        if (isTemporary(error)) this.retry();
        return error instanceof ApiError || isTemporary(error)
          ? [`Stored values are not shown: ${errorText(error)}`] : [];
      });
      this.isLoading = false;
      if (isReread) this.restUntil = began + 5 * (performance.now() - began);
    }
  }

  private retry(): void {
    this.due = Math.min(this.due, performance.now() + retryMs);
  }

  // Returns the notes.
  private async load(): Promise<string[]> {
    const {found, offline} = await listStreams();
    if (offline.length > 0) this.retry();
    const streams = found
      .filter(({config, state}) => state.messages > 0 && !/^(KV_|OBJ_)/.test(config.name))
      .sort((a, b) => Number(hasSources(a)) - Number(hasSources(b)));
    for (const info of streams.slice(0, storedStreamsMax)) {
      const {name} = info.config;
      if (this.loaded.has(name)) continue;
      await this.loadStream(info).then(
        isWhole => this.loaded.set(name, isWhole ? "" : "A narrower filter may help."),
        error => isTemporary(error) ? this.retry() : this.loaded.set(name, errorText(error)));
    }
    const omitted = streams.map(each => each.config.name)
      .filter(name => this.loaded.get(name) !== "");
    return [
      offline.length > 0 ? `Offline, and so not shown: ${offline.join(", ")}.` : "",
      omitted.length > 0 ? `Not all stored values of ${omitted.slice(0, 5).join(", ")}${
        omitted.length > 5 ? " and others" : ""} are shown. ${
        this.loaded.get(omitted[0]) ?? ""}` : ""];
  }

  // False if it has too many subjects: listing them would take megabytes.
  private async loadStream(info: StreamInfo): Promise<boolean> {
    const {config: {name}, state} = info;
    if (this.signal.aborted) return true;
    if (this.filter === ">" && (state.num_subjects ?? 0) > 4 * storedSubjectsMax) return false;
    const filter = name === mqttState ? retainedSubject(this.filter) : this.filter;
    const subjects = Object.entries(
      (await streamInfo(name, {subjects_filter: filter})).state.subjects ?? {})
      .filter(([subject]) => matches(filter, subject) &&
        !(hasSources(info) && this.tree.find(subject)?.isCurrent));
    const taken = subjects.slice(0, this.left);
    await forAll(taken, async ([subject, count]) => {
      if (this.signal.aborted) return;
      const [last, first] = await Promise.all([getMessage(name, {last_by_subj: subject}),
        count > 2 ? getMessage(name, {seq: 1, next_by_subj: subject}) : undefined]);
      if (last && name === mqttState) this.tree.addRetained(unwrapped(last));
      else if (last) this.tree.addStored(first ?? last, last, count);
    });
    this.left -= taken.length;
    return taken.length === subjects.length;
  }
}

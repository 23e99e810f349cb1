// The tree of subjects: the last message of each, how often it reports, and whether it is silent.
import {ApiError, forAll, getMessage, headerOf, listStreams, type Message, type StreamInfo,
        streamInfo} from "./bus";
import {errorText} from "./dom";
import {retainedSubject, unwrapped} from "./mqtt";
import {isRetained, preview} from "./payload";
import {matches, mqttState} from "./topics";

const nodesMax = 20_000;
const keptBytesMax = 32 << 20;
const storedSubjectsMax = 5000;
const storedStreamsMax = 100;
const silentAfterMsMin = 60_000;
const silentIntervals = 5;
const silentWithoutHistoryMs = 25 * 3600_000;
// Devices publish these once, not regularly.
const announcement = /(^|\.)(config|availability|LWT|status|bridge\..*)$/;

export class Branch {
  readonly children = new Map<string, Branch>();
  value?: string;
  message?: Message;  // unless the tree holds too many bytes
  time = 0;  // of the last message, in milliseconds
  firstTime = Infinity;
  count = 0;
  isRetained = false;
  isRegular = true;
  arrived = 0;
  rate = 0;

  constructor(readonly token: string, readonly subject: string) {}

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
    if (time < branch.time) return;
    const isCleared = isRetained(message) && message.data.length === 0;
    branch.time = time;
    branch.value = preview(message.data) || (isCleared ? "(cleared)" : "(empty)");
    branch.isRegular = !isCleared && !announcement.test(message.subject) &&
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

// Adds retained messages and the last stored message of each subject, and tells what it omits.
export class StoredValues {
  readonly notes: string[] = [];
  isLoading = true;
  private left = storedSubjectsMax;

  constructor(private readonly tree: SubjectTree, private readonly filter: string,
              private readonly signal: AbortSignal) {
    // A user without access to streams, or a server without them, still has live messages.
    this.load().catch(error => {
      if (error instanceof ApiError || errorText(error).startsWith("No answer")) {
        this.notes.push(`Stored values are not shown: ${errorText(error)}`);
      }
    }).finally(() => { this.isLoading = false; });
  }

  private async load(): Promise<void> {
    const {found, offline} = await listStreams();
    if (offline.length > 0) this.notes.push(`Offline, and so not shown: ${offline.join(", ")}.`);
    const streams = found.filter(({config, state}) =>
      state.messages > 0 && !/^(KV_|OBJ_)/.test(config.name));
    const omitted: string[] = streams.slice(storedStreamsMax).map(each => each.config.name);
    for (const info of streams.slice(0, storedStreamsMax)) {
      if (!await this.loadStream(info).catch(() => false)) omitted.push(info.config.name);
    }
    if (omitted.length > 0) {
      this.notes.push(`Not all stored values of ${omitted.slice(0, 5).join(", ")}${
        omitted.length > 5 ? " and others" : ""} are shown. A narrower filter may help.`);
    }
  }

  // False if it has too many subjects: listing them would take megabytes.
  private async loadStream({config: {name}, state}: StreamInfo): Promise<boolean> {
    if (this.signal.aborted) return true;
    if (this.filter === ">" && (state.num_subjects ?? 0) > 4 * storedSubjectsMax) return false;
    const filter = name === mqttState ? retainedSubject(this.filter) : this.filter;
    const subjects = Object.entries(
      (await streamInfo(name, {subjects_filter: filter})).state.subjects ?? {})
      .filter(([subject]) => matches(filter, subject));
    const taken = subjects.slice(0, this.left);
    this.left -= taken.length;
    await forAll(taken, async ([subject, count]) => {
      if (this.signal.aborted) return;
      const [last, first] = await Promise.all([getMessage(name, {last_by_subj: subject}),
        count > 2 ? getMessage(name, {seq: 1, next_by_subj: subject}) : undefined]);
      if (last && name === mqttState) this.tree.addRetained(unwrapped(last));
      else if (last) this.tree.addStored(first ?? last, last, count);
    });
    return taken.length === subjects.length;
  }
}

// Plots one number of a subject: its history from the stream that stores it, and then live.
import uPlot from "uplot";
import {getMessage, type Message, streamOf} from "./bus";
import {card, count, empty, errorText, every, field, fill, go, make, route, select, timeText,
        type View} from "./dom";
import {messageView, numbersIn} from "./payload";
import {Sampler} from "./sampler";

const ranges: Record<string, number> = {"1 hour": 1, "1 day": 24, "30 days": 720, "All": Infinity};
const historyPoints = 400;
const pointsMax = 5000;
// The next panel focuses it. Its controls appear only with the first numbers.
let changedControl: string | null | undefined;

type Point = [seconds: number, values: Map<string, number>];
const pointOf = (message: Message): Point =>
  [Date.parse(message.time) / 1000, numbersIn(message.data)];

// Evenly spaced gets, so that the cost does not depend on the size of the stream.
async function history(stream: string, last: Message, hours: number,
                       signal: AbortSignal): Promise<[Point[], boolean]> {
  const from = hours === Infinity
    ? {seq: 1} : {start_time: new Date(Date.now() - hours * 3600_000).toISOString()};
  const first = await getMessage(stream, {...from, next_by_subj: last.subject});
  if (!first) return [[], false];
  const stride = Math.max(1, Math.ceil((last.seq - first.seq) / historyPoints));
  const found = new Map([[last.seq, pointOf(last)]]);
  let next = first.seq;
  let total = 0;
  const fetchSome = async (): Promise<void> => {
    while (next < last.seq && !signal.aborted && total < 32 << 20) {
      const seq = next;
      next += stride;
      const message = await getMessage(stream, {seq, next_by_subj: last.subject});
      if (!message) return;
      found.set(message.seq, pointOf(message));
      total += message.data.length;
      next = Math.max(next, message.seq + 1);
    }
  };
  await Promise.all(Array.from({length: 4}, fetchSome));
  return [[...found.values()].sort((a, b) => a[0] - b[0]), stride > 1 || next < last.seq];
}

// Dates only where a tick is the first or begins a day.
function timeLabels(_: uPlot, ticks: number[], _axis: number, _space: number,
                    step: number): string[] {
  const parts = ticks.map(each => timeText(each * 1000).split(" "));
  return parts.map(([day, time], at) => step >= 86_400 ? day
    : time.slice(0, step < 60 ? 8 : 5) + (day === parts[at - 1]?.[0] ? "" : `\n${day}`));
}

const timeSteps = [1, 2, 5, 10, 15, 30].flatMap(each => [each, each * 60])
  .concat([1, 3, 6, 12, 24, 48, 168, 720, 8760].map(hours => hours * 3600)).sort((a, b) => a - b);

function newGraph(place: HTMLElement, label: string, signal: AbortSignal): uPlot {
  const colour = (name: string) => (): string => getComputedStyle(place).getPropertyValue(name);
  const axis = {stroke: colour("--soft"), grid: {stroke: colour("--line"), width: 1},
                ticks: {show: false}, font: "12px Inter, system-ui, sans-serif"};
  const graph = new uPlot({
    width: place.clientWidth, height: 240,
    axes: [{...axis, space: 90, incrs: timeSteps, values: timeLabels}, axis],
    series: [{value: (_, time) => time === null ? "--" : timeText(time * 1000)},
             {label, stroke: colour("--in"), width: 1.75}],
  }, [[], []], place);
  const observer = new ResizeObserver(() => graph.setSize({width: place.clientWidth, height: 240}));
  observer.observe(place);
  matchMedia("(prefers-color-scheme: dark)")
    .addEventListener("change", () => graph.redraw(), {signal});
  signal.addEventListener("abort", () => {
    observer.disconnect();
    graph.destroy();
  });
  return graph;
}

export class SubjectPanel {
  private readonly place = make("div", {className: "graph", role: "img"});
  private readonly controls = make("div", "row");
  private readonly note = make("small", "source");
  private readonly latest = make("div");
  private readonly format = {format: ""};
  private readonly sampler: Sampler;
  private points: Point[] = [];
  private newest?: Message;
  private graph?: uPlot;
  private name = "";
  private source = "";
  private hasNews = false;
  readonly element: HTMLElement;

  constructor(private readonly subject: string, private readonly view: View) {
    fill(this.latest, empty("Waiting for a message."));
    this.element = card(subject, [], this.controls, this.place, this.note, this.latest);
    this.sampler = new Sampler(subject, view.signal, message => {
      this.points.push(pointOf(this.newest = message));
      this.hasNews = true;
    });
    every(500, view.signal, () => this.draw());
    this.load().catch(error => { this.source = `No history: ${errorText(error)}`; })
      .finally(() => { this.hasNews = true; });
  }

  private get range(): string {
    return Object.hasOwn(ranges, this.view.query("range")) ? this.view.query("range") : "1 day";
  }

  private async load(): Promise<void> {
    const stream = await streamOf(this.subject);
    const last = stream && await getMessage(stream, {last_by_subj: this.subject});
    if (!stream || !last) {
      this.source = stream ? "" : "No stream stores this subject, so it has no history.";
      return;
    }
    this.newest ??= last;
    const [points, isSampled] = await history(stream, last, ranges[this.range], this.view.signal);
    // The server's clock may differ from the browser's.
    const end = this.points[0]?.[0] ?? Infinity;
    this.points = [...points.filter(([time]) => time < end), ...this.points];
    this.source = `History from ${stream}${isSampled ? ", sampled" : ""}.`;
  }

  private addControls(names: string[]): void {
    const which = select("field", names, this.view.query("field"));
    const range = select("range", Object.keys(ranges), this.range);
    which.onchange = range.onchange = () => {
      changedControl = document.activeElement?.getAttribute("name");
      go(route(["live"], {filter: this.view.query("filter"), subject: this.subject,
                          field: which.value, range: range.value}));
    };
    fill(this.controls, field("Plot", which), field("History", range));
    [which, range].find(each => each.name === changedControl)?.focus();
    changedControl = undefined;
    this.name = which.value;
    this.graph = newGraph(this.place, this.name, this.view.signal);
  }

  private draw(): void {
    if (!this.hasNews) return;
    this.hasNews = false;
    while (this.points.length > pointsMax) {  // thins the live points, and keeps the history
      this.points = this.points.filter((_, at) => at < historyPoints || at % 2 === 0);
    }
    const names = [...this.points.findLast(([, values]) => values.size > 0)?.[1].keys() ?? []];
    if (!this.graph && names.length > 0) this.addControls(names);
    const shown = this.points.filter(([, values]) => values.has(this.name));
    this.graph?.setData([shown.map(([time]) => time), shown.map(([, all]) => all.get(this.name))]);
    this.place.ariaLabel = this.graph ? `Plot of ${this.name}, ${count(shown.length)} points` : "";
    fill(this.note, this.source, this.sampler.isSampling && " Live values are sampled.",
         this.sampler.error && ` ${this.sampler.error}`);
    if (this.newest && !this.latest.querySelector(":focus-visible")) {
      fill(this.latest, messageView(this.newest, this.format));
    }
  }
}

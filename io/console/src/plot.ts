// A plot of one or more series, with its controls. A PlotSpec describes it in an address.
import {type Message, serverNow} from "./bus";
import {ageText, button, count, enteredTime, field, fill, form, inputTime, isoTime, make,
        type Query, say, select, timeText, timeZone} from "./dom";
import {Graph, valueText} from "./graph";
import {type Range, secondsOf, Series, Source} from "./series";
import {checkedSubject, nameOf, subjectOf} from "./topics";

export interface PlotSpec {
  series: {subject: string; field: string}[];
  range: string;  // empty: the shortest from a day on that has a reading
  from: string;  // these two override the range
  to: string;
}

const rangeHours: Record<string, number> =
  {"1 hour": 1, "1 day": 24, "7 days": 168, "30 days": 720, "All": Infinity};
const custom = "Custom";
const seriesMax = 6;
// While it reads, it draws again only after both, because drawing slows the reading down.
const drawIntervalMs = 400;
const drawProgressStep = 0.1;
const undrawn = {version: "", to: 0, at: 0, progress: -1, count: 0};

export function readSpec(parameters: URLSearchParams): PlotSpec {
  const text = (name: string): string => parameters.get(name) ?? "";
  const time = (name: string): string => Number.isNaN(Date.parse(text(name))) ? "" : text(name);
  const others = parameters.getAll("with").map(each => each.split(" "))
    .map(([subject, ...words]) => ({subject, field: words.join(" ")}));
  const series = [{subject: text("subject"), field: text("field")}, ...others].slice(0, seriesMax);
  for (const {subject} of series) checkedSubject(subject);
  return {series, range: Object.hasOwn(rangeHours, text("range")) ? text("range") : "",
          from: time("from"), to: time("to")};
}

export function specQuery({series: [first, ...others], ...times}: PlotSpec): Query {
  return {...first, with: others.map(each => `${each.subject} ${each.field}`), ...times};
}

class LegendRow {
  readonly element: HTMLElement;
  private readonly name = make("bdi");
  private readonly fields = select("field", [], "");
  private readonly value = make("b");
  private readonly detail = make("small");
  private extremes = "";
  private last?: number;

  constructor(at: number, onField: (name: string) => void, remove?: () => void) {
    this.fields.ariaLabel = "Field";
    this.fields.onchange = () => onField(this.fields.value);
    const swatch = make("i", "swatch");
    swatch.style.background = `var(--series-${at})`;
    this.element = make("div", "legend", swatch, this.name, this.fields, this.value, this.detail,
      remove && Object.assign(button("×", remove, "plain"), {ariaLabel: "Remove the series"}));
  }

  // Returns the number of readings.
  summarize(series: Series): number {
    const total = series.columns.total();
    this.last = total?.last[1];
    this.extremes = total && !series.isState
      ? `min ${valueText(total.low[1])} · max ${valueText(total.high[1])}` : "";
    return total?.count ?? 0;
  }

  show({source, field: chosen, isState}: Series, cursor?: [number, number] | null): void {
    say(this.name, nameOf(source.subject));
    const names = [...new Set([...source.fields, chosen])].filter(Boolean);
    if (names.length !== this.fields.length) {
      fill(this.fields, ...names.map(value => make("option", {value}, value)));
      this.fields.value = chosen || source.usualField;
    }
    this.fields.hidden = names.every(each => each === "value");
    const value = cursor === undefined ? this.last : cursor?.[1];
    const age = source.latest &&
      `last seen ${ageText(serverNow() - secondsOf(source.latest) * 1000)} ago`;
    say(this.value, value === undefined ? "" : valueText(value, isState));
    say(this.detail, cursor ? timeText(cursor[0] * 1000) : cursor === null ? "no reading"
      : [this.extremes, age].filter(Boolean).join(" · "));
  }
}

export interface PlotOptions {
  signal: AbortSignal;
  onChange: (spec: PlotSpec) => void;
  known?: Message;  // the last message of the first subject
  suggestions?: () => string[];  // subjects; without them no series can be added or removed
}

export class Plot {
  readonly element: HTMLElement;
  private readonly place = make("div", {className: "graph", role: "img"});
  private readonly legend = make("div");
  private readonly bar = make("progress", {ariaLabel: "Reading the history", value: 0});
  private readonly note = make("small", "source");
  private readonly ranges = select("range", [...Object.keys(rangeHours), custom], "1 day");
  private readonly times = ["from", "to"]
    .map(name => make("input", {name, type: "datetime-local", step: "1"}));
  private readonly timeForm: HTMLElement;
  private readonly graph: Graph;
  private readonly sources = new Map<string, [Source, AbortController]>();
  private usualRange = "";
  private loading = new AbortController();
  private series: Series[] = [];
  private rows: LegendRow[] = [];
  private drawn = undrawn;

  constructor(private spec: PlotSpec, private readonly options: PlotOptions) {
    const reset = (): void => this.change({from: "", to: ""});
    this.graph = new Graph(this.place, {
      onZoom: (from, to) =>
        this.change({from: isoTime(Math.floor(from) * 1000), to: isoTime(Math.ceil(to) * 1000)}),
      onReset: reset, onCursor: () => this.showLegend()}, options.signal);
    this.ranges.onchange = () => {
      const [from, to] = this.span().map(each => isoTime(Math.ceil(each) * 1000));
      this.change(this.ranges.value === custom ? {from, to}
                                               : {range: this.ranges.value, from: "", to: ""});
    };
    this.timeForm = form("row", () => this.applyTimes(), field("From", this.times[0]),
      field("To", this.times[1]), make("button", {}, "Show"), button("Reset", reset));
    this.element = make("div", "plotted",
      make("div", "row", field("History", this.ranges), options.suggestions && this.adder()),
      this.timeForm, this.place, this.bar, this.legend, this.note);
    this.load();
  }

  get source(): Source {
    return this.series[0].source;
  }

  // With the fields and the range that were chosen for the person.
  get shownSpec(): PlotSpec {
    return {...this.spec, range: this.rangeName(),
            series: this.series.map(each => ({subject: each.source.subject, field: each.field}))};
  }

  private adder(): HTMLElement {
    const names = make("datalist", {id: "subjects"});
    const input = make("input", {name: "with", required: true, onfocus: () => fill(names,
      ...this.options.suggestions?.().map(each => make("option", {value: nameOf(each)})) ?? [])});
    input.setAttribute("list", names.id);
    return form("row", () => {
      const {series} = this.shownSpec;
      const subject = checkedSubject(subjectOf(input.value));
      if (series.length === seriesMax) throw new Error(`A plot has at most ${seriesMax} series.`);
      const unused = [...this.sources.get(subject)?.[0].fields ?? []]
        .find(name => !series.some(each => each.subject === subject && each.field === name));
      input.value = "";
      this.change({series: [...series, {subject, field: unused ?? ""}]});
    }, field("Compare with", input), names, make("button", {}, "Add"));
  }

  private applyTimes(): void {
    const from = enteredTime(this.times[0], this.spec.from);
    const to = enteredTime(this.times[1], this.spec.to);
    if (from && to && from >= to) throw new Error("The range must begin before it ends.");
    this.change({from, to});
  }

  private change(part: Partial<PlotSpec>): void {
    this.spec = {...this.spec, ...part};
    this.load();
    this.options.onChange(this.spec);
  }

  private rangeName(): string {
    const latest = this.sources.get(this.spec.series[0].subject)?.[0].latest;
    const age = latest ? serverNow() / 1000 - secondsOf(latest) : 0;
    return this.spec.range || this.usualRange ||
      (Object.keys(rangeHours).slice(1).find(name => age < rangeHours[name] * 3600) ?? "All");
  }

  private range(): Range {
    const {from, to} = this.spec;
    if (from || to) {
      const start = from ? Date.parse(from) / 1000 : 0;
      return {from: () => start, to: to ? Date.parse(to) / 1000 : Infinity};
    }
    // Chosen at the first use, when the age of the last reading is known.
    let seconds = 0;
    return {to: Infinity, from: () =>
      Math.max(0, serverNow() / 1000 - (seconds ||= rangeHours[this.rangeName()] * 3600))};
  }

  // A young subject fills the plot, unless the person has given the times.
  private span(): [number, number] {
    const range = this.range();
    const to = range.to === Infinity ? serverNow() / 1000 : range.to;
    const oldest = Math.min(...this.series.map(each => each.source.oldest), to);
    const from = this.spec.from ? range.from() : Math.max(range.from(), Math.min(oldest, to - 10));
    return [Math.min(from, to - 1), to];
  }

  private sourceOf(subject: string): Source {
    const present = this.sources.get(subject);
    if (present) return present[0];
    const {known, signal} = this.options;
    const stop = new AbortController();
    const source = new Source(subject, AbortSignal.any([signal, stop.signal]),
                              known?.subject === subject ? known : undefined);
    this.sources.set(subject, [source, stop]);
    return source;
  }

  private load(): void {
    const {series, from, to} = this.spec;
    this.loading.abort();
    this.loading = new AbortController();
    const signal = AbortSignal.any([this.options.signal, this.loading.signal]);
    for (const [subject, [, stop]] of this.sources) {
      if (series.some(each => each.subject === subject)) continue;
      stop.abort();
      this.sources.delete(subject);
    }
    const range = this.range();
    this.series = series.map(each =>
      new Series(this.sourceOf(each.subject), each.field, range, signal, () => this.draw()));
    if (this.rows.length !== series.length) this.buildLegend();
    this.timeForm.hidden = !from && !to;
    [this.times[0].value, this.times[1].value] = [inputTime(from), inputTime(to)];
    this.drawn = undrawn;
    this.showState();
  }

  private buildLegend(): void {
    const edit = (action: (series: PlotSpec["series"]) => unknown): void => {
      const {series} = this.shownSpec;
      action(series);
      this.change({series});
    };
    this.rows = this.series.map((_, at) => new LegendRow(at,
      name => edit(series => { series[at].field = name; }),
      at > 0 && this.options.suggestions ? () => edit(series => series.splice(at, 1)) : undefined));
    fill(this.legend, ...this.rows.map(row => row.element));
  }

  private draw(): void {
    if (this.series[0].progress > 0) this.usualRange ||= this.rangeName();
    const [from, to] = this.span();
    const version = String(this.series.map(each => [each.version, each.progress === 1]));
    const isLoading = this.series.some(each => each.progress < 1 && !each.error);
    this.showProgress();
    if (isLoading && (performance.now() < this.drawn.at + drawIntervalMs ||
                      this.bar.value < this.drawn.progress + drawProgressStep)) return;
    this.place.hidden = !isLoading && this.series.every(each => each.source.fields.size === 0);
    if (version !== this.drawn.version || to - this.drawn.to > (to - from) / 1000) {
      for (const each of this.series) each.columns.dropBefore(from);
      const total = this.rows.reduce((sum, row, at) => sum + row.summarize(this.series[at]), 0);
      this.graph.draw(this.series, from, to);
      this.drawn = {version, to, at: performance.now(), progress: this.bar.value, count: total};
    }
    this.showState();
  }

  private showLegend(): void {
    this.rows.forEach((row, at) => row.show(this.series[at], this.graph.atCursor(at)));
  }

  // Returns whether all series have been read.
  private showProgress(): boolean {
    const progress = this.series.reduce((sum, each) => sum + (each.error ? 1 : each.progress), 0);
    return (this.bar.value = progress / this.series.length) === 1;
  }

  private showState(): void {
    const {series, drawn} = this;
    const isRead = this.showProgress();
    this.bar.style.visibility = isRead ? "hidden" : "";
    this.place.ariaBusy = String(!isRead);
    this.place.ariaLabel = `Plot of ${series.map(each => each.field || "nothing").join(" and ")}, ${
      count(drawn.count)} points`;
    const range = this.timeForm.hidden ? this.rangeName() : custom;
    if (this.ranges.value !== range) this.ranges.value = range;
    this.showLegend();
    const notes = series.flatMap(({source, error, progress: share}) => [
      error ? `Cannot read the history: ${error}` : share < 1 ? "Reading the history."
        : source.stream ? `History from ${source.stream}.`
        : `No stream stores ${nameOf(source.subject)}, so it has no history.`,
      source.sampler.hasSkipped && !source.isStreamComplete && "Live values are sampled.",
      source.sampler.error]);
    notes.push(this.place.hidden
      ? this.source.latest !== undefined && "Its payload has no number, and no state such as ON."
      : isRead && drawn.count === 0
        ? series.every(each => !each.error) && "No readings in this range."
      : `Times in ${timeZone}. Drag to zoom.`);
    say(this.note, [...new Set(notes)].filter(Boolean).join(" "));
  }
}

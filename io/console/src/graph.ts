// Draws series with uPlot. Series of one field name share an axis, and so do all states.
import uPlot from "uplot";
import {timeText} from "./dom";
import type {Series} from "./series";

export interface GraphEvents {
  onZoom: (from: number, to: number) => void;
  onReset: () => void;
  onCursor: () => void;
}

const height = 240;
const font = "12px Inter, system-ui, sans-serif";
const stateScale = "state";
const expandGaps = 2;  // uPlot's JoinNullMode: a gap covers the times of the other series too
const timeSteps = [1, 2, 5, 10, 15, 30].flatMap(each => [each, each * 60])
  .concat([1, 3, 6, 12, 24, 48, 96, 168, 336].map(hours => hours * 3600),
          [30, 90, 180, 365, 1825, 3650].map(days => days * 86_400)).sort((a, b) => a - b);

// uPlot's own steps end below what a failed sensor may report, such as the largest float.
const valueSteps = Array.from({length: 333}, (_, at) => at - 24)
  .flatMap(power => [1, 2, 2.5, 5].map(each => Number(`${each}e${power}`)));
const [plain, scientific] = (["standard", "scientific"] as const)
  .map(notation => new Intl.NumberFormat("en", {notation, maximumSignificantDigits: 15}));

export function valueText(value: number, isState = false): string {
  if (isState) return value ? "on" : "off";
  const size = Math.abs(value);
  return (size >= 1e15 || (size < 1e-6 && size > 0) ? scientific : plain).format(value + 0);
}

const scaleOf = (series: Series): string => series.isState ? stateScale : `y ${series.field}`;

// Dates only where a tick is the first or begins a day.
function timeLabels(_: uPlot, ticks: number[], _axis: number, _space: number,
                    step: number): string[] {
  const parts = ticks.map(each => timeText(each * 1000).split(" "));
  return parts.map(([day, time], at) => step >= 86_400 ? day
    : time.slice(0, step < 60 ? 8 : 5) + (day === parts[at - 1]?.[0] ? "" : `\n${day}`));
}

function labelWidth({ctx}: uPlot, labels: string[] | null): number {
  ctx.save();
  ctx.font = font;
  const widths = (labels ?? []).map(each => ctx.measureText(each).width);
  ctx.restore();
  return Math.ceil(Math.max(26, ...widths)) + 14;
}

// Half a date, on a side without an axis. A series without readings has none.
const datePadding: uPlot.PaddingSide = (_, side, hasAxis) => hasAxis[side] ? 0 : 34;

// Readings between two gaps that are too close for a line get a dot.
function isolated(plot: uPlot, series: number, showsAll: boolean): number[] | null {
  if (showsAll) return null;
  const [times, values] = [plot.data[0], plot.data[series]];
  const found: number[] = [];
  let run: number[] = [];
  for (let at = 0; at <= times.length; ++at) {
    if (typeof values[at] === "number") {
      run.push(at);
    } else if (run.length > 0 && (values[at] === null || at === times.length)) {
      const [left, right] = [run[0], run[run.length - 1]].map(i => plot.valToPos(times[i], "x"));
      if (right - left < 2) found.push(...run);
      run = [];
    }
  }
  return found;
}

// The series' own reading at or before the cursor, unless the cursor is in a gap.
function readingAt(plot: uPlot, series: number, cursor: number): number {
  let at = cursor;
  while (at > 0 && plot.data[series][at] === undefined) --at;
  return at;
}

export class Graph {
  private plot?: uPlot;
  private layout = "";
  private span: [number, number] = [0, 1];

  constructor(private readonly place: HTMLElement, private readonly events: GraphEvents,
              signal: AbortSignal) {
    const observer = new ResizeObserver(
      () => place.clientWidth > 0 && this.plot?.setSize({width: place.clientWidth, height}));
    observer.observe(place);
    matchMedia("(prefers-color-scheme: dark)")
      .addEventListener("change", () => this.plot?.redraw(), {signal});
    signal.addEventListener("abort", () => {
      observer.disconnect();
      this.plot?.destroy();
    });
  }

  draw(all: Series[], from: number, to: number): void {
    this.span = [from, to];
    const layout = JSON.stringify(all.map(scaleOf));
    if (!this.plot || layout !== this.layout) {
      this.plot?.destroy();
      this.plot = new uPlot(this.options(all), [[], ...all.map(() => [])], this.place);
      this.layout = layout;
    }
    const tables = all.map(each => each.columns.table());
    this.plot.setData(tables.length === 1 ? tables[0]
                                          : uPlot.join(tables, tables.map(() => [0, expandGaps])));
  }

  // The time and value under the cursor: undefined without a cursor, and null in a gap.
  atCursor(series: number): [number, number] | null | undefined {
    const cursor = this.plot?.cursor.idx;
    if (!this.plot || typeof cursor !== "number" || !this.plot.data[series + 1]) return undefined;
    const at = readingAt(this.plot, series + 1, cursor);
    const value = this.plot.data[series + 1][at];
    return typeof value === "number" ? [this.plot.data[0][at], value] : null;
  }

  private options(all: Series[]): uPlot.Options {
    const colour = (name: string) => (): string =>
      getComputedStyle(this.place).getPropertyValue(name);
    const axis = {stroke: colour("--soft"), grid: {stroke: colour("--line"), width: 1},
                  ticks: {show: false}, font};
    const scales = [...new Set(all.map(scaleOf))];
    const valueAxis = (scale: string, at: number): uPlot.Axis => ({
      ...axis, scale, size: labelWidth, incrs: valueSteps,
      values: (_, ticks, _axis, _space, step) => ticks.map(each => scale === stateScale
        ? valueText(each, true) : valueText(Math.round(each / step) * step)),
      ...scale === stateScale && {splits: () => [0, 1]},
      ...at > 0 && {side: 1, grid: {show: false}},
      ...scales.length > 1 && all.filter(each => scaleOf(each) === scale).length === 1 &&
        {stroke: colour(`--series-${all.map(scaleOf).indexOf(scale)}`)}});
    const onSelect = (plot: uPlot): void => {
      const {left, width} = plot.select;
      plot.setSelect({left: 0, top: 0, width: 0, height: 0}, false);
      if (width < 4) return;
      this.events.onZoom(plot.posToVal(left, "x"), plot.posToVal(left + width, "x"));
    };
    return {
      width: this.place.clientWidth || 300, height, legend: {show: false},
      padding: [10, datePadding, 0, datePadding],
      // Beside numbers, states keep to the bottom, or frequent changes would cover the numbers.
      scales: {x: {range: () => this.span},
               [stateScale]: {range: [-0.15, scales.length > 1 ? 7 : 1.15]}},
      axes: [{...axis, space: 90, incrs: timeSteps, values: timeLabels}, ...scales.map(valueAxis)],
      series: [{}, ...all.map((each, at): uPlot.Series => ({
        scale: scaleOf(each), stroke: colour(`--series-${at}`), width: 1.5,
        points: {filter: isolated, size: 5, fill: colour(`--series-${at}`)},
        ...each.isState && {paths: uPlot.paths.stepped?.({align: 1})}}))],
      cursor: {y: false, drag: {setScale: false}, dataIdx: readingAt, bind: {dblclick: () => () => {
        this.events.onReset();
        return null;
      }}},
      hooks: {setSelect: [onSelect], setCursor: [this.events.onCursor]},
    };
  }
}

// Any number of readings in bounded memory: the first, lowest, highest and last one of each narrow
// span of time. There are more spans than a plot has pixel columns, so it shows every extreme.
export type Point = [seconds: number, value: number];

interface Column {
  first: Point;
  low: Point;
  high: Point;
  last: Point;
  count: number;
}

const columnsMax = 4096;
const gapSecondsMin = 10;
const classesPerOctave = 4;

function merge(into: Column, other: Column): void {
  if (other.first[0] < into.first[0]) into.first = other.first;
  if (other.last[0] >= into.last[0]) into.last = other.last;
  if (other.low[1] < into.low[1]) into.low = other.low;
  if (other.high[1] > into.high[1]) into.high = other.high;
  into.count += other.count;
}

export class Columns {
  private columns = new Map<number, Column>();
  private width = 2 ** -10;  // seconds
  private oldest = Infinity;
  private newest = -Infinity;
  // How many intervals between readings there were, by the logarithm of their milliseconds.
  private readonly intervals: number[] = [];

  add(point: Point): void {
    const [time] = point;
    if (this.columns.size > 0 && time >= this.newest) {
      const size = Math.ceil(classesPerOctave * Math.log2(1 + 1000 * (time - this.newest)));
      this.intervals[size] = (this.intervals[size] ?? 0) + 1;
    }
    this.oldest = Math.min(this.oldest, time);
    this.newest = Math.max(this.newest, time);
    while (this.newest - this.oldest > this.width * columnsMax) {
      const narrow = this.columns.values();
      this.columns = new Map();
      this.width *= 2;
      for (const column of narrow) this.put(column);
    }
    this.put({first: point, low: point, high: point, last: point, count: 1});
  }

  private put(column: Column): void {
    const key = Math.floor(column.first[0] / this.width);
    const present = this.columns.get(key);
    if (present) merge(present, column);
    else this.columns.set(key, column);
  }

  dropBefore(time: number): void {
    if (time <= this.oldest) return;
    for (const [key, column] of this.columns) if (column.last[0] < time) this.columns.delete(key);
    this.oldest = time;
  }

  // All columns as one; undefined without readings.
  total(): Column | undefined {
    let total: Column | undefined;
    for (const column of this.columns.values()) {
      if (total) merge(total, column);
      else total = {...column};
    }
    return total;
  }

  // An outage is four times as long as nine in ten intervals. A sensor that reports only changes
  // has irregular intervals, and so seldom has one.
  private gapSeconds(): number {
    let left = Math.max(1, Math.floor(0.9 * this.intervals.reduce((sum, each) => sum + each, 0)));
    const size = this.intervals.findIndex(each => (left -= each ?? 0) <= 0);
    return Math.max(gapSecondsMin, 4 * 2 ** (size / classesPerOctave) / 1000);
  }

  // Strictly rising times and their values. A null stands for an outage.
  table(): [number[], (number | null)[]] {
    const [times, values]: [number[], (number | null)[]] = [[], []];
    const push = (time: number, value: number | null): void => {
      times.push(Math.max(time, (times.at(-1) ?? -Infinity) + 1e-6));
      values.push(value);
    };
    const gap = this.gapSeconds();
    let previous = Infinity;
    for (const [, {first, low, high, last}] of [...this.columns].sort((a, b) => a[0] - b[0])) {
      if (first[0] - previous > gap) push((previous + first[0]) / 2, null);
      const extremes = low[0] <= high[0] ? [low, high] : [high, low];
      for (const point of new Set([first, ...extremes, last])) push(...point);
      previous = last[0];
    }
    return [times, values];
  }
}

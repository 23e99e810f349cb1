'use strict';
// Draws the items that sim/timeline/page.cc writes. Times are microseconds. Names come from users,
// so they only ever become text nodes.
const byId = id => document.getElementById(id);
const items = JSON.parse(byId('data').textContent).sort((a, b) => a.from - b.from);
const page = items.find(item => item.type === 'page');
const streams = [...new Set(items.map(item => item.stream).filter(Boolean))].sort();
const COLOURS = ['#2f6fd0', '#18866f', '#8a4fc7', '#b3591c', '#b83b8a', '#5c7c1c'];
const colours = new Map(streams.map((name, index) =>
  [name, name === '_meta_' ? '#7d8596' : COLOURS[index % COLOURS.length]]));
const GUTTER = 110, ROW = 19, ROWS_MAX = 6;
const chart = byId('chart');
const itemOf = new WeakMap();
const whole = {from: page.from, to: Math.max(page.to, page.from + 1000)};
let view = whole, width = 0, selected = null, drag = null;

// ---- text ---------------------------------------------------------------------------------------
function durationText(us) {
  const [size, unit] = [[3600e6, 'h'], [60e6, 'min'], [1e6, 's'], [1e3, 'ms']]
    .find(([each]) => us >= each) || [1, 'µs'];
  return Number((us / size).toPrecision(3)) + ' ' + unit;
}
const dateText = us => new Date(us / 1000).toISOString().replace('T', ' ').slice(0, -1);
const timeText = us => page.simulated ? (us / 1e6).toFixed(3) + ' s' : dateText(us);
function tickText(us, step) {
  if (page.simulated) return us / 1e6 + ' s';
  if (step >= 86400e6) return dateText(us).slice(0, 10);
  return step >= 3600e6 ? dateText(us).slice(5, 16) : dateText(us).slice(11, step < 1e6 ? 23 : 19);
}
function detailText(item) {
  return [
    timeText(item.from) + (item.to > item.from ? ' + ' + durationText(item.to - item.from) : ''),
    page.nodes[item.node],
    item.text || `${item.stream}: the slowest acknowledgement took ${durationText(item.latency)}`,
    item.fsync && 'mean fsync ' + durationText(item.fsync),
    Math.abs(item.clock - item.to) > 1e5 && 'its own clock said ' + dateText(item.clock),
  ].filter(Boolean).join(' · ');
}
function element(tag, className, ...children) {
  const node = Object.assign(document.createElement(tag), {className});
  node.append(...children);
  return node;
}

// ---- shapes -------------------------------------------------------------------------------------
const scale = () => (width - GUTTER - 12) / (view.to - view.from);
const xOf = us => GUTTER + (Math.min(Math.max(us, view.from), view.to) - view.from) * scale();
const isInView = item => item.to >= view.from && item.from <= view.to;
function passesFilter(item) {
  const wanted = byId('stream').value;
  return !wanted || (item.streams || [item.stream || wanted]).includes(wanted);
}
function shape(tag, attributes, item) {
  const node = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  if (item) {
    itemOf.set(node, item);
    node.classList.add('item');
    node.classList.toggle('selected', item === selected);
  }
  return chart.appendChild(node);
}
function label(x, y, text, className = '', anchor = 'start') {
  shape('text', {x, y, class: className, 'text-anchor': anchor}).textContent = text;
}
const rowLabel = (y, text) => label(GUTTER - 8, y, text, '', 'end');
function box(item, y, height, className) {
  const x = xOf(item.from);
  return shape('rect', {x, y, height, width: Math.max(3, xOf(item.to) - x), rx: 2,
    class: className, fill: colours.get(item.stream) || 'none'}, item);
}
// Of the items that would cover the same pixels, only the heaviest is drawn.
function thinned(list, weight = item => item.to - item.from) {
  const kept = new Map();
  for (const item of list.filter(isInView)) {
    const key = Math.round(xOf(item.from) / 3);
    if (!kept.has(key) || weight(item) > weight(kept.get(key))) kept.set(key, item);
  }
  return [...kept.values()];
}

// ---- tracks: each returns the y below it --------------------------------------------------------
function drawLaneTitle(y, title) {
  shape('line', {x1: 0, x2: width, y1: y + 4, y2: y + 4, class: 'rule'});
  label(10, y + 20, title, 'lane');
  return y + (title.length > 5 ? 26 : 9);
}
// Overlapping bars go to separate rows.
function drawBars(y, title, list, classOf) {
  const rows = [];
  let hidden = 0;
  for (const item of list) {
    const row = rows.find(each => each.at(-1).to <= item.from);
    if (row) row.push(item);
    else if (rows.length < ROWS_MAX) rows.push([item]);
    else ++hidden;
  }
  if (rows.length) rowLabel(y + 12, title);
  for (const row of rows) {
    for (const item of thinned(row)) {
      const className = classOf(item), text = item.label || item.text.split(';')[0];
      const letters = Math.floor((xOf(item.to) - xOf(item.from) - 6) / 6.2);
      box(item, y, ROW - 3, className);
      if (letters < 4) continue;
      label(xOf(item.from) + 4, y + 12,
        text.length > letters ? text.slice(0, letters - 1) + '…' : text,
        ['cause', 'inject'].includes(className) ? 'dark' : 'light');
    }
    y += ROW;
  }
  if (hidden) label(GUTTER, y + 11, `${hidden} more; select a stream to see its own`);
  return y + (hidden ? ROW : 0);
}
// The range of committed sequences in view, by stream; the same in every lane.
function progressRanges(progress) {
  const ranges = new Map();
  for (const {stream, index} of progress.filter(isInView)) {
    const [low, high] = ranges.get(stream) || [index, index];
    ranges.set(stream, [Math.min(low, index), Math.max(high, index)]);
  }
  return [...ranges].sort(([, a], [, b]) => b[1] - b[0] - a[1] + a[0]).slice(0, ROWS_MAX);
}
function drawProgress(y, list, ranges) {
  const height = 40;
  if (!list.length) return y;
  rowLabel(y + height / 2 + 6, 'committed');
  for (const [stream, [low, high]] of ranges) {
    const yOf = item => y + 3 + (height - 6) * (1 - (item.index - low) / (high - low || 1));
    const own = list.filter(item => item.stream === stream && item.to <= view.to);
    const points = thinned(own, item => item.to).sort((a, b) => a.to - b.to);
    // A second without progress has no sample; a long gap may just not have been sampled.
    const path = points.flatMap((item, at) => {
      const before = points[at - 1], gap = item.from - before?.to;
      const flat = gap > 0 && gap < 15e6 ? [xOf(item.from), yOf(before)] : [];
      return [...flat, xOf(item.to), yOf(item)];
    });
    shape('polyline', {points: path.join(' '), stroke: colours.get(stream)});
    for (const item of points) {
      shape('circle', {cx: xOf(item.to), cy: yOf(item), r: 2.2, fill: colours.get(stream)}, item);
    }
  }
  return y + height;
}
// A logarithmic scale from 100 µs to 10 s.
function drawLatency(y, list) {
  const height = 70;
  const heightOf = us => Math.min(height, Math.max(1, (Math.log10(us) - 2) / 5 * height));
  for (const us of [1e3, 1e4, 1e5, 1e6]) {
    const level = y + height - heightOf(us);
    shape('line', {x1: GUTTER, x2: xOf(view.to), y1: level, y2: level, class: 'rule'});
    rowLabel(level + 4, durationText(us));
  }
  for (const summaries of [true, false]) {
    const part = list.filter(item => (item.type === 'summary') === summaries);
    for (const item of thinned(part, each => each.latency)) {
      const size = heightOf(item.latency);
      box(item, y + height - size, size, 'latency').setAttribute('opacity', summaries ? .25 : .8);
    }
  }
  return y + height;
}
function drawAxis(height) {
  const wanted = 110 / scale();
  const step = [1e3, 5e3, 2e4, 1e5, 2e5, 5e5, 1e6, 2e6, 5e6, 1e7, 3e7, 6e7, 12e7, 3e8, 9e8, 36e8,
    108e8, 432e8].find(each => each >= wanted) || Math.ceil(wanted / 864e8) * 864e8;
  for (let us = Math.ceil(view.from / step) * step; us <= view.to; us += step) {
    chart.prepend(shape('line', {x1: xOf(us), x2: xOf(us), y1: 22, y2: height, class: 'rule'}));
    if (xOf(us) < width - 35) label(xOf(us), 16, tickText(us, step), '', 'middle');
  }
}

function draw() {
  const shown = items.filter(passesFilter);
  const ofType = (...types) => shown.filter(item => types.includes(item.type));
  const tagged = tag => shown.filter(item => item.tag === tag);
  const progress = ofType('sample', 'summary');
  width = Math.max(chart.clientWidth, GUTTER + 100);
  chart.replaceChildren();
  const ranges = progressRanges(progress);
  let y = drawBars(26, 'injected', tagged('inject'), () => 'inject');
  y = drawBars(y, 'stalls', tagged('stall'), () => 'stall');
  page.nodes.forEach((name, node) => {
    const own = list => list.filter(item => item.node === node);
    y = drawLaneTitle(y, name);
    y = drawBars(y, 'faults', own(ofType('cause')), item => item.down ? 'cause down' : 'cause');
    y = drawBars(y, 'leads', own(ofType('leadership')), () => 'leadership');
    y = drawProgress(y, own(progress), ranges);
    rowLabel(y + 11, 'events');
    for (const item of thinned(own(ofType('event')))) box(item, y + 2, 11, 'event');
    y += 16;
  });
  y = page.simulated
    ? drawLatency(drawLaneTitle(y, 'Client latency (slowest acknowledgement)'), ofType('ack'))
    : drawLatency(drawLaneTitle(y, 'Publish latency (mean, measured at the leader)'),
      progress.filter(item => item.latency));
  for (const item of thinned(tagged('stall'))) chart.prepend(box(item, 22, y - 22, 'shade'));
  for (const item of thinned(tagged('FAILED'))) box(item, 20, y - 20, 'violation');
  drawAxis(y);
  chart.setAttribute('height', y + 10);
  byId('range').textContent = `${timeText(view.from)} to ${timeText(view.to)}` +
    (page.simulated ? ', simulated' : ' UTC');
}

// ---- interaction --------------------------------------------------------------------------------
function show(from, length) {
  const size = Math.min(Math.max(length, 1000), whole.to - whole.from);
  const start = Math.min(Math.max(from, whole.from), whole.to - size);
  view = {from: start, to: start + size};
  draw();
}
function zoom(factor, event) {
  const centre = !event ? (view.from + view.to) / 2
    : view.from + (event.clientX - chart.getBoundingClientRect().left - GUTTER) / scale();
  show(centre - (centre - view.from) * factor, (view.to - view.from) * factor);
}
// One mark stands for all of a node's events at that place.
function select(item) {
  const together = item.type !== 'event' ? [item] : items.filter(each =>
    each.type === 'event' && each.node === item.node && passesFilter(each) &&
    Math.abs(each.from - item.from) * scale() <= 3);
  selected = item;
  byId('detail').replaceChildren(
    ...together.slice(0, 12).map(each => element('div', '', detailText(each))),
    together.length > 12 ? `${together.length - 12} more; zoom in or select a stream` : '');
}
function listNarrative() {
  const lines = items.filter(item => item.type === 'line' && passesFilter(item));
  const row = (className, ...cells) =>
    element('tr', className, ...cells.map(cell => element('td', '', cell)));
  const rows = lines.map(line => {
    const button = element('button', '', timeText(line.from));
    button.addEventListener('click', () => {
      const margin = Math.max(3e6, (line.to - line.from) / 2);
      select(line);
      show(line.from - margin, line.to - line.from + 2 * margin);
      chart.scrollIntoView({block: 'nearest'});
    });
    return row(line.tag, button, line.tag, line.text);
  });
  byId('narrative').replaceChildren();
  for (const each of rows) byId('narrative').append(each);
  if (!rows.length) byId('narrative').append(row('', 'No fault, stall or leader change.'));
}

chart.addEventListener('pointerdown', event => { drag = {x: event.clientX, from: view.from}; });
addEventListener('pointerup', () => { drag = null; });
addEventListener('pointercancel', () => { drag = null; });
addEventListener('pointermove', event => {
  if (!drag || Math.abs(event.clientX - drag.x) < 4) return;
  show(drag.from - (event.clientX - drag.x) / scale(), view.to - view.from);
});
chart.addEventListener('click', event => {
  if (!itemOf.has(event.target)) return;
  select(itemOf.get(event.target));
  chart.querySelectorAll('.selected').forEach(node => node.classList.remove('selected'));
  event.target.classList.add('selected');
});
chart.addEventListener('dblclick', event => zoom(.25, event));
chart.addEventListener('wheel', event => {
  if (!event.ctrlKey && !event.metaKey) return;
  event.preventDefault();
  zoom(event.deltaY > 0 ? 1.25 : .8, event);
}, {passive: false});
byId('zoom-in').addEventListener('click', () => zoom(.5));
byId('zoom-out').addEventListener('click', () => zoom(2));
byId('reset').addEventListener('click', () => show(whole.from, Infinity));
byId('stream').addEventListener('change', () => { listNarrative(); draw(); });
addEventListener('resize', draw);

document.title = byId('title').textContent = 'Timeline of ' + page.title;
for (const name of streams) byId('stream').append(new Option(name, name));
byId('notes').append(...page.notes.map(note => element('li', '', note)),
  ...items.filter(item => item.type === 'verdict').map(({holds, inconclusive, text}) =>
    element('li', holds ? 'holds' : 'fails',
      (holds ? 'OK: ' : inconclusive ? 'Unknown: ' : 'Failed: ') + text)));
listNarrative();
draw();

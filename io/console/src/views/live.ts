// All subjects with their last values and ages, and beside them the chosen one with its plot.
import {type Message, serverNow} from "../bus";
import {ageText, button, card, count, empty, every, field, fill, form, go, link, make, plural,
        queryText, route, say, table, type View} from "../dom";
import {clearRetained} from "../mqtt";
import {isFromMqtt, messageView} from "../payload";
import {Plot, readSpec, specQuery} from "../plot";
import {Sampler} from "../sampler";
import {checkedFilter, nameOf, preferTopics, showsTopics, subjectOf,
        subjectToTopic} from "../topics";
import {type Branch, StoredValues, SubjectTree} from "../tree";
import {pin} from "./overview";

const rowsMax = 300;
const childrenShown = 100;
const intervalMs = 500;
const internal = /^(_INBOX\.|\$(JS|JSC|SYS|MQTT|NRG|O)\.)/;
const order = new Intl.Collator("en", {numeric: true});
const folded = new Map<string, boolean>();  // kept from one view to the next

interface Line {
  branch: Branch;
  name: string;
  depth: number;
  isFolded?: boolean;  // undefined: it has nothing to fold
}

const silentBelow = (branch: Branch, now: number): number => [...branch.children.values()]
  .reduce((sum, child) => sum + Number(child.isSilent(now)) + silentBelow(child, now), 0);

class SubjectTable {
  readonly element = table(["Name", "Last value|text", "Age|number", "Rate|number small"], []);
  chosen = "";
  search = "";
  showsOnlySilent = false;
  isCut = false;
  private readonly body = this.element.querySelector("tbody") as HTMLElement;
  private readonly rows = new WeakMap<Branch, HTMLTableRowElement>();

  constructor(private readonly tree: SubjectTree, private readonly filter: string) {
    this.element.classList.add("tree");
  }

  // A level without a value and with one child shares its line with that child.
  private addLines(parent: Branch, depth: number, lines: Line[]): Line[] {
    const children = [...parent.children.values()];
    const shownMax = this.tree.all.length > rowsMax ? childrenShown : rowsMax;
    this.isCut ||= children.length > shownMax;
    const shown = children.slice(0, shownMax).sort((a, b) => order.compare(a.token, b.token));
    for (let branch of shown) {
      if (lines.length > rowsMax) break;
      while (branch.value === undefined && branch.children.size === 1) {
        [branch] = branch.children.values();
      }
      const tail = branch.subject.slice(parent === this.tree.root ? 0 : parent.subject.length + 1);
      const isLarge = this.tree.all.length > rowsMax && (depth > 1 || branch.children.size > 30);
      const isFolded = branch.children.size > 0 ? folded.get(branch.subject) ?? isLarge : undefined;
      lines.push({branch, name: nameOf(tail), depth, isFolded});
      if (isFolded === false) this.addLines(branch, depth + 1, lines);
    }
    return lines;
  }

  private foundLines(now: number): Line[] {
    const words = this.search.toLowerCase().split(/\s+/);
    return this.tree.all
      .filter(each => this.showsOnlySilent ? each.isSilent(now) : each.value !== undefined)
      .map(branch => ({branch, name: nameOf(branch.subject), depth: 0}))
      .filter(({branch, name}) =>
        words.every(word => `${name} ${branch.value}`.toLowerCase().includes(word)))
      .slice(0, rowsMax + 1).sort((a, b) => order.compare(a.name, b.name));
  }

  private rowOf({branch, name, depth, isFolded}: Line, now: number): HTMLTableRowElement {
    const {subject, value, rate} = branch;
    const row = this.rows.get(branch) ?? make("tr", {},
      make("td", {}, make("button", {type: "button", className: "plain"}), make("a"),
           make("small", "tag")),
      make("td", "text"), make("td", "number"), make("td", "number small"));
    this.rows.set(branch, row);
    const [toggle, anchor, tag] =
      row.cells[0].children as unknown as [HTMLElement, HTMLAnchorElement, HTMLElement];
    row.cells[0].style.setProperty("--depth", String(Math.min(depth, 8)));
    toggle.style.visibility = isFolded === undefined ? "hidden" : "";
    Object.assign(toggle, {ariaExpanded: String(!isFolded), ariaLabel: `Expand ${nameOf(subject)}`,
      onclick: () => {
        folded.set(subject, !isFolded);
        this.draw();
      }});
    say(toggle, isFolded ? "▸" : "▾");
    if (anchor.textContent !== name) {
      fill(anchor, ...name.split(/(?<=[./])/).flatMap(level => [level, make("wbr")]));
    }
    anchor.title = nameOf(subject);
    anchor.href = route(["live"], value === undefined ? {filter: `${subject}.>`}
                                                      : {filter: this.filter, subject});
    say(tag, branch.isRetained ? "retained" : "");
    const isSilent = branch.isSilent(now);
    const hidden = isFolded ? silentBelow(branch, now) : 0;
    row.classList.toggle("chosen", subject === this.chosen);
    row.classList.toggle("silent", isSilent || hidden > 0);
    say(row.cells[1], value ?? (isFolded ? `${count(branch.children.size)} below` : ""));
    say(row.cells[2], hidden > 0 ? `${count(hidden)} silent` : value === undefined ? ""
      : (isSilent ? "silent " : "") + ageText(now - branch.time));
    say(row.cells[3], rate < 0.05 ? "" : `${rate.toFixed(rate < 10 ? 1 : 0)}/s`);
    return row;
  }

  draw(): void {
    const now = serverNow();
    this.isCut = this.tree.isFull;
    const lines = this.search || this.showsOnlySilent ? this.foundLines(now)
                                                      : this.addLines(this.tree.root, 0, []);
    this.isCut ||= lines.length > rowsMax;
    const shown = lines.slice(0, rowsMax).map(each => this.rowOf(each, now));
    if (shown.length !== this.body.children.length ||
        shown.some((row, at) => row !== this.body.children[at])) {
      const focused = document.activeElement as HTMLElement | null;
      this.body.replaceChildren(...shown);
      if (focused !== document.activeElement) focused?.focus({preventScroll: true});
    }
    this.element.hidden = shown.length === 0;
  }
}

function subjectPanel(parameters: URLSearchParams, tree: SubjectTree,
                      signal: AbortSignal): HTMLElement {
  if (!parameters.get("subject")) {
    return card("Message", [], empty("Choose a name to see its last message and plot it."));
  }
  const spec = readSpec(parameters);
  const [{subject}] = spec.series;
  const filter = parameters.get("filter") ?? "";
  const plot = new Plot(spec, {
    signal, known: tree.find(subject)?.message,
    suggestions: () => tree.all.filter(each => each.value !== undefined).slice(0, 1000)
      .map(each => each.subject),
    onChange: fresh =>
      history.pushState(null, "", route(["live"], {filter, ...specQuery(fresh)}))});
  const topic = subjectToTopic(subject) ?? subject;
  const clear = button("Clear retained", () => clearRetained(topic), "danger");
  const latest = make("div", {}, empty("Waiting for a message."));
  const format = {format: ""};
  let shown: Message | undefined;
  const draw = (): void => {
    const {latest: message, hasRetained} = plot.source;
    clear.hidden = !hasRetained;
    if (!message || message === shown || latest.querySelector(":focus-visible")) return;
    fill(latest, messageView(shown = message, format));
  };
  draw();
  every(intervalMs / 2, signal, draw);
  const publish = (): void => go(route(["publish"],
    shown && isFromMqtt(shown) || showsTopics() ? {topic} : {subject}));
  return card(nameOf(subject), [make("div", "row",
    button("Pin to overview", () => pin(queryText(specQuery(plot.shownSpec)))),
    button("Publish", publish), clear)], plot.element, latest);
}

function subjectList(view: View, tree: SubjectTree, rows: SubjectTable): HTMLElement {
  const filter = view.query("filter") || ">";
  const sampler = new Sampler(filter, view.signal, message => {
    if (internal.test(message.subject) && !internal.test(filter)) return;
    if (isFromMqtt(message)) preferTopics();
    tree.addLive(message);
  }, () => stored.reread());
  const stored = new StoredValues(tree, filter, view.signal);
  const note = make("p", {className: "warning", role: "status"});
  const nothing = empty("No messages yet. ", link("Publish one", ["publish"]),
    ", or start a sensor.");
  const unmatched = empty("Nothing matches.");
  const silent = button("", () => {
    rows.showsOnlySilent = !rows.showsOnlySilent;
    draw();
  }, "silent");
  const draw = (): void => {
    rows.draw();
    const now = serverNow();
    const silentCount = tree.all.filter(each => each.isSilent(now)).length;
    say(silent, `${count(silentCount)} silent`);
    silent.hidden = silentCount === 0 && !rows.showsOnlySilent;
    silent.ariaPressed = String(rows.showsOnlySilent);
    nothing.hidden = tree.all.length > 0 || stored.isLoading;
    unmatched.hidden = tree.all.length === 0 || !rows.element.hidden;
    const inDoubt = tree.all.filter(each => each.isInDoubt).length;
    say(note, [sampler.error ? `${sampler.error}. Enter a filter that your user may subscribe to.`
      : sampler.isSampling ? "This is a sample: more messages arrive than the rates show."
      : rows.isCut ? "Not all names are shown. Search, or narrow the filter." : "",
      inDoubt > 0 && `Messages were missed, so ${plural(inDoubt, "value")} may be out of date.`,
      ...stored.notes].filter(Boolean).join(" "));
  };
  every(intervalMs, view.signal, () => tree.updateRates(intervalMs));
  let ticks = 0;
  every(intervalMs / 5, view.signal, () => (++ticks < 10 || ticks % 5 === 0) && draw());
  draw();
  const search = make("input", {name: "search", type: "search", oninput: () => {
    rows.search = search.value.trim();
    draw();
  }});
  const input = make("input", {name: "filter", value: nameOf(filter)});
  const watch = (): void =>
    go(route(["live"], {filter: checkedFilter(subjectOf(input.value, filter) || ">")}));
  return card("Sensors and subjects", [silent], make("div", "row finder",
    field("Search", search),
    form("row", watch, field("Filter", input), make("button", {}, "Watch"))),
    note, nothing, unmatched, rows.element);
}

export function liveView(view: View): HTMLElement {
  const filter = view.query("filter");
  checkedFilter(filter || ">");
  const tree = new SubjectTree();
  const rows = new SubjectTable(tree, filter);
  const panel = make("div", "panel");
  let leaving = new AbortController();
  // A click changes only the panel, so that the tree keeps what it has seen.
  const follow = (parameters: URLSearchParams): boolean => {
    if ((parameters.get("filter") ?? "") !== filter) return false;
    leaving.abort();
    leaving = new AbortController();
    fill(panel, subjectPanel(parameters, tree, AbortSignal.any([view.signal, leaving.signal])));
    rows.chosen = parameters.get("subject") ?? "";
    rows.draw();
    if (panel.isConnected) panel.scrollIntoView({block: "nearest"});
    return true;
  };
  follow(view.parameters);
  view.follow = follow;
  return make("div", "split", subjectList(view, tree, rows), panel);
}

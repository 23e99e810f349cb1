// A live tree of subjects with their last values and rates.
import {api, getMessage, listed, type Message, type StreamInfo} from "../bus";
import {button, card, count, empty, every, field, form, go, link, make, route, select, table,
        type View} from "../dom";
import {preview} from "../payload";
import {SubjectPanel} from "../plot";
import {Sampler} from "../sampler";

const nodesMax = 20_000;
const rowsMax = 300;
const childrenShown = 100;
const intervalMs = 500;
const internal = /^(_INBOX\.|\$(JS|JSC|SYS|MQTT|NRG|O)\.)/;
const order = new Intl.Collator("en", {numeric: true});
// Kept from one view to the next.
const folded = new Map<string, boolean>();
let naming = "Subjects";

function topicLevel(token: string): string {
  return token === "/" ? "" : token.replace(/\/\/|\/%([0-9A-F]{2})/g,
    (_, code?: string) => code ? String.fromCharCode(parseInt(code, 16)) : ".");
}

// An MQTT topic filter as the server maps it. Other text is a subject filter already.
function subjectFilter(text: string): string {
  const isTopic = /(^|\/)(\+(\/|$)|#$)/.test(text) || (naming !== "Subjects" && text.includes("/"));
  if (!isTopic || /(^|\.)[*>](\.|$)/.test(text)) return text;
  return text.split("/").map(level => level === "#" ? ">" : level === "+" ? "*"
    : level.replaceAll(".", "//").replaceAll(" ", "/%20") || "/").join(".");
}

function matches(pattern: string, subject: string): boolean {
  const tokens = subject.split(".");
  const wanted = pattern.split(".");
  return (wanted.at(-1) === ">" ? tokens.length >= wanted.length : tokens.length === wanted.length)
    && wanted.every((each, at) => each === ">" || each === "*" || each === tokens[at]);
}

class Branch {
  readonly children = new Map<string, Branch>();
  value?: string;
  stream?: string;  // has its last value, which is not fetched yet
  row?: HTMLTableRowElement;
  arrived = 0;
  rate = 0;

  constructor(readonly token: string, readonly subject: string, readonly depth: number) {}

  get isFolded(): boolean {
    return folded.get(this.subject) ?? (this.depth > 2 || this.children.size > 30);
  }
}

class SubjectTree {
  readonly root = new Branch("", "", -1);
  readonly all: Branch[] = [];
  private ticks = 0;

  // Undefined if the tree is full.
  find(subject: string, arrived: number): Branch | undefined {
    let branch = this.root;
    for (const token of subject.split(".")) {
      let child = branch.children.get(token);
      if (!child) {
        if (this.all.length >= nodesMax) return undefined;
        child = new Branch(token, branch === this.root ? token : `${branch.subject}.${token}`,
                           branch.depth + 1);
        branch.children.set(token, child);
        this.all.push(child);
      }
      branch = child;
      branch.arrived += arrived;
    }
    return branch;
  }

  add(message: Message): void {
    const branch = this.find(message.subject, 1);
    if (branch) branch.value = preview(message.data);
  }

  // An average over about ten seconds.
  updateRates(): void {
    const weight = 1 / Math.min(++this.ticks, 20);
    for (const branch of this.all) {
      branch.rate += (branch.arrived * 1000 / intervalMs - branch.rate) * weight;
      branch.arrived = 0;
    }
  }

  visible(branch = this.root, found: Branch[] = []): Branch[] {
    const children = [...branch.children.values()].slice(0, childrenShown);
    for (const child of children.sort((a, b) => order.compare(a.token, b.token))) {
      if (found.length >= rowsMax) break;
      found.push(child);
      if (!child.isFolded) this.visible(child, found);
    }
    return found;
  }
}

// So that a sensor that reports once an hour appears at once. Large streams would take too long.
async function addStoredSubjects(tree: SubjectTree, filter: string): Promise<void> {
  const [streams] = await listed<StreamInfo>("STREAM.LIST", "streams");
  const small = streams.filter(({config, state}) =>
    (state.num_subjects ?? 0) <= 2000 && !/^(KV_|OBJ_|\$MQTT)/.test(config.name));
  for (const {config: {name}} of small.slice(0, 20)) {
    const {state} = await api<StreamInfo>(`STREAM.INFO.${name}`, {subjects_filter: filter});
    for (const subject of Object.keys(state.subjects ?? {})) {
      const branch = matches(filter, subject) && tree.find(subject, 0);
      if (branch) branch.stream = name;
    }
  }
}

function say(node: Element, text: string): void {
  if (node.textContent !== text) node.textContent = text;
}

function rowOf(branch: Branch, view: View, redraw: () => void): HTMLTableRowElement {
  const {subject, stream} = branch;
  const fold = (): void => {
    folded.set(subject, !branch.isFolded);
    redraw();
  };
  const row = branch.row ??= make("tr", subject === view.query("subject") ? "chosen" : "",
    make("td", {}, button("", fold, "plain"), make("a")), make("td", "text"), make("td", "number"));
  const [toggle, name] = [row.querySelector("button"), row.querySelector("a")];
  if (!toggle || !name) return row;
  row.cells[0].style.paddingLeft = `${Math.min(branch.depth, 8)}em`;
  toggle.style.visibility = branch.children.size > 0 ? "" : "hidden";
  Object.assign(toggle, {ariaExpanded: String(!branch.isFolded), ariaLabel: `Expand ${subject}`});
  say(toggle, branch.isFolded ? "▸" : "▾");
  say(name, (naming === "Subjects" ? branch.token : topicLevel(branch.token)) || "(empty)");
  const isLeaf = branch.value !== undefined || branch.children.size === 0;
  name.href = route(["live"], isLeaf ? {filter: view.query("filter"), subject}
                                     : {filter: `${subject}.>`});
  say(row.cells[1], branch.value ??
      (isLeaf || !branch.isFolded ? "" : `${count(branch.children.size)} below`));
  say(row.cells[2], branch.rate < 0.05 ? "" : `${branch.rate.toFixed(branch.rate < 10 ? 1 : 0)}/s`);
  if (stream && branch.value === undefined) {
    branch.stream = undefined;
    getMessage(stream, {last_by_subj: subject}).then(
      last => { branch.value ??= last && preview(last.data); }, () => { branch.value ??= ""; });
  }
  return row;
}

export function liveView(view: View): HTMLElement {
  const filter = view.query("filter") || ">";
  const subject = view.query("subject");
  if (/\s/.test(filter + subject)) throw new Error("A subject cannot contain spaces.");
  const tree = new SubjectTree();
  const sampler = new Sampler(filter, view.signal, message => {
    if (!internal.test(message.subject) || internal.test(filter)) tree.add(message);
  });
  const note = make("p", {className: "warning", role: "status"});
  const rows = table(["Name", "Last value|text", "Rate|number"], []);
  const nothing = empty("No messages yet. ", link("Publish one", ["publish"]),
    ", or start a sensor.");
  const body = rows.querySelector("tbody") as HTMLElement;
  rows.classList.add("tree");
  const draw = (): void => {
    const branches = tree.visible();
    const shown = branches.map(each => rowOf(each, view, draw));
    if (shown.length !== body.children.length || shown.some((row, at) =>
      row !== body.children[at])) {
      const focused = document.activeElement as HTMLElement | null;
      body.replaceChildren(...shown);
      focused?.focus({preventScroll: true});
    }
    rows.hidden = !(nothing.hidden = shown.length > 0);
    const isCut = tree.all.length >= nodesMax || shown.length >= rowsMax || [tree.root, ...branches]
      .some(each => each.children.size > childrenShown && (each === tree.root || !each.isFolded));
    say(note, sampler.error ? `${sampler.error}. Enter a filter that your user may subscribe to.`
      : sampler.isSampling ? "This is a sample: more messages arrive than the rates show."
      : isCut ? "Not all subjects are shown. Narrow the filter." : "");
  };
  every(intervalMs, view.signal, () => {
    tree.updateRates();
    draw();
  });
  // A user without access to streams still gets the live messages.
  addStoredSubjects(tree, filter).then(draw, draw);
  const input = make("input", {name: "filter", value: filter});
  const names = select("naming", ["Subjects", "MQTT topics"], naming);
  names.onchange = () => { naming = names.value; };
  const watch = (): void => go(route(["live"],
    {filter: input.value === filter ? filter : subjectFilter(input.value.trim())}));
  const search =
    form("row", watch, field("Filter", input), field("Names", names), make("button", {}, "Watch"));
  return make("div", "split", card("Live subjects", [], search, note, nothing, rows),
    subject ? new SubjectPanel(subject, view).element
            : card("Message", [], empty("Choose a subject to see its last message and plot it.")));
}

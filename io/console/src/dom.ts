// Elements and formats that all views use. Strings always become text nodes.
export type Child = Node | string | false | null | undefined;
type Tags = HTMLElementTagNameMap;

export function make<K extends keyof Tags>(
  tag: K, properties: Partial<Tags[K]> | string = {}, ...children: Child[]): Tags[K] {
  const element = document.createElement(tag);
  Object.assign(element, typeof properties === "string" ? {className: properties} : properties);
  return fill(element, ...children);
}

export function fill<E extends Element>(element: E, ...children: Child[]): E {
  element.replaceChildren(...children.filter((each): each is Node | string => Boolean(each)));
  return element;
}

export const byId = (id: string): HTMLElement => document.getElementById(id) as HTMLElement;
export const errorText = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);
export const empty = (...text: Child[]): HTMLElement => make("p", "empty", ...text);
export const field = (title: string, input: HTMLElement): HTMLElement =>
  make("label", {}, title, input);
export const count = (value: number): string => value.toLocaleString("en");
export const plural = (value: number, noun: string): string =>
  `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

export function bytes(value: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(value, 1)) / 10));
  const unit = ["B", "KiB", "MiB", "GiB", "TiB"][power];
  return `${(value / 1024 ** power).toFixed(power > 0 ? 1 : 0)} ${unit}`;
}

export const timeText = (time: string | number): string => new Date(time).toLocaleString("sv");

// For an input of the type datetime-local.
export const inputTime = (time: string | number): string =>
  time === "" ? "" : timeText(time).replace(" ", "T");

export const timeZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

export const isoTime = (milliseconds: number): string =>
  Number.isNaN(milliseconds) ? "" : new Date(milliseconds).toISOString();

// In UTC, from an input that began with inputTime(`before`). An untouched one keeps that time,
// because an hour occurs twice when daylight saving ends.
export function enteredTime({value}: HTMLInputElement, before: string): string {
  const time = Date.parse(value);
  return isoTime(time === Date.parse(inputTime(before)) ? Date.parse(before) : time);
}

export function ageText(milliseconds: number): string {
  const seconds = Math.max(0, milliseconds / 1000);
  const [size, unit] = seconds >= 172_800 ? [86_400, "d"] : seconds >= 7200 ? [3600, "h"]
    : seconds >= 120 ? [60, "min"] : [1, "s"];
  return `${Math.floor(seconds / size)} ${unit}`;
}

export function say(node: Element, text: string): void {
  if (node.textContent !== text) node.textContent = text;
}

export type Query = Record<string, string | string[]>;

export const queryText = (query: Query): string => new URLSearchParams(Object.entries(query)
  .flatMap(([name, values]) => [values].flat().filter(Boolean).map(each => [name, each])))
  .toString();

export function route(path: string[], query: Query = {}): string {
  const text = queryText(query);
  return `#/${path.map(encodeURIComponent).join("/")}${text && "?" + text}`;
}

export const link = (text: string, path: string[], query: Query = {}): HTMLElement =>
  make("a", {href: route(path, query)}, make("bdi", {}, text));

// Shows the view at `hash`, also if it is the current one.
export function go(hash: string = location.hash): void {
  if (hash === location.hash) dispatchEvent(new Event("hashchange"));
  else location.hash = hash;
}

let noticeTimer = 0;
export function notify(text: string, isBad = false): void {
  const notice = Object.assign(fill(byId("notice"), text),
    {hidden: text === "", className: isBad ? "bad" : ""});
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => { notice.hidden = true; }, isBad ? 20_000 : 6000);
}

export function clearError(): void {
  if (byId("notice").className === "bad") notify("");
}

export const reporting = (action: () => unknown) => async (): Promise<void> => {
  clearError();
  try {
    await action();
  } catch (error) {
    notify(errorText(error), true);
  }
};

// Ignores calls while the action runs.
function exclusive(action: () => unknown): () => Promise<void> {
  let running: Promise<void> | undefined;
  return () => running ??= reporting(action)().finally(() => { running = undefined; });
}

// On a fast link, an action is over before the second click of a double click.
const isRepeat = (click: MouseEvent): boolean =>
  click.detail > 1 && click.target instanceof HTMLButtonElement;

export function button(text: string, action: () => unknown, className = ""): HTMLButtonElement {
  const run = exclusive(action);
  const onclick = (click: MouseEvent): unknown => isRepeat(click) || run();
  return make("button", {type: "button", className, onclick}, text);
}

export const submit = (text: string): HTMLElement => make("button", "primary", text);

export function form(className: string, action: () => unknown, ...children: Child[]): HTMLElement {
  const run = exclusive(action);
  const onclick = (click: MouseEvent): void => {
    if (isRepeat(click)) click.preventDefault();
  };
  const onsubmit = (event: Event): void => {
    event.preventDefault();
    void run();
  };
  return make("form", {className, onclick, onsubmit}, ...children);
}

export function select(name: string, values: string[], value: string): HTMLSelectElement {
  const options = values.map(each => make("option", {value: each}, each));
  const element = make("select", {name}, ...options);
  element.value = values.includes(value) ? value : values[0];
  return element;
}

export function card(title: Child, actions: Child[], ...content: Child[]): HTMLElement {
  return make("section", "card",
    make("div", "head", make("h2", {}, make("bdi", {}, title)), ...actions), ...content);
}

// A title may end in a class for its cells, after "|".
export function table(titles: string[], rows: Child[][]): HTMLElement {
  const columns = titles.map(each => each.split("|"));
  const head = columns.map(([title, looks]) => make("th", looks ?? "", title));
  const body = rows.map(row =>
    make("tr", {}, ...row.map((cell, at) => make("td", columns[at][1] ?? "", cell))));
  return make("div", "scroll",
    make("table", {}, make("thead", {}, make("tr", {}, ...head)), make("tbody", {}, ...body)));
}

export function vitals(values: Record<string, string>): HTMLElement {
  return make("dl", "card vitals", ...Object.entries(values).map(([title, value]) =>
    make("div", {}, make("dt", {}, title), make("dd", {}, value))));
}

const quoted = (word: string): string =>
  /^[\w./=,:@+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
export const commandText = (words: string[]): string => words.map(quoted).join(" ");

// Says what an action removes, and runs it only after a confirmation.
export function confirmed(verb: string, effect: string, command: string[],
                          action: () => unknown): void {
  const dialog: HTMLDialogElement = make("dialog",
    {className: "card", ariaLabel: verb, onclose: () => dialog.remove()},
    make("h2", {}, `${verb}?`), make("p", {}, effect), make("pre", "command", commandText(command)),
    make("div", "row", button("Cancel", () => dialog.close()), button(verb, () => {
      dialog.close();
      return action();
    }, "danger")));
  document.body.append(dialog);
  dialog.showModal();
}

// Puts a detail in its place, and takes the keyboard there.
export function reveal(place: HTMLElement, ...children: Child[]): void {
  fill(place, ...children).tabIndex = -1;
  place.focus();
}

export function download(name: string, parts: (string | Uint8Array | Blob)[]): void {
  const blob = new Blob(parts as BlobPart[], {type: "application/octet-stream"});
  const href = URL.createObjectURL(blob);
  make("a", {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

// Runs long work with a progress bar and a button that cancels it. `report` takes 0 to 1.
export async function withProgress(
  place: HTMLElement, title: string, leaving: AbortSignal,
  work: (report: (share: number) => void, signal: AbortSignal) => Promise<void>): Promise<void> {
  const cancel = new AbortController();
  const signal = AbortSignal.any([leaving, cancel.signal]);
  const bar = make("progress", {value: 0, ariaLabel: title});
  const row = make("div", "row progress", make("bdi", {}, title), bar,
                   button("Cancel", () => cancel.abort()));
  place.append(row);
  try {
    await work(share => { bar.value = share; }, signal);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    row.remove();
  }
}

// A browser may be set to refuse storage.
export function remembered(key: string, store: () => Storage = () => localStorage): string {
  try {
    return store().getItem(key) ?? "";
  } catch {
    return "";
  }
}

export function remember(key: string, value: string,
                         store: () => Storage = () => localStorage): void {
  try {
    if (value) store().setItem(key, value);
    else store().removeItem(key);
  } catch {
    // The value then lasts as long as the page.
  }
}

export const pause = (milliseconds: number): Promise<void> =>
  new Promise(resolve => setTimeout(resolve, milliseconds));

export interface View {
  path: string[];
  query: (name: string) => string;
  parameters: URLSearchParams;
  signal: AbortSignal;  // aborted when the person leaves the view
  // A view sets this to follow a new query in place. False: it must be built anew.
  follow?: (parameters: URLSearchParams) => boolean;
}

export function every(milliseconds: number, signal: AbortSignal, action: () => void): void {
  if (signal.aborted) return;
  const timer = setInterval(action, milliseconds);
  signal.addEventListener("abort", () => clearInterval(timer));
}

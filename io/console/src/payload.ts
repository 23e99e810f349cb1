// Shows messages, and finds the values in them that can be plotted.
import {headerOf, type Message, textOf} from "./bus";
import {button, bytes, fill, make, table, timeText} from "./dom";

const shownBytesMax = 2 << 20;
const hexBytesMax = 64 << 10;
const strictDecoder = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true});
const states = new Map([
  ...["on", "true", "open", "online", "yes"].map(word => [word, true] as const),
  ...["off", "false", "closed", "offline", "no"].map(word => [word, false] as const)]);

// Undefined unless the bytes are UTF-8 without control characters.
export function printable(data: Uint8Array): string | undefined {
  try {
    const text = strictDecoder.decode(data);
    return /[^\P{Cc}\t\r\n]/u.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

export function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

// Keeps every token as it was written, because parsing would round large numbers.
function indented(json: string): string {
  let depth = 0;
  const line = (): string => "\n" + "  ".repeat(Math.min(depth, 20));
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]|\s+/g, token => {
    const change = token === "{" || token === "[" ? 1 : token === "}" || token === "]" ? -1 : 0;
    depth += change;
    if (change !== 0) return change > 0 ? token + line() : line() + token;
    return token === "," ? "," + line() : token === ":" ? ": " : token.trim();
  });
}

const hexBytes = (data: Uint8Array): string =>
  Array.from(data, byte => byte.toString(16).padStart(2, "0")).join(" ");

function hexDump(data: Uint8Array): string {
  return Array.from({length: Math.ceil(data.length / 16)}, (_, row) =>
    (row * 16).toString(16).padStart(4, "0") + "  " +
      hexBytes(data.subarray(row * 16, row * 16 + 16)),
  ).join("\n");
}

export function preview(data: Uint8Array): string {
  const start = data.subarray(0, 200);
  const text = textOf(start).replace(/\uFFFD$/, "");
  return /[^\P{Cc}\s]|\uFFFD/u.test(text) ? hexBytes(start.subarray(0, 32)) : text;
}

// A boolean is a state, such as ON.
export type Values = Map<string, number | boolean>;

function plottable(value: unknown): number | boolean | undefined {
  if (typeof value === "boolean") return value;
  if (typeof value === "number") return Number.isFinite(value) ? value : undefined;
  if (typeof value !== "string" || value.length > 40) return undefined;
  return /^\s*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?\s*$/i.test(value)
    ? plottable(Number(value)) : states.get(value.trim().toLowerCase());
}

function addValues(found: Values, value: unknown, path: string, depth: number): Values {
  const plotted = plottable(value);
  if (plotted !== undefined) {
    found.set(path || "value", plotted);
  } else if (typeof value === "object" && value !== null && depth < 4) {
    const keys = Object.keys(value);
    for (let at = 0; at < keys.length && at < 256 && found.size < 256; ++at) {
      const key = keys[at] as keyof typeof value;
      addValues(found, value[key], path ? `${path}.${key}` : key, depth + 1);
    }
  }
  return found;
}

// By their path in a JSON payload; a bare number or state is called "value".
export function valuesIn(data: Uint8Array): Values {
  // A failing JSON.parse is slow, and a month has many messages.
  const text = data.length > shownBytesMax ? "" : textOf(data);
  return addValues(new Map(), /^\s*["[{]/.test(text) ? parsed(text) : text, "", 0);
}

export const isFromMqtt = (message: Message): boolean => headerOf(message, "Nmqtt-Pub") !== "";
export const isRetained = (message: Message): boolean => headerOf(message, "Nmqtt-Retain") === "1";

// `choice` remembers the format from one message to the next.
export function messageView(message: Message, choice = {format: ""}): HTMLElement {
  const data = message.data.subarray(0, shownBytesMax);
  const isJson = data.length === message.data.length && parsed(textOf(data)) !== undefined;
  const formats: Record<string, () => string> = {
    ...isJson && {JSON: () => indented(textOf(data))},
    Text: () => textOf(data), Hex: () => hexDump(data.subarray(0, hexBytesMax)) +
      (data.length > hexBytesMax ? `\n(only the first ${bytes(hexBytesMax)})` : ""),
  };
  const body = make("pre", {className: "payload", tabIndex: 0});
  const buttons = Object.keys(formats).map(name => button(name, () => show(choice.format = name)));
  const show = (name: string): void => {
    fill(body, formats[name]() || "(empty)");
    for (const each of buttons) each.ariaPressed = String(each.textContent === name);
  };
  const natural = isJson ? "JSON" : printable(message.data) === undefined ? "Hex" : "Text";
  show(choice.format in formats ? choice.format : natural);
  const cut = message.data.length > data.length ? `, showing ${bytes(data.length)}` : "";
  const mqtt = isFromMqtt(message)
    ? `, MQTT QoS ${headerOf(message, "Nmqtt-Pub")}${isRetained(message) ? ", retained" : ""}` : "";
  const headers = message.headers.filter(([name]) => !/^Nmqtt-(Pub|Retain)$/.test(name))
    .map(([name, value]) => [name.replace(/^Nmqtt-/, "MQTT "), value]);
  return make("div", "stack",
    make("div", "row", ...buttons,
      make("small", {}, `${timeText(message.time)}, ${bytes(message.data.length)}${cut}${mqtt}`)),
    body, headers.length > 0 && table(["Header|wrap", "Value|wrap"], headers));
}

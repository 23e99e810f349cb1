// Shows and exports messages.
import {type Message, textOf} from "./bus";
import {button, bytes, fill, make, table, timeText} from "./dom";

const shownBytesMax = 64 << 10;

// Undefined unless the bytes are UTF-8 without control characters.
export function printable(data: Uint8Array): string | undefined {
  try {
    const text = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true}).decode(data);
    return /[^\P{Cc}\t\r\n]/u.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

function parsed(data: Uint8Array): unknown {
  try {
    return data.length > shownBytesMax ? undefined : JSON.parse(textOf(data));
  } catch {
    return undefined;
  }
}

// Keeps every token as it was written, because parsing would round large numbers.
function indented(json: string): string {
  let depth = 0;
  const line = (): string => "\n" + "  ".repeat(Math.min(depth, 20));
  return json.replace(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]|\s+/g, token => {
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

// The numbers in a payload by their path; a bare number is called "value".
export function numbersIn(data: Uint8Array): Map<string, number> {
  const found = new Map<string, number>();
  const visit = (value: unknown, path: string[]): void => {
    if (typeof value === "number" && Number.isFinite(value)) {
      found.set(path.join(".") || "value", value);
    } else if (typeof value === "object" && value !== null && path.length < 4) {
      for (const [key, inner] of Object.entries(value).slice(0, 32)) {
        if (found.size < 100) visit(inner, [...path, key]);
      }
    }
  };
  visit(parsed(data), []);
  return found;
}

// `choice` remembers the format from one message to the next.
export function messageView(message: Message, choice = {format: ""}): HTMLElement {
  const data = message.data.subarray(0, shownBytesMax);
  const isJson = parsed(message.data) !== undefined;
  const formats: Record<string, () => string> = {
    ...isJson && {JSON: () => indented(textOf(data))},
    Text: () => textOf(data), Hex: () => hexDump(data),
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
  return make("div", "stack",
    make("div", "row", ...buttons,
      make("small", {}, `${timeText(message.time)}, ${bytes(message.data.length)}${cut}`)),
    message.headers.length > 0 && table(["Header", "Value"], message.headers), body);
}

function exported(message: Message): Record<string, string | number> {
  const text = printable(message.data);
  return {
    sequence: message.seq, time: message.time, subject: message.subject,
    headers: message.headers.map(each => each.join(": ")).join("\n"),
    encoding: text === undefined ? "base64" : "text",
    payload: text ?? btoa(Array.from(message.data, byte => String.fromCharCode(byte)).join("")),
  };
}

export const jsonLines = (messages: Message[]): string[] =>
  messages.map(each => JSON.stringify(exported(each)) + "\n");

// A spreadsheet would run these as formulas, also after a separator of another locale.
function cell(value: string | number): string {
  const text = String(value);
  const safe = /^-?\d+(\.\d+)?$/.test(text)
    ? text : text.replace(/(^|[;\t\r\n])(?=[ "]*[=+\-@\uFF1D\uFF0B\uFF0D\uFF20])/g, "$1'");
  return `"${safe.replaceAll('"', '""')}"`;
}

export function csv(messages: Message[]): string[] {
  const rows = messages.map(exported);
  return [Object.keys(rows[0]), ...rows.map(each => Object.values(each))]
    .map(row => row.map(cell).join(",") + "\r\n");
}

// Exports messages with the columns and escapes of io/commands/export_format.cc.
import type {Message} from "./bus";
import {isFromMqtt, parsed, printable} from "./payload";
import {subjectToTopic} from "./topics";

export interface Exporter {
  add(messages: Message[]): void;
  finish(): Promise<(string | Blob)[]>;
  hasOmittedFields?: boolean;
}

const columns = ["sequence", "time", "subject", "headers", "encoding", "payload", "topic"];
const fieldsMax = 256;
const fieldDepthMax = 4;
const fieldNameMax = 256;

function exported(message: Message): (string | number)[] {
  const text = printable(message.data);
  return [message.seq, message.time, message.subject,
    message.headers.map(each => each.join(": ")).join("\n"), text === undefined ? "base64" : "text",
    text ?? btoa(Array.from(message.data, byte => String.fromCharCode(byte)).join("")),
    isFromMqtt(message) && subjectToTopic(message.subject) || ""];
}

// The fields of a JSON object by their path. Numbers, arrays and deeper objects keep their text,
// because parsing would round large numbers.
function fieldsOf(json: string): [string, string][] {
  if (!/^\s*\{/.test(json) || parsed(json) === undefined) return [];
  const pattern = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]]|[^\s"{}[\],:]+/g;
  const next = (): string => pattern.exec(json)?.[0] ?? "}";
  const restOf = (first: string): string => {
    const start = pattern.lastIndex - first.length;
    for (let token = first, depth = 0; ; token = next()) {
      depth += token === "{" || token === "[" ? 1 : token === "}" || token === "]" ? -1 : 0;
      if (depth === 0) return json.slice(start, pattern.lastIndex);
    }
  };
  const fields: [string, string][] = [];
  const readObject = (prefix: string, depth: number): void => {
    for (let key = next(); key !== "}"; key = next()) {
      const [name, token] = [prefix + JSON.parse(key), next()];
      if (token === "{" && depth < fieldDepthMax) {
        readObject(`${name}.`, depth + 1);
        continue;
      }
      const value = token[0] === '"' ? JSON.parse(token) : token === "null" ? "" : restOf(token);
      if (name.length <= fieldNameMax) fields.push([name, value]);
    }
  };
  next();
  readObject("", 1);
  return fields;
}

// A spreadsheet would run these as formulas, also after a separator of another locale.
function cell(value: string | number = ""): string {
  const text = String(value);
  const safe = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text)
    ? text : text.replace(/(^|[;\t\r\n])(?=[ "]*[=+\-@\uFF1D\uFF0B\uFF0D\uFF20])/g, "$1'");
  return `"${safe.replaceAll('"', '""')}"`;
}

// The rows are kept as blobs, which a browser can move to disk.
export class JsonLines implements Exporter {
  private readonly parts: Blob[] = [];

  add(messages: Message[]): void {
    this.parts.push(new Blob([messages.map(each => JSON.stringify(Object.fromEntries(
      exported(each).map((value, at) => [columns[at], value]))) + "\n").join("")]));
  }

  finish(): Promise<Blob[]> {
    return Promise.resolve(this.parts);
  }
}

export class Csv implements Exporter {
  hasOmittedFields = false;
  private readonly fields = new Map<string, number>();
  private readonly parts: {rows: Blob; width: number}[] = [];

  add(messages: Message[]): void {
    const rows = messages.map(message => {
      const row = exported(message);
      for (const [name, value] of fieldsOf(String(row[columns.indexOf("payload")]))) {
        if (!this.fields.has(name) && this.fields.size < fieldsMax) {
          this.fields.set(name, columns.length + this.fields.size);
        }
        const position = this.fields.get(name);
        if (position === undefined) this.hasOmittedFields = true;
        else row[position] = value;
      }
      return row;
    });
    const width = columns.length + this.fields.size;
    this.parts.push({width, rows: new Blob([rows.map(row =>
      Array.from({length: width}, (_, at) => cell(row[at])).join(",") + "\r\n").join("")])});
  }

  // Rows from before the last new field get its empty cells now.
  async finish(): Promise<(string | Blob)[]> {
    const heading = [...columns, ...Array.from(this.fields.keys(),
      name => columns.includes(name) ? `payload.${name}` : name)];
    const file: (string | Blob)[] = [heading.map(each => cell(each)).join(",") + "\r\n"];
    for (const {rows, width} of this.parts) {
      const end = ',""'.repeat(heading.length - width) + "\r\n";
      file.push(width === heading.length ? rows : new Blob([(await rows.text())
        .replace(/"[^"]*"|\r\n/g, token => token === "\r\n" ? end : token)]));
    }
    return file;
  }
}

// The forms for streams and consumers, each with the equivalent `nats` command.
import {amend, api, type Config, type ConsumerInfo, type StreamInfo, streamInfo} from "./bus";
import {card, commandText, confirmed, errorText, field, fill, form, go, make, plural, route, select,
        submit, type View} from "./dom";
import {blank, nameOf, subjectOf} from "./topics";

type Kind = "list" | "number" | "size" | "duration" | "metadata" | string[];
interface Setting {
  key: string;
  title: string;
  flag: string;
  kind: Kind;
  hint?: string;  // what an empty input means
  preset?: string;  // the server's default for zero, where that is not "no limit"
  isFixed?: boolean;  // after the creation
}

const streamSettings: Setting[] = [
  {key: "subjects", title: "Subjects or topics, one on each line", flag: "subjects", kind: "list",
   hint: "e.g. sensors.> or tele/#"},
  {key: "storage", title: "Storage", flag: "storage", kind: ["file", "memory"], isFixed: true},
  {key: "retention", title: "Retention", flag: "retention", isFixed: true,
   kind: ["limits", "interest", "workqueue"]},
  {key: "num_replicas", title: "Replicas", flag: "replicas", kind: "number", preset: "1"},
  {key: "max_age", title: "Maximum age", flag: "max-age", kind: "duration", hint: "no limit"},
  {key: "max_bytes", title: "Maximum bytes", flag: "max-bytes", kind: "size", hint: "no limit"},
  {key: "max_msgs", title: "Maximum messages", flag: "max-msgs", kind: "number", hint: "no limit"},
];

const consumerSettings: Setting[] = [
  {key: "filter_subjects", title: "Subject filters, one on each line", flag: "filter", kind: "list",
   hint: "all"},
  {key: "deliver_policy", title: "Start with", flag: "deliver", kind: ["all", "new", "last"],
   isFixed: true},
  {key: "ack_wait", title: "Redeliver after", flag: "wait", kind: "duration", preset: "30s"},
  {key: "max_deliver", title: "Maximum deliveries", flag: "max-deliver", kind: "number",
   hint: "no limit"},
  {key: "max_ack_pending", title: "Maximum unacknowledged", flag: "max-pending", kind: "number",
   preset: "1000"},
  {key: "rubus.order_by", title: "Keep order by (subject, or token positions)", flag: "metadata",
   kind: "metadata", hint: "no order"},
  {key: "rubus.dead_letter", title: "Dead-letter subject", flag: "metadata", kind: "metadata",
   hint: "none"},
];

const units: Record<string, number> = {d: 864e11, h: 36e11, m: 6e10, s: 1e9, ms: 1e6, ns: 1};
const sizes: Record<string, number> = {T: 2 ** 40, G: 2 ** 30, M: 2 ** 20, K: 2 ** 10};
const quantities: Record<string, {pattern: RegExp; expected: string; unlimited: string}> = {
  number: {pattern: /^(\d*)$/, expected: "a whole number", unlimited: "-1"},
  size: {pattern: /^(?:(\d+)(?:([KMGT])(?:i?B)?)?)?$/, expected: "a size such as 500M or 3G",
         unlimited: "-1"},
  duration: {pattern: /^(?:(\d+)([dhms]|ms|ns))?$/, expected: "a duration such as 30s, 12h or 30d",
             unlimited: "0s"},
};

const listIn = (config: Config, key: string): string[] => config[key] as string[] | undefined ?? [];

function shownValue(setting: Pick<Setting, "key" | "kind">, config: Config): string {
  if (setting.kind === "list") return listIn(config, setting.key).map(nameOf).join("\n");
  const value = setting.kind === "metadata" ? config.metadata?.[setting.key] : config[setting.key];
  if (typeof value !== "number") return String(value ?? "");
  if (value <= 0) return "";
  const known = setting.kind === "duration" ? units : setting.kind === "size" ? sizes : {};
  const [unit, size] = Object.entries(known).find(([, each]) => value % each === 0) ?? ["", 1];
  return `${value / size}${unit}`;
}

function parsedValue(setting: Setting, text: string): unknown {
  const quantity = quantities[String(setting.kind)];
  if (!quantity) return text;
  const found = quantity.pattern.exec(text);
  if (!found) throw new Error(`${setting.title} must be ${quantity.expected}.`);
  return Number(found[1] ?? 0) * (units[found[2]] ?? sizes[found[2]] ?? 1);
}

const durationText = (value: unknown): string =>
  shownValue({key: "value", kind: "duration"}, {value});

// A line that was shown keeps its subject. In a new line, commas and spaces separate subjects,
// but a topic may contain spaces.
function parsedList(text: string, shown: Map<string, string>): string[] {
  return text.split("\n").flatMap(line => shown.get(line) ?? line.split(/,|(?<=#)\s/)
    .flatMap(part => part.includes("/") && !/[*>]/.test(part) ? [part] : part.split(blank))
    .map(part => part.trim()).filter(Boolean).map(part => shown.get(part) ?? subjectOf(part)));
}

interface Change {
  setting: Setting;
  text: string;
  shown: Map<string, string>;  // of a list: the subjects that the form began with, by their line
}

// Puts only what the person has changed on top of `current`. In a list, that is what they added
// and removed.
function applied(current: Config, changes: Change[]): [Config, string[]] {
  const own = Object.entries(current.metadata ?? {}).filter(([key]) => !key.startsWith("_nats."));
  const metadata = Object.fromEntries(own);
  const config: Config = {...current, metadata};
  const flags: string[] = [];
  for (const {setting, text, shown} of changes) {
    const {key, kind, flag} = setting;
    if (kind === "metadata") {
      metadata[key] = text;  // an empty value turns the setting off
    } else if (kind === "list") {
      const [before, after] = [[...shown.values()], parsedList(text, shown)];
      const list = config[key] = [...new Set([
        ...listIn(current, key).filter(each => after.includes(each) || !before.includes(each)),
        ...after.filter(each => !before.includes(each))])];
      flags.push(...(list.length > 0 ? list : [""]).map(each => `--${flag}=${each}`));
    } else {
      config[key] = parsedValue(setting, text);
      const word = (config[key] === 0 && setting.preset) || text ||
        quantities[String(kind)]?.unlimited;
      flags.push(`--${flag}=${key === "retention" && word === "workqueue" ? "work" : word}`);
    }
  }
  if (changes.some(({setting}) => setting.kind === "metadata")) {
    flags.push(...Object.entries(metadata).map(([key, value]) => `--metadata=${key}=${value}`));
  }
  // The server refuses a duplicate window that is longer than the maximum age.
  if (Number(config.max_age) > 0 && Number(config.duplicate_window) > Number(config.max_age)) {
    flags.push(`--dupe-window=${durationText(config.duplicate_window = config.max_age)}`);
  }
  return [config, flags];
}

// Returns a configuration with the person's changes, and the equivalent command.
type Apply = (current: Config) => [Config, string[]];

interface Editor {
  title: string;
  name: string;  // empty: a new one
  settings: Setting[];
  base: Config;
  // By key: a value that is in force without being in the configuration, and a remark.
  notes?: Record<string, {text: string; value?: string; isLocked?: boolean} | undefined>;
  command: (name: string, flags: string[]) => string[];
  save: (name: string, apply: Apply) => unknown;
}

function editor({title, name, settings, base, notes = {}, command, save}: Editor): HTMLElement {
  const nameInput = make("input", {name: "name", value: name, required: true, disabled: name !== "",
                                   pattern: "[^\\s.*>\\/\\\\]+",
                                   title: "No dots, spaces or slashes"});
  const inputs = settings.map(setting => {
    const {key, kind, hint = "", preset, isFixed} = setting;
    const value = notes[key]?.value ?? shownValue(setting, base);
    const common = {name: key, value, placeholder: preset ? `default: ${preset}` : hint};
    const subjects = kind === "list" ? listIn(base, key) : [];
    const shown = new Map(subjects.map(each => [nameOf(each), each]));
    const input = Array.isArray(kind)
      ? select(key, [...new Set([...kind, value || kind[0]])], value)
      : kind !== "list" ? make("input", common)
      : make("textarea", {...common, rows: Math.min(8, shown.size + 2),
                          required: key === "subjects" && name === ""});
    input.disabled = (name !== "" && isFixed === true) || notes[key]?.isLocked === true;
    const label = field(setting.title, input);
    label.append(notes[key]?.text ?? "");
    return {setting, input, value, shown, label};
  });
  const apply: Apply = current => {
    const [config, flags] = applied(current, inputs.filter(each => each.input.value !== each.value)
      .map(({setting, input, shown}) => ({setting, text: input.value.trim(), shown})));
    return [config, command(nameInput.value || "NAME", flags)];
  };
  const preview = make("pre", "command");
  const element = form("", () => save(nameInput.value, apply),
    make("div", "fields", field("Name", nameInput), ...inputs.map(each => each.label)), preview,
    submit("Save"));
  const update = (): void => {
    try {
      const words = apply(base)[1];
      fill(preview, commandText(words), words.some(each => /^--(subjects|filter)=.*,/.test(each)) &&
        "\n# Unlike this form, the nats CLI splits a subject at its comma.");
    } catch (error) {
      fill(preview, errorText(error));
    }
  };
  element.oninput = update;
  update();
  return card(title, [], element);
}

// Another client may change the stream while the form or the confirmation is open.
async function updateStream(name: string, apply: Apply): Promise<void> {
  const limit = (config: Config, {key, preset}: Setting): number =>
    Number(config[key]) > 0 ? Number(config[key]) : Number(preset ?? Infinity);
  const send = async (): Promise<void> => {
    await amend<StreamInfo>(`STREAM.INFO.${name}`, `STREAM.UPDATE.${name}`,
                            ({config}) => apply(config)[0]);
    go(route(["streams", name]));
  };
  const info = await streamInfo(name);
  const [config, command] = apply(info.config);
  const lowered = streamSettings.filter(each =>
    /^(max|num)_/.test(each.key) && limit(config, each) < limit(info.config, each));
  if (lowered.length === 0) return send();
  return confirmed("Lower the limits", `This removes whatever exceeds the new ${
    lowered.map(each => each.title.toLowerCase()).join(" and ")}. ${name} holds ${
    plural(info.state.messages, "message")}.`, command, send);
}

export async function streamForm({path: [, name = ""]}: View): Promise<HTMLElement> {
  // As `nats stream add` does, a new stream allows direct gets, which read a history faster.
  const base = name ? (await streamInfo(name)).config : {allow_direct: true};
  return editor({
    title: name ? `Edit stream ${name}` : "New stream", name, settings: streamSettings, base,
    command: (own, flags) =>
      ["nats", "stream", name ? "edit" : "add", own, ...flags, name ? "--force" : "--defaults"],
    save: async (own, apply) => {
      if (name) return updateStream(name, apply);
      await api(`STREAM.CREATE.${own}`, {...apply(base)[0], name: own});
      return go(route(["streams", own]));
    },
  });
}

// The form has one list for the API's two filter fields.
function withFilterList({filter_subject: one, ...config}: ConsumerInfo["config"]): Config {
  return one ? {...config, filter_subjects: [one]} : config;
}

function withFilterFields({filter_subjects: list, ...config}: Config): Config {
  return Array.isArray(list) && list.length === 1 ? {...config, filter_subject: list[0]}
                                                  : {...config, filter_subjects: list};
}

function consumerNotes({config, rubus_settings: settings = {}}: ConsumerInfo): Editor["notes"] {
  const backoff = config.backoff as number[] | undefined;
  const fromPolicy = Object.entries(settings)
    .filter(([key]) => config.metadata?.[`rubus.${key}`] === undefined)
    .map(([key, value]) => [`rubus.${key}`, {value, text: "From a policy of the server"}]);
  return {...Object.fromEntries(fromPolicy), ack_wait: backoff?.length ? {isLocked: true,
    text: `Its backoff decides: ${backoff.slice(0, 8).map(durationText).join(", ")}`} : undefined};
}

// An interest stream removes the messages that no consumer's filter matches any longer.
async function updateConsumer(stream: string, name: string, apply: Apply): Promise<void> {
  const load = `CONSUMER.INFO.${stream}.${name}`;
  const send = async (): Promise<void> => {
    await amend<ConsumerInfo>(load, `CONSUMER.CREATE.${stream}.${name}`, ({config}) => ({
      stream_name: stream, action: "update",
      config: withFilterFields(apply(withFilterList(config))[0])}));
    go(route(["consumers", stream, name]));
  };
  const current = withFilterList((await api<ConsumerInfo>(load)).config);
  const [config, command] = apply(current);
  const [before, after] = [current, config].map(each => listIn(each, "filter_subjects"))
    .map(list => list.length > 0 ? list : [">"]);
  if (after.includes(">") || before.every(each => after.includes(each))) return send();
  const info = await streamInfo(stream).catch(() => undefined);  // the user may lack the permission
  if (info && info.config.retention !== "interest") return send();
  return confirmed("Change the filter", "An interest stream removes the messages that only the " +
    `old filter of ${name} needs.${
      info ? ` ${stream} holds ${plural(info.state.messages, "message")}.` : ""}`, command, send);
}

export async function consumerForm({path: [, stream, name = ""]}: View): Promise<HTMLElement> {
  const info = name ? await api<ConsumerInfo>(`CONSUMER.INFO.${stream}.${name}`) : undefined;
  const base = info ? withFilterList(info.config) : {ack_policy: "explicit"};
  return editor({
    title: name ? `Edit consumer ${name}` : `New consumer of ${stream}`, name,
    settings: consumerSettings, base, notes: info && consumerNotes(info),
    command: (own, flags) => ["nats", "consumer", name ? "edit" : "add", stream, own, ...flags,
                              ...name ? ["--force"] : ["--pull", "--ack=explicit", "--defaults"]],
    save: async (own, apply) => {
      if (name) return updateConsumer(stream, name, apply);
      await api(`CONSUMER.CREATE.${stream}.${own}`, {stream_name: stream, action: "create",
        config: withFilterFields(apply({...base, durable_name: own})[0])});
      return go(route(["consumers", stream, own]));
    },
  });
}

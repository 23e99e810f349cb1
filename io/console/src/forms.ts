// The forms for streams and consumers, each with the equivalent `nats` command.
import {api, type Config, type ConsumerInfo, type StreamInfo} from "./bus";
import {card, commandText, confirmed, errorText, field, fill, form, go, make, plural, route, select,
        submit, type View} from "./dom";

type Kind = "text" | "list" | "number" | "size" | "duration" | "metadata" | string[];
interface Setting {
  key: string;
  title: string;
  flag: string;
  kind: Kind;
  hint?: string;
  isFixed?: boolean;  // after the creation
}

const streamSettings: Setting[] = [
  {key: "subjects", title: "Subjects", flag: "subjects", kind: "list", hint: "sensors.>"},
  {key: "storage", title: "Storage", flag: "storage", kind: ["file", "memory"], isFixed: true},
  {key: "retention", title: "Retention", flag: "retention", isFixed: true,
   kind: ["limits", "interest", "workqueue"]},
  {key: "num_replicas", title: "Replicas", flag: "replicas", kind: "number", hint: "1"},
  {key: "max_age", title: "Maximum age", flag: "max-age", kind: "duration", hint: "30d"},
  {key: "max_bytes", title: "Maximum bytes", flag: "max-bytes", kind: "size", hint: "no limit"},
  {key: "max_msgs", title: "Maximum messages", flag: "max-msgs", kind: "number", hint: "no limit"},
];

const consumerSettings: Setting[] = [
  {key: "filter_subject", title: "Subject filter", flag: "filter", kind: "text", hint: "all"},
  {key: "deliver_policy", title: "Start with", flag: "deliver", kind: ["all", "new", "last"],
   isFixed: true},
  {key: "ack_wait", title: "Redeliver after", flag: "wait", kind: "duration", hint: "30s"},
  {key: "max_deliver", title: "Maximum deliveries", flag: "max-deliver", kind: "number",
   hint: "no limit"},
  {key: "max_ack_pending", title: "Maximum unacknowledged", flag: "max-pending", kind: "number",
   hint: "1000"},
  {key: "rubus.order_by", title: "Keep order by", flag: "metadata", kind: "metadata",
   hint: "subject, or token positions"},
  {key: "rubus.dead_letter", title: "Dead-letter subject", flag: "metadata", kind: "metadata"},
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

function shownValue(setting: Setting, config: Config): string {
  const value = setting.kind === "metadata" ? config.metadata?.[setting.key] : config[setting.key];
  if (typeof value !== "number") return String(value ?? "");
  if (value <= 0) return "";
  const known = setting.kind === "duration" ? units : setting.kind === "size" ? sizes : {};
  const [unit, size] = Object.entries(known).find(([, each]) => value % each === 0) ?? ["", 1];
  return `${value / size}${unit}`;
}

function parsedValue(setting: Setting, text: string): unknown {
  if (setting.kind === "list") return text.split(/[\s,]+/).filter(Boolean);
  const quantity = quantities[String(setting.kind)];
  if (!quantity) return text;
  const found = quantity.pattern.exec(text);
  if (!found) throw new Error(`${setting.title} must be ${quantity.expected}.`);
  return Number(found[1] ?? 0) * (units[found[2]] ?? sizes[found[2]] ?? 1);
}

// Only what the person has changed, so that an edit keeps every other setting.
function applied(base: Config, changes: [Setting, string][]): [Config, string[]] {
  const own = Object.entries(base.metadata ?? {}).filter(([key]) => !key.startsWith("_nats."));
  const metadata = Object.fromEntries(own);
  const config: Config = {...base, metadata};
  const flags: string[] = [];
  for (const [setting, text] of changes) {
    if (setting.kind === "metadata") {
      metadata[setting.key] = text;  // an empty value turns the setting off
      continue;
    }
    const value = config[setting.key] = parsedValue(setting, text);
    const unlimited = quantities[String(setting.kind)]?.unlimited ?? "";
    const word = Array.isArray(value) ? value.join(",") : text || unlimited;
    const isQueue = setting.key === "retention" && word === "workqueue";
    flags.push(`--${setting.flag}=${isQueue ? "work" : word}`);
  }
  if (changes.some(([setting]) => setting.kind === "metadata")) {
    flags.push(...Object.entries(metadata).map(([key, value]) => `--metadata=${key}=${value}`));
  }
  return [config, flags];
}

interface Editor {
  title: string;
  name: string;  // empty: a new one
  settings: Setting[];
  base: Config;
  command: (name: string, flags: string[]) => string[];
  save: (name: string, config: Config, command: string[]) => unknown;
}

function editor({title, name, settings, base, command, save}: Editor): HTMLElement {
  const nameInput = make("input", {name: "name", value: name, required: true, disabled: name !== "",
                                   pattern: "[^\\s.*>\\/\\\\]+",
                                   title: "No dots, spaces or slashes"});
  const inputs = settings.map(setting => {
    const {key, kind, hint, isFixed} = setting;
    const value = shownValue(setting, base);
    const required = key === "subjects" && name === "";
    const input = Array.isArray(kind)
      ? select(key, [...new Set([...kind, value || kind[0]])], value)
      : make("input", {name: key, value, placeholder: hint ?? "", required});
    input.disabled = name !== "" && isFixed === true;
    return {setting, input, value};
  });
  const read = (): [Config, string[]] => {
    const [config, flags] = applied(base, inputs.filter(each => each.input.value !== each.value)
      .map(each => [each.setting, each.input.value.trim()]));
    return [config, command(nameInput.value || "NAME", flags)];
  };
  const shown = make("pre", "command");
  const element = form("", () => save(nameInput.value, ...read()),
    make("div", "fields", field("Name", nameInput),
         ...inputs.map(each => field(each.setting.title, each.input))), shown, submit("Save"));
  const update = (): void => {
    try {
      fill(shown, commandText(read()[1]));
    } catch (error) {
      fill(shown, errorText(error));
    }
  };
  element.oninput = update;
  update();
  return card(title, [], element);
}

export async function streamForm({path: [, name = ""]}: View): Promise<HTMLElement> {
  const info = name ? await api<StreamInfo>(`STREAM.INFO.${name}`) : undefined;
  const limit = (config: Config, key: string): number =>
    Number(config[key]) > 0 ? Number(config[key]) : Infinity;
  return editor({
    title: name ? `Edit stream ${name}` : "New stream", name, settings: streamSettings,
    base: info?.config ?? {},
    command: (own, flags) =>
      ["nats", "stream", name ? "edit" : "add", own, ...flags, name ? "--force" : "--defaults"],
    save: (own, config, command) => {
      const send = async (): Promise<void> => {
        await api(`STREAM.${name ? "UPDATE" : "CREATE"}.${own}`, {...config, name: own});
        go(route(["streams", own]));
      };
      const lowered = streamSettings.filter(({key}) =>
        info && /^(max|num)_/.test(key) && limit(config, key) < limit(info.config, key));
      if (!info || lowered.length === 0) return send();
      return confirmed("Lower the limits", `This removes whatever exceeds the new ${
        lowered.map(each => each.title.toLowerCase()).join(" and ")}. ${name} holds ${
        plural(info.state.messages, "message")}.`, command, send);
    },
  });
}

export async function consumerForm({path: [, stream, name = ""]}: View): Promise<HTMLElement> {
  const info = name ? await api<ConsumerInfo>(`CONSUMER.INFO.${stream}.${name}`) : undefined;
  return editor({
    title: name ? `Edit consumer ${name}` : `New consumer of ${stream}`, name,
    settings: consumerSettings, base: info?.config ?? {ack_policy: "explicit"},
    command: (own, flags) => ["nats", "consumer", name ? "edit" : "add", stream, own, ...flags,
                              ...name ? ["--force"] : ["--pull", "--ack=explicit", "--defaults"]],
    save: async (own, config) => {
      await api(`CONSUMER.CREATE.${stream}.${own}`, {
        stream_name: stream, action: name ? "update" : "create",
        config: name ? config : {...config, durable_name: own}});
      go(route(["consumers", stream, own]));
    },
  });
}

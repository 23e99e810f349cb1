// Key-value buckets and object stores, read and written through their streams.
import {api, ApiError, getMessage, headerOf, type HeaderList, jsonRequest, listed, type Message,
        page, type StreamInfo, textOf, walk} from "../bus";
import {button, bytes, card, type Child, commandText, confirmed, count, download, empty, field,
        fill, form, go, link, make, notify, reveal, route, submit, table, timeText,
        type View} from "../dom";
import {messageView, preview, printable} from "../payload";
import {partOf} from "./streams";

const listedMax = 200;
const wrongLastSequence = 10071;
const objectBytesMax = 512 << 20;

export async function bucketList(): Promise<Child[]> {
  const [streams, total] = await listed<StreamInfo>("STREAM.LIST", "streams");
  const section = (title: string, prefix: string, path: string, command: string): HTMLElement => {
    const rows = streams.filter(each => each.config.name.startsWith(prefix)).map(each => {
      const name = each.config.name.slice(prefix.length);
      return [link(name, [path, name]), bytes(each.state.bytes)];
    });
    return card(title, [], rows.length > 0 ? table(["Bucket", "Size|number"], rows)
      : empty("None yet. Create one with ", make("code", {}, `nats ${command} add NAME`), "."));
  };
  return [streams.length < total &&
            make("p", "warning", `From the first ${count(streams.length)} streams.`),
          section("Key-value buckets", "KV_", "kv", "kv"),
          section("Object stores", "OBJ_", "objects", "object")];
}

// Listing every key of a large bucket would take megabytes, so it shows the oldest ones.
async function keysOf(bucket: string, filter: string): Promise<[string[], number]> {
  const stream = `KV_${bucket}`;
  const subject = `$KV.${bucket}.${filter || ">"}`;
  const total = (await api<StreamInfo>(`STREAM.INFO.${stream}`)).state.num_subjects ?? 0;
  const subjects = total > 5000
    ? [...new Set((await page(stream, subject, {seq: 1}, listedMax)).map(each => each.subject))]
    : Object.keys((await api<StreamInfo>(`STREAM.INFO.${stream}`, {subjects_filter: subject}))
      .state.subjects ?? {});
  const keys = subjects.map(each => each.slice(`$KV.${bucket}.`.length)).sort();
  return [keys.slice(0, listedMax), total > 5000 && !filter ? total : keys.length];
}

const isRemoval = (entry: Message): boolean =>
  headerOf(entry, "KV-Operation") !== "" || headerOf(entry, "Nats-Marker-Reason") !== "";

async function keyEditor(bucket: string, key: string): Promise<Child[]> {
  const prefix = `$KV.${bucket}.`;
  const last = key ? await getMessage(`KV_${bucket}`, {last_by_subj: prefix + key}) : undefined;
  const history = last ? (await page(`KV_${bucket}`, prefix + key, {seq: 1}, 64)).reverse() : [];
  const text = last ? printable(last.data) : "";
  const name = make("input", {name: "key", value: key, required: true, disabled: key !== "",
                              pattern: "[\\-\\/_=.a-zA-Z0-9]+"});
  const value = make("textarea", {name: "value", rows: 5, value: text ?? "",
                                  placeholder: text === undefined ? "The value is binary" : ""});
  // Refused if another client has changed the key since it was shown.
  const write = async (data: string, list: HeaderList): Promise<void> => {
    const {seq} = await jsonRequest<{seq: number}>(prefix + name.value, data,
      [...list, ["Nats-Expected-Last-Subject-Sequence", String(last?.seq ?? 0)]]).catch(error => {
      if (!(error instanceof ApiError && error.code === wrongLastSequence)) throw error;
      throw new Error(`Not saved: ${name.value} ${
        last ? "has changed since you opened it" : "exists already"}. Open it from the list.`);
    });
    notify(list.length > 0 ? `Deleted ${key}.` : `Stored revision ${seq}.`);
    go(route(["kv", bucket], {key: name.value}));
  };
  const remove = (): void => confirmed("Delete", `This removes the current value of ${key}.`,
    ["nats", "kv", "del", bucket, key, "--force"], () => write("", [["KV-Operation", "DEL"]]));
  const command = make("pre", "command");
  const words = (): string[] =>
    ["nats", "kv", "put", "--", bucket, name.value || "KEY", value.value];
  const save = (): unknown => text !== undefined ? write(value.value, [])
    : confirmed("Replace", `This replaces the binary value of ${key} with text.`, words(),
                () => write(value.value, []));
  const element =
    form("", save, field("Key", name), field("Value", value), command, submit("Save"));
  const update = (): unknown => fill(command, commandText(words()));
  element.oninput = update;
  update();
  const detail = make("div");
  return [
    card(key || "New key", [last && !isRemoval(last) && button("Delete", remove, "danger")],
      last && isRemoval(last) && make("p", "warning", "This key is deleted."), element),
    last && card("History", [], table(["Revision", "Time", "Value|text"], history.map(each => [
      button(String(each.seq), () => reveal(detail, messageView(each))), timeText(each.time),
      isRemoval(each) ? make("i", "soft", "deleted") : preview(each.data)])), detail)];
}

export async function keysView({path: [, bucket], query}: View): Promise<HTMLElement> {
  const filter = query("filter");
  if (/[\s*>]/.test(query("key"))) throw new Error("The address has an invalid key.");
  const [[keys, total], editor] =
    await Promise.all([keysOf(bucket, filter), keyEditor(bucket, query("key"))]);
  const input = make("input", {name: "filter", value: filter, placeholder: "hall.*"});
  return make("div", "split",
    card(`Bucket ${bucket}`, [link("New key", ["kv", bucket])],
      form("row", () => go(route(["kv", bucket], {filter: input.value.trim()})),
           field("Filter", input), make("button", {}, "Show")), partOf(keys.length, total),
      keys.length === 0 ? empty("No keys here. Add one with the form.")
        : table(["Key"], keys.map(key => [link(key, ["kv", bucket], {filter, key})]))),
    make("div", "stack", ...editor));
}

interface StoredObject {
  name: string;
  nuid: string;
  size: number;
  digest?: string;
  deleted?: boolean;
  options?: {link?: object};
}

async function downloadObject(bucket: string, object: StoredObject): Promise<void> {
  if (object.size > objectBytesMax) {
    throw new Error(`Use "nats object get" for objects above ${bytes(objectBytesMax)}.`);
  }
  const whole = new Uint8Array(object.size);
  let size = 0;
  for await (const {data} of walk(`OBJ_${bucket}`, `$O.${bucket}.C.${object.nuid}`, {seq: 1})) {
    if (size + data.length <= whole.length) whole.set(data, size);
    size += data.length;
  }
  // Browsers offer hashes only to pages from localhost or over TLS.
  const hash = isSecureContext && await crypto.subtle.digest("SHA-256", whole);
  const digest = hash && btoa(String.fromCharCode(...new Uint8Array(hash)))
    .replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  if (size !== object.size || (digest && object.digest && !object.digest.includes(digest))) {
    throw new Error(`${object.name} is incomplete or has changed.`);
  }
  download(object.name, [whole]);
}

export async function objectsView({path: [, bucket], query}: View): Promise<HTMLElement> {
  const entries =
    await page(`OBJ_${bucket}`, `$O.${bucket}.M.>`, {seq: Number(query("seq")) || 1}, listedMax);
  const rows = entries
    .map(each => ({...JSON.parse(textOf(each.data)) as StoredObject, time: each.time}))
    .filter(each => !each.deleted).map(each => [
      make("bdi", {}, String(each.name)), bytes(each.size), timeText(each.time),
      each.options?.link ? "A link" : button("Download", () => downloadObject(bucket, each))]);
  return card(`Object store ${bucket}`, [entries.length === listedMax &&
    link(`After these ${count(listedMax)}`, ["objects", bucket],
      {seq: String(entries[listedMax - 1].seq + 1)})],
    rows.length > 0 ? table(["Object|text", "Size|number", "Time|small", ""], rows)
      : empty("No objects. Add one with ", make("code", {}, `nats object put ${bucket} FILE`),
        "."));
}

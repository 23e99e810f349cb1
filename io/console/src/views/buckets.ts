// Key-value buckets and object stores, read and written through their streams.
import {ApiError, forAll, getMessage, headerOf, type HeaderList, jsonRequest, listStreams,
        type Message, streamInfo, textOf} from "../bus";
import {button, bytes, card, type Child, commandText, confirmed, count, download, empty, errorText,
        field, fill, form, go, link, make, notify, pause, reveal, route, submit, table, timeText,
        type View, withProgress} from "../dom";
import {messageView, parsed, preview, printable} from "../payload";
import {firstPage, lastPage, read, type Selection} from "../reader";
import {offlineMark, offlineNote, partOf} from "./streams";

const listedMax = 200;
const revisionsMax = 64;
const previewWaitMs = 1000;
const wrongLastSequence = 10071;
const objectBytesMax = 512 << 20;

async function everything(stream: string, subject: string): Promise<Selection> {
  const {state} = await streamInfo(stream);
  return {stream, subject, first: state.first_seq || 1, last: state.last_seq};
}

// The sequence at which the next page begins, if there is one.
async function nextAfter(page: Message[],
                         {stream, subject}: Selection): Promise<number | undefined> {
  const end = page.at(-1);
  return end && (await getMessage(stream, {seq: end.seq + 1, next_by_subj: subject}))?.seq;
}

export async function bucketList(): Promise<Child[]> {
  const {found, offline, total} = await listStreams();
  const section = (title: string, prefix: string, path: string, command: string): HTMLElement => {
    const rows = [
      ...offline.filter(name => name.startsWith(prefix))
        .map(name => [name.slice(prefix.length), offlineMark()]),
      ...found.filter(each => each.config.name.startsWith(prefix)).map(each => {
        const name = each.config.name.slice(prefix.length);
        return [link(name, [path, name]), bytes(each.state.bytes)];
      })];
    return card(title, [], rows.length > 0 ? table(["Bucket", "Size|number"], rows)
      : empty("None yet. Create one with ", make("code", {}, `nats ${command} add NAME`), "."));
  };
  const size = found.length + offline.length;
  return [size < total && make("p", "warning", `From the first ${count(size)} streams.`),
          offlineNote(offline.filter(name => /^(KV|OBJ)_/.test(name))),
          section("Key-value buckets", "KV_", "kv", "kv"),
          section("Object stores", "OBJ_", "objects", "object")];
}

// Listing every key of a large bucket would take megabytes, so it shows the oldest ones.
async function keysOf(bucket: string, filter: string): Promise<[keys: string[], note: Child]> {
  const stream = `KV_${bucket}`;
  const subject = `$KV.${bucket}.${filter || ">"}`;
  const {state} = await streamInfo(stream);
  const total = state.num_subjects ?? 0;
  const all = {stream, subject, first: state.first_seq, last: state.last_seq};
  const oldest = total > 5000 && await firstPage(all, listedMax);
  const subjects = oldest ? [...new Set(oldest.map(each => each.subject))]
    : Object.keys((await streamInfo(stream, {subjects_filter: subject})).state.subjects ?? {});
  const keys = subjects.map(each => each.slice(`$KV.${bucket}.`.length)).sort();
  const shown = keys.slice(0, listedMax);
  if (!oldest || !filter) return [shown, partOf(shown.length, oldest ? total : keys.length)];
  return [shown, await nextAfter(oldest, all) !== undefined &&
    make("p", "warning", `Showing the oldest ${count(shown.length)}. Narrow the filter for more.`)];
}

// Empty for an entry that has a value.
function removal(entry: Message): string {
  const cause = headerOf(entry, "KV-Operation") || headerOf(entry, "Nats-Marker-Reason");
  return cause && (/^purge$/i.test(cause) ? "purged" : cause === "MaxAge" ? "expired" : "deleted");
}

const valueCell = (entry: Message): Child =>
  removal(entry) ? make("i", "soft", removal(entry)) : preview(entry.data);

const lastEntry = (bucket: string, key: string): Promise<Message | undefined> =>
  getMessage(`KV_${bucket}`, {last_by_subj: `$KV.${bucket}.${key}`});

// A text area reports every line end as LF, so an edited text gets the original's CRLF back.
const withLineEndsOf = (original: string, edited: string): string =>
  original.includes("\r\n") && !/(^|[^\r])\n/.test(original)
    ? edited.replaceAll("\n", "\r\n") : edited;

async function historyCard(stream: string, last: Message): Promise<HTMLElement> {
  const {subject} = last;
  const {state} = await streamInfo(stream, {subjects_filter: subject});
  const total = state.subjects?.[subject] ?? 1;
  const earlier = await lastPage({stream, subject, first: state.first_seq || 1, last: last.seq - 1},
                                 Math.min(total, revisionsMax) - 1);
  const history = [last, ...earlier.reverse()];
  const detail = make("div");
  return card("History",
    [history.length < total && link("All revisions", ["streams", stream], {subject})],
    partOf(history.length, total), table(["Revision", "Time", "Value|text"], history.map(each => [
      button(String(each.seq), () => reveal(detail, messageView(each))), timeText(each.time),
      valueCell(each)])), detail);
}

async function keyEditor(bucket: string, key: string): Promise<Child[]> {
  const prefix = `$KV.${bucket}.`;
  const last = key ? await lastEntry(bucket, key) : undefined;
  const text = last ? printable(last.data) : "";
  const name = make("input", {name: "key", value: key, required: true, disabled: key !== "",
                              pattern: "[\\-\\/_=.a-zA-Z0-9]+"});
  const value = make("textarea", {name: "value", rows: 5, value: text ?? "",
                                  placeholder: text === undefined ? "The value is binary" : ""});
  // Refused if another client has changed the key since it was shown.
  const write = async (data: string | Uint8Array, list: HeaderList): Promise<void> => {
    const earlier = last ?? await lastEntry(bucket, name.value);
    const expected = earlier && (last || removal(earlier)) ? earlier.seq : 0;
    const {seq} = await jsonRequest<{seq: number}>(prefix + name.value, data,
      [...list, ["Nats-Expected-Last-Subject-Sequence", String(expected)]]).catch(error => {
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
  const untouched = value.value;
  const save = (): unknown => last && value.value === untouched ? write(last.data, [])
    : text !== undefined ? write(withLineEndsOf(text, value.value), [])
    : confirmed("Replace", `This replaces the binary value of ${key} with text.`, words(),
                () => write(value.value, []));
  const element =
    form("", save, field("Key", name), field("Value", value), command, submit("Save"));
  const update = (): unknown => fill(command, commandText(words()));
  element.oninput = update;
  update();
  const ttl = last && !removal(last) && headerOf(last, "Nats-TTL");
  return [
    card(key || "New key", [last && !removal(last) && button("Delete", remove, "danger")],
      last && removal(last) && make("p", "warning", `This key is ${removal(last)}.`),
      ttl && make("p", "warning", `This value has the TTL ${ttl}. Saving removes the TTL.`),
      element),
    last && await historyCard(`KV_${bucket}`, last)];
}

export async function keysView({path: [, bucket], query, signal}: View): Promise<HTMLElement> {
  const filter = query("filter");
  if (/[\s*>]/.test(query("key"))) throw new Error("The address has an invalid key.");
  const [[keys, note], editor] =
    await Promise.all([keysOf(bucket, filter), keyEditor(bucket, query("key"))]);
  const rows = keys.map(key => [make("span", {}, link(key, ["kv", bucket], {filter, key})),
                                make("span", {ariaBusy: "true"}, "…")]);
  // On a slow link, the values follow the list.
  await Promise.race([pause(previewWaitMs), forAll([...keys.keys()], async at => {
    if (signal.aborted) return;
    const [name, value] = rows[at];
    await lastEntry(bucket, keys[at]).then(entry => {
      if (entry && removal(entry)) fill(name, make("s", {}, name.firstChild));
      fill(value, entry && valueCell(entry));
    }, error => fill(value, make("i", "soft", `Not loaded: ${errorText(error)}`)));
    value.ariaBusy = null;
  })]);
  const input = make("input", {name: "filter", value: filter, placeholder: "e.g. hall.*"});
  return make("div", "split",
    card(`Bucket ${bucket}`, [link("New key", ["kv", bucket])],
      form("row", () => go(route(["kv", bucket], {filter: input.value.trim()})),
           field("Filter", input), make("button", {}, "Show")), note,
      keys.length === 0 ? empty("No keys here. Add one with the form.")
        : table(["Key|wrap", "Value|text"], rows)),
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

async function downloadObject(bucket: string, object: StoredObject,
                              report: (share: number) => void, signal: AbortSignal): Promise<void> {
  if (object.size > objectBytesMax) {
    throw new Error(`Use "nats object get" for objects above ${bytes(objectBytesMax)}.`);
  }
  const whole = new Uint8Array(object.size);
  let size = 0;
  const chunks = await everything(`OBJ_${bucket}`, `$O.${bucket}.C.${object.nuid}`);
  for await (const [messages] of read({...chunks, outlastsRestart: true}, signal)) {
    for (const {data} of messages) {
      if (size + data.length <= whole.length) whole.set(data, size);
      size += data.length;
    }
    report(size / Math.max(1, object.size));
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

export async function objectsView({path: [, bucket], query, signal}: View): Promise<HTMLElement> {
  const all = await everything(`OBJ_${bucket}`, `$O.${bucket}.M.>`);
  const entries = await firstPage({...all, first: Number(query("seq")) || all.first}, listedMax);
  const next = await nextAfter(entries, all);
  const transfers = make("div", "stack");
  const save = (object: StoredObject) => (): Promise<void> => withProgress(transfers,
    `Downloading ${object.name}`, signal, (...rest) => downloadObject(bucket, object, ...rest));
  const rows = entries
    .map(each => ({...parsed(textOf(each.data)) as StoredObject, time: each.time}))
    .filter(each => each.name && !each.deleted).map(each => [
      make("bdi", {}, String(each.name)), bytes(each.size), timeText(each.time),
      each.options?.link ? "A link" : button("Download", save(each))]);
  return card(`Object store ${bucket}`, [next !== undefined &&
    link(`After these ${count(entries.length)}`, ["objects", bucket], {seq: String(next)})],
    transfers,
    rows.length > 0 ? table(["Object|text", "Size|number", "Time|small", ""], rows)
      : empty("No objects. Add one with ", make("code", {}, `nats object put ${bucket} FILE`),
        "."));
}

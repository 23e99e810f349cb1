// The list of streams, and one stream with its consumers and messages.
import {api, type ConsumerInfo, listed, type Message, page, type StreamInfo} from "../bus";
import {button, bytes, card, type Child, confirmed, count, download, empty, field, form, go, link,
        make, notify, plural, reveal, route, table, timeText, type View, vitals} from "../dom";
import {csv, jsonLines, messageView, preview} from "../payload";

const pageSize = 25;
const mqttState = "$MQTT_state";

export const partOf = (shown: number, total: number): Child =>
  shown < total && make("p", "warning", `Showing ${count(shown)} of ${count(total)}.`);

export async function streamList(): Promise<HTMLElement> {
  const [streams, total] = await listed<StreamInfo>("STREAM.LIST", "streams");
  const isOwn = (stream: StreamInfo): number => Number(stream.config.name.startsWith("$"));
  const rows = streams.sort((a, b) => isOwn(a) - isOwn(b)).map(({config, state, cluster}) => [
    link(config.name, ["streams", config.name]), config.subjects?.join(", "), count(state.messages),
    bytes(state.bytes), count(state.consumer_count), cluster?.leader]);
  return card("Streams", [button("New stream", () => go("#/edit-stream"), "primary")],
    partOf(streams.length, total),
    rows.length === 0 ? empty("No streams yet. Create one to keep the messages of some subjects.")
      : table(["Stream", "Subjects|text small", "Messages|number", "Size|number",
               "Consumers|number small", "Leader|minor"], rows));
}

function streamActions(name: string): HTMLElement[] {
  const caution = name === mqttState ? " It holds every MQTT session and retained message." : "";
  const contents = async (): Promise<[string, StreamInfo["state"]]> => {
    const {state} = await api<StreamInfo>(`STREAM.INFO.${name}`);
    return [`${plural(state.messages, "message")} (${bytes(state.bytes)})`, state];
  };
  const purge = async (): Promise<void> => {
    const [text, state] = await contents();
    const seq = state.last_seq + 1;  // so that it removes no more than it says
    confirmed("Purge", `This removes ${text} from ${name}. Its consumers stay.${caution}`,
      ["nats", "stream", "purge", name, `--seq=${seq}`, "--force"], async () => {
        const {purged} = await api<{purged: number}>(`STREAM.PURGE.${name}`, {seq});
        notify(`Removed ${plural(purged, "message")}.`);
        go();
      });
  };
  const remove = async (): Promise<void> => {
    const [text, state] = await contents();
    confirmed("Delete", `This removes ${name} with ${text} and ${
      plural(state.consumer_count, "consumer")}.${caution}`,
      ["nats", "stream", "rm", name, "--force"], async () => {
        await api(`STREAM.DELETE.${name}`);
        go("#/streams");
      });
  };
  return [button("Edit", () => go(route(["edit-stream", name]))), button("Purge", purge, "danger"),
          button("Delete", remove, "danger")];
}

async function consumerList(stream: string): Promise<Child[]> {
  const [consumers, total] = await listed<ConsumerInfo>(`CONSUMER.LIST.${stream}`, "consumers");
  const rows = consumers.map(each => [
    link(each.name, ["consumers", stream, each.name]), count(each.num_pending),
    count(each.num_ack_pending), count(each.num_redelivered)]);
  return [partOf(rows.length, total),
    rows.length === 0 ? empty("No consumers. Create one for the workers that process this stream.")
      : table(["Consumer", "Waiting|number", "Unacknowledged|number", "Redelivered|number small"],
              rows)];
}

function messageTable(stream: string, messages: Message[], detail: HTMLElement): Child[] {
  const boxes = messages.map(each =>
    make("input", {type: "checkbox", ariaLabel: `Select ${each.seq}`}));
  const open = (message: Message): void => {
    reveal(detail, card(`${message.seq} on ${message.subject}`,
      [link("Plot", ["live"], {subject: message.subject})], messageView(message)));
  };
  const save = (ending: string, format: (chosen: Message[]) => string[]) => (): void => {
    const chosen = messages.filter((_, at) => boxes[at].checked);
    download(`${stream}.${ending}`, format(chosen.length > 0 ? chosen : messages));
  };
  return [
    table(["", "Sequence", "Time|minor", "Subject", "Payload|text"], messages.map((each, at) => [
      boxes[at], button(String(each.seq), () => open(each)), timeText(each.time),
      make("bdi", {}, each.subject), preview(each.data)])),
    make("div", "row", button("Export CSV", save("csv", csv)),
      button("Export JSON", save("jsonl", jsonLines)),
      make("small", {}, "The selected messages, or else this page"))];
}

async function browser(view: View, {config: {name}, state}: StreamInfo): Promise<HTMLElement[]> {
  const [subject, seq, time] = ["subject", "seq", "time"].map(view.query);
  const newest = Math.max(1, subject ? 1 : state.last_seq - pageSize + 1);
  const start = time ? {start_time: new Date(time).toISOString()} : {seq: Number(seq) || newest};
  const messages = await page(name, subject || ">", start, pageSize);
  const inputs = [
    make("input", {name: "subject", value: subject, placeholder: "all"}),
    make("input", {name: "seq", value: seq, type: "number", min: "1"}),
    make("input", {name: "time", value: time, type: "datetime-local", step: "1"})];
  const search = (): void => go(route(["streams", name],
    Object.fromEntries(inputs.map(each => [each.name, each.value.trim()]))));
  const from = (text: string, first: number): HTMLElement =>
    link(text, ["streams", name], {subject, seq: String(Math.max(first, 1))});
  const first = messages[0]?.seq ?? state.last_seq + 1;
  const last = messages.at(-1)?.seq ?? state.last_seq;
  const detail = make("div", "detail");
  return [card("Messages", [
    first > state.first_seq && from("Oldest", state.first_seq),
    first > state.first_seq && !subject && from("Earlier", first - pageSize),
    last < state.last_seq && from("Later", last + 1)],
    form("row", search, field("Subject", inputs[0]), field("From sequence", inputs[1]),
         field("Or from time", inputs[2]), make("button", {}, "Show")),
    ...messages.length > 0 ? messageTable(name, messages, detail)
      : [empty("No messages here. Change the search, or ", link("publish one", ["publish"]), ".")]),
  detail];
}

export async function streamView(view: View): Promise<Child[]> {
  const name = view.path[1];
  const info = await api<StreamInfo>(`STREAM.INFO.${name}`);
  const {config, state} = info;
  // A user may be allowed to see only one of the two.
  const refusal = (error: Error): Child[] => [make("p", "warning", error.message)];
  const [consumers, messages] =
    await Promise.all([consumerList(name).catch(refusal), browser(view, info).catch(refusal)]);
  return [
    card(`Stream ${name}`, streamActions(name),
         make("p", "soft", name === mqttState ? "The server keeps MQTT's state here."
           : config.subjects?.join(", ") ?? "It copies other streams.")),
    vitals({Messages: count(state.messages), Size: bytes(state.bytes),
            Subjects: count(state.num_subjects ?? 0), Retention: config.retention,
            Replicas: count(config.num_replicas)}),
    card("Consumers", [button("New consumer", () => go(route(["edit-consumer", name])))],
         ...consumers), ...messages];
}

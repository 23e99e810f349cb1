// The list of streams, and one stream with its consumers and messages.
import {api, type ConsumerInfo, listed, listStreams, type StreamInfo, streamInfo} from "../bus";
import {button, bytes, card, type Child, confirmed, count, empty, go, link, make, notify, plural,
        route, table, type View, vitals} from "../dom";
import {mqttState, nameOf} from "../topics";
import {messageBrowser} from "./messages";

export const partOf = (shown: number, total: number): Child =>
  shown < total && make("p", "warning", `Showing ${count(shown)} of ${count(total)}.`);

export const offlineMark = (): HTMLElement => make("b", "offline", "offline");

export const offlineNote = (names: string[]): Child => names.length > 0 && make("p", "warning",
  `Offline, because too few of their servers are running: ${names.join(", ")}.`);

function leaderCell({cluster}: StreamInfo): Child {
  const absent = cluster?.replicas?.filter(each => each.offline).map(each => each.name) ?? [];
  return make("span", {}, cluster?.leader,
              absent.length > 0 && make("small", "offline", `${absent.join(", ")} offline`));
}

export async function streamList(): Promise<HTMLElement> {
  const {found, offline, total} = await listStreams();
  const isOwn = (stream: StreamInfo): number => Number(stream.config.name.startsWith("$"));
  const rows = [
    ...offline.map(name => [name, "", offlineMark(), "", "", ""]),
    ...found.sort((a, b) => isOwn(a) - isOwn(b)).map(({config, state, ...rest}) => [
      link(config.name, ["streams", config.name]), config.subjects?.map(nameOf).join(", "),
      count(state.messages), bytes(state.bytes), count(state.consumer_count),
      leaderCell({config, state, ...rest})])];
  return card("Streams", [button("New stream", () => go("#/edit-stream"), "primary")],
    offlineNote(offline), partOf(rows.length, total),
    rows.length === 0 ? empty("No streams yet. Create one to keep the messages of some subjects.")
      : table(["Stream|wrap", "Subjects|text small", "Messages|number", "Size|number",
               "Consumers|number small", "Leader|minor"], rows));
}

function streamActions(name: string): HTMLElement[] {
  const caution = name === mqttState ? " It holds every MQTT session and retained message." : "";
  const contents = async (): Promise<[string, StreamInfo["state"]]> => {
    const {state} = await streamInfo(name);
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
  const {found, offline, total} =
    await listed<ConsumerInfo>(`CONSUMER.LIST.${stream}`, "consumers");
  const rows = found.map(each => [
    link(each.name, ["consumers", stream, each.name]), count(each.num_pending),
    count(each.num_ack_pending), count(each.num_redelivered)]);
  return [offlineNote(offline), partOf(rows.length + offline.length, total),
    rows.length === 0 ? empty("No consumers. Create one for the workers that process this stream.")
      : table(["Consumer|wrap", "Lag|number", "Unacknowledged|number", "Redelivered|number small"],
              rows)];
}

export async function streamView(view: View): Promise<Child[]> {
  const name = view.path[1];
  const info = await streamInfo(name);
  const {config, state} = info;
  // A user may be allowed to see only one of the two.
  const refusal = (error: Error): Child[] => [make("p", "warning", error.message)];
  const [consumers, messages] = await Promise.all(
    [consumerList(name).catch(refusal), messageBrowser(view, info).catch(refusal)]);
  return [
    card(`Stream ${name}`, [make("div", "row", ...streamActions(name))],
         make("p", "soft", name === mqttState ? "The server keeps MQTT's state here."
           : config.subjects?.map(nameOf).join(", ") ?? "It copies other streams.")),
    vitals({Messages: count(state.messages), Size: bytes(state.bytes),
            Subjects: count(state.num_subjects ?? 0), Retention: config.retention,
            Replicas: count(config.num_replicas)}),
    card("Consumers", [button("New consumer", () => go(route(["edit-consumer", name])))],
         ...consumers), ...[messages].flat()];
}

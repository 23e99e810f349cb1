// One consumer: why it lags, and what can be done about it.
import {api, type ConsumerInfo, getMessage, headerOf, type Message, streamInfo,
        streamOf} from "../bus";
import {button, card, type Child, confirmed, count, empty, every, fill, go, link, make, notify,
        plural, route, table, timeText, type View, vitals} from "../dom";
import {messageView, preview} from "../payload";
import {read} from "../reader";
import {redrive} from "../redrive";
import {nameOf} from "../topics";

const lettersShown = 100;
const lettersExamined = 100_000;
const filtersMax = 16;  // each takes a request
const states: Record<string, string> = {
  nak: "Waits for its redelivery", dead_letter: "Waits for the dead-letter stream",
  unacknowledged: "With a worker"};

function reasons(info: ConsumerInfo): string[] {
  const {config, rubus = {}} = info;
  const hasWorker = config.deliver_subject ? info.push_bound : info.num_waiting > 0;
  return [
    info.paused && "It is paused.",
    rubus.dead_letter_error && `Its dead letters cannot be stored: ${rubus.dead_letter_error}.`,
    rubus.dead_letters_lost &&
      `${plural(rubus.dead_letters_lost, "dead letter")} could not be kept.`,
    rubus.look_ahead_full && "Blocked keys have filled its look-ahead, so other keys wait too.",
    rubus.num_blocked_keys &&
      `Messages wait behind ${plural(rubus.num_blocked_keys, "blocked key")}.`,
    info.num_ack_pending > 0 && info.num_ack_pending === config.max_ack_pending &&
      "It has reached its maximum of unacknowledged messages.",
    info.num_redelivered > 0 && `${plural(info.num_redelivered, "message")} had to be redelivered.`,
    info.num_pending > 0 && !hasWorker && "No worker is asking for messages at the moment.",
  ].filter((each): each is string => typeof each === "string");
}

function status(info: ConsumerInfo): Child[] {
  const keys = info.rubus?.blocked_keys ?? [];
  return [
    vitals({Lag: count(info.num_pending), Unacknowledged: count(info.num_ack_pending),
            Redelivered: count(info.num_redelivered), "Pull requests": count(info.num_waiting),
            "Done up to": count(info.ack_floor.stream_seq),
            "Dead letters so far": count(info.rubus?.dead_letters_moved ?? 0)}),
    ...reasons(info).map(each => make("p", "warning", each)),
    keys.length > 0 && card("Blocked keys", [], table(
      ["Key|wrap", "Messages|number", "Blocked by|number", "Deliveries|number small",
       "State|wrap small"],
      keys.map(each => [
        make("bdi", {}, nameOf(each.key)), count(each.waiting),
        link(String(each.stream_seq), ["streams", info.stream_name],
          {at: String(each.stream_seq)}),
        count(each.deliveries), states[each.state]])))];
}

function actions(info: ConsumerInfo): HTMLElement[] {
  const {stream_name: stream, name} = info;
  const ask = async (operation: string, body?: object, next?: string): Promise<void> => {
    await api(`CONSUMER.${operation}.${stream}.${name}`, body);
    go(next);
  };
  const warn = (verb: string, effect: string, word: string, action: () => unknown): HTMLElement =>
    button(verb, () => confirmed(verb, effect, ["nats", "consumer", word, stream, name, "--force"],
                                 action), "danger");
  const pause = (): void => confirmed("Pause", `${name} delivers nothing for a day.`,
    ["nats", "consumer", "pause", stream, name, "24h", "--force"],
    () => ask("PAUSE", {pause_until: new Date(Date.now() + 24 * 3600_000).toISOString()}));
  const resume = (): void => confirmed("Resume", `${name} delivers again.`,
    ["nats", "consumer", "resume", stream, name, "--force"], () => ask("PAUSE", {}));
  return [
    button("Edit", () => go(route(["edit-consumer", stream, name]))),
    info.paused ? button("Resume", resume) : button("Pause", pause),
    warn("Reset", `This removes the delivery counts of ${name}, which starts again at its oldest ` +
      "unacknowledged message. Workers may get messages twice.", "reset", () => ask("RESET")),
    warn("Delete", `This removes ${name} and its position. An interest stream also removes the ` +
      "messages that only this consumer needs.", "rm",
      () => ask("DELETE", undefined, route(["streams", stream])))];
}

async function oldestUnacknowledged(info: ConsumerInfo): Promise<Child> {
  const filters = info.config.filter_subjects ?? [info.config.filter_subject ?? ">"];
  if (info.num_ack_pending === 0 || filters.length > filtersMax) return false;
  const firsts = await Promise.all(filters.map(each =>
    getMessage(info.stream_name, {seq: info.ack_floor.stream_seq + 1, next_by_subj: each})));
  const message = firsts.filter(each => each !== undefined).sort((a, b) => a.seq - b.seq)[0];
  return message && card(
    `First message above the ack floor: ${message.seq} on ${nameOf(message.subject)}`, [],
    messageView(message));
}

const about = (letter: Message, what: string): string =>
  headerOf(letter, `Rubus-Dead-Letter-${what}`);

// The oldest dead letters of this consumer, and a remark if there may be more. Other consumers may
// share the stream.
async function findLetters(info: ConsumerInfo, stream: string,
                           signal: AbortSignal): Promise<[Message[], string]> {
  const {state} = await streamInfo(stream);
  const letters: Message[] = [];
  let examined = 0;
  for await (const [messages] of
    read({stream, subject: ">", first: state.first_seq || 1, last: state.last_seq}, signal)) {
    letters.push(...messages.filter(each =>
      about(each, "Stream") === info.stream_name && about(each, "Consumer") === info.name));
    examined += messages.length;
    if (letters.length > lettersShown) {
      return [letters.slice(0, lettersShown), `These are the oldest ${lettersShown}.`];
    }
    if (examined >= lettersExamined && examined < state.messages) {
      return [letters, `Only the oldest ${count(examined)} messages in ${stream} were searched.`];
    }
  }
  return [letters, ""];
}

async function deadLetters(info: ConsumerInfo, signal: AbortSignal): Promise<Child> {
  const subject = info.rubus_settings?.dead_letter;
  if (!subject) return false;
  const target = await streamOf(subject) ?? await streamOf(`${subject}.>`);
  if (!target) {
    return card("Dead letters", [], empty(`No stream stores ${subject}. `,
                                          link("Create one", ["edit-stream"]), "."));
  }
  const [letters, remark] = await findLetters(info, target, signal);
  const command = ["rubus", "stream", "redrive", target, "--stream", info.stream_name,
                   "--consumer", info.name];
  const ask = (chosen: Message[]) => (): void => confirmed("Redrive",
    `This sends ${plural(chosen.length, "dead letter")} back to ${info.name} alone, and removes ${
      chosen.length === 1 ? "it" : "them"} from ${target}.`,
    [...command, "--from", String(chosen[0].seq), "--to", String(chosen.at(-1)?.seq)], async () => {
      const {moved, kept, gone} = await redrive(info, target, chosen);
      notify([`Redrove ${plural(moved + kept, "message")}.`,
              kept > 0 && `${target} keeps ${kept}, because the consumer has mem_storage.`,
              gone > 0 && `${target} no longer had ${gone}.`].filter(Boolean).join(" "));
      go();
    });
  return card("Dead letters",
    [link(target, ["streams", target]), letters.length > 1 && button("Redrive these",
      ask(letters))],
    make("p", "warning", remark),
    letters.length === 0
      ? !remark && empty("None. Messages that no worker can process will appear here.")
      : table(["Time|minor", "Subject|wrap", "Reason|wrap", "Payload|text small", ""],
        letters.map(each => [
          timeText(each.time), make("bdi", {}, nameOf(about(each, "Subject"))),
          about(each, "Detail") || about(each, "Reason"), preview(each.data),
          button("Redrive", ask([each]))])));
}

export async function consumerView({path: [, stream, name], signal}: View): Promise<Child[]> {
  const load = (): Promise<ConsumerInfo> => api(`CONSUMER.INFO.${stream}.${name}`);
  const info = await load();
  const current = make("div", "stack", ...status(info));
  every(2000, signal, () => void load().then(
    fresh => current.contains(document.activeElement) || fill(current, ...status(fresh)),
    (error: Error) => fill(current, make("p", "warning", error.message))));
  const refusal = (error: Error): Child => make("p", "warning", error.message);
  return [card(`Consumer ${name}`, [make("div", "row", ...actions(info))],
          make("p", "soft", "Reads ", link(stream, ["streams", stream]),
            info.rubus_settings?.order_by && `, in order by ${info.rubus_settings.order_by}`)),
          current, ...await Promise.all([deadLetters(info, signal), oldestUnacknowledged(info)]
            .map(each => each.catch(refusal)))];
}

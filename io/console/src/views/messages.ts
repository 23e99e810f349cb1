// Browses and exports the messages of a stream that a search selects.
import {getMessage, type Message, type StreamInfo, streamInfo} from "../bus";
import {button, card, type Child, download, empty, enteredTime, field, form, go, inputTime, link,
        make, notify, plural, type Query, reveal, route, table, timeText, timeZone, type View,
        withProgress} from "../dom";
import {Csv, type Exporter, JsonLines} from "../export";
import {retainedSubject, unwrapped} from "../mqtt";
import {messageView, preview} from "../payload";
import {firstPage, lastPage, read, type Selection, sequenceAt} from "../reader";
import {checkedFilter, mqttState, nameOf, subjectOf} from "../topics";

const pageSize = 25;

// In the MQTT state stream, a filter selects retained topics, and records show their messages.
const readable = (stream: string, messages: Message[]): Message[] =>
  stream === mqttState ? messages.map(unwrapped) : messages;

async function selectionOf(view: View, {config: {name}, state}: StreamInfo): Promise<Selection> {
  const [subject, seq, time, until] = ["subject", "seq", "time", "until"].map(view.query);
  if (seq && time) throw new Error("Give a sequence or a time to start from, not both.");
  checkedFilter(subject || ">");
  const [first, end] = await Promise.all([
    time ? sequenceAt(name, Date.parse(time)) : Number(seq) || 1,
    until ? sequenceAt(name, Date.parse(until)) : Infinity]);
  const isRetained = name === mqttState && subject && !/^(retained|reserved)\./.test(subject);
  return {stream: name, subject: isRetained ? retainedSubject(subject) : subject || ">",
          first: Math.min(Math.max(first, state.first_seq), state.last_seq + 1),
          last: Math.min(end - 1, state.last_seq)};
}

function searchForm(view: View): HTMLElement {
  const timeInput = (name: string): HTMLInputElement => make("input",
    {name, value: inputTime(view.query(name)), type: "datetime-local", step: "1"});
  const subject = make("input", {name: "subject", value: nameOf(view.query("subject")),
                                 placeholder: "all"});
  const seq = make("input", {name: "seq", value: view.query("seq"), type: "number", min: "1"});
  const [time, until] = [timeInput("time"), timeInput("until")];
  seq.oninput = () => { time.value = ""; };
  time.oninput = () => { seq.value = ""; };
  const search = (): void => {
    const filter = subjectOf(subject.value, view.query("subject"));
    go(route(view.path, {
      subject: filter && checkedFilter(filter), time: enteredTime(time, view.query("time")),
      seq: seq.value, until: enteredTime(until, view.query("until"))}));
  };
  return form("row", search, field("Subject or topic", subject), field("From sequence", seq),
              field("Or from time", time), field("Before", until), make("button", {}, "Show"),
              make("small", {}, `Times in ${timeZone}.`));
}

function exportButtons(view: View, ticked: () => Message[]): Child {
  const {path: [, stream], signal} = view;
  const place = make("div", "stack");
  const save = (ending: string, create: () => Exporter) => (): Promise<void> =>
    withProgress(place, `Exporting ${stream}.${ending}`, signal, async (report, cancelled) => {
      const [exporter, chosen] = [create(), ticked()];
      let total = chosen.length;
      if (total > 0) {
        exporter.add(chosen);
      } else {
        // With what has arrived since the page was opened.
        const selection =
          {...await selectionOf(view, await streamInfo(stream)), outlastsRestart: true};
        for await (const [messages, share] of read(selection, cancelled)) {
          exporter.add(readable(stream, messages));
          total += messages.length;
          report(share);
        }
      }
      download(`${stream}.${ending}`, await exporter.finish());
      notify(`Exported ${plural(total, "message")}.${
        exporter.hasOmittedFields ? " Some fields are only in the payload column." : ""}`);
    });
  place.append(make("div", "row", button("Export CSV", save("csv", () => new Csv())),
    button("Export JSON", save("jsonl", () => new JsonLines())),
    make("small", {}, "The ticked messages, or else all pages of this search, with UTC times.")));
  return place;
}

function messageTable(view: View, messages: Message[]): Child[] {
  const boxes = messages.map(each =>
    make("input", {type: "checkbox", ariaLabel: `Select ${each.seq}`}));
  const cell = make("td", {colSpan: 5});
  const detail = make("tr", "detail", cell);
  // Under its own row. A second click closes it.
  const open = (message: Message, at: number): void => {
    const row = boxes[at].closest("tr");
    if (row?.nextSibling === detail) return detail.remove();
    row?.after(detail);
    return reveal(cell, card(`${message.seq} on ${nameOf(message.subject)}`,
      [link("Plot", ["live"], {subject: message.subject})], messageView(message)));
  };
  return [
    table(["", "Sequence", "Time|minor", "Subject|name", "Payload|text"],
      messages.map((each, at) => [
        boxes[at], button(String(each.seq), () => open(each, at)), timeText(each.time),
        make("bdi", {title: nameOf(each.subject)}, nameOf(each.subject)), preview(each.data)])),
    exportButtons(view, () => messages.filter((_, at) => boxes[at].checked))];
}

// The page begins at the sequence `at` or ends at `upto`. Neither changes the selection.
export async function messageBrowser(view: View, info: StreamInfo): Promise<HTMLElement> {
  const selection = await selectionOf(view, info);
  const {stream, subject, first, last} = selection;
  const [at, upto] = ["at", "upto"].map(name => Number(view.query(name)));
  const isForward = at > 0 || (!upto && Boolean(view.query("seq") || view.query("time")));
  const newest = isForward ? undefined : await getMessage(stream, {last_by_subj: subject});
  const end = Math.min(last, upto || last, newest?.seq ?? 0);
  const messages = isForward
    ? await firstPage({...selection, first: Math.max(first, at)}, pageSize)
    : await lastPage({...selection, last: end}, pageSize);
  const [top, bottom] = [messages[0]?.seq ?? (at || first), messages.at(-1)?.seq ?? (upto || last)];
  const [hasEarlier, hasLater] = await Promise.all([{last: top - 1}, {first: bottom + 1}]
    .map(async part => (await firstPage({...selection, ...part}, 1)).length > 0));
  const search = Object.fromEntries(["subject", "seq", "time", "until"]
    .map(name => [name, view.query(name)]));
  const to = (text: string, position: Query): Child =>
    link(text, view.path, {...search, ...position});
  return card("Messages", [
    hasEarlier && to("Oldest", {at: "1"}), hasEarlier && to("Earlier", {upto: String(top - 1)}),
    hasLater && to("Later", {at: String(bottom + 1)}),
    hasLater && to("Newest", {upto: String(Number.MAX_SAFE_INTEGER)})],
    searchForm(view),
    ...messages.length > 0 ? messageTable(view, readable(stream, messages))
      : [empty("No messages here. Change the search, or ", link("publish one", ["publish"]), ".")]);
}

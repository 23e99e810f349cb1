// Writes subjects as MQTT topics and reads them back, as engine/routing/mqtt_topic.cc maps them.
import {api} from "./bus";
import {byId, go, pause, remember, remembered} from "./dom";

export const mqttState = "$MQTT_state";
const topicsChoice = "MQTT topics";
const natsWildcard = /(^|\.)[*>](\.|$)/;
const mqttWildcard = /(^|\/)(\+(\/|$)|#$)/;

// Only these separate the words of the protocol. A subject may contain other white space.
export const blank = /[ \t\r\n]/;

const chooser = (): HTMLSelectElement => byId("naming") as HTMLSelectElement;
export const showsTopics = (): boolean => chooser().value === topicsChoice;

export function bindNaming(): void {
  chooser().value = remembered("rubus.naming") || "Subjects";
  chooser().onchange = () => {
    remember("rubus.naming", chooser().value);
    if (!/^#\/(edit-|publish|kv)/.test(location.hash)) go();  // these hold unsaved input
  };
}

// Unless the person has chosen.
export function preferTopics(): void {
  if (!showsTopics() && !remembered("rubus.naming")) chooser().value = topicsChoice;
}

// An account that MQTT clients have used has their state stream.
export function guessNaming(): Promise<unknown> {
  const asked = api<{streams: string[] | null}>("STREAM.NAMES")
    .then(({streams}) => streams?.includes(mqttState) && preferTopics(), () => false);
  return Promise.race([asked, pause(2000)]);
}

const escaped = (letter: string): string =>
  "/%" + letter.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0");

export function topicToSubject(topic: string): string {
  return topic.split("/").map(level => level === "#" ? ">" : level === "+" ? "*"
    : level === "*" || level === ">" ? escaped(level)
    : level.replaceAll(".", "//").replace(/[^!-~\u0080-\uFFFF]/g, escaped) || "/").join(".");
}

// Undefined for a subject that no topic maps to.
export function subjectToTopic(subject: string): string | undefined {
  const topic = subject.split(".").map(token => token === ">" ? "#" : token === "*" ? "+"
    : token === "/" ? "" : token.replace(/\/\/|\/%([0-9A-F]{2})/g,
      (_, code?: string) => code ? String.fromCharCode(parseInt(code, 16)) : ".")).join("/");
  return topicToSubject(topic) === subject && !/[+#]/.test(subject) ? topic : undefined;
}

// The name to show for a subject or filter. The server's own subjects stay as they are.
export const nameOf = (subject: string): string =>
  showsTopics() && !subject.startsWith("$") && subjectToTopic(subject) || subject;

// A text with both slashes and dots can be either, so the names that are shown decide.
export const isTopic = (text: string): boolean =>
  !natsWildcard.test(text) && !/\/%[0-9A-F]{2}/.test(text) &&
  (mqttWildcard.test(text) || blank.test(text) ||
   (text.includes("/") && (showsTopics() || !text.includes("."))));

// The subject for what a person has typed into an input that began with nameOf(`before`).
export function subjectOf(typed: string, before = ""): string {
  if (typed === nameOf(before)) return before;
  const text = typed.replace(/^[ \t]+|[ \t]+$/g, "");
  return isTopic(text) ? topicToSubject(text) : text;
}

// The server would match nothing with it, which looks like an account without messages.
export function checkedFilter(filter: string): string {
  if (blank.test(filter) || /(^|\.)(\.|$|>\.)/.test(filter)) {
    throw new Error(`"${filter}" is not a valid subject or filter.`);
  }
  return filter;
}

export function checkedSubject(subject: string): string {
  if (natsWildcard.test(checkedFilter(subject))) {
    throw new Error(`${nameOf(subject)} has a wildcard, but a series needs a single name.`);
  }
  return subject;
}

export function matches(pattern: string, subject: string): boolean {
  const tokens = subject.split(".");
  const wanted = pattern.split(".");
  return (wanted.at(-1) === ">" ? tokens.length >= wanted.length : tokens.length === wanted.length)
    && wanted.every((each, at) => each === ">" || each === "*" || each === tokens[at]);
}

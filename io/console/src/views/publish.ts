// Publishes a message, or sends a request and shows its response.
import {publish, readHeaders, received, request} from "../bus";
import {button, card, type Child, commandText, field, fill, form, make, submit,
        type View} from "../dom";
import {messageView} from "../payload";

export function publishView(view: View): Child[] {
  const subject = make("input", {name: "subject", value: view.query("subject"), required: true,
                                 pattern: "(?!(.*\\.)?[*>](\\.|$))\\S+",
                                 title: "No spaces or wildcards", placeholder: "sensors.hall"});
  const headers = make("textarea", {name: "headers", rows: 2, placeholder: "Name: value"});
  const payload = make("textarea", {name: "payload", rows: 6});
  const command = make("pre", "command");
  const result = make("div", {role: "status"});
  const send = async (): Promise<void> => {
    fill(result);
    await publish(subject.value, payload.value, readHeaders(headers.value));
    fill(result, card(`Published to ${subject.value}`, []));
  };
  const ask = async (): Promise<void> => {
    if (!subject.reportValidity()) return;
    fill(result);
    const began = performance.now();
    const response = await request(subject.value, payload.value, readHeaders(headers.value));
    fill(result, card(`Response after ${(performance.now() - began).toFixed(0)} ms`, [],
      messageView(received(response)), make("pre", "command", commandOf("request"))));
  };
  const element = form("", send, field("Subject (a.b for the MQTT topic a/b)", subject),
    field("Headers", headers), field("Payload", payload), command,
    make("div", "row", submit("Publish"), button("Request", ask),
      make("small", {}, "A request to a stream's subject returns the stream's acknowledgement.")));
  const commandOf = (verb: string): string => commandText(["nats", verb,
    ...(subject.value + payload.value).includes("{{") ? ["--no-templates"] : [],
    ...readHeaders(headers.value).map(([name, value]) => `--header=${name}:${value}`), "--",
    subject.value || "SUBJECT", payload.value]);
  const update = (): unknown => fill(command, commandOf("pub"));
  element.oninput = update;
  update();
  return [card("Publish", [], element), result];
}

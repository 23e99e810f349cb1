// Publishes a NATS or MQTT message, or sends a request and shows its response.
import {type HeaderList, publish, received, request} from "../bus";
import {button, card, type Child, commandText, field, fill, form, make, select, submit,
        type View} from "../dom";
import {clearRetained, publishMqtt} from "../mqtt";
import {messageView} from "../payload";
import {isTopic} from "../topics";

class PublishForm {
  readonly element: HTMLElement;
  readonly result = make("div", {role: "status"});
  private readonly name = make("input", {name: "subject", required: true});
  private readonly protocol = select("protocol", ["NATS", "MQTT"], "NATS");
  private readonly qos = select("qos", ["0", "1", "2"], "1");
  private readonly retain = make("input", {name: "retain", type: "checkbox"});
  private readonly headers =
    make("textarea", {name: "headers", rows: 2, placeholder: "e.g. Unit: celsius"});
  private readonly payload = make("textarea", {name: "payload", rows: 6});
  private readonly command = make("pre", "command");
  private readonly forMqtt = [field("QoS", this.qos), make("label", "check", this.retain, "Retain"),
    button("Clear retained", () => this.name.reportValidity() && clearRetained(this.name.value),
           "danger")];
  private readonly forNats = [button("Request", () => this.ask()),
    make("small", {}, "A request to a stream's subject returns the stream's acknowledgement.")];

  constructor(view: View) {
    this.name.value = view.query("topic") || view.query("subject");
    this.protocol.value = view.query("topic") ? "MQTT" : "NATS";
    let isChosen = this.name.value !== "";
    this.protocol.oninput = () => { isChosen = true; };
    this.element = form("", () => this.send(),
      make("div", "row", make("label", "wide", "Subject or MQTT topic", this.name),
           field("Protocol", this.protocol), ...this.forMqtt.slice(0, 2)),
      field("Headers or user properties", this.headers), field("Payload", this.payload),
      this.command, make("div", "row", submit("Publish"), this.forMqtt[2], ...this.forNats));
    this.element.oninput = () => {
      if (!isChosen) this.protocol.value = isTopic(this.name.value) ? "MQTT" : "NATS";
      this.update();
    };
    this.update();
  }

  private get isMqtt(): boolean {
    return this.protocol.value === "MQTT";
  }

  private get headerList(): HeaderList {
    return this.headers.value.split("\n").filter(line => line.trim()).map(line => {
      const [name, ...value] = line.split(":");
      return [name.trim(), value.join(":").trim()];
    });
  }

  private update(): void {
    for (const each of this.forMqtt) each.hidden = !this.isMqtt;
    for (const each of this.forNats) each.hidden = this.isMqtt;
    this.name.pattern = this.isMqtt ? "[^+#]+" : "(?!(.*\\.)?[*>](\\.|$))[^ \\t]+";
    this.name.title = this.isMqtt ? "No wildcards" : "No spaces or wildcards";
    fill(this.command, commandText(this.isMqtt ? this.mqttWords() : this.natsWords("pub")));
  }

  private natsWords(verb: string): string[] {
    const [subject, payload] = [this.name.value, this.payload.value];
    return ["nats", verb, ...(subject + payload).includes("{{") ? ["--no-templates"] : [],
      ...this.headerList.map(([name, value]) => `--header=${name}:${value}`), "--",
      subject || "SUBJECT", payload];
  }

  private mqttWords(): string[] {
    return ["mosquitto_pub", "-V", "5", "-t", this.name.value || "TOPIC", "-q", this.qos.value,
      ...this.retain.checked ? ["-r"] : [],
      ...this.headerList.flatMap(pair => ["-D", "publish", "user-property", ...pair]),
      "-m", this.payload.value];
  }

  private async send(): Promise<void> {
    const [name, payload] = [this.name.value, this.payload.value];
    const properties = this.headerList;
    const qos = Number(this.qos.value);
    fill(this.result);
    await (this.isMqtt
      ? publishMqtt({topic: name, payload, qos, retain: this.retain.checked, properties})
      : publish(name, payload, properties));
    fill(this.result, card(this.isMqtt && qos > 0 ? `Published to ${name}` : `Sent to ${name}. ${
      this.isMqtt ? "QoS 0 has no acknowledgement." : "Only a request shows if a stream stores it."
    }`, []));
  }

  private async ask(): Promise<void> {
    if (!this.name.reportValidity()) return;
    fill(this.result);
    const began = performance.now();
    const response = await request(this.name.value, this.payload.value, this.headerList);
    fill(this.result, card(`Response after ${(performance.now() - began).toFixed(0)} ms`, [],
      messageView(received(response)),
      make("pre", "command", commandText(this.natsWords("request")))));
  }
}

export function publishView(view: View): Child[] {
  const {element, result} = new PublishForm(view);
  return [card("Publish", [], element), result];
}

// A subscription with an allowance that the server enforces, so a flood never queues up for it.
import {PermissionViolationError, type Subscription} from "@nats-io/nats-core";
import {connectionEvents, type Message, observer, received} from "./bus";
import {every} from "./dom";

const intervalMs = 500;
const bytesPerInterval = 512 << 10;
const messagesPerInterval = 1000;

export class Sampler {
  error = "";
  private subscription?: Subscription;
  private allowance = 32;  // until it knows the size of the messages
  private isSizeKnown = false;
  private arrived = {messages: 0, bytes: 0};
  private sampledUntil = 0;

  constructor(private readonly subject: string, signal: AbortSignal,
              private readonly onMessage: (message: Message) => void) {
    if (signal.aborted) return;
    // The refusal names the observer's queue group, so the client finds no subscription for it.
    connectionEvents.addEventListener("error", event => {
      const {detail} = event as CustomEvent<Error>;
      if (detail instanceof PermissionViolationError && detail.operation === "subscription" &&
          detail.subject === subject) this.error = detail.message.replace(/ using queue .*/, "");
    }, {signal});
    this.renew();
    every(intervalMs, signal, () => this.renew());
    signal.addEventListener("abort", () => this.subscription?.unsubscribe());
  }

  get isSampling(): boolean {
    return performance.now() < this.sampledUntil;
  }

  private renew(): void {
    if (this.error || observer().isClosed()) return;
    const {messages, bytes} = this.arrived;
    if (messages > 0) {
      this.allowance = Math.min(messagesPerInterval,
        Math.ceil(bytesPerInterval * messages / bytes));
      this.arrived = {messages: 0, bytes: 0};
      this.isSizeKnown = true;
    }
    // Raising the allowance could come too late, so a new subscription takes over.
    const previous = this.subscription;
    if (previous && !previous.isClosed() && previous.getReceived() === 0) return;
    let left = this.allowance;
    this.subscription = observer().subscribe(this.subject, {
      max: this.allowance,
      callback: (error, message) => {
        if (error) {
          this.error = error.message;
          return;
        }
        if (--left === 0 && previous) this.sampledUntil = performance.now() + 3000;
        this.arrived.bytes += message.data.length + 1;
        if (++this.arrived.messages === 4 && !this.isSizeKnown) this.renew();
        this.onMessage(received(message));
      },
    });
    if (previous && !previous.isClosed()) previous.drain().catch(() => previous.unsubscribe());
  }
}

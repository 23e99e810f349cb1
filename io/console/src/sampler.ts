// A subscription with an allowance that the server enforces, so a flood never queues up for it.
import {PermissionViolationError, type Subscription} from "@nats-io/nats-core";
import {connectionEvents, type Message, observer, received} from "./bus";
import {every} from "./dom";

const intervalMs = 500;
const bytesPerInterval = 512 << 10;
const messagesPerInterval = 1000;
const idleAllowance = 256;  // for a burst of messages of unknown size
// After skipped messages, streams get this long to store them before they are read.
export const settleMs = 1000;
// A live message has the time of its arrival, which may be this much later than its stored time.
export const arrivalLagMs = 10_000;

let samplersMade = 0;

export class Sampler {
  error = "";
  hasSkipped = false;
  // Shared by its subscriptions, or a renewal would lose what other servers have already sent.
  private readonly queue = `sampler${++samplersMade}`;
  private subscription?: Subscription;
  private allowance = 32;  // until it knows the size of the messages
  private isSizeKnown = false;
  private arrived = {messages: 0, bytes: 0};
  private sampledUntil = 0;
  private isGapOpen = false;
  private isProbing = false;

  // Calls `onGap` when it listens again after it may have skipped messages.
  constructor(private readonly subject: string, signal: AbortSignal,
              private readonly onMessage: (message: Message) => void,
              private readonly onGap: () => void) {
    if (signal.aborted) return;
    // The refusal names the observer's queue group, so the client finds no subscription for it.
    connectionEvents.addEventListener("error", event => {
      const {detail} = event as CustomEvent<Error>;
      if (detail instanceof PermissionViolationError && detail.operation === "subscription" &&
          detail.subject === subject) this.error = detail.message.replace(/ using queue .*/, "");
    }, {signal});
    this.subscribe();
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
    const {subscription} = this;
    if (!subscription || subscription.isClosed() || subscription.getReceived() > 0) {
      this.subscribe();
    } else if (this.allowance < idleAllowance && !this.isProbing) {
      void this.recover(subscription);
    }
    if (this.isGapOpen) this.onGap();
    this.isGapOpen = false;
  }

  // A round trip tells an idle subject from one whose messages wait on a slow link.
  private async recover(idle: Subscription): Promise<void> {
    this.isProbing = true;
    const isAnswered = await observer().flush().then(() => true, () => false);
    this.isProbing = false;
    if (!isAnswered || idle.isClosed() || idle.getReceived() > 0) return;
    this.allowance = idleAllowance;
    this.subscribe();
  }

  // Raising the allowance could come too late, so a new subscription takes over.
  private subscribe(): void {
    if (observer().isClosed()) return;
    const previous = this.subscription;
    let [left, bytesLeft] = [this.allowance, 2 * bytesPerInterval];
    const own: Subscription = this.subscription = observer().subscribe(this.subject, {
      max: this.allowance, queue: this.queue,
      callback: (error, message) => {
        if (error) {
          this.error = error.message;
          return;
        }
        this.arrived.bytes += message.data.length + 1;
        if (++this.arrived.messages === 4 && !this.isSizeKnown) this.renew();
        this.onMessage(received(message));
        if (--left === 0 || bytesLeft < 0) {
          own.unsubscribe();
          this.hasSkipped = this.isGapOpen = true;
          this.sampledUntil = performance.now() + 3000;
        }
        bytesLeft -= message.data.length;
      },
    });
    if (previous && !previous.isClosed()) previous.drain().catch(() => previous.unsubscribe());
  }
}

import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Channel } from "./channels.ts";
import type { Destination, Ledger, Notice, SenderState } from "./contract.ts";
import type { Delivery } from "./delivery.ts";
import type { DestinationStore } from "./destination-store.ts";
import { IncidentTracker, type Observation } from "./incident-tracker.ts";
import { undelivered } from "./ledger.ts";
import { type Message, messageFor, type Origin, testMessage } from "./message.ts";
import { type Exchange, SharedLedger, type SharedLedgerDeps } from "./shared-ledger.ts";

export const tickMs = 5_000;
const retryDelaysMs = [15_000, 30_000, 60_000, 120_000, 300_000] as const;
/** With the delay until the next tick, this gives one heartbeat a minute. */
const heartbeatMs = 57_000;
/** No delivery starts later than this after the others were asked. A frozen member must ask again when it resumes. */
const turnMs = 10_000;
const resyncMs = 300_000;

export interface DispatcherDeps extends Omit<SharedLedgerDeps, "channelIds"> {
  readonly destinations: DestinationStore;
  readonly channels: () => readonly Channel[];
  readonly self: PeerId;
  readonly origin: () => Origin;
  /** Null on a member that is not a sender. */
  readonly observe: () => Observation | null;
  /** True during a silence, and while this member's view is expected to be misleading. */
  readonly isQuiet: () => boolean;
  readonly hasQuorum: () => boolean;
  /** True while this member runs a job that restarts daemons one at a time, such as an upgrade. */
  readonly isRestarting: () => boolean;
  readonly send: (destination: Destination, message: Message) => Promise<Delivery>;
  /** Resolves after a short, random time. */
  readonly backOff: () => Promise<void>;
  readonly now: () => number;
  readonly log: Pick<Logger, "info" | "warn" | "debug">;
}

/**
 * Delivers each notice once, without a leader. Any sender that has something to deliver first marks itself as sending,
 * and then reads the marks and ledgers of the others. Of two members that reach each other, at least one sees the
 * other's mark and steps back, or sees the other's delivery in the ledger.
 */
export class Dispatcher {
  readonly #deps: DispatcherDeps;
  readonly #ledger: SharedLedger;
  readonly #tracker: IncidentTracker;
  /** Failed deliveries of this member, by channel and notice. Other members retry too, and may have a better route. */
  readonly #retries = new Map<string, { readonly failures: number; readonly notBefore: number }>();
  /** By channel, the last successful heartbeat of any member, and the steady time at which this member learned of it. */
  readonly #heartbeats = new Map<string, { readonly revision: number; readonly at: number }>();
  #isSender = false;
  /** True if this member had a quorum and an answer from Ceph at its last observation. */
  #isClusterAlive = false;
  #isSending = false;
  #work: Promise<void> | null = null;
  /** The channels and peers of the last complete synchronisation. Null calls for another one. */
  #synced: { readonly view: string; readonly at: number } | null = null;

  constructor(deps: DispatcherDeps) {
    this.#deps = deps;
    this.#ledger = new SharedLedger({ ...deps, channelIds: () => deps.channels().map(({ id }) => id) });
    this.#tracker = new IncidentTracker(deps);
  }

  get ledger(): Ledger {
    return this.#ledger.value;
  }

  /** Observes the incidents, and starts the work that is due unless earlier work still runs. Never rejects. */
  async tick(): Promise<void> {
    const { channels, destinations, observe, log } = this.#deps;
    try {
      destinations.prune();
    } catch (error) {
      log.warn({ error: messageOf(error) }, "could not delete the URL of a removed alert channel");
    }
    try {
      if (channels().length === 0) return;
      const observation = observe();
      this.#isSender = observation !== null;
      this.#isClusterAlive = observation?.isComplete ?? false;
      if (observation !== null) this.#tracker.observe(observation, this.ledger);
      this.#noteHeartbeats();
      this.#work ??= this.#doWork().finally(() => {
        this.#work = null;
      });
      await Promise.all([this.#work, destinations.reconcile()]);
    } catch (error) {
      log.warn({ error: messageOf(error) }, "could not process alerts");
    }
  }

  /** Resolves when the deliveries that have started are recorded. */
  async idle(): Promise<void> {
    await this.#work?.catch(() => undefined);
  }

  /** Answers another member's exchange. */
  answer(theirs: SenderState): SenderState {
    this.#ledger.merge(theirs.ledger);
    this.#tracker.seenElsewhere(theirs.incidents, this.ledger);
    this.#noteHeartbeats();
    this.#deps.destinations.compareWith(theirs.destinations);
    return this.#state();
  }

  /** Exchanges ledgers with the other senders. Never rejects. */
  async synchronise(): Promise<Exchange> {
    const view = this.#view();
    const exchange = await this.#exchange();
    this.#synced = exchange.isComplete ? { view, at: this.#deps.steadyNow() } : null;
    return exchange;
  }

  /** Sends a test message, even during a silence. */
  async test(channel: Channel, destination: Destination): Promise<Delivery> {
    const delivery = await this.#deps.send(destination, testMessage(this.#deps.origin(), this.#deps.now()));
    this.#record(channel, delivery, null);
    return delivery;
  }

  async #doWork(): Promise<void> {
    const synced = this.#synced;
    const isCurrent = synced?.view === this.#view() && this.#deps.steadyNow() - synced.at < resyncMs;
    if (!isCurrent) await this.synchronise();
    // Two members whose ticks coincide both step back. A random delay separates them.
    for (let tries = 0; tries < 3 && this.#hasWork(); tries += 1) {
      if (await this.#takeTurn()) return;
      await this.#deps.backOff();
    }
  }

  #hasWork(): boolean {
    if (!this.#isSender) return false;
    return this.#dueNotices().length > 0 || this.#deps.channels().some((channel) => this.#isDue(channel));
  }

  /** Returns false if another member is sending. */
  async #takeTurn(): Promise<boolean> {
    const { steadyNow, channels } = this.#deps;
    this.#isSending = true;
    try {
      const end = steadyNow() + turnMs;
      const { replies, mustWait } = await this.#exchange();
      if ([...replies.values()].some(({ sending }) => sending)) return false;
      if (mustWait || steadyNow() > end) return true;
      const notices = this.#dueNotices();
      if (notices.length > 0) {
        this.#ledger.merge({ notices });
        // The others get the notices first, so that they deliver them if this member dies now.
        await this.#exchange();
      }
      await Promise.all(channels().map((channel) => this.#deliverTo(channel, end)));
      return true;
    } finally {
      this.#isSending = false;
    }
  }

  async #deliverTo(channel: Channel, end: number): Promise<void> {
    const { destinations, origin, send, steadyNow, now } = this.#deps;
    const destination = destinations.get(channel.id);
    while (destination !== undefined && steadyNow() <= end && this.#isDue(channel)) {
      const notice = this.#nextNotice(channel);
      // A heartbeat has no notice, and its request does not contain the message.
      const message =
        notice === null
          ? testMessage(origin(), now())
          : messageFor(notice, origin(), this.#tracker.titlesBesides(notice.incident));
      const delivery = await send(destination, message);
      this.#record(channel, delivery, notice);
      this.#scheduleRetry(channel, notice, delivery);
      await this.#exchange();
      if (delivery.outcome !== "delivered") return;
    }
  }

  #dueNotices(): Notice[] {
    const { isQuiet, channels, origin, self } = this.#deps;
    const recipients = channels().flatMap(({ id, kind }) => (kind === "heartbeat" ? [] : [id]));
    if (isQuiet() || recipients.length === 0) return [];
    return this.#tracker.dueNotices(this.ledger, { id: self, name: origin().node }, recipients);
  }

  #isDue(channel: Channel): boolean {
    const { destinations, steadyNow } = this.#deps;
    if (destinations.get(channel.id) === undefined) return false;
    if (channel.kind !== "heartbeat") return this.#nextNotice(channel) !== null;
    const lastAt = this.#heartbeats.get(channel.id)?.at ?? -Infinity;
    return this.#isClusterAlive && steadyNow() - lastAt >= heartbeatMs && this.#mayTry(channel, null);
  }

  /** An open notice is delivered only while this member sees its incident, so nobody gets an outdated alarm. */
  #nextNotice(channel: Channel): Notice | null {
    if (channel.kind === "heartbeat" || this.#deps.isQuiet()) return null;
    const current = this.#tracker.reportable.map(({ id }) => id);
    const next = undelivered(this.ledger, channel.id, this.#deps.now()).find(
      (notice) =>
        (notice.event === "resolved") !== current.includes(notice.incident) && this.#mayTry(channel, notice),
    );
    return next ?? null;
  }

  #mayTry(channel: Channel, notice: Notice | null): boolean {
    return this.#deps.steadyNow() >= (this.#retries.get(retryKey(channel, notice))?.notBefore ?? -Infinity);
  }

  #scheduleRetry(channel: Channel, notice: Notice | null, { outcome }: Delivery): void {
    const now = this.#deps.steadyNow();
    const key = retryKey(channel, notice);
    for (const [other, { notBefore }] of this.#retries)
      if (now - notBefore > resyncMs) this.#retries.delete(other);
    if (outcome === "delivered") return void this.#retries.delete(key);
    const failures = this.#retries.get(key)?.failures ?? 0;
    const delayMs = notice === null ? heartbeatMs : (retryDelaysMs[failures] ?? Math.max(...retryDelaysMs));
    this.#retries.set(key, { failures: failures + 1, notBefore: now + delayMs });
  }

  #record({ id, name }: Channel, delivery: Delivery, notice: Notice | null): void {
    const { now, origin, log } = this.#deps;
    const last = this.ledger.attempts[id];
    const at = new Date(now()).toISOString();
    const error = delivery.outcome === "delivered" ? null : delivery.error;
    const failingSince = error === null ? null : (last?.failingSince ?? at);
    const attempt = { revision: (last?.revision ?? 0) + 1, at, node: origin().node, error, failingSince };
    const notices = notice === null ? [] : [withOutcome(notice, id, delivery)];
    this.#ledger.merge({ notices, attempts: { [id]: attempt } });
    this.#noteHeartbeats();
    if (error !== null && error !== last?.error)
      log.warn({ channel: name, error }, "could not deliver an alert");
    if (error === null && notice !== null) {
      log.info({ channel: name, incident: notice.incident, event: notice.event }, "delivered an alert");
    }
  }

  #noteHeartbeats(): void {
    for (const [id, { revision, error }] of Object.entries(this.ledger.attempts)) {
      if (error !== null || this.#heartbeats.get(id)?.revision === revision) continue;
      this.#heartbeats.set(id, { revision, at: this.#deps.steadyNow() });
    }
  }

  async #exchange(): Promise<Exchange> {
    const own = this.#state();
    const exchange = await this.#ledger.exchange(own);
    if ([own, ...exchange.replies.values()].some(({ restarting }) => restarting))
      this.#tracker.noteRestarts();
    for (const { incidents, destinations } of exchange.replies.values()) {
      this.#tracker.seenElsewhere(incidents, this.ledger);
      this.#deps.destinations.compareWith(destinations);
    }
    this.#noteHeartbeats();
    if (!exchange.isComplete) this.#synced = null;
    return exchange;
  }

  #state(): SenderState {
    return {
      ledger: this.ledger,
      sending: this.#isSending,
      restarting: this.#deps.isRestarting(),
      incidents: this.#isSender ? [...new Set(this.#tracker.lasting)].slice(0, 1024) : [],
      destinations: this.#deps.destinations.ids().slice(0, 256),
    };
  }

  #view(): string {
    return [...this.#deps.channels().map(({ id }) => id), ...this.#deps.peers()].join();
  }
}

const retryKey = (channel: Channel, notice: Notice | null): string => `${channel.id} ${notice?.id}`;

function withOutcome(notice: Notice, channel: string, { outcome }: Delivery): Notice {
  if (outcome === "delivered") return { ...notice, delivered: [channel] };
  if (outcome === "failed") return notice;
  return { ...notice, unconfirmed: { [channel]: (notice.unconfirmed[channel] ?? 0) + 1 } };
}

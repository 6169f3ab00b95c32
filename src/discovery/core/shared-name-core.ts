import { mdnsPort, type OutgoingPacket } from "./discovery-core.ts";
import { LinkPublisher } from "./link-publisher.ts";
import { type Message, responsePackets } from "./message.ts";
import { nextHost, serviceTypeDomain } from "./names.ts";
import { noRecords, type RecordSet } from "./record-set.ts";
import { identityOf, type ResourceRecord } from "./records.ts";
import type { Sender } from "./responder.ts";
import { ownerRecord, type SharedName, sharedRecords } from "./shared-name.ts";

/**
 * The delays before the next probe after a name conflict. RFC 6762 section 8.1 demands a delay of five seconds after 15
 * conflicts in ten seconds, and `retryMs` keeps us below that rate. After `quickRetries` conflicts, `slowRetryMs`
 * applies, to reduce the traffic while a conflict lasts.
 */
const retryMs = 1_000;
const slowRetryMs = 5_000;
const quickRetries = 5;

/**
 * The addresses whose records never count as a name conflict. For a shared name this set is empty, so even a record
 * with one of this host's own addresses is a conflict. If an avahi-daemon on this host uses the same host name, the
 * shared name is thus renamed, and avahi keeps its name.
 */
const noAddresses: ReadonlySet<string> = new Set();

interface Link {
  readonly publisher: LinkPublisher;
  /** Outdated records that may still be in clients' caches. They are withdrawn once probing has confirmed the name. */
  stale: readonly ResourceRecord[];
}

/**
 * Announces a `SharedName` (a host name that can move between machines) on some links, without any I/O. After a name
 * conflict, this class waits and probes again. It switches to the next numbered name (`name-2`, `name-3` …) only if the
 * second probe also fails, and no machine with the same `SharedName.owner` has answered in between.
 */
export class SharedNameCore {
  readonly #random: () => number;
  readonly #links = new Map<string, Link>();
  /** The label that was requested. `#name` has the label in use. */
  readonly #requested: string;
  #name: SharedName;
  #set: RecordSet;
  /**
   * The PTR records that were announced before this machine announced its current name. Clients may still cache them.
   */
  #inherited: readonly ResourceRecord[];
  #conflicts = 0;
  #isContested = false;
  #replies: OutgoingPacket[] = [];

  constructor(
    name: SharedName,
    options: {
      readonly random: () => number;
      /**
       * The label that was originally requested, such as `nas`, if an earlier conflict has renamed `name` to a numbered
       * label, such as `nas-2`.
       */
      readonly requested?: string | undefined;
      /**
       * The shared name and its services, as the machine that held the name before this one announced them. That
       * machine may have failed without sending a goodbye.
       */
      readonly predecessor?: SharedName | undefined;
    },
  ) {
    this.#random = options.random;
    this.#requested = options.requested ?? name.label;
    this.#name = name;
    this.#set = sharedRecords(name);
    this.#inherited = options.predecessor ? pointersOf(sharedRecords(options.predecessor)) : [];
  }

  /** The label in use, which differs from the requested one after a conflict. */
  get label(): string {
    return this.#name.label;
  }

  /** Whether probing has confirmed the name on at least one link. */
  get established(): boolean {
    return [...this.#links.values()].some(({ publisher }) => publisher.serving());
  }

  /** Changes the address and the services under the label in use. */
  update({ address, services }: Pick<SharedName, "address" | "services">, now: number): void {
    this.#use({ ...this.#name, address, services }, now);
  }

  #use(name: SharedName, now: number, notBefore = 0): void {
    this.#name = name;
    this.#set = sharedRecords(name);
    for (const { publisher } of this.#links.values()) publisher.publishSet(this.#set, now, notBefore);
  }

  addLink(id: string, now: number): void {
    if (this.#links.has(id)) return;
    const publisher = new LinkPublisher({ random: this.#random });
    publisher.publishSet(this.#set, now);
    this.#links.set(id, { publisher, stale: this.#inherited });
  }

  removeLink(id: string): void {
    this.#links.delete(id);
  }

  restartLink(id: string, now: number): void {
    this.#links.get(id)?.publisher.restart(now);
  }

  receive(id: string, message: Message, from: Sender, now: number): void {
    const publisher = this.#links.get(id)?.publisher;
    if (publisher === undefined) return;
    if (from.port !== mdnsPort) {
      const reply = message.kind === "query" ? publisher.reply(message) : null;
      if (reply !== null) this.#replies.push({ link: id, message: reply, to: from });
      return;
    }
    const isFromOwner = message.kind === "response" && this.#hasOwnerRecord(message);
    if (isFromOwner) this.#isContested = false;
    if (publisher.receive(message, now, noAddresses, from) === null) return;

    this.#conflicts++;
    const notBefore = now + (this.#conflicts > quickRetries ? slowRetryMs : retryMs);
    for (const link of this.#links.values()) link.publisher.restart(now, notBefore);
    if (this.#isContested) {
      this.#isContested = false;
      this.#use({ ...this.#name, label: nextHost(this.label, this.#requested) }, now, notBefore);
    } else {
      this.#isContested = !isFromOwner;
    }
    for (const link of this.#links.values()) link.stale = this.#inherited;
  }

  #hasOwnerRecord({ answers }: Message): boolean {
    const texts = answers.filter(({ type, ttl }) => type === "TXT" && ttl > 0);
    return texts.length > 0 && texts.map(identityOf).includes(identityOf(ownerRecord(this.#name)));
  }

  /** The time at which `advance` next has work to do, or Infinity. */
  due(): number {
    if (this.#replies.length > 0) return 0;
    return Math.min(...[...this.#links.values()].map(({ publisher }) => publisher.due()));
  }

  advance(now: number): OutgoingPacket[] {
    const packets = this.#replies.splice(0);
    for (const [id, link] of this.#links) {
      const wasEstablished = link.publisher.established();
      const messages = link.publisher.advance(now);
      if (!wasEstablished && link.publisher.established()) {
        this.#conflicts = 0;
        this.#isContested = false;
        const current = new Set(this.#set.shared.map(identityOf));
        messages.push(...goodbyes(link.stale.filter((record) => !current.has(identityOf(record)))));
        link.stale = [];
        this.#inherited = pointersOf(this.#set);
      }
      packets.push(...messages.map((message) => ({ link: id, message })));
    }
    return packets;
  }

  /** Withdraws everything, including the addresses (RFC 6762 section 10.1). */
  goodbye(now: number): OutgoingPacket[] {
    return [...this.#links].flatMap(([link, { publisher }]) => {
      publisher.publishSet(noRecords, now);
      return publisher.advance(now).map((message) => ({ link, message }));
    });
  }
}

/**
 * The PTR records that point to service instances. These records have no cache-flush bit, so announcing new records
 * does not remove them from clients' caches.
 */
function pointersOf({ shared }: RecordSet): ResourceRecord[] {
  return shared.filter(({ name }) => name !== serviceTypeDomain);
}

function goodbyes(records: readonly ResourceRecord[]): Message[] {
  return responsePackets(records.map((record) => ({ ...record, ttl: 0 })));
}

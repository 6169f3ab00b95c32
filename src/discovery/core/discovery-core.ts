import type { DiscoveredInstance, ServiceAnnouncement } from "../service.ts";
import { Browser } from "./browser.ts";
import { type InstanceChange, InstanceTable } from "./instance-table.ts";
import { LinkPublisher } from "./link-publisher.ts";
import type { Message } from "./message.ts";
import { fold, maxLabelBytes, nextHost, nextInstance, truncateToBytes } from "./names.ts";
import type { Identity } from "./record-set.ts";
import type { Sender } from "./responder.ts";
import { encodeText } from "./text-record.ts";

/**
 * The multicast DNS port. A query from any other source port comes from a simple resolver, which is an ordinary DNS
 * client such as `dig` (RFC 6762 section 6.7).
 */
export const mdnsPort = 5353;
/** After this many conflicts within `conflictWindowMs`, each further probe is delayed (RFC 6762 section 8.1). */
const maxConflicts = 15;
const conflictWindowMs = 10_000;
const conflictBackoffMs = 5_000;
/** After this long without a conflict, probes are no longer delayed. */
const conflictResetMs = 60_000;

/**
 * Describes a link. In discovery, a link is one network interface in one address family, such as `eth0/IPv4`. Each link
 * is a separate multicast domain.
 */
export interface LinkFacts {
  readonly id: string;
  readonly interface: string;
  /** The addresses to announce on this link. */
  readonly addresses: readonly string[];
}

export interface OutgoingPacket {
  readonly link: string;
  readonly message: Message;
  /** The recipient of a unicast packet. Without it, the packet is multicast. */
  readonly to?: Sender;
}

export type NameChange = { readonly what: "instance" | "host"; readonly from: string; readonly to: string };

export interface Step {
  readonly packets: OutgoingPacket[];
  readonly changes: InstanceChange[];
  readonly renames: NameChange[];
}

interface Link {
  facts: LinkFacts;
  readonly publisher: LinkPublisher;
  readonly browser: Browser;
}

/**
 * DNS-SD on all links, without any I/O. It takes link facts, messages and the time. `advance` returns the packets to
 * send and the changes, and `due` returns when to call it next. All times are in epoch milliseconds.
 */
export class DiscoveryCore {
  readonly #serviceName: string;
  readonly #random: () => number;
  readonly #links = new Map<string, Link>();
  readonly #table = new InstanceTable();
  #ownAddresses: ReadonlySet<string> = new Set();
  /**
   * The names and data that the caller asked to announce. `#identity` has the names in use, which differ after a name
   * conflict.
   */
  #announced: Identity | null = null;
  #identity: Identity | null = null;
  #conflicts: number[] = [];
  /** True after too many name conflicts in a short time. Every further probe is then delayed. */
  #isSlow = false;
  #packets: OutgoingPacket[] = [];
  #changes: InstanceChange[] = [];
  #renames: NameChange[] = [];

  constructor(options: { readonly serviceType: string; readonly random: () => number }) {
    this.#serviceName = `${options.serviceType}.local`;
    this.#random = options.random;
  }

  /** The names in use, after any renaming for conflicts. */
  get identity(): Identity | null {
    return this.#identity;
  }

  /** Throws a TypeError if DNS-SD cannot represent the announcement. */
  announce(announcement: ServiceAnnouncement, now: number): void {
    const desired = announcedIdentity(announcement, this.#serviceName);
    const requested = this.#announced;
    const current = this.#identity;
    const sameInstance = requested !== null && current !== null && requested.instance === desired.instance;
    const sameHost = requested !== null && current !== null && requested.host === desired.host;
    this.#announced = desired;
    this.#use(
      {
        ...desired,
        instance: sameInstance ? current.instance : desired.instance,
        host: sameHost ? current.host : desired.host,
      },
      now,
    );
  }

  #use(identity: Identity, now: number, notBefore = 0): void {
    const before = this.#identity;
    this.#identity = identity;
    for (const { publisher, facts } of this.#links.values()) {
      publisher.publish(identity, facts.addresses, now, notBefore);
    }
    // The list of discovered instances omits the instance that has our own name. After we rename ourselves, another
    // host's instance with our old name must appear in the list, so both names are evaluated again.
    const names = before === null ? [identity.instance] : [before.instance, identity.instance];
    for (const name of new Set(names)) this.#update(this.#keyOf(name));
  }

  #keyOf(instance: string): string {
    return fold(`${instance}.${this.#serviceName}`);
  }

  /**
   * Sets all addresses of this host, on any interface. An address record with one of these addresses never counts as a
   * name conflict.
   */
  setOwnAddresses(addresses: Iterable<string>): void {
    this.#ownAddresses = new Set(addresses);
  }

  /** Adds a link, or announces and queries again on a link whose addresses have changed. */
  putLink(facts: LinkFacts, now: number): void {
    const known = this.#links.get(facts.id);
    const random = this.#random;
    const link = known ?? {
      facts,
      publisher: new LinkPublisher({ random }),
      browser: new Browser({ serviceName: this.#serviceName, random }, now),
    };
    link.facts = facts;
    this.#links.set(facts.id, link);
    if (this.#identity !== null) link.publisher.publish(this.#identity, facts.addresses, now);
    if (known !== undefined) link.browser.restart(now);
  }

  /** Removes a link, and the instances that were seen only there. */
  removeLink(id: string): void {
    const link = this.#links.get(id);
    if (link === undefined) return;
    this.#links.delete(id);
    for (const key of link.browser.keys()) this.#update(key);
  }

  /** Probes, announces and queries again on a link, because packets may have been lost. */
  restartLink(id: string, now: number): void {
    const link = this.#links.get(id);
    link?.publisher.restart(now);
    link?.browser.restart(now);
  }

  receive(id: string, message: Message, from: Sender, now: number): void {
    const link = this.#links.get(id);
    if (link === undefined) return;
    if (from.port !== mdnsPort) {
      const reply = message.kind === "query" ? link.publisher.reply(message) : null;
      if (reply !== null) this.#packets.push({ link: id, message: reply, to: from });
      return;
    }
    const conflict = link.publisher.receive(message, now, this.#ownAddresses, from);
    link.browser.receive(message, now, this.#ownAddresses.has(from.address) ? null : from.address);
    for (const key of link.browser.takeDirty()) this.#update(key);
    if (conflict !== null) this.#rename(conflict, now);
  }

  #rename(what: "instance" | "host", now: number): void {
    const identity = this.#identity;
    const requested = this.#announced;
    if (identity === null || requested === null) return;
    const to =
      what === "instance" ? nextInstance(identity.instance) : nextHost(identity.host, requested.host);
    this.#renames.push({ what, from: identity[what], to });
    if (now - (this.#conflicts.at(-1) ?? now) > conflictResetMs) this.#isSlow = false;
    this.#conflicts = [...this.#conflicts.filter((at) => at > now - conflictWindowMs), now];
    if (this.#conflicts.length >= maxConflicts) this.#isSlow = true;
    this.#use({ ...identity, [what]: to }, now, this.#isSlow ? now + conflictBackoffMs : 0);
  }

  #update(key: string): void {
    const own = this.#identity;
    const isOwn = own !== null && key === this.#keyOf(own.instance);
    const observations = [...this.#links.values()].flatMap(({ browser, facts }) => {
      const view = isOwn ? null : browser.view(key);
      return view === null ? [] : [{ ...view, interface: facts.interface }];
    });
    const change = this.#table.update(key, observations);
    if (change !== null) this.#changes.push(change);
  }

  instances(): DiscoveredInstance[] {
    return this.#table.list();
  }

  /** Whether probing has confirmed our names on a link. */
  established(id: string): boolean {
    return this.#links.get(id)?.publisher.established() ?? false;
  }

  /** The time at which `advance` next has work to do, or Infinity. */
  due(): number {
    if (this.#packets.length + this.#changes.length + this.#renames.length > 0) return 0;
    let due = Number.POSITIVE_INFINITY;
    for (const { publisher, browser } of this.#links.values()) {
      due = Math.min(due, publisher.due(), browser.due());
    }
    return due;
  }

  advance(now: number): Step {
    for (const [link, { publisher, browser }] of this.#links) {
      const messages = [...publisher.advance(now), ...browser.advance(now)];
      this.#packets.push(...messages.map((message) => ({ link, message })));
      for (const key of browser.takeDirty()) this.#update(key);
    }
    return {
      packets: this.#packets.splice(0),
      changes: this.#changes.splice(0),
      renames: this.#renames.splice(0),
    };
  }

  /** The goodbye packets that withdraw our records on every link. */
  goodbye(): OutgoingPacket[] {
    return [...this.#links].flatMap(([link, { publisher }]) =>
      publisher.goodbye().map((message) => ({ link, message })),
    );
  }
}

/**
 * Converts an announcement into names and data that DNS can carry. Dots in the instance name become hyphens, because
 * the packet library would split the label there. Only the first label of the host name is used, and long labels are
 * truncated.
 *
 * Throws a TypeError for an empty name, an invalid port or an oversized TXT record.
 */
function announcedIdentity(announcement: ServiceAnnouncement, serviceName: string): Identity {
  const { instance, host, port, txt } = announcement;
  if (!Number.isInteger(port) || port < 1 || port > 0xffff) throw new TypeError(`not a port: ${port}`);
  return {
    serviceName,
    instance: label(instance.replaceAll(".", "-"), "instance"),
    host: label(host.split(".")[0] ?? "", "host name"),
    port,
    text: encodeText(txt),
  };
}

function label(text: string, what: string): string {
  const printable = text.replace(/\p{Cc}/gu, " ").trim();
  if (printable === "") throw new TypeError(`the ${what} is empty`);
  return truncateToBytes(printable, maxLabelBytes);
}

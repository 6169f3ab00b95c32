import { vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { ChannelAdmin } from "#features/monitoring/alerts/channel-admin.ts";
import { channelIdsIn, channelsIn, silencedUntil } from "#features/monitoring/alerts/channels.ts";
import { type SenderState, senderState } from "#features/monitoring/alerts/contract.ts";
import type { Delivery } from "#features/monitoring/alerts/delivery.ts";
import { destinationSecrets, pushDestinations } from "#features/monitoring/alerts/destination-secrets.ts";
import { DestinationStore } from "#features/monitoring/alerts/destination-store.ts";
import { Dispatcher, tickMs } from "#features/monitoring/alerts/dispatcher.ts";
import type { Message } from "#features/monitoring/alerts/message.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { PeerId } from "#ids/ids.ts";
import { Replica } from "#state/secret-store/replica.ts";
import { MemoryStore } from "#test/support/memory-store.ts";
import { Random } from "#test/support/virtual-time.ts";

export function incident(id: string, changes: Partial<Incident> = {}): Incident {
  return {
    id,
    code: "HOST_DOWN",
    severity: "warning",
    title: `${id} is broken.`,
    evidence: [],
    data: null,
    services: [],
    automatic: null,
    action: { text: "Repair it.", command: null },
    nodes: [],
    planned: false,
    local: false,
    symptoms: [],
    absorbs: [],
    plain: { title: "", data: null, effects: [], advice: { text: "", command: null, buttons: [] } },
    ...changes,
  };
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const never = new Promise<never>(() => undefined);

interface Running {
  readonly dispatcher: Dispatcher;
  readonly destinations: DestinationStore;
  readonly admin: ChannelAdmin;
  readonly timer: NodeJS.Timeout;
}

export class Member {
  readonly name: string;
  readonly store = new MemoryStore();
  running: Running | null = null;
  incidents: readonly Incident[] = [];
  /** Members reach each other if their sides are equal. */
  side = 0;
  hasRoute = true;
  isRestarting = false;
  reachesCeph = true;
  /** `hung` counts as online but never answers. */
  api: "working" | "hung" = "working";

  constructor(name: string) {
    this.name = name;
  }

  get admin(): ChannelAdmin {
    if (this.running === null) throw new Error(`${this.name} is not running`);
    return this.running.admin;
  }

  kill(): void {
    clearInterval(this.running?.timer);
    this.running = null;
  }
}

/** Three members with the real dispatcher, on Vitest's fake timers, with random network delays. */
export class AlertWorld {
  readonly n1 = new Member("n1");
  readonly n2 = new Member("n2");
  readonly n3 = new Member("n3");
  readonly members = [this.n1, this.n2, this.n3];
  readonly settings: Record<string, string> = {};
  readonly received: { readonly by: string; readonly url: string; readonly message: Message }[] = [];
  readonly logged: unknown[] = [];
  readonly random: Random;
  /** How the server at a URL responds. */
  server: (url: string) => Delivery["outcome"] = () => "delivered";
  /** Called when a member begins a delivery, before the server has the message. */
  onSend: (member: Member) => void = () => undefined;
  deliveryMs = 300;

  constructor(seed = 1) {
    this.random = new Random(seed);
    for (const member of this.members) this.start(member);
  }

  /** `event incident` of every received message. */
  get events(): string[] {
    return this.received.map(({ message }) => `${message.event} ${message.incident}`);
  }

  see(...incidents: Incident[]): void {
    for (const member of this.members) member.incidents = incidents;
  }

  async pass(seconds: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(seconds * 1000);
  }

  /** Lets time pass until an operation that talks to other members has finished. */
  async finish<T>(operation: Promise<T>): Promise<T> {
    const [result] = await Promise.all([operation, this.pass(4)]);
    return result;
  }

  start(member: Member): void {
    member.kill();
    const isRunning = (): boolean => member.running?.dispatcher === dispatcher;
    const peers = (): Member[] =>
      this.members.filter(
        (other) => other !== member && other.running !== null && other.side === member.side,
      );
    const call = async <T>(peer: PeerId, work: (running: Running) => T): Promise<T> => {
      await sleep(this.random.between(1, 80));
      if (!isRunning()) return never;
      const other = peers().find(({ name }) => name === peer);
      if (other?.api === "hung") await sleep(3000);
      if (!other?.running || other.api === "hung") throw new MicrocephError("PEER_UNREACHABLE", "no answer");
      const reply = work(other.running);
      await sleep(this.random.between(1, 80));
      return isRunning() ? reply : never;
    };
    const clock = { now: Date.now, steadyNow: Date.now };
    const log = (...fields: unknown[]): void => void this.logged.push(fields);
    const hasQuorum = (): boolean => peers().length > 0;
    const listed = (): string[] => channelIdsIn(this.settings);
    const exchange = (peer: PeerId, state: SenderState): Promise<SenderState> =>
      call(peer, (other) => senderState.parse(other.dispatcher.answer(senderState.parse(state))));
    const replica = new Replica(destinationSecrets, {
      ...clock,
      store: member.store,
      membership: () => ({
        cluster: "home",
        peers: peers().map(({ name }) => ({
          id: name,
          name,
          isReachable: true,
          exchange: (message) =>
            pushDestinations(message, listed(), {
              exchange: (state) => exchange(name as PeerId, state),
              store: (id, value) => call(name as PeerId, (other) => other.destinations.put(id, value)),
            }),
        })),
      }),
      log: { warn: log, debug: log },
    });
    const destinations = new DestinationStore(replica, listed, Date.now);
    const dispatcher: Dispatcher = new Dispatcher({
      ...clock,
      store: member.store,
      destinations,
      channels: () => channelsIn(this.settings),
      self: member.name as PeerId,
      origin: () => ({ cluster: "home", node: member.name }),
      observe: () => ({
        incidents: member.incidents,
        isComplete: hasQuorum() && member.reachesCeph,
        hiddenNodes: this.members.flatMap((other) =>
          other === member || peers().includes(other) ? [] : { id: other.name, name: other.name },
        ),
      }),
      isQuiet: () => silencedUntil(this.settings, Date.now()) !== null,
      hasQuorum,
      isRestarting: () => member.isRestarting,
      peers: () => peers().map(({ name }) => name as PeerId),
      exchange,
      send: async ({ url }, message) => {
        this.onSend(member);
        if (!isRunning()) return never;
        const outcome = member.hasRoute ? this.server(url) : "failed";
        if (outcome !== "failed") this.received.push({ by: member.name, url, message });
        await sleep(this.deliveryMs);
        if (!isRunning()) return never;
        return outcome === "delivered" ? { outcome } : { outcome, error: "no answer" };
      },
      backOff: () => sleep(this.random.between(100, 1000)),
      log: { info: log, warn: log, debug: log },
    });
    const admin = new ChannelAdmin({
      ...clock,
      dispatcher,
      destinations,
      document: {
        view: () => ({ settings: this.settings }),
        setSetting: (name, value) => {
          if (value === null) delete this.settings[name];
          else this.settings[name] = value;
        },
      },
      self: member.name as PeerId,
      isSender: () => true,
      nameOf: (peer) => peer,
    });
    // All members tick at the same instant, which is the worst case for sending twice.
    const timer = setInterval(() => void (member.api === "working" && dispatcher.tick()), tickMs);
    member.running = { dispatcher, destinations, admin, timer };
  }
}

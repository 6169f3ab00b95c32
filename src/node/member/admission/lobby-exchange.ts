import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { ReceivedReport } from "#mesh/membership/admission-facts.ts";
import { type NeighbourReport, neighbourReportsSchema } from "#mesh/membership/neighbour-report.ts";
import { PeriodicTask } from "#process/periodic-task.ts";

export interface LobbyExchangeDeps {
  readonly self: PeerId;
  /** The nodes that this node currently sees in its lobby. */
  readonly own: () => readonly NeighbourReport[];
  readonly voters: () => readonly PeerId[];
  readonly publish: (body: Json) => Promise<void>;
  /** The maximum size of a published message, in bytes of JSON. */
  readonly maxBytes: number;
  readonly now: () => number;
  readonly onChange: () => void;
}

/** An unchanged report is repeated every `repeatMs`. A report that is not repeated expires after `forgetMs`. */
const repeatMs = 5_000;
const forgetMs = 20_000;
/**
 * A member repeats its lobby report every `repeatMs`. If the last report is this old, the repetition was probably lost.
 */
const overdueMs = 7_000;
/** A member without a vote omits a node that this many voters, or members with a lower PeerId, report. */
const enoughReporters = 3;

/**
 * Shares between all members which nodes the members see in their lobbies. A report is gossiped on every change,
 * repeated while it is not empty, and held only in memory. A lost report costs only time, because `NewsPoll`
 * also pulls the reports.
 *
 * A voter reports every node. Any other member reports only the nodes that too few members report, so the number of
 * reports about a node does not grow with the cluster.
 */
export class LobbyExchange {
  readonly #deps: LobbyExchangeDeps;
  readonly #received = new Map<PeerId, ReceivedReport>();
  readonly #timer = new PeriodicTask(() => this.#repeat());
  /** The nodes in this node's lobby that had too few reporters at the last repetition, and at each of the last two. */
  #underreported = { once: new Set<PeerId>(), twice: new Set<PeerId>() };
  #gist = "";
  #publishedEmpty = true;

  constructor(deps: LobbyExchangeDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#timer.start(repeatMs);
    this.#publish();
  }

  stop(): void {
    void this.#timer.stop();
  }

  /** Called when this node's lobby has changed. Publishes a report if the change matters for admission. */
  changed(): void {
    const gist = JSON.stringify(
      this.#deps
        .own()
        .map((one) => [one.peer, one.state, one.windowOpen, one.claim, one.joining, one.proven]),
    );
    if (gist === this.#gist) return;
    this.#gist = gist;
    this.#publish();
    this.#deps.onChange();
  }

  receive(from: PeerId, body: Json): void {
    const parsed = neighbourReportsSchema.safeParse(body);
    if (!parsed.success) return;
    if (parsed.data.length > 0) this.#received.set(from, { at: this.#deps.now(), neighbours: parsed.data });
    else if (!this.#received.delete(from)) return;
    this.#deps.onChange();
  }

  /** The members whose report has not been repeated in time, starting with the oldest report. */
  overdue(): PeerId[] {
    const now = this.#deps.now();
    return [...this.#received]
      .filter(([, { at }]) => now - at > overdueMs)
      .sort(([, a], [, b]) => a.at - b.at)
      .map(([peer]) => peer);
  }

  /** This node's report, for a member that pulls it. */
  answer(): Json {
    return this.#report() as unknown as Json;
  }

  /** The recent reports of the live members, including this node's report. */
  reports(isAlive: (peer: PeerId) => boolean): ReadonlyMap<PeerId, ReceivedReport> {
    const now = this.#deps.now();
    const reports = new Map<PeerId, ReceivedReport>([
      [this.#deps.self, { at: now, neighbours: this.#deps.own() }],
    ]);
    for (const [peer, report] of this.#received) {
      if (now - report.at <= forgetMs && isAlive(peer)) reports.set(peer, report);
    }
    return reports;
  }

  /** Drops expired lobby reports, and gossips this node's report again. */
  #repeat(): void {
    const now = this.#deps.now();
    const expired = [...this.#received].filter(([, { at }]) => now - at > forgetMs);
    for (const [peer] of expired) this.#received.delete(peer);
    this.#findUnderreported();
    const hasNodes = !this.#publishedEmpty || this.#deps.own().length > 0;
    this.#publish();
    if (hasNodes || expired.length > 0) this.#deps.onChange();
  }

  /**
   * Members notice a node's arrival and its admission at slightly different times. A node must therefore lack reporters
   * twice in a row, or every member would report it for a moment.
   */
  #findUnderreported(): void {
    const { self, own, voters } = this.#deps;
    const preferred = [...this.#received].filter(([peer]) => peer < self || voters().includes(peer));
    const reported = preferred.flatMap(([, { neighbours }]) => neighbours);
    const reportsOf = (node: PeerId): number => reported.filter(({ peer }) => peer === node).length;
    const once = new Set(own().flatMap(({ peer }) => (reportsOf(peer) < enoughReporters ? peer : [])));
    this.#underreported = { once, twice: once.intersection(this.#underreported.once) };
  }

  #report(): readonly NeighbourReport[] {
    const { self, own, voters } = this.#deps;
    return voters().includes(self) ? own() : own().filter(({ peer }) => this.#underreported.twice.has(peer));
  }

  /** An empty report means the same as no report, so it is sent only to withdraw the previous report. */
  #publish(): void {
    const report = firstThatFit(this.#report(), this.#deps.maxBytes);
    if (report.length === 0 && this.#publishedEmpty) return;
    this.#publishedEmpty = report.length === 0;
    this.#deps.publish(report as unknown as Json).catch(() => undefined);
  }
}

/** The leading entries of a list that fit into one message. The list is sorted by importance. */
function firstThatFit<T>(list: readonly T[], maxBytes: number): T[] {
  const fitting: T[] = [];
  let bytes = Buffer.byteLength("[]");
  for (const one of list) {
    bytes += Buffer.byteLength(JSON.stringify(one)) + (fitting.length === 0 ? 0 : 1);
    if (bytes > maxBytes) break;
    fitting.push(one);
  }
  return fitting;
}

import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { ReceivedReport } from "../../mesh/membership/admission-facts.ts";
import { type NeighbourReport, neighbourReportsSchema } from "../../mesh/membership/neighbour-report.ts";

export interface LobbyExchangeDeps {
  readonly self: PeerId;
  /** What this node sees in its lobby now. */
  readonly own: () => readonly NeighbourReport[];
  readonly publish: (body: Json) => Promise<void>;
  /** Longest message that can be published, in bytes of its JSON. */
  readonly maxBytes: number;
  readonly now: () => number;
  readonly onChange: () => void;
}

/** Milliseconds between two reports when nothing changes, and until a silent member's report is forgotten. */
const repeatMs = 5_000;
const forgetMs = 20_000;
/** A report of this age should have been repeated, so its gossip has probably been lost. */
const overdueMs = 7_000;

/**
 * Who sees whom in the lobby, from all members: told by gossip on every change, repeated while somebody is in
 * sight, kept in memory only. A lost report costs only time, because `NewsPoll` also pulls the reports.
 */
export class LobbyExchange {
  readonly #deps: LobbyExchangeDeps;
  readonly #received = new Map<PeerId, ReceivedReport>();
  #timer: NodeJS.Timeout | undefined;
  #dropped = 0;
  #published = "";
  #publishedEmpty = true;

  constructor(deps: LobbyExchangeDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#timer = setInterval(() => this.#repeat(), repeatMs);
    this.#timer.unref();
    this.#publish();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** The own lobby changed: tell the others, when what matters to them did. */
  changed(): void {
    const gist = JSON.stringify(
      this.#deps
        .own()
        .map((one) => [one.peer, one.state, one.windowOpen, one.claim, one.joining, one.proven]),
    );
    if (gist === this.#published) return;
    this.#published = gist;
    this.#publish();
    this.#deps.onChange();
  }

  receive(from: PeerId, body: Json): void {
    const parsed = neighbourReportsSchema.safeParse(body);
    if (!parsed.success) {
      this.#dropped += 1;
      return;
    }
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
    return this.#deps.own() as unknown as Json;
  }

  get dropped(): number {
    return this.#dropped;
  }

  /** Recent reports of the members that are alive, the own one included. */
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

  /** Silence says the same as an empty report, which every member would verify and pass on. */
  #repeat(): void {
    const now = this.#deps.now();
    const expired = [...this.#received].filter(([, { at }]) => now - at > forgetMs);
    for (const [peer] of expired) this.#received.delete(peer);
    const publishes = !this.#publishedEmpty || this.#deps.own().length > 0;
    if (publishes) this.#publish();
    if (publishes || expired.length > 0) this.#deps.onChange();
  }

  #publish(): void {
    const report = firstThatFit(this.#deps.own(), this.#deps.maxBytes);
    this.#publishedEmpty = report.length === 0;
    this.#deps.publish(report as unknown as Json).catch(() => undefined);
  }
}

/** The list begins with what matters most: of a crowd too large for one message the rest is left out. */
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

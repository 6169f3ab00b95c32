import { hostPort } from "#ids/host-port.ts";
import type { KeyUsage } from "#mesh/duplicates/duplicate-key.ts";
import { dialOrder } from "#mesh/membership/dial-order.ts";
import type { LobbyAddress } from "./machine-record.ts";

/** Another daemon that has proved that it holds this node's key. */
export interface Duplicate extends KeyUsage, LobbyAddress {
  /** Whether the duplicate answered its last probe. */
  readonly answers: boolean;
}

interface Candidate {
  readonly lobby: LobbyAddress;
  /** The last answer from a duplicate at this address. Reset to null after `forgetMs` without an answer. */
  holder: KeyUsage | null;
  answeredAt: number;
  probe: Promise<void> | null;
  probedAt: number | null;
}

interface SearchDeps {
  /**
   * Addresses at which a duplicate may be listening, the most trustworthy first. Some of the addresses come from mDNS
   * announcements, which anyone can forge.
   */
  readonly hints: () => readonly LobbyAddress[];
  readonly probe: (lobby: LobbyAddress) => Promise<KeyUsage | null>;
  readonly onDuplicate: (duplicate: Duplicate) => void;
  readonly steadyNow: () => number;
}

/**
 * Limits on the addresses that are probed for a duplicate: `maxHints` for suggested addresses, such as those from mDNS,
 * and `maxCallers` for nodes that have probed this node. The limits are needed because anyone on the LAN can forge
 * announcements and probes.
 */
const maxHints = 32;
const maxCallers = 8;
const minProbeIntervalMs = 1_000;
/** An overloaded machine misses probes, so a duplicate counts as gone only after this much silence. */
const forgetMs = 20_000;

/** Probes the addresses at which a duplicate may be, and remembers where one answered. */
export class DuplicateSearch {
  readonly #deps: SearchDeps;
  readonly #candidates = new Map<string, Candidate>();
  /**
   * The lobby addresses of nodes that have sent this node a probe for duplicates. This node probes each one back once.
   */
  readonly #callers = new Map<string, LobbyAddress>();

  constructor(deps: SearchDeps) {
    this.#deps = deps;
  }

  /** The duplicates that were found. Each daemon is listed once, even if it answers at several addresses. */
  get duplicates(): Duplicate[] {
    const found = [...this.#candidates.values()]
      .sort((a, b) => b.answeredAt - a.answeredAt)
      .flatMap(({ lobby: { address, port }, holder, answeredAt, probedAt }) =>
        holder === null ? [] : [{ ...holder, address, port, answers: answeredAt === probedAt }],
      );
    const newest = found.filter((one, index) => found.findIndex(({ run }) => run === one.run) === index);
    // A duplicate may answer at several addresses, but only one is shown to the operator. Choose that address
    // deterministically, so that the message stays the same, and prefer IPv4.
    return newest.map((one) => {
      const addresses = found.flatMap(({ run, address }) => (run === one.run ? [address] : []));
      return { ...one, address: dialOrder(addresses, [])[0] ?? one.address };
    });
  }

  /** Whether the first probe of some address is still pending. */
  get hasUntried(): boolean {
    return [...this.#candidates.values()].some(({ probedAt }) => probedAt === null);
  }

  /**
   * Remembers the lobby of a node that has probed this node, so that the next scan probes it in return. Returns false
   * if that address is already being probed, or if the list is full.
   */
  addCaller(lobby: LobbyAddress): boolean {
    const key = keyOf(lobby);
    if (this.#callers.size >= maxCallers || this.#candidates.has(key)) return false;
    this.#callers.set(key, lobby);
    return true;
  }

  /** Probes every address whose last probe ended at least `olderThanMs` ago, and resolves when all probes have ended. */
  async scan(olderThanMs = minProbeIntervalMs): Promise<void> {
    const hints = [...this.#deps.hints().slice(0, maxHints), ...this.#callers.values()];
    const hinted = new Map(hints.map((lobby) => [keyOf(lobby), lobby]));
    for (const [key, lobby] of hinted) {
      if (this.#candidates.has(key) || this.#candidates.size >= 2 * (maxHints + maxCallers)) continue;
      this.#candidates.set(key, { lobby, holder: null, answeredAt: 0, probe: null, probedAt: null });
    }
    const now = this.#deps.steadyNow();
    for (const [key, candidate] of this.#candidates) {
      if (candidate.probe !== null) continue;
      if (candidate.probedAt !== null && now - candidate.probedAt < olderThanMs) continue;
      if (hinted.has(key) || candidate.holder !== null) candidate.probe = this.#probe(candidate);
      else this.#candidates.delete(key);
    }
    await Promise.all([...this.#candidates.values()].map(({ probe }) => probe));
  }

  async #probe(candidate: Candidate): Promise<void> {
    const { address, port } = candidate.lobby;
    const holder = await this.#deps.probe(candidate.lobby);
    const now = this.#deps.steadyNow();
    candidate.probe = null;
    candidate.probedAt = now;
    this.#callers.delete(keyOf(candidate.lobby));
    if (holder === null) {
      if (now - candidate.answeredAt >= forgetMs) candidate.holder = null;
      return;
    }
    candidate.holder = holder;
    candidate.answeredAt = now;
    this.#deps.onDuplicate({ ...holder, address, port, answers: true });
  }
}

function keyOf({ address, port }: LobbyAddress): string {
  return hostPort(address, port);
}

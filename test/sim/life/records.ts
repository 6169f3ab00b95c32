// The document and the journal of a simulated cluster. All members share one copy of each.
import { type Handle, type PeerId, peerId } from "../../../src/ids/ids.ts";
import type { Json } from "../../../src/ids/json.ts";
import { chooseHandle } from "../../../src/mesh/membership/handle-choice.ts";
import type { NodeFacts, NodeLabels, OsdRemoval } from "../../../src/state/document/cluster-document.ts";
import type { Entry } from "../../../src/state/journal/types.ts";

function withValue<T>(record: Record<string, T>, key: string, value: T | null): Record<string, T> {
  const { [key]: _, ...others } = record;
  return value === null ? others : { ...record, [key]: value };
}

export class SimDocument {
  /** Counts the changes, so that the simulation notices when the cluster has come to rest. */
  changes = 0;
  #view = {
    settings: {} as Record<string, string>,
    services: {} as Record<string, Json>,
    labels: {} as Record<string, NodeLabels>,
    nodes: {} as Record<string, NodeFacts>,
    removals: {} as Record<string, Pick<OsdRemoval, "osd" | "mode">>,
    ...{ approvals: {}, tokens: {}, admission: { mode: "approve" } },
  };

  view() {
    return this.#view;
  }

  storedApprovals(): never[] {
    return [];
  }

  setSetting(name: string, value: string | null): void {
    this.#change({ settings: withValue(this.#view.settings, name, value) });
  }

  setService(name: string, value: Json): void {
    this.#change({ services: withValue(this.#view.services, name, value) });
  }

  setRemoval(uuid: string, removal: Pick<OsdRemoval, "osd" | "mode"> | null): void {
    this.#change({ removals: withValue(this.#view.removals, uuid, removal) });
  }

  setLabels(peer: string, changed: Record<string, string | null>): void {
    const labels = Object.entries({ ...this.#view.labels[peer], ...changed }).filter(
      ([, value]) => value !== null,
    );
    this.#change({ labels: { ...this.#view.labels, [peer]: Object.fromEntries(labels) } });
  }

  publish(peer: string, facts: NodeFacts): void {
    if (JSON.stringify(this.#view.nodes[peer]) === JSON.stringify(facts)) return;
    this.#change({ nodes: { ...this.#view.nodes, [peer]: facts } });
  }

  forget(peer: string): void {
    this.#change({
      nodes: withValue(this.#view.nodes, peer, null),
      labels: withValue(this.#view.labels, peer, null),
    });
  }

  #change(parts: Partial<ReturnType<SimDocument["view"]>>): void {
    this.#view = { ...this.#view, ...parts };
    this.changes += 1;
  }
}

interface JournalMember {
  readonly name: string;
  readonly handle: Handle;
  readonly certificate: { readonly decision: number };
}

export class SimJournal {
  readonly voters = new Set<PeerId>();
  readonly #entries: Entry[] = [];
  readonly #members = new Map<PeerId, JournalMember>();
  readonly #removed = new Map<PeerId, JournalMember>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  entries(): readonly Entry[] {
    return this.#entries;
  }

  members(): ReadonlyMap<PeerId, JournalMember> {
    return this.#members;
  }

  tombstones(): ReadonlyMap<PeerId, JournalMember> {
    return this.#removed;
  }

  /** Records a decision. The caller changes the state of the returned entry if the decision is not done. */
  record(kind: string, body: object, agent: PeerId | null = null, reason = ""): Entry {
    const number = { generation: 1, epoch: 1, revision: this.#entries.length + 1 };
    const at = new Date(this.#now()).toISOString();
    const fields = { id: `${number.revision}-${kind}`, state: "done", handed: false, result: null, reason };
    const entry = { ...fields, kind, body, agent, number, openedNumber: number, openedAt: at, closedAt: at };
    this.#entries.push(entry as unknown as Entry);
    return entry as unknown as Entry;
  }

  admit(name: string): { readonly id: PeerId; readonly handle: Handle } {
    const taken = [...this.#members.values(), ...this.#removed.values()].map(({ handle }) => handle);
    const handle = chooseHandle(name, new Set(taken));
    const id = peerId(`12D3KooW${handle.replace("-", "x").replaceAll("0", "o").padEnd(44, "z")}`);
    const decision = this.record("member.admit", { peer: id }).number.revision;
    this.#members.set(id, { name, handle, certificate: { decision } });
    return { id, handle };
  }

  remove(peer: PeerId): void {
    const member = this.#members.get(peer);
    if (member !== undefined) this.#removed.set(peer, member);
    this.#members.delete(peer);
  }
}

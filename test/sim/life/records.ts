// The stores of a simulated cluster. All members share one copy of the document and of the journal.
import { MicrocephError } from "#errors/microceph-error.ts";
import { type Handle, type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { chooseHandle } from "#mesh/membership/handle-choice.ts";
import type { NodeFacts, NodeLabels, OsdRemoval } from "#state/document/cluster-document.ts";
import type { Draft, Entry } from "#state/journal/types.ts";
import { newestFormat } from "#version/formats.ts";

function withValue<T>(record: Record<string, T>, key: string, value: T | null): Record<string, T> {
  const { [key]: _, ...others } = record;
  return value === null ? others : { ...record, [key]: value };
}

/** The local store of one node. It outlives the node's process. */
export class SimStore {
  readonly #values = new Map<string, Json>();

  get<T extends Json>(key: string): T | undefined {
    return this.#values.get(key) as T | undefined;
  }

  put(key: string, value: Json): void {
    this.#values.set(key, JSON.parse(JSON.stringify(value)));
  }

  delete(key: string): void {
    this.#values.delete(key);
  }

  list(prefix: string): [string, Json][] {
    return [...this.#values].filter(([key]) => key.startsWith(prefix));
  }

  transaction<T>(work: () => T): T {
    return work();
  }

  requiredFormat(): number {
    return newestFormat;
  }
}

export class SimDocument {
  readonly replica = { discardedChanges: 0 };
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

  readonly #author: () => PeerId | undefined;

  constructor(author: () => PeerId | undefined = () => undefined) {
    this.#author = author;
  }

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
    const signed = removal && { ...removal, by: this.#author() };
    this.#change({ removals: withValue(this.#view.removals, uuid, signed) });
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
  #revision = 0;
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
    const number = { generation: 1, epoch: 1, revision: ++this.#revision };
    const at = new Date(this.#now()).toISOString();
    const fields = { id: `${number.revision}-${kind}`, state: "done", handed: false, result: null, reason };
    const entry = { ...fields, kind, body, agent, number, openedNumber: number, openedAt: at, closedAt: at };
    this.#entries.push(entry as unknown as Entry);
    return entry as unknown as Entry;
  }

  entry(id: string): Entry | undefined {
    return this.#entries.findLast((entry) => entry.id === id);
  }

  openEntries(): Entry[] {
    return this.#entries.filter(({ state }) => state === "open");
  }

  open({ kind, body, agent, reason }: Draft): Entry {
    return Object.assign(this.record(kind, body as object, agent, reason), { state: "open", closedAt: null });
  }

  /** Replaces an open entry, so that whoever has read the entry earlier keeps its earlier state. */
  change(id: string, fields: Partial<Entry>): Entry {
    const entry = this.entry(id);
    if (entry?.state !== "open") throw new MicrocephError("STALE_DECISION", `${id} is not open`);
    const changed = { ...entry, ...fields };
    this.#entries[this.#entries.lastIndexOf(entry)] = changed;
    return changed;
  }

  restamp(id: string): Entry {
    return this.change(id, { number: { generation: 1, revision: ++this.#revision } });
  }

  close(id: string, outcome: Partial<Entry>): void {
    this.change(id, { ...outcome, closedAt: new Date(this.#now()).toISOString() });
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

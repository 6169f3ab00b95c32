import { Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import type { CephNode } from "#control/ceph-node.ts";
import { features } from "#features/features.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import { removeKind } from "#state/journal/members.ts";
import type { Entry } from "#state/journal/types.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { silent } from "#test/support/simulated-voter.ts";

/** What members know of each other and request: the document, which every node has. */
export class SharedSpecs {
  readonly removals: Record<string, OsdRemoval> = {};
  readonly labels: Record<PeerId, { leaving?: "moving" | "dead" }> = {};
  readonly settings: Record<string, string> = {};
  /** OSDs of each member, as it says itself. */
  readonly nodes: Record<PeerId, { osds: { uuid: string }[]; addresses: string[] }> = {};

  view() {
    return { ...this, approvals: {}, tokens: {}, services: {} };
  }

  setRemoval(uuid: string, spec: Pick<OsdRemoval, "osd" | "mode"> | null): void {
    if (spec === null) delete this.removals[uuid];
    else this.removals[uuid] = { ...spec, at: "", by: "" as PeerId };
  }

  setSetting(name: string, value: string | null): void {
    if (value === null) delete this.settings[name];
    else this.settings[name] = value;
  }

  setFacts(): void {}

  storedApprovals(): never[] {
    return [];
  }

  forget(peer: PeerId): void {
    delete this.labels[peer];
    delete this.nodes[peer];
  }
}

export interface RuntimeParts {
  readonly self: PeerId;
  readonly handle: Handle;
  readonly node: CephNode;
  readonly store: LocalStore;
  readonly document: SharedSpecs;
  readonly entries: () => Entry[];
  /** Everyone who ever was a member. */
  readonly everyone: ReadonlyMap<PeerId, { readonly handle: Handle }>;
  readonly addresses: (peer: PeerId) => readonly string[];
  readonly isAlive: (peer: PeerId) => boolean;
}

/** Who was removed, by the journal. */
export function removedIn(entries: readonly Entry[]): Set<string> {
  return new Set(
    entries.flatMap(({ kind, state, body }) =>
      kind === removeKind && state === "done" ? [(body as { peer: string }).peer] : [],
    ),
  );
}

/** The parts of a member's runtime that planners and reconcilers use in these worlds. */
export function runtimeOf(parts: RuntimeParts): MemberContext {
  const { self, handle, node, store, document, entries, everyone, addresses, isAlive } = parts;
  return partialMember({
    self,
    handle,
    document,
    options: { settings: { name: handle, lobbyPort: 7443 }, founded: null },
    journal: {
      entries,
      members: () => {
        const removed = removedIn(entries());
        return new Map([...everyone].filter(([peer]) => !removed.has(peer)));
      },
      tombstones: () => new Map([...removedIn(entries())].map((peer) => [peer, {}])),
    },
    presence: { stateOf: (peer: PeerId) => (isAlive(peer) ? "alive" : "failed"), unreached: () => [] },
    publicAddress: (peer: PeerId) => addresses(peer)[0] ?? null,
    mesh: { port: 7444, connected: () => [] },
    cephView: { answers: true, osds: null, refresh: () => undefined },
    voters: () => [],
    deps: {
      cephNode: node,
      store,
      log: silent,
      versions: { ceph: "19.2.0", etcd: "3.5.0" },
      now: () => 0,
      steadyNow: () => performance.now(),
      partitions: () => [],
      zeroings: new Zeroings(node.deps.paths.data),
      onDisks: async () => undefined,
      declarations: {},
      reconcilers: features.flatMap(({ reconcilers = [] }) => reconcilers),
      disks: () => [],
      interfaces: () => [],
    },
  });
}

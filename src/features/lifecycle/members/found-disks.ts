import { z } from "zod";
import { searchableDevices } from "#ceph/disks/device-kinds.ts";
import { readInTurn } from "#ceph/disks/device-reads.ts";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { luksUuidOf } from "#ceph/disks/luks.ts";
import { isOwn, readIdentity, type StoreIdentity } from "#ceph/disks/store-identity.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, UsesLocalStore } from "#node/member/member-roles.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import type { FactKind } from "#state/document/fact-kind.ts";
import { factLimits } from "#state/document/node-facts.ts";

const foundDisks = z.object({
  member: z.string().max(128),
  osds: z.array(z.int().min(0)).max(factLimits.osds),
  /** True if the reporting node has ever seen that member online, which shows that they are two machines. */
  wasSeenOnline: z.boolean(),
});
type FoundDisks = z.output<typeof foundDisks>;
const maxReportedMembers = 4;

/** The OSDs of offline members whose disks are attached to the reporting node, whether adopted or not. */
export const foundDisksFact: FactKind<FoundDisks[]> = {
  key: "foundDisks",
  schema: z.array(foundDisks).max(maxReportedMembers),
  isUrgent: true,
};

/** The members that this node has ever seen online. Each of them is a different machine. */
const seenOnlineKey = "members/seen-online";
const peerList = z.array(z.string());
/** The delay before the disks are read again after a failed read. It doubles with each failure. */
const firstRetryMs = 10_000;
const longestRetryMs = 3_600_000;

interface Scan {
  readonly disks: string;
  /** Null for a device that could not be read. */
  readonly stores: readonly (StoreIdentity | null)[];
  readonly endedAt: number;
  readonly retryMs: number;
}

type Finder = KnowsMembers &
  UsesLocalStore & {
    readonly deps: Pick<MemberContext["deps"], "disks" | "onDisks" | "steadyNow">;
    readonly reconcilers: Pick<MemberContext["reconcilers"], "report">;
  };

/**
 * Publishes which OSDs of offline members are on this node's disks. The disks are only read: once a member with OSDs is
 * offline, and again after the list of disks has changed or a read has failed.
 */
export function findDisksOfOthers(member: Finder, identify = identifyDevices): Reconciler {
  let scanned: Scan | null = null;
  let reported = "";
  return {
    triggers: ["document"],
    failureMessage: "could not search this node's disks for the OSDs of offline members",
    run: async () => {
      const { deps, self } = member;
      const { nodes } = member.document.view();
      const seenOnline = noteOnlineMembers(member);
      const offline = namedMembers(member).filter(({ id, alive }) => !alive && nodes[id]?.osds.length);
      const disks = JSON.stringify(deps.disks());
      const last = scanned?.disks === disks ? scanned : null;
      const isDue =
        last === null || (last.stores.includes(null) && deps.steadyNow() >= last.endedAt + last.retryMs);
      if (offline.length > 0 && isDue) {
        const retryMs = last === null ? firstRetryMs : Math.min(2 * last.retryMs, longestRetryMs);
        scanned = { disks, stores: await identify(), endedAt: deps.steadyNow(), retryMs };
      }
      const isHere = (uuid: string): boolean =>
        (nodes[self]?.osds ?? []).some((own) => own.uuid === uuid) ||
        (scanned?.stores ?? []).some((store) => store !== null && isMainDevice(store, uuid));
      const found = offline.flatMap(({ id }): FoundDisks[] => {
        const osds = (nodes[id]?.osds ?? []).flatMap(({ osd, uuid }) => (isHere(uuid) ? [osd] : []));
        return osds.length === 0 ? [] : [{ member: id, osds, wasSeenOnline: seenOnline.includes(id) }];
      });
      if (JSON.stringify(found) === reported) return;
      // A scan from before this node knew the cluster's OSDs lists their disks as erasable.
      if (found.length > 0) await deps.onDisks();
      member.reconcilers.report(foundDisksFact, found.slice(0, maxReportedMembers));
      reported = JSON.stringify(found);
    },
  };
}

function noteOnlineMembers(member: KnowsMembers & UsesLocalStore): readonly string[] {
  const { store } = member.deps;
  const stored = peerList.safeParse(store.get(seenOnlineKey)).data ?? [];
  const added = namedMembers(member).flatMap(({ id, alive }) => (alive && !stored.includes(id) ? [id] : []));
  if (added.length === 0) return stored;
  const removed: ReadonlyMap<string, unknown> = member.journal.tombstones();
  const seen = [...stored.filter((id) => !removed.has(id)), ...added];
  store.put(seenOnlineKey, seen);
  return seen;
}

/** An encrypted disk is recognised by the UUID of its LUKS header, without its key. */
function isMainDevice(store: StoreIdentity, uuid: string): boolean {
  return (store.label?.part ?? "main") === "main" && isOwn(store, { uuid, luks: [luksUuidOf(uuid, "osd")] });
}

async function identifyDevices(): Promise<Scan["stores"]> {
  const stores: (StoreIdentity | null)[] = [];
  for (const { path } of searchableDevices(await listBlockDevices()))
    stores.push(await readInTurn(path, () => readIdentity(path)).catch(() => null));
  return stores;
}

import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { newestMapEpochs } from "#ceph/daemons/osd/osd-epochs.ts";
import type { Handler } from "#node/feature.ts";
import type { OsdEpochs } from "./contract.ts";
import type { Halt, Witnesses } from "./halt-record.ts";

const socketTimeoutMs = 1_500;
const lastKnownKey = "rollback/osd-epoch";

/** A restarted OSD does not answer without a monitor, so the last reported epoch is stored. */
export const osdEpochs: Handler<"osdEpochs"> = async (_, { cluster, signal }) => {
  const { cephNode, store } = cluster.deps;
  const osds = await listLocalOsds(cephNode.deps);
  const call = { deadlineMs: socketTimeoutMs, signal };
  const epochs = await newestMapEpochs(cephNode.deps.paths, cephNode.access?.fsid, osds, call);
  const current = Math.max(0, ...epochs);
  const stored = Number(store.get(lastKnownKey) ?? 0);
  const lastKnown = epochs.includes(0) ? Math.max(stored, current) : current;
  if (lastKnown !== stored) store.put(lastKnownKey, lastKnown);
  return { current, last_known: lastKnown };
};

/** Only an OSD that has just answered counts as evidence of a rollback. */
export function witnessesAgainst(monitorEpoch: number, answers: ReadonlyMap<string, OsdEpochs>): Witnesses {
  return Object.fromEntries(
    [...answers].flatMap(([peer, { current }]) => (current > monitorEpoch ? [[peer, current]] : [])),
  );
}

/** Whether no OSD is ahead any longer, as when the other hosts were rolled back too. A silent witness still counts. */
export function mayResume(
  { monitorEpoch, witnesses }: Pick<Halt, "monitorEpoch" | "witnesses">,
  answers: ReadonlyMap<string, OsdEpochs>,
  members: readonly string[],
): boolean {
  return members.every((peer) => (answers.get(peer)?.last_known ?? witnesses[peer] ?? 0) <= monitorEpoch);
}

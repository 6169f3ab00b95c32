import { randomUUID } from "node:crypto";
import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { jsonIn } from "#ids/json.ts";
import {
  activeRaise,
  type OsdFill,
  planRaise,
  planRestoration,
  type Raise,
  type RaiseFacts,
  type Restoration,
} from "./full-ratio-plan.ts";

type Ceph = Pick<CephCommands, "run" | "osdDump" | "osdDf" | "osdTree" | "mgrStat">;

/**
 * The records are stored with the monitors, like the ratio itself, so any member that reaches Ceph can end a raise,
 * with or without a leader. Each raise has its own key, so ending one raise never deletes the record of the next.
 */
const keyPrefix = "microceph/full-ratio/";
const ratio = z.number().gt(0).max(1);
const record = z.object({ original: ratio, raised: ratio, until: z.iso.datetime() });

export async function readRaises(ceph: Pick<Ceph, "run">, call: CallOptions): Promise<Raise[]> {
  const stored = z
    .record(z.string(), z.string())
    .parse(await ceph.run(["config-key", "dump", keyPrefix], call));
  return Object.entries(stored).flatMap(([key, value]) => {
    const { data } = record.safeParse(jsonIn(value));
    return data === undefined ? [] : [{ id: key.slice(keyPrefix.length), ...data }];
  });
}

/** Raises the full ratio just above the fullest OSD until the given time. Throws FULL_RATIO_REFUSED. */
export async function raiseFullRatio(
  ceph: Ceph,
  request: { readonly until: string; readonly confirmed: boolean },
  call: CallOptions,
): Promise<Raise> {
  const facts = await readFacts(ceph, call);
  const { original, raised } = planRaise(facts, request.confirmed);
  const id = randomUUID();
  const store = [
    "config-key",
    "set",
    keyPrefix + id,
    JSON.stringify({ original, raised, until: request.until }),
  ];
  // The record comes first, so that a crash never leaves a raised ratio without one.
  await ceph.run(store, call);
  await ceph.run(["osd", "set-full-ratio", String(raised)], call);
  // Another member may have deleted the record between the two steps, when the ratio was not raised yet.
  await ceph.run(store, call);
  await restore(ceph, { ratio: null, ended: facts.raises }, call);
  return { id, original, raised, until: request.until };
}

/** Ends the raises that are due. Idempotent, and safe to run on several members at once. */
export async function endDueRaises(ceph: Ceph, now: number, call: CallOptions): Promise<Restoration> {
  const plan = planRestoration(await readFacts(ceph, call), now);
  await restore(ceph, plan, call);
  return plan;
}

/** Ends every raise now. @returns the full ratio afterwards, and whether it changed */
export async function endAllRaises(
  ceph: Ceph,
  call: CallOptions,
): Promise<{ ratio: number; changed: boolean }> {
  const raises = await readRaises(ceph, call);
  const { fullRatio } = await ceph.osdDump(call);
  const original = activeRaise({ fullRatio, raises })?.original ?? null;
  await restore(ceph, { ratio: original, ended: raises }, call);
  return { ratio: original ?? Number(fullRatio.toFixed(6)), changed: original !== null };
}

async function restore(ceph: Ceph, { ratio, ended }: Restoration, call: CallOptions): Promise<void> {
  if (ratio !== null) await ceph.run(["osd", "set-full-ratio", String(ratio)], call);
  for (const { id } of ended) await ceph.run(["config-key", "rm", keyPrefix + id], call);
}

async function readFacts(ceph: Ceph, call: CallOptions): Promise<RaiseFacts> {
  const osds = await readFills(ceph, call);
  const raises = await readRaises(ceph, call);
  return { osds, raises, fullRatio: (await ceph.osdDump(call)).fullRatio };
}

/** Empty without a manager. A raise must end on time even then. */
export async function readFills(ceph: Ceph, call: CallOptions): Promise<OsdFill[]> {
  if (!(await ceph.mgrStat(call)).available) return [];
  const [usage, tree] = await Promise.all([ceph.osdDf(call).catch(() => []), ceph.osdTree(call)]);
  return usage.flatMap(({ id, sizeKiB, availableKiB }) => {
    const osd = tree.osds.find((one) => one.id === id);
    return osd?.up === true && sizeKiB > 0
      ? [{ osd: id, host: osd.host ?? "an unknown host", fill: 1 - availableKiB / sizeKiB }]
      : [];
  });
}

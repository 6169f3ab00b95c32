import { setTimeout as pause } from "node:timers/promises";
import { z } from "zod";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { isUnanswered } from "../../ceph/command/words.ts";
import { crushSettings, requestToGiveWay } from "../../ceph/plan/crush-spec.ts";
import { domainOfRule, placesToStay } from "../../ceph/plan/failure-domain.ts";
import { isCephsOwn, readCrush } from "../../control/crush-facts.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { MemberContext } from "../../node/member/member-context.ts";

const lookMs = 1_000;

/** MicroCeph's options, for what would leave fewer hosts or racks with OSDs than there are copies. */
export const spareConsent = {
  confirmDowngrade: z.boolean().default(false),
  prohibitScaledown: z.boolean().default(false),
};
export type SpareConsent = Readonly<Record<keyof typeof spareConsent, boolean>>;

/** OSDs that are to go together. */
export interface Leavers {
  readonly osds: readonly number[];
  /** Of the OSD or the node, as people know it. */
  readonly name: string;
  /** What helps where it is needed, in words. */
  readonly how: string;
}

/**
 * How OSDs are to go: `drain` where the others can take all copies, `fewer-copies` where that is consented to.
 * Throws OSD_NEEDED where the others are too few or have no room, DOWNGRADE_UNCONFIRMED.
 */
export async function checkSpare(
  cluster: MemberContext,
  ceph: CephCommands,
  leavers: Leavers,
  consent: SpareConsent,
  call: CallOptions,
): Promise<"drain" | "fewer-copies"> {
  const { mode, giveWayTo } = await planSpare(cluster, ceph, leavers, consent, call);
  if (giveWayTo !== null) giveWay(cluster, giveWayTo);
  return mode;
}

function giveWay(cluster: MemberContext, uuids: readonly string[]): void {
  cluster.document.setSetting(crushSettings.spec, JSON.stringify(requestToGiveWay(uuids)));
}

/**
 * As `checkSpare` for OSDs that are lost, whose removal nothing refuses: `drain` only where the failure domain gives
 * way, which it does for as long as they are being removed. `warning`: why it cannot.
 */
export async function giveWayToLost(
  cluster: MemberContext,
  ceph: CephCommands,
  leavers: Leavers,
  consent: SpareConsent,
  call: CallOptions,
): Promise<{ readonly mode: "drain" | "fewer-copies"; readonly warning?: string }> {
  try {
    await untilSized(ceph, leavers.osds, call);
    const { giveWayTo } = await planSpare(cluster, ceph, leavers, consent, call);
    if (giveWayTo === null) return { mode: "fewer-copies" };
    giveWay(cluster, giveWayTo);
    return { mode: "drain" };
  } catch (error) {
    const isRefused =
      isMicrocephError(error, "OSD_NEEDED") || isMicrocephError(error, "DOWNGRADE_UNCONFIRMED");
    if (!isRefused && !isUnanswered(error)) throw error;
    const warning = `the failure domain is unchanged, and data may have fewer copies (\`microceph cluster failure-domain set\` changes it): ${messageOf(error)}`;
    return { mode: "fewer-copies", warning };
  }
}

/** A manager that takes over from a dead host knows no sizes until the OSDs report. Throws DEADLINE_EXCEEDED. */
async function untilSized(ceph: CephCommands, lost: readonly number[], call: CallOptions): Promise<void> {
  const end = performance.now() + (call.deadlineMs ?? 0);
  for (;;) {
    const state = await readCrush(ceph, call);
    if (state === "no OSDs") return;
    if (state !== "no manager" && state.osds.every(({ id, sizeKiB }) => sizeKiB > 0 || lost.includes(id)))
      return;
    if (performance.now() >= end) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        "no Ceph manager has reported the usage of the other disks",
      );
    }
    await pause(lookMs, undefined, { signal: call.signal });
  }
}

/** As `checkSpare`, and nothing is changed. `giveWayTo`: OSDs, by uuid, for which the failure domain gives way. */
export async function planSpare(
  cluster: MemberContext,
  ceph: CephCommands,
  { osds, name, how }: Leavers,
  { confirmDowngrade, prohibitScaledown }: SpareConsent,
  call: CallOptions,
): Promise<{ readonly mode: "drain" | "fewer-copies"; readonly giveWayTo: readonly string[] | null }> {
  const [tree, df, pools, dump] = await Promise.all([
    ceph.osdTree(call),
    ceph.osdDf(call),
    ceph.pools(call),
    ceph.osdDump(call),
  ]);
  const removals = Object.values(cluster.document.view().removals);
  const going = new Set([...removals.map((spec) => spec.osd), ...osds]);
  const left = tree.osds.filter((one) => one.up && one.reweight > 0 && !going.has(one.id));
  // Ceph's own pools follow the OSDs that stay.
  const users = pools.filter(
    ({ name, applications, erasure }) => !erasure && !isCephsOwn(name, applications),
  );
  const copies = Math.max(1, ...users.map(({ size }) => size));
  if (left.length < copies) {
    // The charm matches "need at least 3 OSDs".
    throw new MicrocephError(
      "OSD_NEEDED",
      `${name} is needed: pools keep ${copies} copies and need at least ${copies} OSDs; ${left.length} other OSDs would be left (${how})`,
      { data: { osds: [...osds], copies, left: left.length } },
    );
  }
  const usage = (id: number): { sizeKiB: number; usedKiB: number } =>
    df.find((one) => one.id === id) ?? { sizeKiB: 0, usedKiB: 0 };
  const room = left.reduce((sum, { id }) => {
    const { sizeKiB, usedKiB } = usage(id);
    return sum + Math.max(0, sizeKiB * dump.nearfullRatio - usedKiB);
  }, 0);
  const usedBy = (ids: readonly number[]): number => ids.reduce((sum, id) => sum + usage(id).usedKiB, 0);
  const checkRoom = (held: number): void => {
    if (held <= room) return;
    throw new MicrocephError(
      "OSD_NEEDED",
      `${name} is needed: it holds ${mib(held)}, but the other OSDs can take only ${mib(room)} before they are nearly full`,
      { data: { osds: [...osds] } },
    );
  };
  checkRoom(usedBy(osds));
  const state = await readCrush(ceph, call);
  const level = typeof state === "string" ? null : domainOfRule(state.defaultRule ?? "");
  if (level !== "host" && level !== "rack") return { mode: "drain", giveWayTo: null };
  const places = new Set(left.map((one) => (level === "host" ? one.host : one.rack)));
  if (places.size >= placesToStay([copies])) return { mode: "drain", giveWayTo: null };
  if (prohibitScaledown) return { mode: "fewer-copies", giveWayTo: null };
  // From racks a confirmation would lead past hosts, down to disks: as in MicroCeph, it does not count there.
  const isTooFar = level === "rack";
  if (isTooFar || !confirmDowngrade) {
    const first = "microceph cluster failure-domain set host --confirm-failure-domain-downgrade";
    const instead = isTooFar ? `; to spread replicas over hosts instead, first run: ${first}` : "";
    throw new MicrocephError(
      "DOWNGRADE_UNCONFIRMED",
      `without ${name}, only ${places.size} ${level}s would have OSDs, but replicas are spread over ${level}s (--prohibit-crush-scaledown keeps the rule, with fewer replicas)${instead}`,
      { data: { osds: [...osds], level } },
    );
  }
  if (osds.some((osd) => usage(osd).sizeKiB === 0)) {
    // Ceph may show a dead OSD as empty. Each host that is left has one copy, which gives the size of the missing ones.
    const oneCopy = usedBy(left.map(({ id }) => id)) / places.size;
    checkRoom(oneCopy * (placesToStay([copies]) - places.size));
  }
  const uuids = dump.osds.filter(({ id }) => osds.includes(id)).map(({ uuid }) => uuid);
  return { mode: "drain", giveWayTo: uuids };
}

function mib(kib: number): string {
  return `${Math.round(kib / 1024)} MiB`;
}

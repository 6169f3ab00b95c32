import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";
import { type DaemonDeps, unitName } from "#ceph/daemons/deps.ts";
import { type LocalOsd, listLocalOsds, startOsd, stopOsd } from "#ceph/daemons/osd/osd.ts";
import { resumeOsd } from "#ceph/daemons/osd/osd-control.ts";
import {
  isStoppedAsFailing,
  lastStall,
  readNotice,
  setNotice,
  stopFailingOsd,
} from "#ceph/daemons/osd/osd-notice.ts";
import { canHealWithout } from "#ceph/placement/healing.ts";
import { failureLimit, isDataUnavailable, type OsdHistory, recordSample } from "#ceph/plan/osd-failures.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { type BoundedCall, mayStopOsd } from "#features/cluster/permits/facts.ts";
import type { OsdNotice } from "#health/osd-faults.ts";
import { noticeOfReason, noticeReason } from "#health/stored-sentences.ts";
import type { OsdId } from "#ids/ids.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { watchHungDisks } from "./hung-disks.ts";
import { StuckBoots } from "./stuck-boot.ts";

const callTimeoutMs = 15_000;
/** How long data must be unavailable before a failing OSD is started again. Peering after a host failure ends sooner. */
const unavailableMs = 20_000;

const osdMapSchema = z.object({
  epoch: z.int().default(0),
  osds: z.array(z.object({ osd: z.int(), uuid: z.string().max(64), up: z.int(), up_from: z.int() })),
});
type MappedOsd = z.infer<typeof osdMapSchema>["osds"][number];

export interface OsdWatchDeps {
  readonly daemons: DaemonDeps;
  /** Whether the cluster itself is removing, or has removed, the OSD with this uuid. */
  readonly isBeingRemoved: (uuid: string) => boolean;
  /** Whether the last step of that removal has been decided. */
  readonly isPurged: (uuid: string) => boolean;
  readonly canHealWithout: (osd: OsdId, call: CallOptions) => Promise<boolean>;
  /** Whether all data stays available without this OSD, and without whatever other operations may stop. */
  readonly mayStop: (osd: OsdId, call: BoundedCall) => Promise<boolean>;
  /** When the OSD with this uuid was last taken down because its disk hung; 0 if it never was. */
  readonly hungAt: (uuid: string) => number;
  /** Called when an OSD was stopped or started, or its notice changed. */
  readonly onChange: () => void;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

/** Compares this node's OSDs with the OSD map. It stops those that keep failing, and reports those that Ceph lacks. */
export class OsdWatch {
  readonly #deps: OsdWatchDeps;
  readonly #histories = new Map<string, OsdHistory>();
  readonly #boots: StuckBoots;
  #unavailableSince: number | null = null;

  constructor(deps: OsdWatchDeps) {
    this.#deps = deps;
    this.#boots = new StuckBoots(deps.daemons);
  }

  /** @returns whether every OSD is in order, so that no check is needed until Ceph's maps change */
  async check(ceph: CephCommands, call: BoundedCall): Promise<boolean> {
    const { daemons, isBeingRemoved, isPurged, now } = this.#deps;
    const locals = (await listLocalOsds(daemons)).filter(({ uuid }) => !isPurged(uuid));
    if (locals.length === 0) return true;
    const { osds, epoch } = await query(ceph, ["osd", "dump"], osdMapSchema, call);
    const held: OsdId[] = [];
    let isInOrder = true;
    for (const local of locals) {
      if (local.uuid === "" && local.unreadable !== undefined) {
        isInOrder = false;
        continue;
      }
      const mapped = osds.find(({ uuid }) => uuid === local.uuid);
      if (isBeingRemoved(local.uuid)) {
        // A removal can wait for long, and the data may need this OSD again in the meantime.
        if (mapped !== undefined && (await isStoppedAsFailing(daemons, local.osd))) held.push(local.osd);
        continue;
      }
      if (mapped === undefined) await this.#reportUnmapped(local, osds);
      else if (await isStoppedAsFailing(daemons, local.osd)) held.push(local.osd);
      else if (await this.#isFailing(local, mapped)) await this.#stopIfSpare(local.osd, ceph, call);
      else await this.#clearNotice(local);
      if (mapped && (await this.#boots.check(local.osd, mapped.up === 1, epoch, now()))) isInOrder = false;
      isInOrder &&= (await readNotice(daemons, local.osd)) === null;
    }
    await this.#startIfNeeded(held, ceph, call);
    return isInOrder && held.length === 0;
  }

  async #isFailing({ osd, uuid, stopped }: LocalOsd, mapped: MappedOsd): Promise<boolean> {
    const { daemons, hungAt, now } = this.#deps;
    const status = await daemons.runner.status(unitName("osd", osd));
    if (status === undefined || stopped) return false;
    const before = this.#histories.get(uuid);
    const hasReturned = before !== undefined && before.last.upFrom !== mapped.up_from;
    const history = recordSample(before, {
      at: now(),
      supervisorPid: status.supervisorPid,
      restarts: status.restarts,
      lastExit: status.lastExit,
      upFrom: mapped.up_from,
      stalledAt: hasReturned ? Math.max((await lastStall(daemons, osd)) ?? 0, hungAt(uuid)) : null,
    });
    this.#histories.set(uuid, history);
    return history.failures.length >= failureLimit;
  }

  async #stopIfSpare(osd: OsdId, ceph: CephCommands, call: BoundedCall): Promise<void> {
    const { daemons, canHealWithout, mayStop } = this.#deps;
    const isSpare =
      (await canHealWithout(osd, call).catch(() => false)) &&
      !isDataUnavailable((await ceph.status(call)).pgs) &&
      (await mayStop(osd, call));
    if (!isSpare) {
      await this.#report(osd, "failing-needed");
      return;
    }
    daemons.log.error({ osd }, "the OSD keeps crashing or stalling, so it is stopped; check its disk");
    await this.#store(osd, "failing-stopped");
    await stopFailingOsd(daemons, osd);
    this.#deps.onChange();
  }

  /** A failing OSD is better than none: it may hold the only reachable replica. */
  async #startIfNeeded(held: readonly OsdId[], ceph: CephCommands, call: CallOptions): Promise<void> {
    const { daemons, now, onChange } = this.#deps;
    const isUnavailable = held.length > 0 && isDataUnavailable((await ceph.status(call)).pgs);
    this.#unavailableSince = isUnavailable ? (this.#unavailableSince ?? now()) : null;
    const isNeeded = this.#unavailableSince !== null && now() - this.#unavailableSince >= unavailableMs;
    for (const osd of held) {
      if (!(await isStoppedAsFailing(daemons, osd))) continue;
      if (isNeeded) {
        daemons.log.warn({ osd }, "some data is unavailable, so the failing OSD is started again");
        await resumeOsd(daemons, osd);
        onChange();
      } else if ((await daemons.runner.status(unitName("osd", osd)))?.supervisorPid != null) {
        // The daemon was killed between marking the OSD and stopping it.
        await stopOsd(daemons, osd);
      }
    }
  }

  /** Nothing is erased: the monitors may have been restored to an earlier state. */
  async #reportUnmapped({ osd }: LocalOsd, osds: readonly MappedOsd[]): Promise<void> {
    const { daemons } = this.#deps;
    const isNumberTaken = osds.some((other) => other.osd === osd);
    await this.#report(osd, isNumberTaken ? "renumbered" : "unmapped");
    if ((await daemons.runner.status(unitName("osd", osd)))?.state === "waiting") await stopOsd(daemons, osd);
  }

  async #clearNotice({ osd, stopped }: LocalOsd): Promise<void> {
    const { daemons } = this.#deps;
    const notice = noticeOfReason(await readNotice(daemons, osd));
    if (!stopped && (notice === "unmapped" || notice === "renumbered")) await startOsd(daemons, osd);
    await this.#report(osd, null);
  }

  async #report(osd: OsdId, notice: OsdNotice | null): Promise<void> {
    if (await this.#store(osd, notice)) this.#deps.onChange();
  }

  /** @returns whether the notice changed */
  #store(osd: OsdId, notice: OsdNotice | null): Promise<boolean> {
    const { daemons } = this.#deps;
    return setNotice(daemons, osd, notice && noticeReason(notice, osd, daemons.paths.dataDir("osd", osd)));
  }
}

export const watchOsds: ReconcilerFactory = (member) => {
  const { cephNode, now } = member.deps;
  const hung = watchHungDisks(member);
  const watch = new OsdWatch({
    daemons: cephNode.deps,
    isBeingRemoved: (uuid) => member.document.view().removals[uuid] !== undefined,
    isPurged: (uuid) => purgedOsds(member.journal.entries()).has(uuid),
    canHealWithout: async (osd, call) =>
      canHealWithout(cephNode.placement, await cephNode.placement.read(call), osd, call.signal),
    mayStop: (osd, call) => mayStopOsd(member, osd, call, { staysDown: true }),
    hungAt: (uuid) => hung.watch.takenDownAt(uuid),
    onChange: () => member.reconcilers.publishFacts(),
    now,
  });
  let checkedChanges: number | null = null;
  return [
    hung.reconciler,
    {
      triggers: [],
      failureMessage: "could not compare this node's OSDs with the OSD map",
      level: "debug",
      run: async (signal) => {
        const changes = member.cephChanges;
        if (cephNode.commands === null || !member.cephView.answers || changes === checkedChanges) return;
        const isInOrder = await watch.check(cephNode.commands, { deadlineMs: callTimeoutMs, signal });
        checkedChanges = isInOrder ? changes : null;
      },
    },
  ];
};

import { z } from "zod";
import type { CephHealth } from "#api/contract/health.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";
import { inconsistentSchema, type ListInconsistent } from "#ceph/placement/locate-damage.ts";
import { overfullOsds } from "#ceph/placement/obstacles.ts";
import type { PlacementModel } from "#ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { readHeldOsds } from "#features/storage/capacity/holds/records.ts";
import { hasCode } from "#health/condition.ts";
import { inconsistentGroups } from "./rules/disks.ts";

export interface EvidenceDeps {
  readonly ceph: Pick<CephCommands, "run">;
  readonly model: Pick<PlacementModel, "predict">;
  /** The value of mon_osd_down_out_interval. */
  readonly markOutInterval: (call: CallOptions) => Promise<string | null>;
  readonly listInconsistent: ListInconsistent;
}

/** What the member knows already. Ceph is only asked for more when some of this has changed. */
export interface Observation {
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly checks: CephHealth["checks"];
  readonly osdEpoch: number | null;
  readonly downOsds: readonly number[];
  /** The number of missing copies of objects. */
  readonly degraded: number;
  readonly snapshot: PlacementSnapshot | null;
  /** The UUID of each member's OSD, by the OSD's number, without purged OSDs. Not needed while Ceph is healthy. */
  readonly uuids: ReadonlyMap<number, string>;
  /** The handles of the members that are in a maintenance that has set `noout`. */
  readonly nooutHosts: readonly string[];
}

const detailSchema = z.object({
  checks: z.record(
    z.string().max(128),
    z.object({
      summary: z.object({ message: z.string() }),
      detail: z.array(z.object({ message: z.string().transform((text) => text.slice(0, 500)) })).default([]),
    }),
  ),
});
/** The summaries of these checks change with every report, and no rule needs their details. */
const volatileChecks = /^(?:PG_DEGRADED|PG_AVAILABILITY|OBJECT_MISPLACED|SLOW_OPS)$/;
const mostLines = 100;
/** Each damaged group costs a process, so a long list is worked through over several updates. */
const groupsPerUpdate = 4;
/** A flag that Ceph's status still shows this long after a maintenance was set by somebody else. */
const staleFlagMs = 60_000;

/** The facts about faults that Ceph's status lacks. A healthy cluster costs no command. */
export class CephEvidence {
  #details: z.infer<typeof detailSchema>["checks"] = {};
  #detailsKey = "";
  /** The OSDs with a damaged copy, for each inconsistent placement group. */
  readonly #damage = new Map<string, readonly number[]>();
  /** The UUID of each OSD at the last update. */
  #uuids: Observation["uuids"] = new Map();
  readonly #downSince = new Map<number, number>();
  #healing: { readonly osds: string; readonly epoch: number; readonly isPossible: boolean } | null = null;
  #markOutSeconds: number | null = null;
  #recovery: { readonly degraded: number; readonly osds: string; readonly progressAt: number } | null = null;
  #unavailable: { readonly since: number; readonly seenAt: number } | null = null;
  #lastDownAt = -Infinity;
  /** For each line of RECENT_CRASH, the UUID that its OSD had when the line was first read. */
  #crashes = new Map<string, { readonly uuid: string | undefined; readonly isFormer: boolean }>();
  /** When each host was last seen in a maintenance that had set `noout`. */
  readonly #nooutSeenAt = new Map<string, number>();
  #heldOsds: readonly number[] = [];

  /** The details of these checks. Those that were read for another summary are out of date, and are left out. */
  details(checks: CephHealth["checks"]): Record<string, string[]> {
    return Object.fromEntries(
      checks.flatMap(({ code, summary }) => {
        const read = this.#details[code];
        if (read?.summary.message !== summary) return [];
        return [[code, read.detail.slice(0, mostLines).map(({ message }) => message)]];
      }),
    );
  }

  damagedGroups(osd: number): string[] {
    return [...this.#damage].flatMap(([group, osds]) => (osds.includes(osd) ? [group] : []));
  }

  get formerCrashes(): string[] {
    return [...this.#crashes].flatMap(([line, { isFormer }]) => (isFormer ? [line] : []));
  }

  get nooutHosts(): string[] {
    return [...this.#nooutSeenAt.keys()];
  }

  get heldOsds(): readonly number[] {
    return this.#heldOsds;
  }

  downSince(osd: number): number | null {
    return this.#downSince.get(osd) ?? null;
  }

  canHeal(downOsds: readonly number[]): boolean | null {
    return this.#healing?.osds === downOsds.join() ? this.#healing.isPossible : null;
  }

  /** When the number of missing copies last fell, or an OSD went down or came up. Null while no copy is missing. */
  get recoveryProgressAt(): number | null {
    return this.#recovery?.progressAt ?? null;
  }

  /** The time between the first and the last status in a row that had the check PG_AVAILABILITY. */
  get unavailableMs(): number {
    return this.#unavailable === null ? 0 : this.#unavailable.seenAt - this.#unavailable.since;
  }

  get unservedMs(): number {
    return Math.min(this.unavailableMs, (this.#unavailable?.seenAt ?? Infinity) - this.#lastDownAt);
  }

  get markOutSeconds(): number | null {
    return this.#markOutSeconds;
  }

  /** Throws the errors of Ceph's commands. What was read until then is kept. */
  async update(seen: Observation, deps: EvidenceDeps, call: CallOptions): Promise<void> {
    for (const osd of this.#downSince.keys()) if (!seen.downOsds.includes(osd)) this.#downSince.delete(osd);
    for (const osd of seen.downOsds) this.#downSince.getOrInsert(osd, seen.now);
    if (seen.downOsds.length > 0) this.#lastDownAt = seen.now;
    this.#forgetReplacedDisks(seen);
    this.#noteRecovery(seen);
    this.#noteMaintenance(seen);
    const since = Math.min(this.#unavailable?.since ?? seen.now, seen.now);
    this.#unavailable = hasCode(seen.checks, "PG_AVAILABILITY") ? { since, seenAt: seen.now } : null;
    await this.#readDetails(seen, deps, call);
    this.#attributeCrashes(seen);
    await this.#predictHealing(seen, deps, call);
    await this.#locateDamage(deps, call);
  }

  /** An OSD keeps its number when its disk is replaced, but the new disk is not to blame. */
  #forgetReplacedDisks({ uuids }: Observation): void {
    const before = this.#uuids;
    const isSameDisk = (osd: number): boolean => !before.has(osd) || before.get(osd) === uuids.get(osd);
    for (const [group, osds] of this.#damage) this.#damage.set(group, osds.filter(isSameDisk));
    this.#uuids = uuids;
  }

  #noteRecovery({ now, checks, downOsds, degraded }: Observation): void {
    const before = this.#recovery;
    const osds = downOsds.join();
    const progressAt = before?.osds === osds && degraded >= before.degraded ? before.progressAt : now;
    const isDegraded = checks.some(({ code }) => code === "PG_DEGRADED");
    this.#recovery = isDegraded ? { degraded, osds, progressAt } : null;
  }

  #noteMaintenance({ now, checks, nooutHosts }: Observation): void {
    for (const [handle, seenAt] of this.#nooutSeenAt)
      if (!hasCode(checks, "OSD_FLAGS") || Math.abs(now - seenAt) >= staleFlagMs)
        this.#nooutSeenAt.delete(handle);
    for (const handle of nooutHosts) this.#nooutSeenAt.set(handle, now);
  }

  /** Ceph's detail reads `osd.1 crashed on host n2 at TIME`, and a replacement disk reuses that number. */
  #attributeCrashes({ checks, uuids }: Observation): void {
    const lines = hasCode(checks, "RECENT_CRASH") ? (this.#details.RECENT_CRASH?.detail ?? []) : [];
    const before = this.#crashes;
    this.#crashes = new Map(
      lines.map(({ message }) => {
        const current = uuids.get(Number(/^osd\.(\d+) /.exec(message)?.[1]));
        const { uuid } = before.get(message) ?? { uuid: current };
        return [message, { uuid, isFormer: uuid !== undefined && uuid !== current }];
      }),
    );
  }

  async #readDetails(
    { now, checks, osdEpoch }: Observation,
    { ceph }: EvidenceDeps,
    call: CallOptions,
  ): Promise<void> {
    const steady = checks.filter(({ code }) => !volatileChecks.test(code));
    // A held OSD's flag can become the owner's without any change of the map.
    const period = this.#heldOsds.length > 0 && Math.floor(now / staleFlagMs);
    const key = JSON.stringify([steady, osdEpoch, period]);
    if (!hasCode(checks, "OSD_FLAGS")) this.#heldOsds = [];
    if (steady.length === 0) this.#details = {};
    else if (key !== this.#detailsKey) {
      const read = await readHealthDetail(ceph, call);
      if (read.OSD_FLAGS !== undefined) this.#heldOsds = await readHeldOsds(ceph, call);
      this.#details = Object.fromEntries(Object.entries(read).filter(([code]) => !volatileChecks.test(code)));
    }
    // A check can change between Ceph's status and its details, and change back before the next status.
    const isCurrent = steady.every(({ code, summary }) => this.#details[code]?.summary.message === summary);
    this.#detailsKey = isCurrent ? key : "";
  }

  async #predictHealing(
    { downOsds, snapshot }: Observation,
    deps: EvidenceDeps,
    call: CallOptions,
  ): Promise<void> {
    if (downOsds.length === 0 || snapshot === null) return;
    const osds = downOsds.join();
    if (this.#healing?.osds === osds && this.#healing.epoch === snapshot.epoch) return;
    const seconds = Number.parseFloat((await deps.markOutInterval(call)) ?? "");
    this.#markOutSeconds = Number.isFinite(seconds) ? seconds : null;
    const healed = await deps.model.predict(snapshot, [{ kind: "out-osds", osds: downOsds }], call.signal);
    const isPossible =
      healed.pools.every(({ unmappable }) => unmappable === 0) &&
      overfullOsds(healed, healed.ratios.backfillfull).length === 0;
    this.#healing = { osds, epoch: snapshot.epoch, isPossible };
  }

  async #locateDamage({ listInconsistent }: EvidenceDeps, call: CallOptions): Promise<void> {
    const groups = inconsistentGroups(this.#details.PG_DAMAGED?.detail.map(({ message }) => message));
    for (const group of this.#damage.keys()) if (!groups.includes(group)) this.#damage.delete(group);
    for (const group of groups.filter((one) => !this.#damage.has(one)).slice(0, groupsPerUpdate)) {
      const listed = await listInconsistent(group, call);
      const objects = listed === null ? [] : inconsistentSchema.parse(JSON.parse(listed)).inconsistents;
      const damaged = objects.flatMap(({ shards }) => shards.filter(({ errors }) => errors.length > 0));
      this.#damage.set(group, [...new Set(damaged.map(({ osd }) => osd))]);
    }
  }
}

/** The checks of `ceph health detail`, by their codes. */
export async function readHealthDetail(
  ceph: EvidenceDeps["ceph"],
  call: CallOptions,
): Promise<z.infer<typeof detailSchema>["checks"]> {
  return (await query(ceph, ["health", "detail"], detailSchema, call)).checks;
}

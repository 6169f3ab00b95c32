import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { predictor } from "#ceph/placement/gate.ts";
import { fullWeights, joinOverfill, rebuildingOsds, rebuildOverfills } from "#ceph/placement/overfill.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import { isReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { forgetHold, type Holds, isFlagShared, ownNoout, readHeldOsds, recordHold } from "./records.ts";

export interface KeeperDeps {
  readonly ceph: Pick<CephCommands, "run">;
  readonly placement: Placement;
  /** A command to a manager on a failed host would block all other commands until its deadline. */
  readonly hasManager: (call: CallOptions) => Promise<boolean>;
  readonly steadyNow: () => number;
  /** Whether this member may begin holds and move data now. Otherwise it only lets Ceph rebuild. */
  readonly isInCharge: () => boolean;
  /** The OSDs that are up although their disks hang, are being removed, have the `noout` flag of a maintenance, or are kept empty. */
  readonly osds: () => Readonly<Record<"hung" | "leaving" | "maintained" | "empty", readonly number[]>>;
  readonly forgetEmpty: (osd: number) => void;
  readonly report: (osd: number, message: string) => void;
}

/** Filling a disk cannot be undone, so a lack of redundancy must last as long as Ceph waits for a down OSD. */
const exposureMs = 600_000;

/** Keeps Ceph from movements of data that would fill an OSD, for as long as the data is safe without them. */
export class HoldKeeper {
  readonly #deps: KeeperDeps;
  #exposedSince: number | null = null;

  constructor(deps: KeeperDeps) {
    this.#deps = deps;
  }

  /** Begins and ends holds. Idempotent. Returns the holds that existed before. */
  async reconcile(isOsdDown: boolean, call: CallOptions): Promise<Holds> {
    const holds = { in: await readHeldOsds(this.#deps.ceph, call), empty: this.#deps.osds().empty };
    if (!isOsdDown && holds.in.length + holds.empty.length === 0) return holds;
    const { snapshot, wanted } = await this.#assess(holds, call).catch(async (error: unknown) => {
      call.signal?.throwIfAborted();
      // While it is unknown whether the data is safe, Ceph must be free to rebuild.
      for (const osd of holds.in) await this.#review(osd, false, call);
      throw error;
    });
    for (const osd of holds.in) await this.#review(osd, wanted.includes(osd), call);
    for (const osd of wanted) await this.#hold(osd, snapshot, call);
    if (this.#deps.isInCharge()) await this.#fillEmpty(holds.empty, snapshot, call);
    return holds;
  }

  async #assess(holds: Holds, call: CallOptions): Promise<{ snapshot: PlacementSnapshot; wanted: number[] }> {
    const { placement, hasManager, osds } = this.#deps;
    // Without the usage no OSD is overfilled, so nothing is held.
    const snapshot = await placement.read({ ...call, withoutUsage: !(await hasManager(call)) });
    const predict = predictor(placement, snapshot, call.signal);
    const overfills = await rebuildOverfills(
      snapshot,
      rebuildingOsds(snapshot, holds.in),
      osds().hung,
      predict,
    );
    return { snapshot, wanted: overfills.flatMap(({ osd, canWait }) => (canWait ? osd : [])) };
  }

  async #hold(osd: number, snapshot: PlacementSnapshot, call: CallOptions): Promise<void> {
    const { ceph, isInCharge, osds, report } = this.#deps;
    if (!isInCharge() || osds().maintained.includes(osd)) return;
    const facts = snapshot.osds.find(({ id }) => id === osd);
    if (!facts?.hasNoout) {
      // The owner may have set the flag while the prediction ran.
      const now = await this.#deps.placement.read({ ...call, withoutUsage: true });
      if (now.osds.some(({ id, hasNoout }) => id === osd && hasNoout)) return;
      await recordHold(ceph, osd, call);
      await ceph.run(["osd", "set-group", ownNoout, `osd.${osd}`], call);
      // A former leader may have deleted the record between the two steps.
      await recordHold(ceph, osd, call);
      report(osd, "keeping a down OSD in, because its data does not fit on the other OSDs");
    }
    // Ceph's timer was faster. The groups keep the copies that are already complete.
    if (facts?.isAutoOut) await ceph.run(["osd", "in", String(osd)], call);
  }

  /** Ends a hold that is no longer wanted. If the owner has set the flag too, the flag becomes the owner's. */
  async #review(osd: number, isWanted: boolean, call: CallOptions): Promise<void> {
    const { ceph, osds, report } = this.#deps;
    if (osds().maintained.includes(osd)) return;
    if (await isFlagShared(ceph, osd, call)) return forgetHold(ceph, osd, call);
    if (isWanted) return;
    // Ceph starts its timer again. An `osd out` would be quicker, but the OSD would stay out when it returns.
    await ceph.run(["osd", "unset-group", "noout", `osd.${osd}`], call);
    await forgetHold(ceph, osd, call);
    report(osd, "no longer keeping an OSD in");
  }

  /** Gives the OSDs that `disk add` has left empty their weights, once their share fits or the data needs them. */
  async #fillEmpty(empty: readonly number[], snapshot: PlacementSnapshot, call: CallOptions): Promise<void> {
    const { ceph, placement, steadyNow, osds, forgetEmpty, report } = this.#deps;
    const { hung, leaving } = osds();
    const tree = new CrushTree(snapshot.crush);
    for (const osd of empty)
      if (tree.weightOf(osd) > 0 || !snapshot.osds.some(({ id }) => id === osd)) forgetEmpty(osd);
    const changes = fullWeights(snapshot, empty).filter(({ osd }) => !leaving.includes(osd));
    const isKnown =
      isReported(snapshot) &&
      snapshot.pools.every(({ groups }) => groups.every(({ state }) => state !== "unknown"));
    if (changes.length === 0 || !isKnown) {
      this.#exposedSince = null;
      return;
    }
    const after = await placement.predict(snapshot, changes, call.signal);
    const joining = changes.map(({ osd }) => osd);
    const overfill = joinOverfill(snapshot, after, joining, hung);
    this.#exposedSince = overfill?.canWait === false ? (this.#exposedSince ?? steadyNow()) : null;
    if (overfill !== null && steadyNow() - (this.#exposedSince ?? Infinity) < exposureMs) return;
    for (const { osd, weight } of changes) {
      await ceph.run(["osd", "crush", "reweight", `osd.${osd}`, String(weight / 0x10000)], call);
      report(osd, "moving data to an OSD that was kept empty");
    }
  }
}

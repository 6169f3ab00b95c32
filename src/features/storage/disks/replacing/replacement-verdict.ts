import type { Change } from "#ceph/placement/changes.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { isOn } from "#ceph/placement/drain.ts";
import type { Forecast } from "#ceph/placement/forecast.ts";
import { judgeChange, type Predict, type ProposedChange } from "#ceph/placement/gate.ts";
import { overfullText, poolNamed, summarize } from "#ceph/placement/obstacles.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { type InMaintenance, maintenanceNote } from "#node/member/maintained-osds.ts";

export interface ReplacementQuestion {
  readonly osd: number;
  readonly disk: { readonly path: string; readonly bytes: number };
  readonly bypass: boolean;
  /** The operator accepts that some pools have no redundancy until the new disk is filled. */
  readonly confirmNoRedundancy: boolean;
  /** Given if the new disk is in another host. `before` are the changes that give that host its place. */
  readonly move?: {
    readonly host: string;
    /** The name of the member, for messages. */
    readonly name?: string;
    readonly before: readonly Change[];
    readonly roles?: ProposedChange["roles"];
  };
  readonly maintenance?: InMaintenance;
}

export interface ReplacementVerdict {
  /** The cluster once the new disk is filled. */
  readonly forecast: Forecast;
  /** What the cluster would no longer survive afterwards. */
  readonly losses: readonly string[];
  /** The pools that would lose data with one more failure during the replacement. */
  readonly exposedPools: readonly string[];
  /** DISK_TOO_SMALL or OSD_NEEDED; null if the disk can be replaced. */
  readonly refusal: MicrocephError | null;
}

/** Disks of the same nominal size differ slightly. */
const sameSizeTolerance = 0.99;

/** Decides, by the placement model, whether an OSD's data fits on a new disk and is safe while it is copied back. */
export async function judgeReplacement(
  snapshot: PlacementSnapshot,
  {
    osd,
    disk,
    bypass,
    confirmNoRedundancy,
    move,
    maintenance = { members: [], osds: [] },
  }: ReplacementQuestion,
  predict: Predict,
): Promise<ReplacementVerdict> {
  const replacement: Change = { kind: "replace-osd", osd, sizeBytes: disk.bytes };
  // A move is compared with the replacement in place, which also brings back an OSD that is down or out.
  const {
    after: forecast,
    obstacles,
    losses,
  } = await judgeChange(
    snapshot,
    {
      given: [replacement],
      changes: move ? [...move.before, { ...replacement, host: move.host }] : [],
      roles: move?.roles,
    },
    predict,
  );
  const meanwhile = await predict([{ kind: "stop-osds", osds: [osd, ...maintenance.osds] }]);
  const exposed = snapshot.pools.filter(({ name, groups, size, dataShards }) => {
    const pool = poolNamed(meanwhile, name);
    if (pool?.mapping.some((set) => set.includes(osd))) return pool.keepsData.osds < 1;
    // The OSD may still hold groups that are moving elsewhere.
    return size - dataShards < 2 && groups.some((group) => isOn(group, [osd]));
  });
  const exposedPools = exposed.map(({ name }) => name);
  const verdict = (refusal: MicrocephError | null): ReplacementVerdict => ({
    forecast,
    losses,
    exposedPools,
    refusal,
  });

  // A disk that is as large as the old one is always accepted: a full cluster needs its replacement most.
  const weightBytes = (new CrushTree(snapshot.crush).weightOf(osd) / 0x10000) * 2 ** 40;
  const isSmaller = disk.bytes < weightBytes * sameSizeTolerance;
  const filled = forecast.osds.find(({ id }) => id === osd);
  const { nearfull } = forecast.ratios;
  if (isSmaller && filled !== undefined && filled.fill > (bypass ? 1 : nearfull)) {
    const needed = formatBytes(Math.ceil(filled.usedBytes / nearfull));
    return verdict(
      new MicrocephError(
        "DISK_TOO_SMALL",
        `${disk.path} has only ${formatBytes(disk.bytes)}: ${overfullText(filled, nearfull)}. Use a disk of at least ${needed}`,
        { data: { ...disk } },
      ),
    );
  }

  const objections = [...obstacles, ...(confirmNoRedundancy ? [] : losses)];
  if (move !== undefined && objections.length > 0 && !bypass) {
    const override = obstacles.length === 0 ? ", or accept the lower protection with --yes" : "";
    const message = `osd.${osd} cannot move to ${move.name ?? move.host}: ${summarize(objections)}. Install the new disk in the host of osd.${osd}${override}`;
    return verdict(new MicrocephError("OSD_NEEDED", message, { data: { osd } }));
  }

  // The data of an OSD that is down is missing already, so replacing it takes nothing away.
  const isUp = snapshot.osds.some(({ id, up }) => id === osd && up);
  if (bypass || !isUp) return verdict(null);
  // A pool with a high `min_size` stops serving I/O while it still has redundancy.
  const blocked = meanwhile.pools
    .filter(({ name, mapping }) => exposedPools.includes(name) || mapping.some((set) => set.includes(osd)))
    .filter(({ belowMinSize }) => belowMinSize > 0)
    .map(({ name }) => name);
  if (blocked.length === 0 && (confirmNoRedundancy || exposed.length === 0)) return verdict(null);
  const [problem, override] =
    blocked.length > 0
      ? [`${blocked.join(", ")} would stop serving I/O`, ""]
      : [
          `${exposedPools.join(", ")} would have no redundancy, so one more failure would lose data`,
          ", or accept the risk with --yes",
        ];
  const advice = `Run the command without --erase-first, so that it moves the data before it removes the old disk${override}`;
  return verdict(
    new MicrocephError(
      "OSD_NEEDED",
      `osd.${osd} is needed: during the replacement, ${problem}. ${advice}${maintenanceNote(maintenance)}`,
      {
        data: { osd, pools: [...new Set([...exposedPools, ...blocked])] },
      },
    ),
  );
}

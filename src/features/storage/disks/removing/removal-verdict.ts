import type { Change } from "#ceph/placement/changes.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { drainDamage, stuckPools } from "#ceph/placement/drain.ts";
import type { Forecast, PoolForecast } from "#ceph/placement/forecast.ts";
import { judgeChange, type Predict, type ProposedChange } from "#ceph/placement/gate.ts";
import { defaultClassIn } from "#ceph/placement/managed-rules.ts";
import {
  blockedText,
  overfullOsds,
  overfullText,
  summarize,
  unmappableText,
} from "#ceph/placement/obstacles.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { type CrushStep, type FailureDomain, minDomains } from "#ceph/plan/failure-domain.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { ruleShape } from "#ceph/plan/rule-names.ts";
import { awaitingZone } from "#ceph/plan/topology.ts";
import { type CrushChange, modelChanges } from "#control/crush/crush-estimate.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mention, say, withCommand, worded } from "#health/text.ts";
import { counted } from "#ids/counted.ts";
import type { PeerId } from "#ids/ids.ts";
import { type InMaintenance, maintenanceNote } from "#node/member/maintained-osds.ts";

/** OSDs that are to be removed together. */
export interface Leavers {
  readonly osds: readonly number[];
  /** The name of the OSD or the node, for messages. */
  readonly name: string;
  /** What the operator can do if too few OSDs would remain. */
  readonly how: string;
  /** The member that leaves together with the OSDs. */
  readonly member?: PeerId;
  /** `accepted` confirms a loss of protection. With `ignored`, not even an offline file system refuses the removal. */
  readonly loss?: "accepted" | "ignored" | undefined;
}

const erasureHint = "add a disk first, because an erasure-coded pool cannot have fewer shards";

export interface RemovalQuestion {
  readonly leavers: Leavers;
  readonly confirmDowngrade: boolean;
  readonly prohibitScaledown: boolean;
  /** OSDs whose removal was requested earlier. */
  readonly alsoLeaving: readonly number[];
  /** A change of the failure domain that the leader is about to make. It counts as made. */
  readonly dueStep: CrushStep | null;
  /** The hosts that move to their racks before that change. */
  readonly dueMoves?: CrushChange["moves"];
  /** The change that the leader would make if a downgrade were confirmed; null if it would make none. */
  readonly downgrade: CrushStep | null;
  /** True if new pools spread their replicas over racks. */
  readonly defaultsToRacks?: boolean;
  /** False once an operator has set the default size: the leader then leaves Ceph's own pools alone. */
  readonly shrinksOwnPools: boolean;
  readonly roles?: ProposedChange["roles"];
  readonly maintenance?: InMaintenance;
}

export interface RemovalVerdict {
  readonly mode: "drain" | "fewer-copies";
  /** True if the failure domain must be narrowed for the removal. */
  readonly downgrades: boolean;
  readonly forecast: Forecast;
  /** What the cluster would no longer survive. */
  readonly losses: readonly string[];
  /** OSD_NEEDED, MDS_NEEDED or DOWNGRADE_UNCONFIRMED; null if the removal can finish. */
  readonly refusal: MicrocephError | null;
}

/** Decides whether the other OSDs can take all data, and whether the cluster keeps its protection. */
export async function judgeRemoval(
  snapshot: PlacementSnapshot,
  question: RemovalQuestion,
  predict: Predict,
): Promise<RemovalVerdict> {
  const { leavers, roles, downgrade } = question;
  const { name, osds } = leavers;
  const drain =
    osds.length === 0
      ? { mode: "drain" as const, downgrades: false, forecast: await predict([]), refusal: null }
      : await judgeDrain(snapshot, question, predict);
  const given: Change[] = [
    ...modelChanges(snapshot, { moves: question.dueMoves ?? [], domain: question.dueStep }),
    { kind: "remove-osds", osds: question.alsoLeaving },
  ];
  const narrowing = modelChanges(snapshot, { moves: [], domain: drain.downgrades ? downgrade : null });
  const changes: Change[] = [{ kind: "remove-osds", osds }, ...narrowing];
  const { losses } = await judgeChange(snapshot, { given, changes, roles }, predict);
  const isConfirmed =
    question.confirmDowngrade ||
    question.prohibitScaledown ||
    leavers.loss !== undefined ||
    losses.length === 0;
  const unconfirmedLoss = isConfirmed
    ? null
    : new MicrocephError("DOWNGRADE_UNCONFIRMED", `without ${name}, ${summarize(losses)}`, {
        data: { osds: [...osds] },
        hint: "Add a replacement first. To accept the lower protection, run the command again with --yes.",
      });
  const offline = leavers.loss === "ignored" ? null : offlineFileSystem(name, roles);
  const damage = drainDamage(snapshot, osds, name);
  const unrepaired =
    damage === null
      ? null
      : new MicrocephError("OSD_NEEDED", `${name} is needed: ${damage}`, { data: { osds: [...osds] } });
  return { ...drain, losses, refusal: offline ?? unrepaired ?? drain.refusal ?? unconfirmedLoss };
}

/** No flag accepts this, because the flags that a removal often needs speak only of replicas. */
function offlineFileSystem(name: string, roles: ProposedChange["roles"]): MicrocephError | null {
  if (roles === undefined) return null;
  const { hosts, needed } = roles.after.metadataServers;
  if (hosts.length >= Math.min(needed, roles.before.metadataServers.hosts.length)) return null;
  return new MicrocephError(
    "MDS_NEEDED",
    `without ${name}, a file system would go offline: the file systems need ${counted(needed, "metadata server")}, and only ${counted(hosts.length, "member")} could run one`,
    {
      // No button: the page cannot enable a metadata server.
      hint: "Add a member, run `microceph enable mds` on a member where it is disabled, or remove a file system first.",
    },
  );
}

type DrainVerdict = Omit<RemovalVerdict, "losses">;

async function judgeDrain(
  snapshot: PlacementSnapshot,
  question: RemovalQuestion,
  predict: Predict,
): Promise<DrainVerdict> {
  const { leavers, downgrade } = question;
  const { osds, name } = leavers;
  const going = [...question.alsoLeaving, ...osds];
  const down = snapshot.osds.filter(({ id, up, reweight }) => !up && reweight > 0 && !going.includes(id));
  const downNote =
    (down.length === 0
      ? ""
      : `. These OSDs are down and were not counted: ${down.map(({ id }) => `osd.${id}`).join(", ")}`) +
    (question.maintenance && down.some(({ id }) => question.maintenance?.osds.includes(id))
      ? maintenanceNote(question.maintenance)
      : "") +
    waitingNote(snapshot, going);
  const changes: Change[] = [
    ...modelChanges(snapshot, { moves: question.dueMoves ?? [], domain: question.dueStep }),
    // An OSD that is down cannot take data, and may never come back.
    { kind: "out-osds", osds: down.map(({ id }) => id) },
    { kind: "remove-osds", osds: going },
    ...(question.shrinksOwnPools ? shrinkCephsOwnPools(snapshot, going) : []),
  ];

  const refused = (forecast: Forecast, refusal: MicrocephError): DrainVerdict => ({
    mode: "drain",
    downgrades: false,
    forecast,
    refusal,
  });
  const tooFewOsds = (forecast: Forecast, pools: readonly PoolForecast[]): DrainVerdict =>
    refused(
      forecast,
      new MicrocephError(
        "OSD_NEEDED",
        `${name} is needed: without it, ${summarize(pools.map(unmappableText))} (${pools.some(({ erasure }) => erasure) ? erasureHint : leavers.how})${downNote}${otherClassNote(forecast, pools)}`,
        { data: { osds: [...osds], pools: pools.map((pool) => pool.name), ...countsOf(pools) } },
      ),
    );
  const ifItFits = (forecast: Forecast, mode: RemovalVerdict["mode"], downgrades = false): DrainVerdict => {
    const overfull = overfullOsds(forecast);
    const [fullest] = overfull;
    if (fullest === undefined) return { mode, downgrades, forecast, refusal: null };
    const causes = summarize(overfull.map((osd) => overfullText(osd, forecast.ratios.nearfull)));
    const advice = say`add a disk to ${fullest.host ?? "the cluster"}${withCommand("addDisk", {})} or delete data first; ${worded(mention("open", { words: ["disk", "replace"] }), say`${"“Replace disk”"}`)} swaps a disk without needing free space`;
    return refused(
      forecast,
      new MicrocephError("OSD_NEEDED", `${name} is needed: without it, ${causes}${downNote}`, {
        hint: advice,
        data: { osds: [...osds], overfull: overfull.map(({ id, fill }) => ({ osd: id, fill })) },
      }),
    );
  };

  const forecast = await predict(changes);
  const stuck = stuckPools(snapshot, forecast, osds);
  if (stuck.length === 0) {
    // The forecast covers only existing pools, but new pools need the racks of the default rule.
    const left = countRacks(snapshot, going);
    const losesRack = question.defaultsToRacks && left < countRacks(snapshot, question.alsoLeaving);
    return losesRack && left < minDomains && !question.prohibitScaledown
      ? refused(forecast, unconfirmed(leavers, "rack", left, downNote))
      : ifItFits(forecast, "drain");
  }

  // Neither flag helps a pool that lacks OSDs, and neither gives up the shards of an erasure-coded pool.
  const hopeless = stuck.filter(({ erasure, size, candidates }) => erasure || candidates.osds < size);
  if (hopeless.length > 0) return tooFewOsds(forecast, hopeless);
  if (question.prohibitScaledown) {
    const blocked = stuck.filter(({ belowMinSize }) => belowMinSize > 0);
    if (blocked.length > 0) return tooFewOsds(forecast, blocked);
    const { maintenance } = question;
    const off = maintenance?.osds.length
      ? await predict([...changes, { kind: "stop-osds", osds: maintenance.osds }])
      : null;
    const exposed =
      off?.pools.filter((pool) => pool.belowMinSize > 0 && stuck.some(({ id }) => id === pool.id)) ?? [];
    if (maintenance === undefined || exposed.length === 0) return ifItFits(forecast, "fewer-copies");
    const message = `${name} is needed: without it, ${summarize(exposed.map(blockedText))}${maintenanceNote(maintenance)}`;
    return refused(forecast, new MicrocephError("OSD_NEEDED", message, { data: { osds: [...osds] } }));
  }

  const others = stuck.filter(({ rule }) => ruleShape(rule) === null);
  if (others.length > 0 || downgrade === null)
    return tooFewOsds(forecast, others.length > 0 ? others : stuck);
  // A downgrade from racks would skip hosts and spread replicas over disks, so it is refused even with a confirmation,
  // as in MicroCeph.
  if (downgrade.from === "rack" || !question.confirmDowngrade) {
    return refused(
      forecast,
      unconfirmed(leavers, downgrade.from, stuck[0]?.candidates.domains ?? 0, downNote),
    );
  }
  const narrowed = await predict([...changes, ...modelChanges(snapshot, { moves: [], domain: downgrade })]);
  const stillStuck = stuckPools(snapshot, narrowed, osds);
  return stillStuck.length > 0 ? tooFewOsds(narrowed, stillStuck) : ifItFits(narrowed, "drain", true);
}

function countRacks({ crush, osds }: PlacementSnapshot, going: readonly number[]): number {
  const tree = new CrushTree(crush);
  return new Set(osds.flatMap(({ id }) => (going.includes(id) ? [] : (tree.above(id, "rack") ?? [])))).size;
}

/** The leader lowers the size of Ceph's own pools to the number of OSDs that remain (`planPoolProfile`). */
function shrinkCephsOwnPools({ osds, pools, crush }: PlacementSnapshot, going: readonly number[]): Change[] {
  const [tree, deviceClass] = [new CrushTree(crush), defaultClassIn(crush)];
  const left = osds
    .filter(({ id }) => deviceClass === null || tree.classOf(id) === deviceClass)
    .filter(({ id, up, reweight }) => up && reweight > 0 && !going.includes(id)).length;
  return pools
    .filter(({ name, applications, size }) => isCephsOwn(name, applications) && size > left && left > 0)
    .map(({ name }) => ({ kind: "set-pool", pool: name, size: left }));
}

function waitingNote({ crush, osds }: PlacementSnapshot, going: readonly number[]): string {
  const tree = new CrushTree(crush);
  const waiting = osds.filter(
    ({ id }) => !going.includes(id) && tree.above(id, "root") === awaitingZone.root,
  );
  if (waiting.length === 0) return "";
  const names = waiting.map(({ id }) => `osd.${id}`).join(", ");
  // No button: the page cannot set a zone.
  return `. These OSDs count only once their host has a zone (\`microceph cluster zone set\`): ${names}`;
}

/** A disk of another class can stand in for a failing one, but only after it has been given that class. */
function otherClassNote({ osds }: Forecast, pools: readonly PoolForecast[]): string {
  const deviceClass = pools.find((pool) => pool.deviceClass !== null)?.deviceClass;
  if (deviceClass == null || osds.every((osd) => osd.deviceClass === deviceClass)) return "";
  // No button: the page cannot set a disk's class.
  return `. To use a disk of another class as the replacement, run \`microceph disk set-class osd.N --class ${deviceClass}\` first`;
}

function countsOf([pool]: readonly PoolForecast[]): { copies: number; left: number } {
  return { copies: pool?.size ?? 0, left: pool?.candidates.osds ?? 0 };
}

function unconfirmed(
  { name, osds }: Leavers,
  level: FailureDomain,
  left: number,
  note: string,
): MicrocephError {
  // No button: the page cannot change the failure domain.
  const first = "microceph cluster failure-domain set host --force";
  const instead = level === "rack" ? `; to spread replicas over hosts instead, first run: ${first}` : "";
  const risk =
    " If you run the command again with --yes, several replicas can be stored on one host. The failure of that host can then stop I/O or lose data.";
  return new MicrocephError(
    "DOWNGRADE_UNCONFIRMED",
    `without ${name}, only ${counted(left, level)} would have OSDs, but replicas are spread over ${level}s (to keep this ${level}-level failure domain and accept fewer replicas, add --prohibit-crush-scaledown)${instead}${note}`,
    {
      data: { osds: [...osds], level },
      hint: worded(
        say`the safe way is to add a disk first, so that enough ${level}s still have a disk, or to use ${mention("open", { words: ["disk", "replace"] })}.${level === "rack" ? "" : risk}`,
        say`add a disk first${withCommand("addDisk", {})}, or replace the disk`,
      ),
    },
  );
}

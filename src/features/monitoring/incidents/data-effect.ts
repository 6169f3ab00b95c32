import { ignoringDamage } from "#ceph/placement/damage.ts";
import { evaluateNow } from "#ceph/placement/evaluate.ts";
import type { PoolForecast } from "#ceph/placement/forecast.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { listed, poolList } from "#features/storage/capacity/words.ts";
import { type Condition, hasCode } from "#health/condition.ts";
import { isHung } from "#health/osd-faults.ts";
import { say, type Text } from "#health/text.ts";
import type { Incident } from "./contract.ts";
import type { DiskFacts, IncidentFacts } from "./facts.ts";
import { isPaused } from "./symptoms.ts";

export interface DataEffect {
  readonly state: NonNullable<Incident["data"]>["state"];
  readonly text: Text;
  /** True if all data would survive the failure of another disk. */
  readonly isSafe?: boolean;
  /** If only a full disk blocks clients: the state of the copies, which a full disk does not change. */
  readonly ofCopies?: DataEffect["state"];
}

const unknown = (reason: Text): DataEffect => ({
  state: "unknown",
  text: say`The state of your data is unknown, because ${reason}.`,
});
const blocked = (text: Text): DataEffect => ({ state: "blocked", text });

/** Placement groups peer for a few seconds after every change of the CRUSH map. */
const briefPeeringMs = 30_000;
const peering = /\b(?:peering|activating)\b/;

/** Ceph raises PG_AVAILABILITY at once when an idle placement group peers, although its requests are only delayed. */
export function isPeeringBriefly({ groupStates, unavailableMs }: IncidentFacts): boolean {
  return (
    unavailableMs < briefPeeringMs &&
    groupStates.some((state) => peering.test(state)) &&
    groupStates.every(isActiveOrPeering)
  );
}

function isActiveOrPeering(state: string): boolean {
  return (
    (/\bactive\b/.test(state) || peering.test(state)) && !/\b(?:stale|laggy|down|incomplete)\b/.test(state)
  );
}

/**
 * The state of the data while these OSDs do not serve; null in a cluster without disks. The placement model can be a
 * few seconds older than Ceph's status, so data counts as safe only if both say so.
 */
export function dataEffect(
  facts: IncidentFacts,
  symptoms: readonly Condition[],
  stopped: readonly DiskFacts[],
  hasServiceOutage: boolean,
): DataEffect | null {
  if (!hasCode(symptoms, "OSD_FULL")) return effectOnCopies(facts, symptoms, stopped, hasServiceOutage);
  const unrelated = symptoms.filter(({ code }) => code !== "SLOW_OPS");
  const effect = effectOnCopies(facts, unrelated, stopped, hasServiceOutage);
  if (effect === null || isDataUnavailable({ symptoms }, effect) || facts.health?.answers === false)
    return effect;
  return { ...blocked(say`Writes wait, because a disk is full.`), ofCopies: effect.state };
}

function effectOnCopies(
  facts: IncidentFacts,
  symptoms: readonly Condition[],
  stopped: readonly DiskFacts[],
  hasServiceOutage: boolean,
): DataEffect | null {
  const { health, groupStates, disks } = facts;
  if (disks.length === 0) return null;
  if (health === null || health.answers === false)
    return unknown(say`Ceph's monitors do not answer this node`);
  const hasState = (pattern: RegExp): boolean => groupStates.some((state) => pattern.test(state));
  if (hasCode(symptoms, "OBJECT_UNFOUND") || hasState(/unfound/)) {
    const text = say`No running disk has the newest version of some objects, so reads and writes of those objects are blocked.`;
    return { state: "damaged", text };
  }

  const pools = reportedPools(facts, stopped);
  const hasDamage = hasCode(symptoms, "PG_DAMAGED", "OSD_SCRUB_ERRORS") || hasState(/inconsistent/);
  // The model counts only complete copies, but an active group also serves while its new OSDs are still being filled.
  const isServed = stopped.length === 0 && groupStates.length > 0 && groupStates.every(isActiveOrPeering);
  const lasting = isPeeringBriefly(facts)
    ? symptoms.filter(({ code }) => code !== "PG_AVAILABILITY")
    : symptoms;
  const blockage =
    (isServed ? null : modelledBlockage(pools ?? [], hasDamage)) ??
    hungBlockage(stopped) ??
    reportedBlockage(lasting, hasState);
  if (blockage !== null) return blockage;
  const [worst] = (pools ?? [])
    .filter(({ degraded }) => degraded > 0)
    .toSorted((a, b) => a.keepsData.osds - b.keepsData.osds);
  if (hasDamage) {
    const missing = worst === undefined ? "" : ` In addition, only ${remaining(worst)}.`;
    return {
      state: "damaged",
      text: say`Some of your data has a damaged copy until it is repaired.${missing}`,
    };
  }
  if (hasCode(symptoms, "MDS_DAMAGE")) {
    return {
      state: "damaged",
      text: say`The metadata of a file system is damaged, so files might be unreadable.`,
    };
  }
  if (pools === null || hasCode(symptoms, "MGR_DOWN"))
    return unknown(say`this node has no current report from a Ceph manager`);
  if (pools.some((pool) => pool.unknown + pool.unreadable > 0) || hasState(/stale|laggy|^(?!.*\bactive\b)/)) {
    return unknown(say`{Ceph|the cluster} has no current report on parts of the data`);
  }

  const names = (buckets: readonly string[]): string => {
    const nameOf = (bucket: string): string =>
      facts.mesh.members.find(({ handle }) => handle === bucket)?.name ?? bucket;
    return listed([...new Set(buckets.map(nameOf))].sort(), "or");
  };
  const [safe, available] = hasServiceOutage ? ["safe", "intact"] : ["safe and available", "available"];
  const exposed = pools.filter(({ keepsData }) => keepsData.disks < 1);
  const exposure = `A disk failure on ${names(exposed.flatMap(({ keepsData }) => keepsData.criticalHosts))} would lose data in ${poolList(exposed)}.`;
  if (worst === undefined) {
    if (hasState(/degraded|undersized/)) {
      return {
        state: "reduced",
        isSafe: exposed.length === 0,
        text: say`Your data is ${available}, but some of it has fewer copies than configured.`,
      };
    }
    return exposed.length === 0
      ? { state: "safe", isSafe: true, text: say`Your data is ${safe}, with all its copies.` }
      : { state: "safe", text: say`Your data is ${available}. ${exposure}` };
  }
  if (exposed.length > 0) {
    return {
      state: "reduced",
      text: say`Your data is ${available}, but only ${remaining(worst)}. ${exposure}`,
    };
  }
  const critical = pools.flatMap(({ tolerates }) => tolerates.criticalHosts);
  const next =
    critical.length === 0 ? "" : ` Another failure on ${names(critical)} would pause reads and writes.`;
  return { state: "reduced", isSafe: true, text: say`Your data is ${safe}: ${remaining(worst)}.${next}` };
}

/** Whether clients wait for data. An outage is then no longer planned. */
export function isDataUnavailable(
  { symptoms }: { readonly symptoms: readonly Condition[] },
  data: DataEffect | null,
): boolean {
  return data?.state === "blocked" || (data?.state === "damaged" && hasCode(symptoms, "OBJECT_UNFOUND"));
}

/** The pools that hold the user's data, or all pools while there is no such pool; null if any is unreported. */
function reportedPools({ snapshot }: IncidentFacts, stopped: readonly DiskFacts[]): PoolForecast[] | null {
  if (snapshot === null) return null;
  const forClients = snapshot.pools.filter(({ name, applications }) => !isCephsOwn(name, applications));
  const pools = forClients.length > 0 ? forClients : snapshot.pools;
  if (pools.some(({ groups }) => groups.some(({ state }) => state === "unknown"))) return null;
  const osds = stopped.map(({ osd }) => osd);
  // Damage blocks no I/O, and has its own sentences.
  return [...evaluateNow(ignoringDamage({ ...snapshot, pools }), osds).pools];
}

function modelledBlockage(pools: readonly PoolForecast[], hasDamage: boolean): DataEffect | null {
  const unreadable = pools.filter((pool) => pool.unreadable > 0);
  if (unreadable.length > 0) {
    return blocked(
      say`Some data in ${poolList(unreadable)} has no usable copy on a running disk. That data is lost unless a disk with a copy comes back.`,
    );
  }
  const waiting = pools.filter((pool) => pool.belowMinSize > 0);
  const [worst] = waiting.toSorted((a, b) => a.keepsData.osds - b.keepsData.osds);
  if (worst === undefined) return null;
  const loss = hasDamage
    ? say`A {scrub|routine check} has found damaged copies, so the stopped disks might hold the only intact copies.`
    : "No data is lost.";
  return blocked(
    say`Reads and writes wait in ${poolList(waiting)}, because only ${remaining(worst)}. ${loss}`,
  );
}

/** Ceph keeps sending requests to an OSD with a hung disk for as long as that OSD is up. */
function hungBlockage(stopped: readonly DiskFacts[]): DataEffect | null {
  return stopped.some(({ fault, map }) => isHung(fault) && map?.up === true)
    ? blocked(say`Some reads and writes wait for a disk that does not answer.`)
    : null;
}

function reportedBlockage(
  symptoms: readonly Condition[],
  hasState: (pattern: RegExp) => boolean,
): DataEffect | null {
  if (hasCode(symptoms, "PG_AVAILABILITY") || hasState(/\b(?:down|incomplete|peered)\b/)) {
    return blocked(say`Some of your data cannot be read or written now.`);
  }
  if (isPaused(symptoms)) {
    return blocked(say`All reads and writes wait.`);
  }
  if (hasCode(symptoms, "LINK_BROKEN", "SLOW_OPS")) {
    return unknown(say`some requests might be waiting for a slow disk or a broken link`);
  }
  return null;
}

/** `2 of 3 copies remain`, for the placement group of the pool that has the fewest. */
function remaining({ keepsData, dataShards, size, erasure }: PoolForecast): string {
  const count = keepsData.osds + dataShards;
  return `${count} of ${size} ${erasure ? "chunks" : "copies"} ${count === 1 ? "remains" : "remain"}`;
}

import { isDeepStrictEqual } from "node:util";
import { evaluateNow } from "#ceph/placement/evaluate.ts";
import type { Forecast, PoolForecast } from "#ceph/placement/forecast.ts";
import { blockedText, poolNamed, summarize } from "#ceph/placement/obstacles.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { missingWithout, type Serving } from "#ceph/plan/without-hosts.ts";
import { run, say, type Text } from "#health/text.ts";
import { type Absence, type HostFacts, partsOf, type Stopped } from "./absences.ts";
import { lackOf, type Need, type RecoveryFacts } from "./whole-cluster.ts";

export interface StopRequest {
  readonly scope: Stopped;
  /**
   * Which interruption is acceptable; by default none. `unavoidable` is an interruption that would occur in a whole
   * cluster too, as with a pool of one replica. Even `any` does not include one to which another operation adds.
   */
  readonly accepts?: "unavoidable" | "any" | undefined;
  /** In which respects the cluster must be whole first; by default in none. */
  readonly needs?: readonly Need[];
  /** True if the OSD is not started again. It is then judged even while it is down, because it would return. */
  readonly staysDown?: boolean;
}

export interface PermitFacts {
  readonly hosts: readonly HostFacts[];
  readonly absences: readonly Absence[];
  /** Absent unless the request has `needs`. */
  readonly recovery?: RecoveryFacts;
  /** Absent unless `needsData` is true. */
  readonly data?: {
    readonly snapshot: PlacementSnapshot;
    /** Ceph's `ok-to-stop` for the requested and the absent OSDs together; null if Ceph cannot tell. */
    readonly isOkToStop: boolean | null;
  };
  /** Absent if the request stops neither a host nor a monitor. */
  readonly daemons?: Omit<Serving, "voters" | "votersAlive">;
}

export interface Obstacle {
  readonly about: "recovery" | "layout" | "data" | "daemons" | "order" | "unknown";
  /** What would go wrong, followed by the causes, without a full stop. */
  readonly text: string;
  /** The absences that contribute to the obstacle. */
  readonly causes: readonly Absence[];
  /** True if waiting cannot help, because the obstacle remains until the owner acts. */
  readonly isLasting: boolean;
}

export interface Verdict {
  /** Empty if the permit may be granted. */
  readonly obstacles: readonly Obstacle[];
  /** The pools during the stop; null if the facts lack the data. */
  readonly forecast: Forecast | null;
}

/** Decides whether something may be stopped or erased now. Whatever is absent counts as down, even while it runs. */
export function judge(request: StopRequest, facts: PermitFacts): Verdict {
  const { snapshot } = facts.data ?? {};
  const forecast = snapshot ? evaluateNow(snapshot, osdsDownWith(request.scope, facts)) : null;
  const obstacles = [...recoveryObstacles(request, facts), ...obstaclesTo(request, facts)];
  return { obstacles: obstacles.filter((one) => one !== null), forecast };
}

/** Why one of these OSDs could never be stopped alone. `settled` are the pools with every OSD up and all data clean. */
export function judgeLayout(osds: readonly number[], settled: readonly PoolForecast[]): Obstacle | null {
  const problems = settled.flatMap(({ name, tolerates }) => {
    const osd = tolerates.criticalOsds.find((id) => osds.includes(id));
    return osd === undefined
      ? []
      : `some data would be unavailable while osd.${osd} restarts: pool ${name} has no replica to spare`;
  });
  return problems.length === 0 ? null : obstacle("layout", summarize(problems), []);
}

/** The OSDs that a scope stops, and those that are absent anyway. */
export function osdsDownWith(scope: Stopped, { hosts, absences }: PermitFacts): number[] {
  return [...new Set([partsOf(scope, hosts), ...absences].flatMap(({ osds }) => osds))];
}

/** Whether the verdict depends on the placement groups. An accepted interruption needs no working manager. */
export function needsData(request: StopRequest, facts: PermitFacts): boolean {
  const { scope } = request;
  return (
    partsOf(scope, facts.hosts).osds.length > 0 &&
    recoveryObstacles(request, facts).length === 0 &&
    !isAccepted(request, absencesOf("osds", scope, facts), false)
  );
}

/** Stands for a question that was not answered. */
export function unknownObstacle(problem: string): Obstacle {
  return obstacle("unknown", problem, []);
}

export function textOf(obstacles: readonly Obstacle[]): string {
  return obstacles.map(({ text }) => text).join("; ");
}

/** A member whose maintenance contributes to the obstacles. */
export function maintainedIn(obstacles: readonly Obstacle[]): Absence["maintained"] {
  return obstacles.flatMap(({ causes }) => causes).find(({ maintained }) => maintained)?.maintained;
}

/** How to end a maintenance that contributes to the obstacles. */
export function adviceOf(obstacles: readonly Obstacle[]): Text | undefined {
  const member = maintainedIn(obstacles);
  return member && say`when ${member.name} is running again, ${run("endMaintenance", { member })}`;
}

export function hasCause(obstacles: readonly Obstacle[], ...kinds: readonly Absence["kind"][]): boolean {
  return obstacles.some(({ causes }) => causes.some(({ kind }) => kinds.includes(kind)));
}

function obstaclesTo(request: StopRequest, facts: PermitFacts): (Obstacle | null)[] {
  const { scope } = request;
  switch (scope.kind) {
    case "nothing":
      return [];
    case "series":
      return [seriesObstacle(request, facts)];
    case "voter":
      return [voterObstacle(request, facts)];
    case "mon":
      return [sameDaemonObstacle(scope, facts) ?? monitorObstacle(scope.name, request, facts)];
    case "osd":
      return [sameDaemonObstacle(scope, facts) ?? dataObstacle(request, facts)];
    case "host":
      return [dataObstacle(request, facts), hostObstacle(scope.peer, request, facts)];
  }
}

function obstacle(about: Obstacle["about"], problem: string, causes: readonly Absence[]): Obstacle {
  const reasons = summarize([...new Set(causes.map(({ reason }) => reason))]);
  const isLasting = about === "layout" || causes.some(({ kind }) => kind === "reservation");
  return { about, causes, isLasting, text: reasons === "" ? problem : `${problem}: ${reasons}` };
}

function recoveryObstacles({ needs = [] }: StopRequest, { hosts, recovery }: PermitFacts): Obstacle[] {
  return needs.flatMap((need) => {
    if (recovery === undefined) throw new Error("the facts for a permit lack the state of the recovery");
    return lackOf(need, hosts, recovery).map((problem) => obstacle("recovery", problem, []));
  });
}

/** @param isWhole whether Ceph lacks nothing else of what the request stops */
function isAccepted({ accepts }: StopRequest, causes: readonly Absence[], isWhole: boolean): boolean {
  if (accepts === "any") return causes.every(({ kind }) => kind === "fault");
  return accepts === "unavoidable" && isWhole && causes.length === 0;
}

/** The absences that take further parts down. A host's own maintenance is no obstacle to work on that host. */
function absencesOf(part: "osds" | "monitors" | "voters", scope: Stopped, facts: PermitFacts): Absence[] {
  const own: readonly (string | number)[] = partsOf(scope, facts.hosts)[part];
  return facts.absences.filter((one) => one[part].length > 0 && !one[part].some((id) => own.includes(id)));
}

function sameDaemonObstacle(scope: Stopped, { absences }: PermitFacts): Obstacle | null {
  const causes = absences.filter((one) => one.kind !== "fault" && isDeepStrictEqual(one.scope, scope));
  return causes.length === 0 ? null : obstacle("order", "another operation is stopping this daemon", causes);
}

function seriesObstacle({ accepts }: StopRequest, { absences }: PermitFacts): Obstacle | null {
  const causes = absences.filter(
    ({ scope, kind }) => scope.kind === "series" && (kind === "permit" || accepts !== "any"),
  );
  return causes.length === 0 ? null : obstacle("order", "a rolling restart is already running", causes);
}

/** Voters are not in the data path, so an update accepts a short loss of their quorum beside a host that is off. */
function voterObstacle({ scope, accepts }: StopRequest, facts: PermitFacts): Obstacle | null {
  const causes = absencesOf("voters", scope, facts).filter(
    (one) => one.scope.kind === "voter" || accepts !== "any",
  );
  return causes.length === 0 ? null : obstacle("daemons", "the voters could lose their quorum", causes);
}

function monitorObstacle(name: string, request: StopRequest, facts: PermitFacts): Obstacle | null {
  const { monitors, monitorsInQuorum } = daemonsOf(facts);
  if (!monitorsInQuorum.includes(name)) return null;
  const causes = absencesOf("monitors", request.scope, facts).filter((one) =>
    one.monitors.some((monitor) => monitors.includes(monitor)),
  );
  const down = [name, ...causes.flatMap((one) => one.monitors)];
  const left = monitorsInQuorum.filter((monitor) => !down.includes(monitor));
  const isWhole = monitorsInQuorum.length === monitors.length;
  if (left.length * 2 > monitors.length || isAccepted(request, causes, isWhole)) return null;
  return obstacle("daemons", `the monitors have no quorum without mon.${name}`, causes);
}

function hostObstacle(peer: string, request: StopRequest, facts: PermitFacts): Obstacle | null {
  const { hosts, absences } = facts;
  const daemons = daemonsOf(facts);
  const isOff = (id: string): boolean =>
    id === peer || absences.some(({ scope }) => scope.kind === "host" && scope.peer === id);
  const without = (part: "monitors" | "voters", names: readonly string[]): string[] =>
    names.filter((name) => !absences.some((one) => one[part].includes(name)));
  const voters = hosts.flatMap(({ handle, isVoter }) => (isVoter ? handle : []));
  const missing = missingWithout(
    {
      ...daemons,
      monitorsInQuorum: without("monitors", daemons.monitorsInQuorum),
      voters,
      votersAlive: without("voters", voters),
    },
    new Set(hosts.flatMap(({ id, handle }) => (isOff(id) ? handle : []))),
  );
  const causes = (["monitors", "voters"] as const).flatMap((part) => absencesOf(part, request.scope, facts));
  if (missing.length === 0 || isAccepted(request, causes, false)) return null;
  const name = hosts.find(({ id }) => id === peer)?.name ?? peer;
  const problem = `without node '${name}', the cluster would have less than ${missing.join(" and ")}`;
  return obstacle("daemons", problem, causes);
}

function daemonsOf({ daemons }: PermitFacts): NonNullable<PermitFacts["daemons"]> {
  if (daemons === undefined) throw new Error("the facts for a permit lack Ceph's daemons");
  return daemons;
}

function dataObstacle(request: StopRequest, facts: PermitFacts): Obstacle | null {
  const { scope } = request;
  const { osds } = partsOf(scope, facts.hosts);
  if (!needsData(request, facts)) return null;
  if (facts.data === undefined) throw new Error("the facts for a permit lack Ceph's maps");
  const { snapshot, isOkToStop } = facts.data;
  const causes = absencesOf("osds", scope, facts);
  const isDown = scope.kind === "osd" && !snapshot.osds.some(({ id, up }) => id === scope.osd && up);
  if (isDown && !request.staysDown) return null;
  const now = evaluateNow(snapshot);
  // An OSD that has just gone down may be about to return, and a pool that is blocked may be waiting for it.
  const mayReturn = snapshot.osds.some(({ id, up, reweight }) => osds.includes(id) && !up && reweight > 0);
  const worse = evaluateNow(snapshot, osdsDownWith(scope, facts)).pools.filter((pool) => {
    const before = mayReturn ? undefined : poolNamed(now, pool.name);
    // Damage can leave a group below `min_size` while it still serves from its last intact replica.
    return pool.belowMinSize > (before?.belowMinSize ?? 0) || pool.unreadable > (before?.unreadable ?? 0);
  });
  const excused = request.accepts === "unavoidable" ? poolsWithoutSpare(snapshot) : [];
  const blocked = worse.filter(({ name }) => !excused.includes(name));
  // Ceph also objects for a pool that is excused, and does not name the pool.
  if (blocked.length === 0 && isOkToStop !== null && (isOkToStop || excused.length > 0)) return null;
  const cephsReason =
    isOkToStop === null
      ? "Ceph cannot tell whether all data would stay available"
      : "Ceph reports that some data would be unavailable";
  const subject = scope.kind === "osd" ? `osd.${scope.osd}` : `osds [${osds.join(" ")}]`;
  const down = snapshot.osds.flatMap(({ id, up, reweight }) =>
    up || reweight === 0 ? [] : `osd.${id} is down`,
  );
  const reason = [summarize(down), summarize(blocked.map(blockedText)) || cephsReason]
    .filter(Boolean)
    .join("; ");
  return obstacle("data", `${subject} cannot be safely stopped (${reason})`, causes);
}

/** The pools that have no replica to spare even with every OSD up and in. */
function poolsWithoutSpare(snapshot: PlacementSnapshot): string[] {
  const osds = snapshot.osds.map((osd) => ({ ...osd, up: true, reweight: 1 }));
  return evaluateNow({ ...snapshot, osds }).pools.flatMap(({ name, size, minSize, candidates }) =>
    Math.min(size, candidates.osds) <= minSize ? name : [],
  );
}

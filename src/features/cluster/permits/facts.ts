import type { CephCommands } from "#ceph/command/commands.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import { predatesRestart } from "#ceph/placement/snapshot.ts";
import { kinds, voterOutBody } from "#control/decisions.ts";
import { managers } from "#control/services/fail-over.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { unansweredServices } from "#features/cluster/services/answers.ts";
import { osdId } from "#ids/ids.ts";
import { namedMembers, osdHosts, osdsOf } from "#node/member/cluster-report.ts";
import { ranksOf } from "#node/member/expected-roles.ts";
import { hungOsds } from "#node/member/facts/hung-osds.ts";
import { maintainedOf } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { reachableMonitors } from "#node/member/monitors/moved-monitors.ts";
import { isStoppedVoter } from "#node/member/voting/stopped-voters.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { type Cause, type HostFacts, listAbsences, partsOf, type Stopped } from "./absences.ts";
import { openPermits, type RecordedPermit } from "./entries.ts";
import {
  judge,
  needsData,
  type Obstacle,
  osdsDownWith,
  type PermitFacts,
  type StopRequest,
  unknownObstacle,
  type Verdict,
} from "./judge.ts";
import type { Need, RecoveryFacts } from "./whole-cluster.ts";

export interface BoundedCall {
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
}

export interface StopQuestion extends StopRequest {
  /** The permits of this holder do not count. */
  readonly holder?: string;
  /** What the caller knows to be down, or about to stop, before Ceph and the journal show it. */
  readonly besides?: readonly Cause[];
  /** True if a planned stop follows the verdict, which must then be based on a current report of the manager. */
  readonly isFinal?: boolean;
}

/**
 * Judges a request by the current facts, and reserves nothing. The journal is read before Ceph, so a stop shows either
 * as a permit or in Ceph's maps. Errors from Ceph are passed on.
 */
export async function checkStop(
  cluster: MemberContext,
  question: StopQuestion,
  call: BoundedCall,
): Promise<Verdict> {
  const { scope, needs = [] } = question;
  const asksManager = (): boolean =>
    needs.some((need) => need.endsWith("Data")) ||
    needsData({ ...question, needs: [] }, knownAbsences(cluster, question));
  if (question.isFinal && asksManager()) await commandsOf(cluster).awaitReport(call);
  const absent = knownAbsences(cluster, question);
  const known = needs.length > 0 ? { ...absent, recovery: await readRecovery(cluster, needs, call) } : absent;
  const data = needsData(question, known) && (await readData(cluster, question, known, call));
  const daemons =
    (scope.kind === "host" || scope.kind === "mon") && (await readDaemons(cluster, scope, call));
  return judge(question, { ...known, ...(data && { data }), ...(daemons && { daemons }) });
}

/** Why the cluster is not whole in these respects; empty if it is. An error from Ceph is such a reason too. */
export async function checkWhole(
  cluster: MemberContext,
  needs: readonly Need[],
  call: BoundedCall,
  terms: Pick<StopQuestion, "isFinal"> = {},
): Promise<readonly Obstacle[]> {
  return obstaclesOrSilence(cluster, { ...terms, scope: { kind: "nothing" }, needs }, call);
}

/** For an emergency, which reserves nothing and needs no quorum, but gives way to permits. False if Ceph cannot tell. */
export async function mayStopOsd(
  cluster: MemberContext,
  osd: number,
  call: BoundedCall,
  terms: Pick<StopRequest, "staysDown"> = {},
): Promise<boolean> {
  return (await obstaclesOrSilence(cluster, { ...terms, scope: { kind: "osd", osd } }, call)).length === 0;
}

async function obstaclesOrSilence(
  cluster: MemberContext,
  question: StopQuestion,
  call: BoundedCall,
): Promise<readonly Obstacle[]> {
  try {
    return (await checkStop(cluster, question, call)).obstacles;
  } catch (error) {
    call.signal.throwIfAborted();
    return [unknownObstacle(`Ceph does not answer: ${messageOf(error)}`)];
  }
}

/** The facts that need no question to Ceph. */
export function knownAbsences(
  cluster: KnowsMembers,
  { holder, besides = [] }: Partial<StopQuestion> = {},
): PermitFacts {
  const hosts = hostFacts(cluster);
  return {
    hosts,
    absences: listAbsences(hosts, countedPermits(cluster, hosts, holder), [
      ...besides,
      ...leavingQuorum(cluster),
    ]),
  };
}

/** The monitors and voters that are being removed. */
function leavingQuorum({ journal }: KnowsMembers): Cause[] {
  return journal
    .entries()
    .filter(({ kind, state }) => (kind === kinds.monitorOut || kind === kinds.voterOut) && state === "open")
    .map(({ kind, body }) => {
      const { peer, handle: name } = voterOutBody.parse(body);
      return kind === kinds.monitorOut
        ? { scope: { kind: "mon", name }, kind: "permit", reason: `mon.${name} is being removed` }
        : { scope: { kind: "voter", peer }, kind: "permit", reason: `the voter ${name} is being removed` };
    });
}

export function hostFacts(cluster: KnowsMembers): HostFacts[] {
  const [voters, hung, owners] = [cluster.voters(), hungOsds(cluster), osdHosts(cluster)];
  return namedMembers(cluster).map((member) => {
    const maintenance = maintainedOf(cluster.document, member.handle);
    const osds = osdsOf(cluster, member.id, owners).map(({ osd }) => osd);
    return {
      ...member,
      isVoter: voters.includes(member.id),
      isStoppedVoter: isStoppedVoter(cluster, member.id),
      maintainedBy: maintenance && (maintenance.owner === undefined ? "operator" : "cluster"),
      osds,
      hungOsds: osds.filter((osd) => hung.includes(osd)),
    };
  });
}

/** The permits that others hold, and the rolling restarts of online members that are ahead in the queue. */
function countedPermits(
  cluster: KnowsMembers,
  hosts: readonly HostFacts[],
  holder?: string,
): RecordedPermit[] {
  const permits = openPermits(cluster);
  const queue = permits.filter(({ scope }) => scope.kind === "series");
  const own = queue.find((one) => one.holder === holder);
  const ahead = own?.entry.handed ? [] : queue.slice(0, own && queue.indexOf(own));
  const isAhead = (one: RecordedPermit): boolean =>
    ahead.includes(one) && hosts.some(({ id, alive }) => id === one.member && alive);
  return permits.filter((one) => one.holder !== holder && (one.entry.handed || isAhead(one)));
}

async function readRecovery(
  cluster: MemberContext,
  needs: readonly Need[],
  call: BoundedCall,
): Promise<RecoveryFacts> {
  const readCeph = async (ceph: CephCommands): Promise<RecoveryFacts["ceph"]> => {
    const [{ quorum, monMap }, { mgr, pgs }, { takingOver }] = await Promise.all([
      ceph.quorumStatus(call),
      ceph.status(call),
      ceph.mdsStat(call),
    ]);
    const monitorsOutOfQuorum = monMap.monitors.flatMap(({ name }) => (quorum.includes(name) ? [] : name));
    return { monitorsOutOfQuorum, hasManager: mgr.available, takingOver, pgs };
  };
  const [ceph, unanswered] = await Promise.all([
    needs.every((need) => need === "voters") ? null : readCeph(commandsOf(cluster)),
    needs.includes("services") ? unansweredServices(cluster, call.signal, { awaitsClients: true }) : [],
  ]);
  return { ceph, unansweredServices: unanswered };
}

/** After a restart of the manager or of an OSD, the reports need a moment, so they are read until the deadline. */
async function readData(
  cluster: MemberContext,
  { scope }: StopRequest,
  known: PermitFacts,
  call: BoundedCall,
): Promise<NonNullable<PermitFacts["data"]>> {
  const own = partsOf(scope, known.hosts).osds;
  const down = osdsDownWith(scope, known);
  const end = performance.now() + call.deadlineMs;
  for (;;) {
    const snapshot = await readReported(cluster.deps.cephNode.placement, call, down);
    const isOutdated = snapshot.pools.some(({ groups }) =>
      groups.some(
        (group) => own.some((osd) => group.acting.includes(osd)) && predatesRestart(group, snapshot),
      ),
    );
    const isOkToStop = isOutdated ? null : await commandsOf(cluster).okToStop(down.map(osdId), call);
    if (isOkToStop !== null || performance.now() > end) return { snapshot, isOkToStop };
    await cluster.deps.events.next(call.signal, 1_000);
  }
}

async function readDaemons(
  cluster: MemberContext,
  scope: Stopped,
  call: BoundedCall,
): Promise<NonNullable<PermitFacts["daemons"]>> {
  const ceph = commandsOf(cluster);
  const { quorum, monMap } = await ceph.quorumStatus(call);
  const monitors = {
    monitors: monMap.monitors.map(({ name }) => name),
    monitorsInQuorum: reachableMonitors(cluster, quorum),
  };
  if (scope.kind === "mon") return { ...monitors, managers: [], metadataServers: [] };
  const [mgr, mds] = await Promise.all([managers(ceph, call), ceph.mdsStat(call)]);
  return {
    ...monitors,
    managers: [mgr.active, ...mgr.standbys].filter((one) => one !== null),
    metadataServers: [...mds.active, ...mds.standby],
    ranks: ranksOf(mds),
  };
}

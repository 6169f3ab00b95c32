// The cluster's part of trying an update's programs (docs/design/updates.md#the-way-back).

import { unitName } from "#ceph/daemons/deps.ts";
import { releaseOf } from "#ceph/plan/rolling.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { checkStop } from "#features/cluster/permits/facts.ts";
import { wholeCeph } from "#features/cluster/permits/whole-cluster.ts";
import { type DaemonVersions, readDaemonVersions } from "#features/cluster/restarts/daemon-versions.ts";
import type { InstalledPrograms } from "#features/cluster/restarts/installed-programs.ts";
import { programsOfMembers, stuckUnits } from "#features/cluster/restarts/member-programs.ts";
import { rollingOf } from "#features/cluster/restarts/rolling-restart.ts";
import { say, withCommand } from "#health/text.ts";
import type { MemberWork } from "#node/define-job.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { virtualIpHolders } from "#node/services/placed-report.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { waitUntil } from "#process/wait-until.ts";
import { runningBuild } from "#version/build.ts";
import { provenBuildSetting } from "./runtime-switch.ts";
import { inTrialOrder, type TrialStep } from "./trial-plan.ts";

const callMs = 30_000;
const patience = { deadlineMs: 120_000, intervalMs: 1_000 };
/** A reboot or a failover also returns a daemon to the previous version, so one repetition is no fault. */
const maxTrials = 2;

const nameOf = ({ type, id }: TrialStep): string => unitName(type, id);

/**
 * Restarts each daemon from the new runtime, and activates that runtime when all of them work. Each step follows from
 * what the members report, so an interrupted run can be repeated. Throws PROGRAM_FAILED or UPGRADE_BLOCKED.
 * @returns the names of the restarted daemons
 */
export async function tryUpdate(
  { force, acceptsDowntime }: { readonly force: boolean; readonly acceptsDowntime: boolean },
  tools: MemberWork,
  warnings: string[],
): Promise<string[]> {
  const { cluster, signal } = tools;
  const others = membersWithOtherBuild(cluster);
  if (others.length > 0) {
    throw new MicrocephError(
      "UPGRADE_BLOCKED",
      `an update is unfinished, and the package on ${others.join(", ")} differs from this member's`,
      { hint: say`complete the update${withCommand("runUpdate")}, or undo it${withCommand("undoUpdate")}` },
    );
  }
  const rolling = rollingOf(tools, force, warnings, { acceptsDowntime, isTrial: true });
  const read = (): Promise<DaemonVersions> =>
    untilAnswered(
      async () => {
        const facts = await readDaemonVersions(cluster, signal);
        if (!force) requireAnswers(facts);
        return facts;
      },
      { signal, temporaryCodes: ["UPGRADE_BLOCKED"] },
    );
  await repairStores(await read(), tools, warnings);
  const tried: string[] = [];
  for (let isSettled = false; ;) {
    const facts = await read();
    const crashed = facts.members
      .flatMap(({ programs }) => programs?.crashed_units ?? [])
      .find((unit) => tried.includes(unit));
    if (crashed !== undefined)
      throw new MicrocephError(
        "PROGRAM_FAILED",
        `${crashed} has crashed since it started with the new version`,
      );
    const isUp = (step: TrialStep): boolean =>
      !facts.daemons.some((one) => one.down && nameOf(one) === nameOf(step));
    const steps = trialSteps(cluster, facts, ({ outdated_units }) => outdated_units).filter(isUp);
    const [next] = steps;
    if (next === undefined && isSettled) break;
    isSettled = next === undefined;
    if (next === undefined) {
      await rolling.calm(99, "finishing");
      await rolling.answering(99);
    } else if (tried.filter((name) => name === nameOf(next)).length < maxTrials) {
      await rolling.restart(Math.floor((99 * tried.length) / (tried.length + steps.length)), next);
      tried.push(nameOf(next));
    } else {
      throw new MicrocephError(
        "PROGRAM_FAILED",
        `${nameOf(next)} does not keep working in the new version. It runs the previous version again`,
      );
    }
  }
  await finishUpdate(tools);
  return tried;
}

/** A silent member may have the only daemon of a kind, or a monitor that must precede the OSDs. */
function requireAnswers({ members }: DaemonVersions): void {
  const silent = members.find(({ programs }) => programs === null);
  if (silent === undefined) return;
  throw new MicrocephError(
    "UPGRADE_BLOCKED",
    `the new version cannot be tried on ${silent.name}: ${silent.problem}. Run the command again when that member answers`,
  );
}

function trialSteps(
  cluster: MemberContext,
  facts: DaemonVersions,
  unitsOf: (programs: InstalledPrograms) => readonly string[],
): TrialStep[] {
  const { kinds } = cluster.deps.cephNode;
  const steps = facts.members.flatMap(({ handle: host, programs }) =>
    (programs === null ? [] : unitsOf(programs)).map((unit) => ({
      type: kinds.typeOfUnit(unit),
      id: unit.slice(unit.indexOf(".") + 1),
      host,
    })),
  );
  const services = kinds.services.map(({ type, cephx, virtualIp }) => ({
    type,
    isCephs: cephx?.inServiceMap === true,
    providesVirtualIp: virtualIp !== undefined,
  }));
  const holders = namedMembers(cluster).filter(({ id }) => virtualIpHolders(cluster).includes(id));
  return inTrialOrder(
    steps,
    facts,
    services,
    holders.map(({ handle }) => handle),
  );
}

/** The monitors that are out of quorum, and the OSDs that are down. */
export async function downStores(cluster: MemberContext, signal: AbortSignal): Promise<string[]> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const [{ quorum, monMap }, { osds }] = await Promise.all([ceph.quorumStatus(call), ceph.osdDump(call)]);
  return [
    ...monMap.monitors.flatMap(({ name }) => (quorum.includes(name) ? [] : unitName("mon", name))),
    ...osds.flatMap(({ id, up }) => (up ? [] : unitName("osd", id))),
  ];
}

/** Restarts the monitors and OSDs that a faulty update may have left down, because all other restarts wait for them. */
async function repairStores(facts: DaemonVersions, tools: MemberWork, warnings: string[]): Promise<void> {
  const { cluster, signal } = tools;
  const down = await downStores(cluster, signal);
  const question = { scope: { kind: "nothing" }, needs: wholeCeph } as const;
  const isDegraded =
    (await checkStop(cluster, question, { deadlineMs: callMs, signal })).obstacles.length > 0;
  // A daemon that has failed its trial in an earlier run already has the new version, and must stop this run too.
  const unproven = (programs: InstalledPrograms): string[] => [
    ...new Set([...programs.outdated_units, ...stuckUnits({ programs })]),
  ];
  for (const { type, id, host } of trialSteps(cluster, facts, unproven)) {
    const unit = unitName(type, id);
    const member = facts.names.get(host);
    const programs = facts.members.find(({ handle }) => handle === host)?.programs;
    if (!down.includes(unit) || !member || !programs) continue;
    const hasFailedTrial = programs.kept_units.includes(unit);
    const keepsRelease = releaseOf(programs.ceph) === releaseOf(facts.installed.get(host) ?? "");
    if (!hasFailedTrial && !(isDegraded && keepsRelease)) continue;
    tools.report(0, `restarting ${unit} on ${member.name}, which is down`);
    const call = { deadlineMs: Number.POSITIVE_INFINITY, signal };
    await runJobOn(cluster, member.id, requestFor("tryDaemon", { type, id }), call).catch(
      (error: unknown) => {
        // The cause may be a failed disk, and Ceph may recover without that disk.
        if (!isMicrocephError(error, "PROGRAM_FAILED") || (hasFailedTrial && isDegraded)) throw error;
        warnings.push(error.message);
      },
    );
  }
}

function membersWithOtherBuild(cluster: MemberContext): string[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name, alive }) =>
    alive && nodes[id]?.build !== runningBuild ? name : [],
  );
}

/**
 * Ends an unfinished update whose package all online members have. Each member then activates the new runtime, deletes
 * its previous package, and allows a newer format. Throws NOT_READY or DEADLINE_EXCEEDED.
 */
export async function finishUpdate(tools: MemberWork): Promise<void> {
  const { cluster, signal } = tools;
  const isFinished = async (): Promise<true | undefined> =>
    (await programsOfMembers(cluster, signal)).every(({ programs }) => !programs?.previous_build) ||
    undefined;
  if (membersWithOtherBuild(cluster).length > 0 || (await isFinished())) return;
  await rollingOf(tools, false, []).answering(99);
  cluster.document.setSetting(provenBuildSetting, runningBuild);
  await waitUntil("all members to activate the new version", isFinished, { ...patience, signal });
}

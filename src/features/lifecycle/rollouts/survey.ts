import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { outageObstacles } from "#features/cluster/maintenance/planned-outage.ts";
import { checkWhole } from "#features/cluster/permits/facts.ts";
import { checkSeries } from "#features/cluster/permits/series.ts";
import { wholeCluster } from "#features/cluster/permits/whole-cluster.ts";
import { programsOfMembers, stuckUnits } from "#features/cluster/restarts/member-programs.ts";
import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import { isEarlierBuild, updateSettings } from "#features/lifecycle/releases/settings.ts";
import { mayRun, overview, run, say, type Text, withCommand, worded } from "#health/text.ts";
import { durationInWords } from "#ids/duration.ts";
import { type NamedMember, namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { isStoppedVoter } from "#node/member/voting/stopped-voters.ts";
import { resolveNode } from "#node/resolve-node.ts";
import type { UpdateRequest } from "./contract.ts";
import type { RolloutStep } from "./decisions.ts";
import { readHostState } from "./host-state.ts";
import { lastRebootMs, rolloutsOf } from "./progress.ts";
import { runningRollout } from "./record.ts";
import { type Participant, planSteps } from "./steps.ts";

/** Assumed for a host whose reboot has never been measured. */
const usualRebootMs = 5 * 60_000;

export interface Intent extends Pick<UpdateRequest, "reboot" | "system_updates"> {
  /** The build to install; null for none. `unknown` stands for a newer build that has not been fetched yet. */
  readonly build: string | null | { readonly unknown: true };
  readonly isUndo?: boolean;
  /** The ID of the only member that gets steps. */
  readonly node?: string | undefined;
}

export interface Survey {
  readonly steps: readonly RolloutStep[];
  readonly absent: readonly NamedMember[];
  readonly isWhole: boolean;
  readonly downtime: readonly string[];
  readonly refusal: MicrocephError | null;
}

interface Host extends NamedMember {
  readonly state: HostState;
}

/** The ID of the member that a request names, if it names one. Throws NOT_FOUND. */
export function chosenNode(cluster: MemberContext, node: string | undefined): string | undefined {
  return node === undefined ? undefined : resolveNode(node, namedMembers(cluster)).id;
}

/** Asks the members and Ceph which steps a rollout needs, and what those steps would interrupt. Changes nothing. */
export async function survey(cluster: MemberContext, intent: Intent, signal: AbortSignal): Promise<Survey> {
  const members = namedMembers(cluster);
  const absent = members.filter(({ alive }) => !alive);
  const refuse = (reason: string | MicrocephError, hint?: Text): Survey => {
    const refusal = typeof reason === "string" ? refused(reason, hint) : reason;
    return { steps: [], absent, isWhole: false, downtime: [], refusal };
  };
  const rollouts = rolloutsOf(cluster.journal.entries());
  const running = runningRollout(rollouts);
  if (running !== null) return refuse(running);
  if (intent.node !== undefined && !members.some(({ id }) => id === intent.node))
    return refuse("the node to reboot is no longer a member");
  if (intent.build !== null && !intent.isUndo && updateSettings(cluster).isHeld)
    return refuse("updates are on hold", say`to allow them, ${run("unholdUpdates")}`);
  const answers = await Promise.all(
    members.filter(({ alive }) => alive).map((one) => hostOf(cluster, one, signal)),
  );
  const hosts = answers
    .filter((answer) => typeof answer !== "string")
    .filter(({ id }) => intent.node === undefined || id === intent.node);
  const unfit =
    answers.find((answer) => typeof answer === "string") ??
    hosts.map((host) => whyUnfit(host, intent)).find(Boolean);
  if (unfit) return refuse(unfit);

  if (cluster.deps.cephNode.commands === null)
    return refuse(
      "the cluster has no Ceph yet. Install the package or reboot on one member at a time instead",
    );
  const lacking = await checkWhole(cluster, wholeCluster, { deadlineMs: 60_000, signal });
  const faults = [...absent.map(({ name }) => `${name} is offline`), ...lacking.map(({ text }) => text)];
  if (faults.length > 0 && (intent.reboot !== "never" || intent.system_updates)) {
    return refuse(
      `hosts are rebooted only while the cluster has no fault, but ${faults.slice(0, 4).join("; ")}`,
      say`${overview} shows what to do`,
    );
  }
  const obstacles = new Map<string, readonly string[]>();
  if (intent.reboot !== "never")
    for (const host of hosts) obstacles.set(host.id, await outageObstacles(cluster, host, signal));
  const restartsDaemons = intent.build !== null && absent.length === 0;
  const interruption = restartsDaemons ? await daemonInterruption(cluster, signal) : null;
  const participants = hosts.map((host) =>
    participantOf(cluster, host, intent, obstacles.get(host.id) ?? []),
  );
  const stopped = participants.find(({ isStoppedVoter, needsPackage }) => isStoppedVoter && !needsPackage);
  if (stopped !== undefined) {
    return refuse(
      `the voter ${stopped.name} has this package and does not vote, so updating another voter could end the quorum`,
      say`${overview} shows what to do`,
    );
  }
  const daemonRestart = restartsDaemons ? { interrupts: interruption !== null } : null;
  const steps = planSteps({ ...intent, participants, daemonRestart });
  const downtime = steps.flatMap(({ interrupts, peer, name }) => {
    if (!interrupts) return [];
    if (peer === null) return [`If the package contains new Ceph programs, ${interruption}`];
    const measured = lastRebootMs(rollouts, peer);
    const duration = durationInWords(Math.max(measured ?? usualRebootMs, 60_000), "minute");
    const basis = measured === null ? "an estimate" : "as long as its last reboot took";
    return [`While ${name} reboots, for about ${duration} (${basis}): ${obstacles.get(peer)?.join("; ")}.`];
  });
  return { steps, absent, isWhole: faults.length === 0, downtime, refusal: null };
}

/** The member with its host's state, or else why that state is unknown. */
async function hostOf(
  cluster: MemberContext,
  member: NamedMember,
  signal: AbortSignal,
): Promise<Host | string> {
  try {
    return { ...member, state: await readHostState(cluster, member.id, signal) };
  } catch (error) {
    signal.throwIfAborted();
    return `${member.name} does not answer (${messageOf(error)}). Run the command again in a minute`;
  }
}

function refused(reason: string, hint?: Text): MicrocephError {
  return new MicrocephError("ROLLOUT_REFUSED", reason, { hint });
}

function whyUnfit(
  { name, state }: Host,
  { build, reboot, system_updates, isUndo }: Intent,
): MicrocephError | null {
  if ((build !== null || system_updates) && state.installation !== "deb") {
    return refused(
      `${name} was not installed from the Debian package, so the cluster cannot install packages there`,
      worded(
        say`to see how to update it, ${mayRun("checkForUpdate")} on ${name}`,
        say`update ${name} on the machine itself, in the same way as it was installed`,
      ),
    );
  }
  if (reboot !== "never" && !state.canReboot) {
    return refused(
      `this installation cannot reboot ${name}`,
      say`for one {host|node} at a time, start its maintenance${withCommand("open", { words: ["cluster", "maintenance", "enter", "NODE"] })}, reboot it, and end the maintenance${withCommand("endSomeMaintenance")}`,
    );
  }
  if (!isUndo && typeof build === "string" && state.build !== null && isEarlierBuild(build, state.build))
    return refused(
      `${name} runs ${state.build}, which is newer than ${build}. An update never goes back to an earlier version`,
    );
  return null;
}

function participantOf(
  cluster: MemberContext,
  { id, name, state }: Host,
  { build }: Intent,
  obstacles: readonly string[],
): Participant {
  return {
    peer: id,
    name,
    needsPackage: build !== null && state.build !== build,
    needsReboot: state.rebootReason !== null,
    isNeeded: obstacles.length > 0,
    osds: osdsOf(cluster, id).flatMap(({ osd }) => (cluster.cephView.osds?.get(osd)?.up ? [osd] : [])),
    isStoppedVoter: isStoppedVoter(cluster, id),
    holdsVirtualIp: (cluster.document.view().nodes[id]?.virtualIps ?? []).length > 0,
    isLeader: cluster.quorum.report().holder === id,
    isVoter: cluster.voters().includes(id),
    isRequester: id === cluster.self,
  };
}

async function daemonInterruption(cluster: MemberContext, signal: AbortSignal): Promise<string | null> {
  const osds = namedMembers(cluster).flatMap(({ id }) => osdsOf(cluster, id));
  const steps = osds.map(({ osd }) => ({ type: "osd", id: String(osd) }) as const);
  const repaired = (await programsOfMembers(cluster, signal)).flatMap(stuckUnits);
  const lasting = await checkSeries(cluster, steps, { deadlineMs: 30_000, signal }, { repaired });
  return lasting?.about === "layout"
    ? `${lasting.text}. Such a restart usually takes less than a minute.`
    : null;
}

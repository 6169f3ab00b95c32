import type { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import {
  afterRolling,
  keysHeldBack,
  nextRelease,
  planRolling,
  type RollingFacts,
  releaseWarnings,
  shortVersion,
  withoutNewerKeys,
} from "#ceph/plan/rolling.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { keepsOlderCipher } from "#features/cluster/config/older-keys.ts";
import { checkSeries, seriesRefusal } from "#features/cluster/permits/series.ts";
import { type DaemonVersions, readDaemonVersions } from "#features/cluster/restarts/daemon-versions.ts";
import {
  type MemberInstallation,
  programsOfMembers,
  stuckUnits,
} from "#features/cluster/restarts/member-programs.ts";
import { restartInTurn, rollingMemory, versionObstacle } from "#features/cluster/restarts/restart-in-turn.ts";
import { rollingKinds } from "#features/cluster/restarts/restart-turn.ts";
import { rollingOf } from "#features/cluster/restarts/rolling-restart.ts";
import { type CephWork, defineJob, type MemberWork, type Remembers } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { untilAnswered } from "#process/until-answered.ts";
import {
  approvedEtcdSetting,
  etcdWarnings,
  isLaterSeries,
  seriesNames,
  unapproved,
} from "#version/series.ts";
import { restartInTurnRequest, type UpgradeReply, upgradeEndpoints, upgradeRequest } from "./contract.ts";
import { keysFromPercent, olderKeys, renewKeys } from "./key-renewal.ts";
import { followerTypes, outdatedOtherServices, restartOtherServices } from "./other-services.ts";
import { approveSeries, pendingSeries, refusedApproval } from "./runtime-approval.ts";
import { finishUpdate, tryUpdate } from "./unfinished-update.ts";

const callTimeoutMs = 30_000;

/** Lists what an upgrade would restart, in order. Errors from Ceph's monitors are passed on. */
export const planUpgrade: Handler<"planUpgrade"> = async ({ all }, { cluster, signal }) => {
  const facts = await readDaemonVersions(cluster, signal);
  const ceph = commandsOf(cluster);
  const { monMap } = await ceph.quorumStatus({ deadlineMs: callTimeoutMs, signal });
  const steps = planRolling(facts, all);
  // Once all daemons run the installed version, they get keys of the newer type.
  const keepsKeys = keepsOlderCipher(cluster);
  const behind = keepsKeys ? [] : withoutNewerKeys(afterRolling(facts));
  const older =
    behind.length === 0 && !keepsKeys
      ? await olderKeys(cluster, signal)
      : { ours: 0, clients: [], warnings: [] };
  const warnings = [
    ...releaseWarnings(facts),
    ...etcdWarnings(pendingSeries(facts.members)),
    ...keysHeldBack(facts, behind),
    ...older.warnings,
  ];
  const refused = (await versionObstacle(cluster, facts, steps, signal)) ?? refusedApproval(facts.members);
  const call = { deadlineMs: callTimeoutMs, signal };
  const repaired = facts.members.flatMap(stuckUnits);
  const lasting = await checkSeries(cluster, steps, call, { repaired });
  const interruption = lasting && seriesRefusal(lasting);
  warnings.push(...[refused, interruption].filter((reason) => reason !== null));
  const versions = new Set(facts.installed.values());
  if (versions.size > 1) {
    const list = [...versions].map(shortVersion).sort().join(" and ");
    warnings.push(
      `members have different versions installed (${list}): install the same version on all members`,
    );
  }
  if (monMap.monitors.length < 3 && steps.some(({ type }) => type === "mon")) {
    warnings.push(
      "all access pauses for a few seconds while a monitor restarts, because the cluster has fewer than three monitors",
    );
  }
  return {
    steps: [...steps, ...outdatedOtherServices(cluster, facts.members)].map(
      ({ type, id, host, running, installed }) => ({
        daemon: `${type}.${id}`,
        node: facts.names.get(host)?.name ?? host,
        running: shortVersion(running),
        installed: shortVersion(installed),
      }),
    ),
    nodes: facts.nodes,
    release: nextRelease(facts),
    older_keys: older.ours,
    older_clients: older.clients,
    warnings,
    blocked: refused,
    interruption,
  };
};

/**
 * The job of `cluster upgrade run`. A second run restarts only the daemons that do not run the installed version yet.
 */
export const upgradeJob = defineJob({
  kind: rollingKinds.upgrade,
  request: upgradeRequest,
  result: upgradeEndpoints.upgrade.result,
  memory: rollingMemory,
  needs: "ceph",
  cancellable: true,
  run: runUpgrade,
});

export async function runUpgrade(
  request: Shape<typeof upgradeRequest>,
  tools: CephWork & Remembers<z.infer<typeof rollingMemory>, unknown>,
): Promise<UpgradeReply> {
  const report: typeof tools.report = (percent, step) =>
    tools.report(Math.floor((percent * keysFromPercent) / 100), step);
  const restarts = { ...tools, report };
  const terms = { ...request, acceptsDowntime: request.accept_downtime };
  const tried: string[] = [];
  const trialWarnings: string[] = [];
  const prepare = async ({ members }: DaemonVersions): Promise<void> => {
    await switchRelease(members, request.force, restarts);
    trialWarnings.push(...etcdWarnings(pendingSeries(members)));
    if (members.some(({ programs }) => programs?.candidate_ceph))
      tried.push(...(await tryUpdate(terms, restarts, trialWarnings)));
  };
  // With --all, only the job's memory shows which daemons have restarted.
  const postponed = request.all ? [] : followerTypes(tools.cluster);
  const {
    restarted,
    warnings,
    versions: facts,
  } = await restartInTurn({ ...terms, types: null, postponed, withPending: true, prepare }, restarts);
  const gateways = planRolling(facts, false).filter(({ type }) => postponed.includes(type));
  const { restart } = rollingOf(restarts, request.force, warnings);
  restarted.push(...(await restartOtherServices(facts.members, gateways, restart, restarts)));
  restarted.unshift(...tried);
  warnings.unshift(...trialWarnings);
  // The steps after this one cannot be undone.
  await finishUpdate(tools);
  const release = await requireRelease(facts, tools);
  const keepsKeys = keepsOlderCipher(tools.cluster);
  const behind = keepsKeys ? [] : withoutNewerKeys(facts);
  const keys = behind.length === 0 && !keepsKeys ? await renewKeys(request, tools, warnings) : {};
  warnings.push(...keysHeldBack(facts, behind));
  await rollingOf(tools, request.force, warnings).answering(99);
  // A series that apt has installed during this job is not approved, so no voter restarts for it.
  const approved = tools.cluster.document.view().settings[approvedEtcdSetting] ?? "";
  const due = (await programsOfMembers(tools.cluster, tools.signal)).flatMap(({ name, programs }) => {
    const isNew = programs?.running_etcd && isLaterSeries("etcd", programs.etcd, programs.running_etcd);
    return isNew && !isLaterSeries("etcd", programs.etcd, approved) ? name : [];
  });
  const etcd = due.length > 0 && { etcd_restarts: due };
  return { restarted, release, renewed: [], older_clients: [], ...keys, ...etcd, warnings };
}

/** The job of `ceph orch restart`. */
export const restartInTurnJob = defineJob({
  kind: rollingKinds.restart,
  request: restartInTurnRequest,
  result: upgradeEndpoints.restartInTurn.result,
  memory: rollingMemory,
  needs: "ceph",
  cancellable: true,
  run: async ({ service }, tools) => {
    const { restarted, warnings } = await restartInTurn({ types: [service], all: true }, tools);
    return { restarted, warnings };
  },
});

/** Switches the members to a series of Ceph or etcd that waits for approval, if there is one. Throws UPGRADE_BLOCKED. */
async function switchRelease(
  members: readonly MemberInstallation[],
  force: boolean,
  tools: MemberWork,
): Promise<void> {
  const refused = refusedApproval(members);
  if (refused !== null) throw new MicrocephError("UPGRADE_BLOCKED", refused);
  const pending = pendingSeries(members);
  if (pending.length === 0) return;
  // A corrected package of an approved series must be accepted although a daemon is down.
  if (unapproved(pending, tools.cluster.document.view().settings).length > 0)
    await rollingOf(tools, force, []).calm(0, `the switch to ${seriesNames(pending)}`);
  await approveSeries(pending, tools);
}

/**
 * Requires the newer release once every OSD runs it. Older OSDs can then no longer join, and Ceph enables the new
 * features.
 */
async function requireRelease(facts: RollingFacts, { cluster, signal }: MemberWork): Promise<string | null> {
  const release = nextRelease(facts);
  const isDone = planRolling(facts, false).every(({ type }) => type !== "osd");
  if (release === null || !isDone) return null;
  const call = { deadlineMs: callTimeoutMs, signal };
  await untilAnswered(() => commandsOf(cluster).run(["osd", "require-osd-release", release], call), call);
  return release;
}

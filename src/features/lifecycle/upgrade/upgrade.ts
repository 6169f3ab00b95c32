import { z } from "zod";
import {
  afterRolling,
  keysHeldBack,
  nextRelease,
  planRolling,
  type RollingFacts,
  type RunningDaemon,
  refusedLeap,
  releaseWarnings,
  shortVersion,
  withoutNewerKeys,
} from "../../../ceph/plan/rolling.ts";
import { managers } from "../../../control/services/fail-over.ts";
import { daemonRemovedBy } from "../../../control/services/placed-daemons.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { Handle } from "../../../ids/ids.ts";
import type { Json } from "../../../ids/json.ts";
import { defineJob, type MemberWork } from "../../../node/define-job.ts";
import type { Handler } from "../../../node/feature.ts";
import { type NamedMember, namedMembers, osdsOf } from "../../../node/member/cluster-report.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { KnowsMembers, RunsCephCommands } from "../../../node/member/member-roles.ts";
import { commandsOf, runtimeOf } from "../../../node/runtime-of.ts";
import { type MemberInstallation, programsOfMembers } from "../../cluster/restarts/member-programs.ts";
import { severalRanks } from "../../cluster/restarts/metadata-ranks.ts";
import { restartObstacle } from "../../cluster/restarts/restart-obstacle.ts";
import { rollingKinds, untilTurn } from "../../cluster/restarts/restart-turn.ts";
import { rollingOf } from "../../cluster/restarts/rolling-restart.ts";
import { serviceVersions } from "../../cluster/restarts/service-map.ts";
import {
  type InstalledPrograms,
  ownPrograms,
  restartInTurnRequest,
  type UpgradePlan,
  type UpgradeReply,
  upgradeRequest,
} from "./contract.ts";
import { keysFromPercent, olderKeys, renewKeys } from "./key-renewal.ts";
import { outdatedOtherServices, restartOtherServices } from "./other-services.ts";
import { approveRelease, pendingRelease, refusedApproval } from "./runtime-approval.ts";

const callTimeoutMs = 30_000;

const monMetadata = z.array(z.object({ name: z.string(), ceph_version: z.string().default("") }));
const osdMetadata = z.array(z.object({ id: z.int(), ceph_version: z.string().default("") }));
const osdMap = z.object({
  require_osd_release: z.string().default(""),
  osds: z.array(z.object({ osd: z.int(), up: z.int() })).default([]),
});

interface Gathered extends RollingFacts {
  readonly nodes: UpgradePlan["nodes"];
  readonly members: readonly MemberInstallation[];
  readonly names: ReadonlyMap<string, NamedMember>;
}

/** Lists what an upgrade would restart, in order. Errors from Ceph's monitors are passed on. */
export const planUpgrade: Handler<"planUpgrade"> = async ({ all }, { cluster, signal }) => {
  const facts = await gather(cluster, signal);
  const ceph = commandsOf(cluster);
  const { monMap } = await ceph.quorumStatus({ deadlineMs: callTimeoutMs, signal });
  const steps = planRolling(facts, all);
  // Once all daemons run the installed version, they get keys of the newer type.
  const behind = withoutNewerKeys(afterRolling(facts));
  const older =
    behind.length === 0 ? await olderKeys(cluster, signal) : { ours: 0, clients: [], warnings: [] };
  const warnings = [...releaseWarnings(facts), ...keysHeldBack(facts, behind), ...older.warnings];
  const refused = (await obstacle(cluster, facts, steps, signal)) ?? refusedApproval(facts.members);
  const interruption = await restartObstacle(cluster.deps.cephNode.placement, steps, {
    deadlineMs: callTimeoutMs,
    signal,
  });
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
      "the cluster has fewer than three monitors, so Ceph pauses for a few seconds while a monitor restarts",
    );
  }
  return {
    steps: [...steps, ...outdatedOtherServices(cluster.deps.cephNode.kinds, facts.members)].map(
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

const memorySchema = z.object({
  steps: z.array(z.object({ type: z.string(), id: z.string(), host: z.string() })),
  done: z.array(z.string()),
  warnings: z.array(z.string()),
});

const adviceWithoutForce =
  "To accept the interruption and restart the daemons, run `microceph cluster upgrade run --all --force`. That command also upgrades Ceph if a newer release is installed";

interface InTurn {
  /** The types of the daemons to restart; null means all. */
  readonly types: readonly string[] | null;
  /** Also restart the daemons that already run the installed version. */
  readonly all: boolean;
  /** Absent if the command has no --force. */
  readonly force?: boolean;
  /** Members switch to a pending Ceph release first. Only `cluster upgrade run` does that. */
  readonly upgrades?: boolean;
  /** Runs after the checks have passed and before the first restart. It may run again after a crash. */
  readonly prepare?: () => Promise<void>;
}

/**
 * Restarts daemons one at a time, each only while all data is complete and available without it. After an interruption
 * it continues with the remaining daemons. Throws UPGRADE_BLOCKED.
 */
export async function restartInTurn(
  request: InTurn,
  tools: MemberWork,
): Promise<{ restarted: string[]; warnings: string[] }> {
  const { types, all, force = false, upgrades = false, prepare } = request;
  const cluster = runtimeOf(tools.daemon);
  let memory = memorySchema.safeParse(tools.memory).data;
  await untilTurn(tools);
  if (memory === undefined) {
    const facts = await gather(cluster, tools.signal, upgrades);
    const wanted = planRolling(facts, all).filter(({ type }) => types === null || types.includes(type));
    const refused = await obstacle(cluster, facts, wanted, tools.signal);
    if (refused !== null) throw new MicrocephError("UPGRADE_BLOCKED", refused);
    const call = { deadlineMs: callTimeoutMs, signal: tools.signal };
    const advice = request.force === undefined ? adviceWithoutForce : undefined;
    const { placement } = cluster.deps.cephNode;
    const interruption = force ? null : await restartObstacle(placement, wanted, call, advice);
    if (interruption !== null) throw new MicrocephError("UPGRADE_BLOCKED", interruption);
    const release = upgrades ? pendingRelease(facts.members) : null;
    if (release !== null) {
      const incomplete = refusedApproval(facts.members);
      if (incomplete !== null) throw new MicrocephError("UPGRADE_BLOCKED", incomplete);
      await rollingOf(tools, force, []).calm(0, `the switch to Ceph ${release}`);
      await approveRelease(release, tools);
    }
    await prepare?.();
    const steps = wanted.map(({ type, id, host }) => ({ type, id, host }));
    memory = { steps, done: [], warnings: [] };
    tools.remember(memory as unknown as Json);
  }
  const { steps, done, warnings } = memory;
  const work = rollingOf(tools, force, warnings);
  for (const [index, step] of steps.entries()) {
    const name = `${step.type}.${step.id}`;
    if (done.includes(name)) continue;
    const percent = Math.floor((100 * index) / (steps.length + 1));
    await work.restart(percent, step);
    done.push(name);
    tools.remember({ steps, done, warnings } as unknown as Json);
  }
  if (steps.length > 0) await work.calm(99, "finishing");
  return { restarted: done, warnings };
}

/**
 * The job of `cluster upgrade run`. A second run restarts only the daemons that do not run the installed version yet.
 */
export const upgradeJob = defineJob({
  kind: rollingKinds.upgrade,
  request: upgradeRequest,
  needs: "ceph",
  cancellable: true,
  run: async (request, tools): Promise<UpgradeReply> => {
    const report: typeof tools.report = (percent, step) =>
      tools.report(Math.floor((percent * keysFromPercent) / 100), step);
    const restarts = { ...tools, report };
    const { restarted, warnings } = await restartInTurn(
      { ...request, types: null, upgrades: true },
      restarts,
    );
    const facts = await gather(tools.cluster, tools.signal);
    restarted.push(...(await restartOtherServices(facts.members, restarts)));
    const release = await requireRelease(facts, tools);
    const behind = withoutNewerKeys(facts);
    const keys = behind.length === 0 ? await renewKeys(request, tools, warnings) : {};
    warnings.push(...keysHeldBack(facts, behind));
    return { restarted, release, renewed: [], older_clients: [], ...keys, warnings };
  },
});

/** The job of `ceph orch restart`. */
export const restartInTurnJob = defineJob({
  kind: rollingKinds.restart,
  request: restartInTurnRequest,
  needs: "ceph",
  cancellable: true,
  run: ({ service }, tools) => restartInTurn({ types: [service], all: true }, tools),
});

/** Why these daemons cannot switch to the installed version; null if they can. */
async function obstacle(
  cluster: RunsCephCommands,
  facts: RollingFacts,
  steps: ReturnType<typeof planRolling>,
  signal: AbortSignal,
): Promise<string | null> {
  const leap = refusedLeap(facts);
  if (leap !== null) return leap;
  const release = (version: string): string | undefined => shortVersion(version).split(".")[0];
  const isNewer = steps.some(
    ({ type, running, installed }) => type === "mds" && release(running) !== release(installed),
  );
  return isNewer ? severalRanks(commandsOf(cluster), { deadlineMs: callTimeoutMs, signal }) : null;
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
  await commandsOf(cluster).run(["osd", "require-osd-release", release], call);
  return release;
}

/**
 * What Ceph reports as running, and what each reachable member has installed.
 * @param withPending whether a release that waits for approval counts as installed
 */
async function gather(
  cluster: KnowsMembers & Pick<MemberContext, "deps" | "forward">,
  signal: AbortSignal,
  withPending = true,
): Promise<Gathered> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callTimeoutMs, signal };
  const members = namedMembers(cluster);
  const { kinds } = cluster.deps.cephNode;
  const [mons, mgrs, mdss, osds, active, mds, services, dump, nodes] = await Promise.all([
    ceph.run(["mon", "metadata"], call).then((answer) => monMetadata.parse(answer)),
    ceph.run(["mgr", "metadata"], call).then((answer) => monMetadata.parse(answer)),
    ceph.run(["mds", "metadata"], call).then((answer) => monMetadata.parse(answer)),
    ceph.run(["osd", "metadata"], call).then((answer) => osdMetadata.parse(answer)),
    managers(ceph, call),
    ceph.mdsStat(call),
    ceph.run(["service", "dump"], call),
    ceph.run(["osd", "dump"], call).then((answer) => osdMap.parse(answer)),
    programsOfMembers(cluster, signal),
  ]);
  const hostOf = new Map<number, string>(
    members.flatMap(({ id, handle }) =>
      osdsOf(cluster, id).map(({ osd }): [number, string] => [osd, handle]),
    ),
  );
  // The service map keeps a daemon for a minute after it was removed (mgr_service_beacon_grace).
  const isOff = (type: string, host: string): boolean =>
    members.some(({ handle }) => handle === host) &&
    daemonRemovedBy(cluster.journal.entries(), type, host as Handle) !== null;
  const mapped = (type: string) => serviceVersions(services, type).filter(({ name }) => !isOff(type, name));
  const named = (
    type: RunningDaemon["type"],
    daemons: readonly { readonly name: string; readonly ceph_version: string }[],
    actives: readonly (string | null)[] = [],
  ): RunningDaemon[] =>
    daemons.map(({ name, ceph_version }) => ({
      type,
      id: name,
      host: name,
      running: ceph_version,
      active: actives.includes(name),
      down: false,
    }));
  const outdated = new Set(nodes.flatMap(({ programs }) => programs?.outdated_units ?? []));
  const buildOf = (programs: InstalledPrograms | null): string =>
    (withPending && programs?.pending_ceph) || (programs?.ceph ?? "");
  const daemons = [
    ...named("mon", mons),
    ...named("mgr", mgrs, [active.active]),
    ...osds.map(
      ({ id, ceph_version }): RunningDaemon => ({
        type: "osd",
        id: String(id),
        host: hostOf.get(id) ?? "",
        running: ceph_version,
        active: false,
        down: dump.osds.find(({ osd }) => osd === id)?.up !== 1,
      }),
    ),
    ...named("mds", mdss, mds.active),
    ...kinds.services.flatMap(({ type, cephx }) => (cephx?.inServiceMap ? named(type, mapped(type)) : [])),
    ...nodes.flatMap(({ handle, programs }) => unlistedDaemons(handle, programs)),
  ]
    .filter((one) => one.running !== "")
    .map((one) => ({ ...one, outdated: outdated.has(`${one.type}.${one.id}`) }));
  const installed = new Map(
    nodes.flatMap(({ handle, programs }): [string, string][] =>
      buildOf(programs) === "" ? [] : [[handle, buildOf(programs)]],
    ),
  );
  return {
    daemons,
    services: kinds.services.map(({ type }) => type),
    installed,
    members: nodes,
    requiredRelease: dump.require_osd_release,
    names: new Map(members.map((member) => [member.handle, member])),
    nodes: nodes
      .map(({ name, programs, problem }) => ({
        node: name,
        ceph: shortVersion(buildOf(programs)),
        product: programs?.product ?? "",
        problem,
      }))
      .sort((a, b) => a.node.localeCompare(b.node, "en", { numeric: true })),
  };
}

/** The daemons of a node that Ceph's maps do not list. Their host reports whether they run what is installed. */
function unlistedDaemons(handle: string, programs: InstalledPrograms | null): RunningDaemon[] {
  return Object.entries(ownPrograms.parse(programs ?? {})).flatMap(([type, program]) => {
    if (program === null) return [];
    const { installed, replaced } = program;
    const running = replaced ? "an earlier one" : installed;
    return { type, id: handle, host: handle, running, installed, active: false, down: false };
  });
}

import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import { mdsCapabilities, mgrCapabilities } from "#ceph/config/keyring.ts";
import { quorumSize } from "#ceph/plan/quorum.ts";
import { isOurRack, rackOf } from "#ceph/plan/topology.ts";
import { kinds } from "#control/decisions.ts";
import { isGuest, originOf } from "#control/monitors/origin.ts";
import { countedSpec } from "#control/services/counted-spec.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { enableOrchestrator } from "#features/cluster/mgr-modules/modules.ts";
import { untilTurn } from "#features/cluster/restarts/restart-turn.ts";
import { DecisionWait } from "#node/decision-wait.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import { namedMembers, osdHosts } from "#node/member/cluster-report.ts";
import type { KnowsMembers, KnowsServices, RunsCephCommands } from "#node/member/member-roles.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { countedEntry } from "#node/services/service-entries.ts";
import { adoptEndpoints, type TakeOverPlan } from "./contract.ts";

const daemon = z.object({ metadata: z.object({ id: z.string().max(300), hostname: z.string().max(300) }) });
const serviceMap = z.object({
  services: z.record(z.string().max(64), z.object({ daemons: z.record(z.string(), z.unknown()) })),
});

/**
 * The gateways and mirror daemons in the answer of `ceph service dump` that this cluster did not place, such as `rgw on
 * n1`.
 */
export function foreignServices(
  answer: unknown,
  types: readonly string[],
  placed: readonly { readonly type: string; readonly handle: string }[],
): string[] {
  const { services } = serviceMap.parse(answer);
  const names = types.flatMap((type) => {
    const ours = placed.flatMap((one) => (one.type === type ? [one.handle, `${type}.${one.handle}`] : []));
    // The map also has a `summary` entry, which is not a daemon.
    return Object.values(services[type]?.daemons ?? {})
      .flatMap((one) => daemon.safeParse(one).data?.metadata ?? [])
      .flatMap(({ id, hostname }) => (ours.includes(id) ? [] : `${type} on ${hostname}`));
  });
  return [...new Set(names)];
}

const callTimeoutMs = 20_000;
const leaderTimeoutMs = 120_000;
const standbyTypes = ["mgr", "mds"] as const;
const mgrMap = z.object({ active_name: z.string(), standbys: z.array(z.object({ name: z.string() })) });

/** Finds out from Ceph's maps and the members' facts which member runs which daemon, and what prevents a take-over. */
async function inspect(cluster: KnowsMembers & RunsCephCommands, signal: AbortSignal) {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callTimeoutMs, signal };
  const { quorum, monMap } = await ceph.quorumStatus(call);
  const [dump, tree, mds] = await Promise.all([ceph.osdDump(call), ceph.osdTree(call), ceph.mdsStat(call)]);
  const mgr = mgrMap.parse(await ceph.run(["mgr", "dump"], call));
  const { nodes, labels } = cluster.document.view();
  const members = namedMembers(cluster).map((member) => {
    const rack = tree.hosts.find(({ name }) => name === member.handle)?.rack ?? "";
    const zone = isOurRack(rack) ? rack.slice(rackOf("").length) : (labels[member.id]?.zone ?? null);
    return { ...member, zone, services: nodes[member.id]?.services ?? [] };
  });
  const hosts = osdHosts(cluster);
  const monitors = monMap.monitors.map(({ name }) => name);
  const names = {
    mon: monitors,
    mgr: [mgr.active_name, ...mgr.standbys.map(({ name }) => name)].filter((name) => name !== ""),
    mds: [...mds.active, ...mds.standby],
  };
  const runs = (type: string, name: string): boolean =>
    members.some(({ handle, services }) => handle === name && services.includes(type));
  const foreign = [
    ...Object.entries(names).flatMap(([type, all]) =>
      all.flatMap((name) => (runs(type, name) ? [] : `${type}.${name}`)),
    ),
    ...dump.osds.flatMap(({ id, uuid }) => (hosts.has(uuid) ? [] : `osd.${id}`)),
  ];
  const obstacles = [
    ...(foreign.length === 0 ? [] : [`no member runs ${foreign.join(", ")}`]),
    ...members.flatMap(({ name, alive }) => (alive ? [] : `${name} does not answer`)),
    ...monitors.flatMap((name) => (quorum.includes(name) ? [] : `mon.${name} is out of quorum`)),
    ...dump.osds.flatMap(({ id, up }) => (up ? [] : `osd.${id} is down`)),
  ];
  return { members, obstacles, monitors: monMap.monitors };
}

export async function planTakeOver(
  cluster: KnowsMembers & KnowsServices & RunsCephCommands,
  signal: AbortSignal,
): Promise<TakeOverPlan> {
  if (!isGuest(cluster.journal.entries())) return { obstacles: [], steps: [] };
  const { members, obstacles, monitors } = await inspect(cluster, signal);
  const map = await commandsOf(cluster).run(["service", "dump"], { deadlineMs: callTimeoutMs, signal });
  const types = cluster.deps.cephNode.kinds.services.flatMap(({ type, cephx }) =>
    cephx?.inServiceMap ? type : [],
  );
  const others = foreignServices(map, types, placedDaemons(cluster.journal.entries()));
  const steps = [
    `the cluster keeps the number of monitors at ${quorumSize(members.length)} (now ${monitors.length}), and replaces lost ones`,
    "the cluster places managers and metadata servers, and sets the capabilities of their keys",
    "the cluster enables the manager modules for `ceph orch` and `ceph nfs`",
    ...members.flatMap(({ name, zone }) =>
      zone === null ? [] : `the cluster keeps ${name} in the zone ${zone}`,
    ),
    "the cluster manages the CRUSH rules named microceph_auto_* and the CRUSH retry limit; it also manages the default replica count, unless you have set that count",
    ...others.map(
      (name) =>
        `MicroCeph Mesh does not manage ${name}: replace that daemon before you remove the software that runs it`,
    ),
    "daemons can no longer be moved back to the MicroCeph snap",
  ];
  return { obstacles, steps };
}

/** The job of `cluster take-over`. The leader does the work, so that its planners see all changes at once. */
export const takeOverJob = defineJob({
  kind: "cluster.take-over",
  request: z.object({}),
  result: adoptEndpoints.takeOver.result,
  needs: "ceph",
  run: async (_, tools) => {
    const { cluster, daemon, signal } = tools;
    const { journal } = cluster;
    if (!journal.entries().some(({ kind }) => kind === kinds.takeOver) && isGuest(journal.entries())) {
      const { holder } = cluster.quorum.report();
      // Another job may be restarting a daemon. Only the leader's job takes the turn, because the other job waits for it.
      if (holder === cluster.self) await untilTurn(tools);
      const seen = await inspect(cluster, signal);
      if (seen.obstacles.length > 0) throw new MicrocephError("CEPH_NOT_OURS", seen.obstacles.join("; "));
      if (holder === null)
        throw new MicrocephError("NO_QUORUM", "the cluster has no leader to approve the take-over");
      if (holder === cluster.self) await decide(seen, tools);
      else
        await runJobOn(cluster, holder, requestFor("takeOver", {}), { deadlineMs: leaderTimeoutMs, signal });
    }
    const wait = new DecisionWait(daemon, tools, "the take-over");
    while (isGuest(journal.entries())) await wait.next();
    if (originOf(journal.entries()).adopted === undefined) return {};
    // The take-over is valid without the modules, and `enable dashboard` tries again.
    await enableOrchestrator(tools.ceph, { deadlineMs: callTimeoutMs, signal }).catch((error: unknown) => {
      if (signal.aborted) throw error;
      daemon.log.warn({ error: messageOf(error) }, "could not enable the manager modules microceph and nfs");
    });
    return {};
  },
});

async function decide(
  { members, monitors }: Awaited<ReturnType<typeof inspect>>,
  { cluster, ceph, signal }: CephWork,
): Promise<void> {
  const { document } = cluster;
  // Without a zone label, the planner would move a host out of its rack.
  for (const { id, zone } of members) if (zone !== null) document.setLabels(id, { zone });
  for (const type of standbyTypes) {
    // Ceph returns an existing key only if the capabilities match literally, and other tools write `allow profile` for
    // `profile`.
    const capabilities = Object.entries(type === "mgr" ? mgrCapabilities : mdsCapabilities).flat();
    for (const { handle } of members) {
      await ceph
        .run(["auth", "caps", `${type}.${handle}`, ...capabilities], { deadlineMs: callTimeoutMs, signal })
        .catch(tolerate("ENOENT"));
    }
    // The running daemons are pinned, so that the planner records them and starts no others beside them.
    const targets = members.flatMap(({ id, services }) => (services.includes(type) ? id : []));
    const off = countedSpec(type, document.view().services).off.filter((peer) => !targets.includes(peer));
    countedEntry(type).put(document, { targets, off });
  }
  const body = {
    monitors: monitors.map(({ name, addresses }) => ({
      name,
      addresses: addresses.map((one) => ({ ...one })),
    })),
  };
  const reason =
    "an operator requested the take-over, and all daemons of the adopted Ceph cluster have moved to members";
  await cluster.voter.decide({ kind: kinds.takeOver, body, agent: null, reason });
}

// `cluster bootstrap` on a node that has already formed a cluster with its neighbours, as happens when a script for
// MicroCeph installs three hosts first. The cluster is kept, and the command's options are applied to it.

import { randomUUID } from "node:crypto";
import { z } from "zod";
import { requestedCipher } from "#api/contract/microceph-values.ts";
import type { Shape } from "#api/contract/shape.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { cephKeyKind } from "#ceph/config/keyring.ts";
import { olderKind } from "#ceph/plan/key-renewal.ts";
import { quorumSize } from "#ceph/plan/quorum.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { chooseOlderCipher } from "#features/cluster/config/older-keys.ts";
import {
  changeNetworks,
  checkNetworksChange,
  type networksMemory,
} from "#features/cluster/networks/ceph-networks.ts";
import { publishClusterNetwork } from "#features/cluster/networks/publish-cluster-network.ts";
import { canonicalAddress } from "#ids/address.ts";
import type { Json } from "#ids/json.ts";
import { untilFirstMonitor } from "#node/ceph-wait.ts";
import { DecisionWait } from "#node/decision-wait.ts";
import { defineJob, type MemberWork, type NodeWork, type Remembers } from "#node/define-job.ts";
import { foundingOf } from "#node/member/cluster-facts.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { KnowsMembers, ReadsDocument, ReadsJournal } from "#node/member/member-roles.ts";
import { chooseAddress } from "#node/network/chosen-address.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import type { NodeContext } from "#node/node-context.ts";
import { commandsOf, runtimeOf } from "#node/runtime-of.ts";
import { waitAtMost } from "#node/wait-at-most.ts";
import { alreadyBootstrapped, bootstrapAlone, checkBootstrap, checkHost, networkOf } from "./bootstrap.ts";
import { type BootstrapResult, bootstrapRequest, clusterEndpoints } from "./contract.ts";
import { checkCipher, checkSameCipher } from "./default-cipher.ts";
import { acceptedBootstrap, hasFormedAutomatically, requestBootstrap } from "./formed-cluster.ts";

type BootstrapRequest = Shape<typeof bootstrapRequest>;

/** Holds this node's request until its options are applied, so that a command that failed can be run again. */
const unfinishedKey = "bootstrap-unfinished";
const jobKind = "cluster.bootstrap-formed";
const waitMs = 60_000;

const memorySchema = z.discriminatedUnion("stage", [
  z.object({ stage: z.literal("alone") }),
  z.object({ stage: z.literal("accepted"), networks: z.json() }),
]);

/** Throws ALREADY_INITIALIZED if this member already knows that its cluster must not be bootstrapped. */
export function checkNeverBootstrapped(
  { journal, document }: ReadsJournal & ReadsDocument,
  unfinished: Json | undefined,
): void {
  const entries = journal.entries();
  // A new member may not have received the journal yet.
  if (foundingOf(entries) === null) return;
  const accepted = acceptedBootstrap(entries);
  const isTaken = accepted !== undefined && accepted !== unfinished;
  const hasOsds = Object.values(document.view().nodes).some((node) => (node?.osds.length ?? 0) > 0);
  if (!hasFormedAutomatically(entries) || isTaken || hasOsds) throw alreadyBootstrapped();
}

/** Throws ALREADY_INITIALIZED unless the monitors confirm that Ceph has neither an OSD nor a pool. */
export async function checkEmpty(ceph: Pick<CephCommands, "run">, signal: AbortSignal): Promise<void> {
  for (const words of [
    ["osd", "ls"],
    ["osd", "pool", "ls"],
  ]) {
    const listed = z.array(z.unknown()).parse(await ceph.run(words, { deadlineMs: waitMs, signal }));
    if (listed.length > 0) throw alreadyBootstrapped();
  }
}

/** Whether `cluster bootstrap` meets a cluster that exists or is forming. Throws ALREADY_INITIALIZED. */
export function meetsCluster({ membership, cluster, store }: NodeContext): boolean {
  const { lifecycle } = membership;
  if (lifecycle.state === "fresh" || lifecycle.state === "removed") return false;
  if (lifecycle.state === "founded" && lifecycle.acceptors.length === 0) throw alreadyBootstrapped();
  if (cluster !== null) checkNeverBootstrapped(cluster, store.get(unfinishedKey));
  return true;
}

export const bootstrapFormedJob = defineJob({
  kind: jobKind,
  request: bootstrapRequest,
  result: clusterEndpoints.bootstrap.result,
  memory: memorySchema,
  needs: "node",
  run: async (request, tools) => {
    const { daemon, memory } = tools;
    if (memory === null && !(await untilFormed(tools))) {
      checkBootstrap(daemon, request);
      tools.remember({ stage: "alone" });
      return bootstrapAlone(request, tools);
    }
    if (memory?.stage === "alone") return bootstrapAlone(request, tools);
    const work = { ...tools, cluster: runtimeOf(daemon) };
    if (memory === null) {
      await untilAccepted(request, work);
      tools.remember({ stage: "accepted", networks: null });
    }
    const saved = memory?.networks ?? null;
    if (saved === null) {
      // Disks may have been added while the job waited for the leader, or before it was resumed.
      await untilFirstMonitor(work.cluster, tools);
      await checkEmpty(commandsOf(work.cluster), tools.signal);
    }
    const result = await applyOptions(request, {
      ...work,
      memory: saved,
      isResumed: saved !== null,
      remember: (networks) => tools.remember({ stage: "accepted", networks }),
    });
    daemon.store.delete(unfinishedKey);
    return result;
  },
});

/** Waits for the end of the formation. @returns false if this node has not become a member */
async function untilFormed(tools: NodeWork): Promise<boolean> {
  const { daemon } = tools;
  const isMember = (): boolean =>
    daemon.membership.lifecycle.state === "member" &&
    daemon.cluster?.journal.members().has(daemon.identity.peerId) === true;
  tools.report(5, "waiting for the cluster that this node is forming with its neighbours");
  await waitAtMost(waitMs, () => isMember() || daemon.membership.lifecycle.state === "fresh", tools);
  return isMember();
}

/** Whether all founding nodes are online members, and the monitors have been placed. */
function isSettled(cluster: KnowsMembers): boolean {
  const entries = cluster.journal.entries();
  const members = namedMembers(cluster);
  return (
    members.length > (foundingOf(entries)?.acceptors.length ?? 0) &&
    members.every(({ alive }) => alive) &&
    decidedMonitors(entries).size >= quorumSize(members.length) &&
    entries.every(({ state }) => state !== "open")
  );
}

/** Runs every check, and then has the leader accept this request and no other. */
async function untilAccepted(request: BootstrapRequest, tools: MemberWork): Promise<void> {
  const { cluster, daemon, signal } = tools;
  const { store } = daemon;
  checkNeverBootstrapped(cluster, store.get(unfinishedKey));
  await untilFirstMonitor(cluster, tools);
  await waitAtMost(waitMs, () => isSettled(cluster), tools);
  await checkEmpty(commandsOf(cluster), signal);
  checkOptions(request, tools);
  checkSameCipher(request.defaultCipher, cephKeyKind(cluster.deps.cephNode.access?.adminKey));
  await checkCipher(request.defaultCipher, formatOf(cluster));
  if (
    daemon.jobs.list().some((job) => job.kind === jobKind && job.state === "running" && job.id !== tools.id)
  ) {
    throw new MicrocephError("ALREADY_INITIALIZED", "another `cluster bootstrap` is running on this node");
  }
  const id = z.string().safeParse(store.get(unfinishedKey)).data ?? randomUUID();
  store.put(unfinishedKey, id);
  const wait = new DecisionWait(daemon, tools, "the bootstrap");
  const startedAt = daemon.steadyNow();
  while (acceptedBootstrap(cluster.journal.entries()) === undefined) {
    if (cluster.quorum.report().ok && daemon.steadyNow() - startedAt > 3 * waitMs) {
      throw new MicrocephError(
        "NOT_READY",
        "the cluster's leader did not accept `cluster bootstrap`; install the same version on all members, then try again",
      );
    }
    requestBootstrap(cluster, id);
    await wait.next();
  }
  checkNeverBootstrapped(cluster, id);
}

function networksFor(request: BootstrapRequest, { daemon, cluster }: MemberWork) {
  const named = request.monIp ?? request.microcephIp;
  const publicNetwork = request.publicNetwork ?? networkOf(daemon, named) ?? cluster.publicNetwork() ?? "";
  return { publicNetwork, clusterNetwork: request.clusterNetwork, move: true, skip_restart: false };
}

/** Throws USAGE, SETTING_REFUSED, or ALREADY_INITIALIZED for an option that only a new cluster can have. */
function checkOptions(request: BootstrapRequest, tools: MemberWork): void {
  const { cluster, daemon } = tools;
  const networks = networksFor(request, tools);
  checkHost(daemon, { ...request, publicNetwork: networks.publicNetwork });
  const { microcephIp, monIp } = request;
  const addresses = [
    ...(microcephIp === undefined ? [] : [microcephIp]),
    ...cluster.addressesOf(cluster.self),
  ];
  const address = monitorAddressAfter(cluster.deps.cephNode.monAddress(), addresses, networks.publicNetwork);
  const impossible = Object.entries({
    "--defer-ceph": request.deferCeph,
    "--v2-only": request.v2Only,
    "--name": request.name !== undefined && request.name !== cluster.options.cluster.name,
    "--mon-ip": monIp !== undefined && canonicalAddress(monIp) !== address,
  }).flatMap(([option, isGiven]) => (isGiven ? option : []));
  if (impossible.length > 0) {
    // The text avoids "Database is online", which the charm takes for success.
    throw new MicrocephError(
      "ALREADY_INITIALIZED",
      `this node has already formed a cluster with its neighbours, and ${impossible.join(" and ")} cannot be applied to that cluster; to prevent automatic formation, install the nodes with MICROCEPH_WINDOW=shut`,
    );
  }
  checkNetworksChange(cluster, networks);
}

/** A monitor keeps an address that is in the new public network, and otherwise moves to its host's first one there. */
export function monitorAddressAfter(
  current: string | null,
  addresses: readonly string[],
  publicNetwork: string,
): string | null {
  if (current === null) return null;
  const first = addressIn(addresses.map(canonicalAddress), publicNetwork);
  if (addressIn([current], publicNetwork) === null) return first;
  // If the two differ, the result depends on whether the other monitors move.
  return first === current ? current : null;
}

async function applyOptions(
  request: BootstrapRequest,
  tools: MemberWork & Remembers<z.infer<typeof networksMemory>, unknown>,
): Promise<BootstrapResult> {
  const { cluster, daemon } = tools;
  const { cephNode } = cluster.deps;
  if (request.microcephIp !== undefined) {
    chooseAddress(daemon.store, request.microcephIp);
    await cluster.reconcilers.settleFacts();
    await cephNode.rewriteConf();
  }
  const { publicNetwork } = await changeNetworks(networksFor(request, tools), tools);
  await waitAtMost(waitMs, () => cephNode.access?.publicNetwork === publicNetwork, tools);
  if (request.availabilityZone !== undefined) {
    cluster.document.setLabels(cluster.self, { zone: request.availabilityZone });
  }
  if (requestedCipher(request.defaultCipher) === olderKind) chooseOlderCipher(cluster);
  const fsid = await untilFirstMonitor(cluster, tools);
  await publishClusterNetwork(cluster, tools.signal);
  return {
    cluster: cluster.options.cluster.id,
    fsid,
    members: namedMembers(cluster)
      .map(({ name }) => name)
      .sort(),
  };
}

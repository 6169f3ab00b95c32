import { randomUUID } from "node:crypto";
import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { restartInTurn, rollingMemory } from "#features/cluster/restarts/restart-in-turn.ts";
import { rollingKinds } from "#features/cluster/restarts/restart-turn.ts";
import { hostLocalAddress, isHostLocal } from "#mesh/membership/cidr.ts";
import { canonicalNetworks, parseNetworks } from "#mesh/membership/public-network.ts";
import { untilCephAnswers } from "#node/ceph-wait.ts";
import { DecisionWait } from "#node/decision-wait.ts";
import { defineJob, type MemberWork, type Remembers } from "#node/define-job.ts";
import { networksOf } from "#node/member/cluster-facts.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsAddresses, KnowsMembers, ReadsJournal } from "#node/member/member-roles.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { type NetworksReply, type NetworksShown, networkEndpoints, networksChange } from "./contract.ts";
import { areMonitorsStranded, planMonitorMove } from "./monitor-move.ts";
import { untilMoved } from "./move-wait.ts";
import { type NetworksRequest, networksFor, requestNetworks, withdrawMove } from "./planner.ts";

type Change = Shape<typeof networksChange>;
type Networks = Pick<NetworksShown, "publicNetwork" | "clusterNetwork">;

const memorySchema = z.object({
  wish: z.string(),
  publicNetwork: z.string(),
  clusterNetwork: z.string().nullable(),
  /** OSDs have to be restarted. */
  restart: z.boolean(),
  /** The monitors move, and all other daemons restart. */
  move: z.boolean().default(false),
});
/** The job first stores the requested change, and later overwrites it with the progress of the rolling restart. */
export const networksMemory = z.union([memorySchema, rollingMemory]);

/** The networks of Ceph, and where each member is in them. Throws NOT_READY before a cluster is founded. */
export function showNetworks(cluster: KnowsMembers & Pick<MemberContext, "addressesOf">): NetworksShown {
  const { publicNetwork, clusterNetwork } = networksNow(cluster);
  const members = namedMembers(cluster)
    .map(({ id, name: node }) => {
      const addresses = [...cluster.addressesOf(id)];
      const at = addressIn(addresses, publicNetwork);
      const back = clusterNetwork === null ? at : addressIn(addresses, clusterNetwork);
      return { node, public: at, cluster: back, addresses };
    })
    .sort((a, b) => (a.node < b.node ? -1 : 1));
  return { publicNetwork, clusterNetwork, members };
}

function networksNow(cluster: ReadsJournal): Networks {
  const networks = networksOf(cluster.journal.entries());
  if (networks === null) throw new MicrocephError("NOT_READY", "the cluster is still being created");
  return { publicNetwork: networks.publicNetwork, clusterNetwork: networks.clusterNetwork };
}

/** What the networks are after a change. Throws USAGE, SETTING_REFUSED. */
export function checkNetworksChange(
  cluster: KnowsMembers & KnowsAddresses & Pick<MemberContext, "cephView" | "losses" | "presence">,
  change: Change,
): Networks {
  const now = networksNow(cluster);
  const publicNetwork = change.publicNetwork ?? now.publicNetwork;
  const clusterNetwork = change.clusterNetwork === undefined ? now.clusterNetwork : change.clusterNetwork;
  // All of one family: an OSD listens in IPv4 or in IPv6.
  parseNetworks([publicNetwork, ...(clusterNetwork === null ? [] : [clusterNetwork])].join(","));
  if (publicNetwork !== now.publicNetwork || clusterNetwork !== now.clusterNetwork) {
    if (isHostLocal(now.publicNetwork))
      checkMoveToNetwork(cluster.addressesOf(cluster.self), publicNetwork, change);
    const loopback = [change.publicNetwork, change.clusterNetwork]
      .flatMap((list) => list?.split(",") ?? [])
      .find(isHostLocal);
    if (loopback)
      throw new MicrocephError(
        "SETTING_REFUSED",
        `Ceph cannot move to ${loopback}, because other hosts cannot reach a loopback address; specify only subnets of your network`,
      );
  }
  const { nodes } = cluster.document.view();
  for (const { id, name } of namedMembers(cluster)) {
    const addresses = cluster.addressesOf(id);
    const before = addressIn(addresses, now.publicNetwork);
    const after = addressIn(addresses, publicNetwork);
    if (before !== null && after !== before && (after === null || !change.move)) {
      const where =
        after === null
          ? "would have no address in the new subnets: put the host's current subnet first in --public, or give the host an address in a new subnet"
          : `would use ${after} instead: put the host's current subnet first in --public, or add --move to move Ceph to the new addresses. A move interrupts all storage for about a minute, and clients outside the cluster need the new monitor addresses`;
      throw new MicrocephError(
        "SETTING_REFUSED",
        `${name} uses ${before} in the public network and ${where}`,
        { data: { node: name } },
      );
    }
    const hasOsds = (nodes[id]?.osds.length ?? 0) > 0;
    if (clusterNetwork !== null && hasOsds && addressIn(addresses, clusterNetwork) === null) {
      throw new MicrocephError(
        "SETTING_REFUSED",
        `${name} has OSDs but no address in ${clusterNetwork} (it has ${addresses.join(", ") || "none"}); if you just added the address, wait ten seconds and try again`,
        { data: { node: name } },
      );
    }
  }
  if (isMove(cluster, change)) assertMovePossible(cluster, publicNetwork);
  else if (change.publicNetwork !== undefined && areMonitorsStranded(cluster)) {
    throw new MicrocephError(
      "SETTING_REFUSED",
      `the monitors have no quorum, because their hosts' addresses have changed: add --move to move the monitors to ${publicNetwork}`,
    );
  }
  return { publicNetwork, clusterNetwork };
}

/** The networks of a host-local cluster change only by a move to another address of its host. Throws SETTING_REFUSED. */
function checkMoveToNetwork(addresses: readonly string[], publicNetwork: string, { move }: Change): void {
  const others = addresses.filter((address) => address !== hostLocalAddress);
  const isPossible =
    addressIn(others, publicNetwork) !== null && addressIn([hostLocalAddress], publicNetwork) === null;
  if (isPossible && move) return;
  const advice = isPossible
    ? "add --move, which interrupts all storage for about a minute"
    : others.length === 0
      ? "connect this host to a network first"
      : `specify --public SUBNET --move, where SUBNET contains ${others.join(" or ")} but not ${hostLocalAddress}`;
  throw new MicrocephError(
    "SETTING_REFUSED",
    `this cluster is host-local, so its networks change only when Ceph moves to another address of this host: ${advice}`,
  );
}

/** Whether a change gives Ceph's daemons other addresses in the public network. */
function isMove(
  cluster: KnowsMembers & KnowsAddresses & Pick<MemberContext, "losses" | "presence">,
  { move, publicNetwork }: Change,
): boolean {
  if (!move || publicNetwork === undefined) return false;
  const current = networksNow(cluster).publicNetwork;
  const changesAddress = namedMembers(cluster).some(({ id }) => {
    const before = addressIn(cluster.addressesOf(id), current);
    return before !== null && before !== addressIn(cluster.addressesOf(id), publicNetwork);
  });
  return changesAddress || areMonitorsStranded(cluster);
}

/** Throws SETTING_REFUSED. */
function assertMovePossible(
  cluster: KnowsMembers & KnowsAddresses & Pick<MemberContext, "cephView" | "losses" | "presence">,
  publicNetwork: string,
): void {
  const plan = planMonitorMove(cluster, publicNetwork);
  if ("refusal" in plan) throw new MicrocephError("SETTING_REFUSED", plan.refusal);
}

/**
 * The job of `cluster network set`: one decision, which every member's ceph.conf follows. After a change of the cluster
 * network the OSDs are restarted in turn. After a move every member restarts its own daemons. Throws SETTING_REFUSED, UPGRADE_BLOCKED.
 */
export const networksJob = defineJob({
  kind: rollingKinds.networks,
  request: networksChange,
  result: networkEndpoints.changeNetworks.result,
  memory: networksMemory,
  needs: "member",
  run: async (change, tools): Promise<NetworksReply> => {
    const reply = await changeNetworks(change, tools);
    return reply.moved ? { ...reply, warnings: await untilMoved(tools) } : reply;
  },
});

export async function changeNetworks(
  change: Change,
  tools: MemberWork & Remembers<z.infer<typeof networksMemory>, unknown>,
): Promise<NetworksReply> {
  const { cluster, daemon } = tools;
  const restart = async (): Promise<string[]> =>
    (await restartInTurn({ types: ["osd"], all: true }, tools)).restarted;
  const isRestarting = tools.isResumed && !memorySchema.safeParse(tools.memory).success;
  if (isRestarting) return { ...networksNow(cluster), restarted: await restart(), pending: false };
  let memory = memorySchema.safeParse(tools.memory).data;
  const move = memory?.move ?? isMove(cluster, change);
  // A move is also the way out when the monitors have lost their addresses.
  if (!move) await untilCephAnswers(cluster, tools);
  if (memory === undefined) {
    const before = networksNow(cluster);
    const after = checkNetworksChange(cluster, change);
    const needsRestart =
      !move && canonicalNetworks(after.clusterNetwork) !== canonicalNetworks(before.clusterNetwork);
    memory = { ...after, wish: randomUUID(), restart: needsRestart, move };
    if (after.publicNetwork === before.publicNetwork && !needsRestart && !move)
      return { ...after, restarted: [], pending: false };
    tools.remember({ ...memory });
  }
  const { wish, publicNetwork, clusterNetwork } = memory;
  const wait = new DecisionWait(daemon, tools, "the change of the networks");
  for (;;) {
    const followed = networksFor(cluster.journal.entries(), wish);
    if (followed?.state === "done") break;
    if (followed?.state === "abandoned") throw new MicrocephError("SETTING_REFUSED", followed.reason);
    // Said again after a crash; and when another member said something else at the same time.
    if (followed === undefined) request(cluster, { wish, publicNetwork, clusterNetwork }, move);
    cluster.wake("networks");
    wait.report(10, move ? "moving the monitors" : "updating ceph.conf on all members");
    await wait.next();
  }
  const pending = memory.restart && change.skip_restart;
  const restarted = memory.restart && !change.skip_restart ? await restart() : [];
  return { publicNetwork, clusterNetwork, restarted, pending, ...(move && { moved: true }) };
}

/** Throws SETTING_REFUSED if a move is no longer possible. */
function request(cluster: MemberContext, networks: NetworksRequest, move: boolean): void {
  try {
    if (move) assertMovePossible(cluster, networks.publicNetwork);
  } catch (error) {
    withdrawMove(cluster);
    throw error;
  }
  requestNetworks(cluster, networks, move);
}

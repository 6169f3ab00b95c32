import { randomUUID } from "node:crypto";
import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { parseNetworks } from "../../mesh/membership/public-network.ts";
import { untilCephAnswers } from "../../node/ceph-wait.ts";
import { DecisionWait } from "../../node/decision-wait.ts";
import { defineJob, type MemberWork } from "../../node/define-job.ts";
import { addressIn } from "../../node/interface-facts.ts";
import { networksOf } from "../../node/member/cluster-facts.ts";
import { namedMembers } from "../../node/member/cluster-report.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { rollingKinds } from "../upgrade/restart-turn.ts";
import { restartInTurn } from "../upgrade/upgrade.ts";
import { type NetworksReply, type NetworksShown, networksChange } from "./contract.ts";
import { networksFor, requestNetworks } from "./planner.ts";

type Change = Shape<typeof networksChange>;
type Networks = Pick<NetworksShown, "publicNetwork" | "clusterNetwork">;

const memorySchema = z.object({
  wish: z.string(),
  publicNetwork: z.string(),
  clusterNetwork: z.string().nullable(),
  /** OSDs have to be restarted. */
  restart: z.boolean(),
});

/** The networks of Ceph, and where each member is in them. Throws NOT_READY before a cluster is founded. */
export function showNetworks(cluster: MemberContext): NetworksShown {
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

function networksNow(cluster: MemberContext): Networks {
  const networks = networksOf(cluster.journal.entries());
  if (networks === null) throw new MicrocephError("NOT_READY", "the cluster is still being created");
  return { publicNetwork: networks.publicNetwork, clusterNetwork: networks.clusterNetwork };
}

/** What the networks are after a change. Throws USAGE, SETTING_REFUSED. */
export function checkNetworksChange(cluster: MemberContext, change: Change): Networks {
  const now = networksNow(cluster);
  const publicNetwork = change.publicNetwork ?? now.publicNetwork;
  const clusterNetwork = change.clusterNetwork === undefined ? now.clusterNetwork : change.clusterNetwork;
  // All of one family: an OSD listens in IPv4 or in IPv6.
  parseNetworks([publicNetwork, ...(clusterNetwork === null ? [] : [clusterNetwork])].join(","));
  const { nodes } = cluster.document.view();
  for (const { id, name } of namedMembers(cluster)) {
    const addresses = cluster.addressesOf(id);
    const before = addressIn(addresses, now.publicNetwork);
    const after = addressIn(addresses, publicNetwork);
    if (before !== null && after !== before) {
      const where =
        after === null ? "would have no address in the new subnets" : `would use ${after} instead`;
      throw new MicrocephError(
        "SETTING_REFUSED",
        `${name} uses ${before} in the public network and ${where}: list its current subnet first. To move a host to another subnet, change the host's address`,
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
  return { publicNetwork, clusterNetwork };
}

/**
 * The job of `cluster network set`: one decision, which every member's ceph.conf follows; after another cluster network
 * the OSDs are restarted in turn. Throws SETTING_REFUSED, UPGRADE_BLOCKED.
 */
export const networksJob = defineJob({
  kind: rollingKinds.networks,
  request: networksChange,
  needs: "member",
  run: changeNetworks,
});

export async function changeNetworks(change: Change, tools: MemberWork): Promise<NetworksReply> {
  const { cluster, daemon } = tools;
  const restart = async (): Promise<string[]> =>
    (await restartInTurn({ types: ["osd"], all: true, force: false }, tools)).restarted;
  const isRestarting = tools.memory !== null && !memorySchema.safeParse(tools.memory).success;
  if (isRestarting) return { ...networksNow(cluster), restarted: await restart(), pending: false };
  await untilCephAnswers(cluster, tools);
  let memory = memorySchema.safeParse(tools.memory).data;
  if (memory === undefined) {
    const before = networksNow(cluster);
    const after = checkNetworksChange(cluster, change);
    memory = { ...after, wish: randomUUID(), restart: after.clusterNetwork !== before.clusterNetwork };
    if (after.publicNetwork === before.publicNetwork && !memory.restart)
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
    if (followed === undefined) requestNetworks(cluster, { wish, publicNetwork, clusterNetwork });
    cluster.wake("networks");
    wait.report(10, "updating ceph.conf on all members");
    await wait.next();
  }
  const pending = memory.restart && change.skip_restart;
  const restarted = memory.restart && !change.skip_restart ? await restart() : [];
  return { publicNetwork, clusterNetwork, restarted, pending };
}

import { isCephKey, keyOf } from "#ceph/config/keyring.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkHost, foundAlone, networkOf, untilMember } from "#features/lifecycle/members/bootstrap.ts";
import { subnetOf } from "#mesh/membership/cidr.ts";
import { untilCephAnswers } from "#node/ceph-wait.ts";
import { defineJob, type NodeWork } from "#node/define-job.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { type AdoptRequest, adoptEndpoints, adoptRequest } from "./contract.ts";
import { survey } from "./survey.ts";

/** Of a bare key, or of a keyring. Throws USAGE. */
export function adminKeyIn(text: string): string {
  const key = keyOf(text, "client.admin") ?? text.trim();
  if (isCephKey(key)) return key;
  throw new MicrocephError(
    "USAGE",
    "the input is neither a CephX key nor a keyring that contains client.admin",
  );
}

/** Networks as Ceph takes them, in our form. MicroCeph stores its first host's address with the prefix: 10.0.0.7/24. */
export function subnetsIn(list: string | undefined): string | undefined {
  const parts = list?.match(/[^\s,;]+/g)?.map((part) => subnetOf(part)?.text ?? part);
  return parts && [...new Set(parts)].join(",");
}

/** The job of `cluster adopt`. A refusal leaves this node fresh. */
export const adoptJob = defineJob({
  kind: "cluster.adopt",
  request: adoptRequest,
  result: adoptEndpoints.adoptCluster.result,
  needs: "node",
  run: async (request, tools) => {
    const cluster = tools.daemon.cluster ?? (await foundFor(request, tools));
    await untilMember(tools);
    if (fsidOf(cluster.journal.entries()) !== request.fsid) {
      throw new MicrocephError("ALREADY_INITIALIZED", "this node joined another cluster in the meantime");
    }
    const zone = request.availabilityZone;
    if (zone !== undefined) cluster.document.setLabels(cluster.self, { zone });
    await untilCephAnswers(cluster, tools);
    return { cluster: cluster.options.cluster.id, fsid: request.fsid };
  },
});

async function foundFor(request: AdoptRequest, tools: NodeWork): Promise<MemberContext> {
  const { daemon } = tools;
  const refusal = (text: string): MicrocephError => new MicrocephError("ADOPTION_REFUSED", text);
  tools.report(2, `querying the monitors at ${request.monHosts}`);
  const { fsid, monitors, monKey, ...seen } = await survey(request, tools);
  if (fsid !== request.fsid)
    throw refusal(`the monitors belong to Ceph cluster ${fsid}, but --fsid is ${request.fsid}`);
  const shared = monitors.flatMap(({ addresses }) =>
    addresses.flatMap(({ address }) => networkOf(daemon, hostOf(address)) ?? []),
  );
  const publicNetwork = subnetsIn(request.publicNetwork ?? seen.publicNetwork) ?? shared[0];
  if (publicNetwork === undefined)
    throw refusal("no monitor is in a subnet of this node: specify --public-network");
  checkHost(daemon, { ...request, publicNetwork, clusterNetwork: subnetsIn(request.clusterNetwork) });
  // Our ceph.conf names both networks, and wins over the monitors' database: OSDs of ours must replicate where theirs do.
  const clusterNetwork = subnetsIn(request.clusterNetwork ?? seen.clusterNetwork);
  const outside = seen.replication.find(
    (address) => addressIn([address], clusterNetwork ?? publicNetwork) === null,
  );
  if (outside !== undefined) {
    throw refusal(
      `an OSD sends replication traffic from ${outside}, which is outside ${clusterNetwork ?? publicNetwork}: specify --cluster-network`,
    );
  }
  const ofCeph = { origin: { adopted: { fsid, monitors } }, secrets: { adminKey: request.adminKey, monKey } };
  return foundAlone({ publicNetwork, clusterNetwork }, ofCeph, tools);
}

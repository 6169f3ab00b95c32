import { requestedCipher } from "#api/contract/microceph-values.ts";
import { cephKeyKind } from "#ceph/config/keyring.ts";
import { olderKind } from "#ceph/plan/key-renewal.ts";
import { bootstrapOf, isDeferred } from "#control/monitors/origin.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkHost, networkOf } from "#features/lifecycle/members/bootstrap.ts";
import { checkCipher, checkSameCipher } from "#features/lifecycle/members/default-cipher.ts";
import { canonicalAddress } from "#ids/address.ts";
import { untilFirstMonitor } from "#node/ceph-wait.ts";
import { DecisionWait } from "#node/decision-wait.ts";
import { defineJob } from "#node/define-job.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import { type FirstMonitor, firstMonitorEntry } from "#node/member/genesis.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import type { NodeContext } from "#node/node-context.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { type CephBootstrapRequest, cephBootstrapRequest, placementEndpoints } from "./contract.ts";

/** Throws NOT_FOUND, USAGE, MISSING_PROGRAM, and WISH_CONFLICT while another member bootstraps Ceph. */
export function checkCephBootstrap(daemon: NodeContext, request: CephBootstrapRequest): void {
  const cluster = runtimeOf(daemon);
  const { target } = request;
  if (target !== undefined && resolveNode(target, namedMembers(cluster)).id !== cluster.self) {
    throw new MicrocephError("USAGE", `this node is not ${target}: send the request with ?target=${target}`);
  }
  if (fsidOf(cluster.journal.entries()) !== null) return;
  refuseRival(cluster);
  firstMonitorHere(daemon, request);
}

function refuseRival({ journal, self }: KnowsMembers): void {
  const agent = bootstrapOf(journal.entries())?.agent ?? self;
  if (agent === self) return;
  const other = journal.members().get(agent)?.handle ?? "another member";
  throw new MicrocephError("WISH_CONFLICT", `Ceph bootstrap already in progress on ${other}`, {
    hint: "Wait for that bootstrap to finish: `microceph waitready`.",
  });
}

function firstMonitorHere(daemon: NodeContext, request: CephBootstrapRequest): FirstMonitor {
  const cluster = runtimeOf(daemon);
  const { mon_ip: monIp, cluster_network: clusterNetwork, v2_only: v2Only = false } = request;
  const publicNetwork = request.public_network ?? networkOf(daemon, monIp) ?? cluster.publicNetwork() ?? "";
  checkHost(daemon, { monIp, publicNetwork, clusterNetwork });
  const address = monIp ?? addressIn(cluster.addressesOf(cluster.self), publicNetwork);
  if (address === null) throw new MicrocephError("USAGE", `this node has no address in ${publicNetwork}`);
  const networks = { publicNetwork, clusterNetwork: clusterNetwork ?? null };
  const cipher = requestedCipher(request.default_cipher) === olderKind && { olderCipher: true };
  return { peer: cluster.self, address: canonicalAddress(address), v2Only, ...networks, ...cipher };
}

/** The job of `cluster bootstrap-ceph`. The holder of the lease decides it once, however many members ask. */
export const bootstrapCephJob = defineJob({
  kind: "cluster.bootstrap-ceph",
  request: cephBootstrapRequest,
  result: placementEndpoints.bootstrapCeph.result,
  needs: "member",
  run: async (request, tools) => {
    const { cluster, daemon } = tools;
    const { journal, document, self } = cluster;
    if (isDeferred(journal.entries())) {
      await checkCipher(request.default_cipher, formatOf(cluster));
      const zone = request.availability_zone;
      if (zone !== undefined) document.setLabels(self, { zone });
      firstMonitorEntry.put(document, firstMonitorHere(daemon, request));
      const wait = new DecisionWait(daemon, tools, "the bootstrap");
      while (isDeferred(journal.entries())) await wait.next();
      refuseRival(cluster);
    }
    const fsid = await untilFirstMonitor(cluster, tools);
    checkSameCipher(request.default_cipher, cephKeyKind(cluster.deps.cephNode.access?.adminKey));
    return { fsid };
  },
});

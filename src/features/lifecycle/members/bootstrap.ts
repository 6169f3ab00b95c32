import { requestedCipher } from "#api/contract/microceph-values.ts";
import type { Shape } from "#api/contract/shape.ts";
import { olderKind } from "#ceph/plan/key-renewal.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { publishClusterNetwork } from "#features/cluster/networks/publish-cluster-network.ts";
import { canonicalAddress } from "#ids/address.ts";
import type { Json } from "#ids/json.ts";
import { hostLocalAddress, hostLocalNetwork, isHostLocal } from "#mesh/membership/cidr.ts";
import { checkNetworks, networkAlone, ownNetworks, parseNetworks } from "#mesh/membership/public-network.ts";
import { untilFirstMonitor } from "#node/ceph-wait.ts";
import { defineJob, type NodeWork } from "#node/define-job.ts";
import { foundingRequestKey } from "#node/member/genesis.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { chooseAddress } from "#node/network/chosen-address.ts";
import { interfaceProblem } from "#node/network/chosen-interfaces.ts";
import { addressIn, assertOwnAddress, interfaceFacts } from "#node/network/interface-facts.ts";
import type { NodeContext } from "#node/node-context.ts";
import { assertPortFree } from "#process/free-port.ts";
import { isInstalled } from "#process/is-installed.ts";
import type { Program } from "#process/programs.ts";
import { newestFormat } from "#version/formats.ts";
import { type BootstrapResult, bootstrapRequest, clusterEndpoints } from "./contract.ts";
import { checkCipher } from "./default-cipher.ts";

type BootstrapRequest = Shape<typeof bootstrapRequest>;

/** Refuse at once what a bootstrap could not do. */
export function checkBootstrap(
  daemon: NodeContext,
  request: BootstrapRequest,
  isThere: (program: Program) => boolean = isInstalled,
): void {
  checkFresh(daemon);
  const { deferCeph, monIp, publicNetwork, clusterNetwork, v2Only } = request;
  if (deferCeph && (monIp ?? publicNetwork ?? clusterNetwork ?? v2Only)) {
    throw new MicrocephError(
      "USAGE",
      // No button: only the command has --defer-ceph.
      "Ceph's network options cannot be combined with --defer-ceph; pass them later to `microceph cluster bootstrap-ceph`",
    );
  }
  if (requestedCipher(request.defaultCipher) !== null && deferCeph) {
    throw new MicrocephError(
      "USAGE",
      // No button: only the command has --defer-ceph.
      "--default-cipher cannot be used with --defer-ceph; pass it later to `microceph cluster bootstrap-ceph`",
    );
  }
  if (!requestsHostLocal(request)) checkHost(daemon, request, isThere);
  else {
    checkHostLocal(request);
    checkPrograms(isThere);
  }
}

function requestsHostLocal({ monIp, microcephIp, publicNetwork }: BootstrapRequest): boolean {
  return (monIp ?? microcephIp) === hostLocalAddress || isHostLocal(publicNetwork ?? null);
}

/** Throws USAGE if an option contradicts the request for a host-local cluster. */
function checkHostLocal(request: BootstrapRequest): void {
  const { monIp, microcephIp, publicNetwork, clusterNetwork, deferCeph } = request;
  const subnets = [publicNetwork, clusterNetwork].flatMap((list) =>
    list === undefined ? [] : parseNetworks(list),
  );
  const conflict = deferCeph
    ? "--defer-ceph"
    : ([monIp, microcephIp].find((address) => address !== undefined && address !== hostLocalAddress) ??
      subnets.find((subnet) => !isHostLocal(subnet) || addressIn([hostLocalAddress], subnet) === null));
  if (conflict === undefined) return;
  throw new MicrocephError(
    "USAGE",
    // No button: the page cannot choose a network.
    `a host-local cluster runs Ceph only at ${hostLocalAddress}, so it cannot be created with ${conflict}; run: microceph cluster bootstrap --mon-ip ${hostLocalAddress}`,
  );
}

/** Throws MISSING_PROGRAM. */
function checkPrograms(isThere: (program: Program) => boolean): void {
  const missing = (["ceph-mon", "etcd"] as const).filter((program) => !isThere(program));
  if (missing.length > 0) {
    const are = missing.length === 1 ? "is" : "are";
    throw new MicrocephError("MISSING_PROGRAM", `${missing.join(" and ")} ${are} not installed on this node`);
  }
}

/** Throws ALREADY_INITIALIZED. */
export function checkFresh(daemon: NodeContext): void {
  const { state } = daemon.membership.lifecycle;
  // Not "Database is online", which the charm takes for success.
  if (state === "removed") {
    // No button: the page cannot reset a node.
    const text = "this node was removed from its cluster: run `microceph cluster reset` first";
    throw new MicrocephError("ALREADY_INITIALIZED", text, {
      data: { state },
      hint: "After the reset, run this command again.",
    });
  }
  if (state === "claimed" || state === "founding") throw alreadyJoining();
  if (state !== "fresh") throw alreadyBootstrapped();
}

/** The error in MicroCeph's words, which the charm takes for success. */
export function alreadyBootstrapped(): MicrocephError {
  return new MicrocephError("ALREADY_INITIALIZED", "Unable to initialize cluster: Database is online");
}

/** Throws where this host lacks the programs, addresses or networks for a first monitor. */
export function checkHost(
  daemon: NodeContext,
  request: BootstrapRequest,
  isThere: (program: Program) => boolean = isInstalled,
): void {
  checkPrograms(isThere);
  const interfaces = interfaceFacts(daemon.settings.interfaces);
  const problem = interfaces.length === 0 ? interfaceProblem(daemon.settings.interfaces) : null;
  if (problem !== null) throw new MicrocephError("NO_PUBLIC_NETWORK", problem);
  for (const address of [request.microcephIp, request.monIp]) {
    if (address !== undefined) assertOwnAddress(interfaces, address);
  }
  const networks = ownNetworks(interfaces);
  for (const list of [request.publicNetwork, request.clusterNetwork]) {
    if (list !== undefined) checkNetworks(list, networks);
  }
  const { monIp, publicNetwork } = request;
  if (monIp !== undefined && publicNetwork !== undefined && addressIn([monIp], publicNetwork) === null) {
    throw new MicrocephError("USAGE", `the monitor's address ${monIp} is not in ${publicNetwork}`);
  }
  const isNamed = (publicNetwork ?? monIp ?? request.microcephIp) !== undefined;
  if (!isNamed && networks.length > 0) networkAlone(interfaces, request.deferCeph);
}

/** The own subnet that an address lies in. */
export function networkOf(daemon: NodeContext, address: string | undefined): string | undefined {
  if (address === undefined) return undefined;
  const networks = ownNetworks(interfaceFacts(daemon.settings.interfaces));
  return networks.find((network) => addressIn([address], network) !== null);
}

/** The job of `cluster bootstrap`: found a cluster of this node alone and wait for its Ceph. */
export const bootstrapJob = defineJob({
  kind: "cluster.bootstrap",
  request: bootstrapRequest,
  result: clusterEndpoints.bootstrap.result,
  needs: "node",
  run: bootstrapAlone,
});

export async function bootstrapAlone(request: BootstrapRequest, tools: NodeWork): Promise<BootstrapResult> {
  const { deferCeph } = request;
  const founding = requestsHostLocal(request)
    ? { ...request, monIp: hostLocalAddress, publicNetwork: hostLocalNetwork, clusterNetwork: undefined }
    : request;
  await checkCipher(request.defaultCipher, tools.daemon.settings.holdFormat ?? newestFormat);
  const olderCipher = requestedCipher(request.defaultCipher) === olderKind;
  const origin = { ...(deferCeph && { deferCeph }), ...(olderCipher && { olderCipher }) };
  const cluster = await foundAlone(founding, deferCeph || olderCipher ? { origin } : {}, tools);
  if (deferCeph) await untilMember(tools);
  const fsid = deferCeph ? null : await untilFirstMonitor(cluster, tools);
  if (founding.clusterNetwork !== undefined) await publishClusterNetwork(cluster, tools.signal);
  if (request.availabilityZone !== undefined) {
    cluster.document.setLabels(tools.daemon.identity.peerId, { zone: request.availabilityZone });
  }
  return { cluster: cluster.options.cluster.id, fsid };
}

/** Until the founder has admitted itself. */
export async function untilMember({ daemon, signal }: NodeWork): Promise<void> {
  while (daemon.membership.lifecycle.state !== "member") await daemon.events.next(signal, 200);
}

/** Found a cluster, unless this node has one. `ofCeph`: what the founder is told beyond networks. */
export async function foundAlone(
  request: BootstrapRequest,
  ofCeph: Record<string, Json>,
  tools: NodeWork,
): Promise<MemberContext> {
  const { daemon } = tools;
  if (daemon.cluster === null) {
    await assertPortFree(daemon.settings.meshPort);
    tools.report(5, "creating a single-node cluster");
    found(daemon, request, ofCeph);
    await daemon.settled();
  }
  const cluster = daemon.cluster as MemberContext | null;
  if (cluster === null) throw new MicrocephError("INTERNAL", "the new cluster did not start");
  return cluster;
}

/** Found it, or leave nothing of the request: another founding of this node must not take it for its own. */
function found(daemon: NodeContext, request: BootstrapRequest, ofCeph: Record<string, Json>): void {
  const { store, membership } = daemon;
  // Another bootstrap, or a claim, came first: that one's request is not touched.
  if (membership.lifecycle.state !== "fresh") throw alreadyJoining();
  const named = request.monIp ?? request.microcephIp;
  const publicNetwork = request.publicNetwork ?? networkOf(daemon, named);
  // The node's address may be in a network for management, which clients do not reach.
  const monIp = named && publicNetwork && addressIn([named], publicNetwork) === null ? undefined : named;
  // On disk before the founding, which a crash may leave to the next run.
  store.put(foundingRequestKey, {
    monIp: monIp === undefined ? null : canonicalAddress(monIp),
    clusterNetwork: request.clusterNetwork ?? null,
    v2Only: request.v2Only ?? false,
    ...ofCeph,
  });
  chooseAddress(store, request.microcephIp);
  try {
    membership.bootstrapAlone({
      ...(request.name === undefined ? {} : { clusterName: request.name }),
      ...(publicNetwork === undefined ? {} : { publicNetwork }),
    });
  } catch (error) {
    store.delete(foundingRequestKey);
    chooseAddress(store, undefined);
    throw error;
  }
}

function alreadyJoining(): MicrocephError {
  return new MicrocephError(
    "ALREADY_INITIALIZED",
    "Unable to initialize cluster: this node is already joining or creating a cluster",
  );
}

import { type MaybeUnchanged, unchangedIf } from "#api/contract/outcome.ts";
import type { Shape } from "#api/contract/shape.ts";
import type { ClusterState } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { listFileSystems } from "#features/storage/file-systems/file-systems.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say, toSee, withCommand } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import type { PeerId } from "#ids/ids.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type {
  KnowsMembers,
  KnowsServices,
  ReadsDocument,
  WritesDocument,
} from "#node/member/member-roles.ts";
import type { NodeContext } from "#node/node-context.ts";
import { resolveNode } from "#node/resolve-node.ts";
import { commandsOf, pathsOf, runtimeOf } from "#node/runtime-of.ts";
import { namesOf, specOf, virtualIpOf } from "#node/services/placed-report.ts";
import { disablePlaced, putSpec, targetsOf, zoneOf } from "#node/services/placed-services.ts";
import type { ServiceWait } from "#node/services/service-wait.ts";
import type { disableNfsRequest, enableNfsRequest, NfsExportRow, nfsExportRequest } from "./contract.ts";
import { checkDirectory, refuseExportOfKeptFiles, refuseExportOfShares } from "./export-directory.ts";
import { followsAfter } from "./following.ts";
import type { NfsExport } from "./ganesha-config.ts";
import { nfsKind } from "./kind.ts";
import { refuseNestedExport } from "./nested-exports.ts";
import { nfsBinds } from "./nfs-binds.ts";
import { clustersById, clustersOf, withCluster } from "./nfs-clusters.ts";
import { ownPortsAfter, refuseGatewayPorts } from "./own-ports.ts";
import { bypassesShare, isOpenToAll, suspensionTest } from "./share-overlap.ts";
import { defaultNfsPort, isBehindVirtualIp, refuseVirtualPort } from "./spec.ts";
import {
  exportEntry,
  exportId,
  exportsOf,
  hiddenExports,
  refuseHiddenClients,
  removeStoredExport,
  shownExports,
} from "./stored-exports.ts";

const defaultMinVersion = 1;

/** Writes the desired state of the NFS gateways. Throws NOT_FOUND, AMBIGUOUS_NODE, NAME_TAKEN, USAGE. */
export function configureNfsGateways(
  daemon: NodeContext,
  request: Shape<typeof enableNfsRequest>,
): ServiceWait {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, nfsKind);
  const { cluster_id: id } = request;
  const existing = clustersById(before);
  const ids = [...existing.keys()];
  const virtualIp = virtualIpOf(cluster);
  const settings = {
    cluster: id,
    port: request.bind_port ?? existing.get(id)?.port ?? defaultNfsPort,
    minVersion: request.v4_min_version ?? existing.get(id)?.minVersion ?? defaultMinVersion,
  };
  if (followsAfter(request, before, virtualIp)) {
    refuseOthers(ids, id, " at the virtual IP");
    refuseVirtualPort(settings.port, virtualIp?.ports ?? []);
    return putSpec(cluster, nfsKind, { ...settings, bind: null, targets: [], count: 1, followsVip: true });
  }
  // Both a count and the virtual IP move gateways and clients between hosts, which would mix the NFS clusters.
  if (request.count !== undefined || (before?.count ?? 0) > 0)
    refuseOthers(ids, id, " when --count places the gateways");
  if (isBehindVirtualIp(virtualIp)) refuseOthers(ids, id, " behind the virtual IP");
  const hosts = requestedHosts(cluster, request.targets);
  refuseTakenHosts(cluster, hosts, id);
  const targets = targetsOf(cluster, request, before ?? { targets: [], count: 0 });
  const count = request.count ?? before?.count ?? 0;
  const members = namedMembers(cluster);
  const binds = nfsBinds(
    request.bind_address,
    request.targets.length === 0 && ids.every((one) => one === id) ? [] : hosts,
    before,
    {
      members: members.map(({ id, name }) => ({ id, name, addresses: cluster.addressesOf(id) })),
      self: cluster.self,
    },
  );
  const placement = { targets, count, ...zoneOf(request.zone, before?.zone) };
  const own = ownPortsAfter(cluster, request, hosts, before, placement);
  const common = {
    ...settings,
    port: own.isForHostsOnly ? (existing.get(id)?.port ?? settings.port) : settings.port,
  };
  const spec = { ...withCluster(before, common, targets), ...binds, ...own.fields, ...placement };
  refuseGatewayPorts(cluster, spec, virtualIp?.ports ?? []);
  return putSpec(cluster, nfsKind, spec);
}

/** Disables NFS gateways on some members or on all. It succeeds if they are already gone. Throws NOT_FOUND. */
export function disableNfsGateways(
  daemon: NodeContext,
  request: Shape<typeof disableNfsRequest>,
): ServiceWait {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, nfsKind);
  const { cluster_id: id } = request;
  if (id === undefined) return disablePlaced(daemon, nfsKind, request);
  const ids = [...clustersById(before).keys()];
  if (ids.every((one) => one === id)) return disablePlaced(daemon, nfsKind, request);
  const clusters = clustersOf(before);
  if (request.all) {
    const own = [...clusters].flatMap(([peer, one]) => (one.cluster === id ? [peer] : []));
    if (own.length > 0) return disablePlaced(daemon, nfsKind, { all: false, targets: own });
    return { service: nfsKind.type, after: cluster.journal.head()?.revision ?? 0, off: [] };
  }
  for (const peer of requestedHosts(cluster, request.targets)) {
    const other: string = clusters.get(peer)?.cluster ?? (before?.count ? before.cluster : id);
    if (other === id) continue;
    throw new MicrocephError(
      "NOT_FOUND",
      `the NFS cluster ${id} has no gateway on ${namesOf(cluster, [peer]).join()}, which belongs to the NFS cluster ${other}`,
    );
  }
  return disablePlaced(daemon, nfsKind, request);
}

/** The members that a request names, or this node if it names none. */
function requestedHosts(cluster: KnowsMembers, named: readonly string[]): PeerId[] {
  return named.length === 0
    ? [cluster.self]
    : named.map((node) => resolveNode(node, namedMembers(cluster)).id);
}

/** As in MicroCeph, a host can run the gateway of only one NFS cluster. Throws NAME_TAKEN. */
function refuseTakenHosts(cluster: KnowsMembers, hosts: readonly PeerId[], id: string): void {
  for (const [peer, one] of clustersOf(specOf(cluster, nfsKind))) {
    if (hosts.includes(peer)) {
      refuseOthers(
        [one.cluster],
        id,
        ` on ${namesOf(cluster, [peer]).join()}: choose another host with --target`,
      );
    }
  }
}

function refuseOthers(existing: readonly string[], requestedId: string, where: string): void {
  const other = existing.find((id) => id !== requestedId);
  if (other === undefined) return;
  throw new MicrocephError(
    "NAME_TAKEN",
    `the NFS cluster ${other} already exists, and there can be only one NFS cluster${where}`,
    { hint: `Use --cluster-id ${other} to refer to the existing NFS cluster.`, data: { cluster: other } },
  );
}

/** The exports, sorted by their pseudo paths. All NFS gateways serve the same exports. */
export function listExports(state: Pick<ClusterState, "services" | "format">): NfsExportRow[] {
  const isSuspended = suspensionTest(state);
  return exportsOf(state.services).map((one) => ({
    ...rowOf(one),
    ...(isSuspended(one) && { suspended: true }),
  }));
}

/**
 * Exports a directory of a file system to NFS clients. Repeating the same request changes nothing. Throws NOT_FOUND,
 * NAME_TAKEN, NFS_CLIENTS_HIDDEN, SHARE_EXPOSED, NOT_READY.
 */
export async function createExport(
  cluster: WritesDocument & KnowsServices & Pick<MemberContext, "deps">,
  request: Shape<typeof nfsExportRequest> & Pick<NfsExport, "ofShare">,
  signal: AbortSignal,
): Promise<NfsExportRow & MaybeUnchanged> {
  const { pseudo_path: pseudo, fs, path, read_only: readOnly, squash } = request;
  const clients = request.clients.includes("*") ? [] : request.clients;
  if (isBehindVirtualIp(virtualIpOf(cluster))) refuseHiddenClients([{ pseudo, clients }]);
  const refuseShares = (): void => {
    if (!request.ofShare) refuseExportOfShares(cluster.document.view().services, request);
  };
  refuseShares();
  const known = (await listFileSystems(cluster, signal)).find(({ name }) => name === fs);
  if (known === undefined) {
    throw new MicrocephError("NOT_FOUND", `there is no file system ${fs}`, {
      // No button: the page has no list of file systems.
      hint: "Run `microceph fs list` to see the file systems, or create one with `microceph fs create NAME`.",
      data: { name: fs },
    });
  }
  const existing = exportsOf(cluster.document.view().services);
  const same = existing.find((one) => one.pseudo === pseudo);
  const id = same?.id ?? exportId({ pseudo, fs, path }, new Set(existing.map((one) => one.id)));
  const created: NfsExport = { id, pseudo, fs, path, readOnly, squash, clients: [...clients] };
  const isUpdate = request.update === true && same?.fs === fs && same.path === path;
  const isSame = same !== undefined && JSON.stringify(rowOf(same)) === JSON.stringify(rowOf(created));
  if (same !== undefined && !isUpdate && !isSame) {
    throw new MicrocephError(
      "NAME_TAKEN",
      `the export ${pseudo} already exists, for directory ${same.path} of file system ${same.fs}`,
      {
        hint: say`choose another path for clients to mount, or first remove the existing export${withCommand("open", { words: ["nfs", "export", "remove"] })}`,
        data: { pseudo_path: pseudo },
      },
    );
  }
  if (same === undefined) {
    refuseNestedExport(existing, pseudo);
    await checkDirectory(commandsOf(cluster), known, path, signal);
  }
  await refuseExportOfKeptFiles(commandsOf(cluster), pathsOf(cluster), request, signal);
  // A share may have been created while Ceph was asked.
  refuseShares();
  exportEntry.put(cluster.document, { ...created, ...(request.ofShare && { ofShare: true }) });
  return { ...rowOf(created), ...unchangedIf(isSame) };
}

/** Throws NOT_FOUND. @returns the removed export */
export function removeExport(cluster: WritesDocument, pseudo: string): NfsExportRow {
  const one = exportsOf(cluster.document.view().services).find((each) => each.pseudo === pseudo);
  if (one === undefined)
    throw new MicrocephError("NOT_FOUND", `there is no NFS export ${pseudo}`, {
      hint: toSee("the exports", "listExports"),
    });
  removeStoredExport(cluster.document, pseudo);
  return rowOf(one);
}

const sameExportId = defineCondition<{ pseudo: string; behind: string }>({
  code: "NFS_EXPORT_HIDDEN",
  severity: "warning",
  problem: ({ pseudo, behind }) =>
    say`no NFS gateway serves ${pseudo}: this export has the same ID as the export ${behind}, because both were created at the same time`,
  advice: ({ pseudo }) =>
    say`remove this export${withCommand("removeExport", { name: pseudo })}, then create it again`,
});

const clientsHidden = defineCondition<{ pseudo: string }>({
  code: "NFS_EXPORT_HIDDEN",
  severity: "warning",
  problem: ({ pseudo }) =>
    say`no NFS gateway serves ${pseudo}: the export is restricted to certain clients, but the {ingress|virtual IP service} hides the clients' addresses from the gateways`,
  advice: say`remove NFS from the {ingress|virtual IP service}${withCommand("ingressWithoutNfs")}, and let one gateway follow the virtual IP${withCommand("nfsAtVirtualIp")}`,
});

const replaceExport = ({ pseudo }: Pick<NfsExport, "pseudo">): ReturnType<typeof say> =>
  say`if {clients|computers} need a share by NFS, turn NFS on for that share. To remove the export, which deletes no file, ${run("removeExport", { name: pseudo })}`;

const suspended = defineCondition<Pick<NfsExport, "pseudo" | "fs">>({
  code: "NFS_EXPORT_SUSPENDED",
  severity: "warning",
  problem: ({ pseudo, fs }) =>
    say`the NFS export ${pseudo} is suspended, because it would open the files of shares in the file system ${fs} to everybody on the network`,
  advice: replaceExport,
});

const reachesShares = defineCondition<NfsExport & { readonly shares: readonly string[] }>({
  code: "CLIENT_REACHES_SHARES",
  severity: "warning",
  problem: ({ pseudo, clients, readOnly, shares }) =>
    say`the NFS export ${pseudo} lets ${isOpenToAll({ clients }) ? "everybody" : shortList(clients, 5)} ${readOnly ? "read" : "read and change"} these shares without a password: ${shortList(shares, 5)}`,
  advice: replaceExport,
});

/** A warning for each export that no gateway serves, and for each that bypasses the users of a share. */
export function exportConditions(
  state: Pick<ClusterState, "services" | "virtualIp" | "format">,
): Condition[] {
  const served = shownExports(state);
  const isSuspended = suspensionTest(state);
  const unserved = exportsOf(state.services).filter(
    ({ pseudo }) => !served.some((one) => one.pseudo === pseudo),
  );
  const allShares = sharesOf(state.services);
  const bypassing = served.flatMap((one) => {
    const shares = one.ofShare ? [] : allShares.filter((share) => bypassesShare(one, share));
    return shares.length === 0 ? [] : reachesShares.raise({ ...one, shares: shares.map(({ name }) => name) });
  });
  return [
    ...bypassing,
    ...hiddenExports(served).map(sameExportId.raise),
    ...unserved.map((one) => (isSuspended(one) ? suspended : clientsHidden).raise(one)),
  ];
}

/** Throws FILE_SYSTEM_EXPORTED, so that a file system is not removed while NFS clients may have it mounted. */
export function refuseExported(cluster: ReadsDocument, fs: string): void {
  const exported = exportsOf(cluster.document.view().services).filter((one) => one.fs === fs);
  if (exported.length === 0) return;
  const paths = exported.map((one) => one.pseudo);
  throw new MicrocephError("FILE_SYSTEM_EXPORTED", `${fs} is exported by NFS as ${paths.join(", ")}`, {
    data: { name: fs, paths },
  });
}

function rowOf({ pseudo, fs, path, readOnly, squash, clients }: NfsExport): NfsExportRow {
  return { pseudo_path: pseudo, fs, path, read_only: readOnly, squash, clients: [...clients] };
}

import { constants } from "node:os";
import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import type { CephCommands } from "../../ceph/command/commands.ts";
import { isRefusal } from "../../ceph/command/words.ts";
import type { ClusterState } from "../../control/services/daemon-kind.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { namedMembers } from "../../node/member/cluster-report.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import type { NodeContext } from "../../node/node-context.ts";
import { resolveNode } from "../../node/resolve-node.ts";
import { commandsOf, runtimeOf } from "../../node/runtime-of.ts";
import type { FollowedService } from "../../node/services/follow-service.ts";
import { namesOf, specOf, virtualIpOf } from "../../node/services/placed-report.ts";
import { disablePlaced, putSpec, targetsOf, zoneOf } from "../../node/services/placed-services.ts";
import type { FileSystemRow } from "../file-systems/contract.ts";
import { listFileSystems } from "../file-systems/file-systems.ts";
import { warning } from "../status/condition.ts";
import type { Condition } from "../status/contract.ts";
import type { disableNfsRequest, enableNfsRequest, NfsExportRow, nfsExportRequest } from "./contract.ts";
import type { NfsExport } from "./ganesha-config.ts";
import { nfsKind } from "./kind.ts";
import { nfsBinds } from "./nfs-binds.ts";
import { clustersById, clustersOf, withCluster } from "./nfs-clusters.ts";
import { defaultNfsPort, isBehindVirtualIp, refuseVirtualPort } from "./spec.ts";
import {
  exportId,
  exportKey,
  exportsOf,
  hiddenExports,
  refuseHiddenClients,
  shownExports,
} from "./stored-exports.ts";

const defaultMinVersion = 1;

/** Configure NFS gateways. Throws NOT_FOUND, AMBIGUOUS_NODE, NAME_TAKEN, USAGE. @returns what the job waits for */
export function configureNfsGateways(
  daemon: NodeContext,
  asked: Shape<typeof enableNfsRequest>,
): FollowedService {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, nfsKind);
  const { cluster_id: id } = asked;
  const present = clustersById(before);
  const ids = [...present.keys()];
  // Both move gateways and clients between hosts, which would mix the clusters.
  if (asked.count !== undefined || (before?.count ?? 0) > 0)
    refuseOthers(ids, id, " when --count places the gateways");
  const virtualIp = virtualIpOf(cluster);
  if (isBehindVirtualIp(virtualIp)) refuseOthers(ids, id, " behind the virtual IP");
  const hosts = hostsMeant(cluster, asked.targets);
  refuseTakenHosts(cluster, hosts, id);
  const targets = targetsOf(cluster, asked, before ?? { targets: [], count: 0 });
  const count = asked.count ?? before?.count ?? 0;
  const members = namedMembers(cluster);
  const binds = nfsBinds(
    asked.bind_address,
    asked.targets.length === 0 && ids.every((one) => one === id) ? [] : hosts,
    before,
    {
      members: members.map(({ id, name }) => ({ id, name, addresses: cluster.addressesOf(id) })),
      self: cluster.self,
      only: targets.length === 1 && count <= 1 ? targets[0] : undefined,
    },
  );
  const port = asked.bind_port ?? present.get(id)?.port ?? defaultNfsPort;
  refuseVirtualPort(port, virtualIp?.ports ?? []);
  const minVersion = asked.v4_min_version ?? present.get(id)?.minVersion ?? defaultMinVersion;
  return putSpec(cluster, nfsKind, {
    ...withCluster(before, { cluster: id, port, minVersion }, targets),
    ...binds,
    targets,
    count,
    ...zoneOf(asked.zone, before?.zone),
  });
}

/** Throws NOT_FOUND, NAME_TAKEN. @returns what the job waits for */
export function disableNfsGateways(
  daemon: NodeContext,
  asked: Shape<typeof disableNfsRequest>,
): FollowedService {
  const cluster = runtimeOf(daemon);
  const before = specOf(cluster, nfsKind);
  const { cluster_id: id } = asked;
  if (id === undefined) return disablePlaced(daemon, nfsKind, asked);
  const ids = [...clustersById(before).keys()];
  if (ids.length <= 1) {
    refuseOthers(ids, id, "");
    return disablePlaced(daemon, nfsKind, asked);
  }
  const own = [...clustersOf(before)].flatMap(([peer, one]) => (one.cluster === id ? [peer] : []));
  if (own.length === 0) {
    throw new MicrocephError(
      "NOT_FOUND",
      `there is no NFS cluster ${id}; the NFS clusters are ${ids.join(" and ")}`,
    );
  }
  if (asked.all) return disablePlaced(daemon, nfsKind, { all: false, targets: own });
  const wrong = hostsMeant(cluster, asked.targets).filter((peer) => !own.includes(peer));
  if (wrong.length > 0) {
    throw new MicrocephError(
      "NOT_FOUND",
      `the NFS cluster ${id} has no gateway on ${namesOf(cluster, wrong).join(", ")}; its gateways are on ${namesOf(cluster, own).join(", ")}`,
    );
  }
  return disablePlaced(daemon, nfsKind, asked);
}

/** Those that are named; without a name, this node. */
function hostsMeant(cluster: MemberContext, named: readonly string[]): PeerId[] {
  return named.length === 0
    ? [cluster.self]
    : named.map((node) => resolveNode(node, namedMembers(cluster)).id);
}

/** As in MicroCeph, a host has the gateway of one NFS cluster. Throws NAME_TAKEN. */
function refuseTakenHosts(cluster: MemberContext, hosts: readonly PeerId[], id: string): void {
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

function refuseOthers(present: readonly string[], asked: string, where: string): void {
  const other = present.find((id) => id !== asked);
  if (other === undefined) return;
  throw new MicrocephError(
    "NAME_TAKEN",
    `the NFS cluster is named ${other}, and there can be only one${where}`,
    { hint: `Use --cluster-id ${other} to refer to the existing NFS cluster.`, data: { cluster: other } },
  );
}

/** Exports of all NFS gateways, in the order of their paths. */
export function listExports(cluster: MemberContext): NfsExportRow[] {
  return exportsOf(cluster.document.view().services).map(rowOf);
}

/**
 * Show a folder of a file system to NFS clients; asked again with the same words it changes nothing. Throws NOT_FOUND,
 * NAME_TAKEN, NFS_CLIENTS_HIDDEN.
 */
export async function createExport(
  cluster: MemberContext,
  asked: Shape<typeof nfsExportRequest>,
  signal: AbortSignal,
): Promise<NfsExportRow> {
  const { pseudo_path: pseudo, fs, path, read_only: readOnly, squash } = asked;
  const clients = asked.clients.includes("*") ? [] : asked.clients;
  if (isBehindVirtualIp(virtualIpOf(cluster))) refuseHiddenClients([{ pseudo, clients }]);
  const known = (await listFileSystems(cluster, signal)).find(({ name }) => name === fs);
  if (known === undefined) {
    throw new MicrocephError("NOT_FOUND", `there is no file system ${fs}`, {
      hint: "Run `microceph fs list` to see the file systems, or create one with `microceph fs create NAME`.",
      data: { name: fs },
    });
  }
  const there = exportsOf(cluster.document.view().services);
  const same = there.find((one) => one.pseudo === pseudo);
  const id = same?.id ?? exportId(pseudo, new Set(there.map((one) => one.id)));
  const made: NfsExport = { id, pseudo, fs, path, readOnly, squash, clients: [...clients] };
  const isUpdate = asked.update === true && same?.fs === fs && same.path === path;
  if (same !== undefined && !isUpdate && JSON.stringify(rowOf(same)) !== JSON.stringify(rowOf(made))) {
    throw new MicrocephError(
      "NAME_TAKEN",
      `the export ${pseudo} already exists, for directory ${same.path} of file system ${same.fs}`,
      {
        hint: "Choose another pseudo path, or remove the export first with `microceph nfs export remove`.",
        data: { pseudo_path: pseudo },
      },
    );
  }
  if (same === undefined) await checkFolder(commandsOf(cluster), known, path, signal);
  cluster.document.setService(exportKey(pseudo), made as unknown as Json);
  return rowOf(made);
}

const answer = z.object({ return_code: z.int() });
const lookMs = 10_000;

/**
 * Gateways leave out what is not there. Asked is the metadata server, which looks a path up before it writes down
 * what it knows of it; one that does not answer says nothing against it. Throws NOT_FOUND.
 */
async function checkFolder(
  ceph: CephCommands,
  { name, active }: FileSystemRow,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  const [server] = active;
  if (path === "/" || server === undefined) return;
  const words = ["tell", `mds.${server}`, "flush_path", path];
  const isMissing = await ceph.run(words, { deadlineMs: lookMs, signal }).then(
    (said) => answer.safeParse(said).data?.return_code === -constants.errno.ENOENT,
    // Ceph 20 fails the command instead; so does every release when it is the server that is gone.
    (error: unknown) => isRefusal(error, "ENOENT") && !error.message.includes("command descriptions"),
  );
  if (!isMissing) return;
  throw new MicrocephError("NOT_FOUND", `the file system ${name} has no directory ${path}`, {
    hint: `Mount ${name} and create the directory, then run the command again.`,
    data: { name, path },
  });
}

/** Throws NOT_FOUND. @returns what it was */
export function removeExport(cluster: MemberContext, pseudo: string): NfsExportRow {
  const one = exportsOf(cluster.document.view().services).find((each) => each.pseudo === pseudo);
  if (one === undefined)
    throw new MicrocephError("NOT_FOUND", `there is no NFS export ${pseudo}`, {
      hint: "Run `microceph nfs export list` to see the exports.",
    });
  cluster.document.setService(exportKey(pseudo), null);
  return rowOf(one);
}

/** What clients ask for in vain, although it was exported. */
export function exportConditions(state: Pick<ClusterState, "services" | "virtualIp">): Condition[] {
  const shown = shownExports(state);
  const reasons = [
    ...hiddenExports(shown).map(({ pseudo, behind }) => ({
      pseudo,
      why: `it has the same export ID as ${behind}, which was created at the same time; remove it and create it again with \`microceph nfs export\``,
    })),
    ...exportsOf(state.services)
      .filter(({ pseudo }) => !shown.some((one) => one.pseudo === pseudo))
      .map(({ pseudo }) => ({
        pseudo,
        why: "it is restricted to certain clients, but gateways cannot identify clients behind the virtual IP; create it again for all clients (microceph nfs export), or remove NFS from the ingress (microceph enable ingress --service)",
      })),
  ];
  return reasons.map(({ pseudo, why }) =>
    warning("NFS_EXPORT_HIDDEN", `no NFS gateway serves ${pseudo}: ${why}`),
  );
}

/** Throws FILE_SYSTEM_EXPORTED: what clients have mounted is not taken from under them. */
export function refuseExported(cluster: MemberContext, fs: string): void {
  const shown = listExports(cluster).filter((one) => one.fs === fs);
  if (shown.length === 0) return;
  const paths = shown.map((one) => one.pseudo_path);
  throw new MicrocephError("FILE_SYSTEM_EXPORTED", `${fs} is exported by NFS as ${paths.join(", ")}`, {
    data: { name: fs, paths },
  });
}

function rowOf({ pseudo, fs, path, readOnly, squash, clients }: NfsExport): NfsExportRow {
  return { pseudo_path: pseudo, fs, path, read_only: readOnly, squash, clients: [...clients] };
}

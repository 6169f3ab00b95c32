import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import { daemonBody, kinds } from "../../control/decisions.ts";
import { type PlacedDaemon, placedDaemons, settingsOf } from "../../control/services/placed-daemons.ts";
import {
  defaultTlsPort,
  nfsClusterOn,
  type PlacedService,
  type Spec,
  specFor,
  specOn,
} from "../../control/services/placed-spec.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PlacedReport } from "../../features/services/contract.ts";
import { hostPort } from "../../ids/host-port.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { MemberWork } from "../define-job.ts";
import { addressIn } from "../interface-facts.ts";
import { isAlive, type NamedMember, namedMembers } from "../member/cluster-report.ts";
import type { MemberContext } from "../member/member-context.ts";

export const defaultPort = 80;
export const defaultNfsPort = 2049;
/** Milliseconds that a job waits; what is wanted stays so, and is followed later. */
const placingMs = 300_000;

/** The spec without removed members. */
export function specOf<Service extends PlacedService>(
  cluster: MemberContext,
  service: Service,
): Spec<Service> | null {
  const spec = specFor(service, cluster.document.view().services);
  if (spec === null) return null;
  const members = cluster.journal.members();
  return { ...spec, targets: spec.targets.filter((peer) => members.has(peer)) };
}

export function namesOf(cluster: MemberContext, peers: readonly PeerId[]): string[] {
  return namedMembers(cluster)
    .filter(({ id }) => peers.includes(id))
    .map(({ name }) => name)
    .sort();
}

function placedOn(cluster: MemberContext, service: PlacedService): [NamedMember, PlacedDaemon | undefined][] {
  const placed = placedDaemons(cluster.journal.entries()).filter(({ type }) => type === service);
  return namedMembers(cluster)
    .map((member): [NamedMember, PlacedDaemon | undefined] => [
      member,
      placed.find(({ handle }) => handle === member.handle),
    ])
    .sort(([a], [b]) => (a.name < b.name ? -1 : 1));
}

/** Members that have a service, or were named for it. */
export function hostsOf(cluster: MemberContext, service: PlacedService): PeerId[] {
  const named = specOf(cluster, service)?.targets ?? [];
  return placedOn(cluster, service).flatMap(([{ id }, one]) =>
    one !== undefined || named.includes(id) ? id : [],
  );
}

/** What is wanted of a service, and where it is. */
export function placedReport(cluster: MemberContext, service: PlacedService): PlacedReport {
  const spec = specOf(cluster, service);
  const vip = service === "ingress" ? specOf(cluster, "ingress") : null;
  const nodes = placedOn(cluster, service).flatMap(([{ id, name }, one]) => {
    if (one === undefined && !spec?.targets.includes(id)) return [];
    const address = vip?.vip ?? cluster.publicAddress(id);
    const settled = cluster.document.view().nodes[id]?.failing?.includes(service) ? "waiting" : "placed";
    const state = one === undefined ? "waiting" : one.open ? "being placed" : settled;
    const isForNfs = vip?.nfsPort !== undefined && vip.fronts?.includes("rgw") === false;
    const url =
      address === null || service === "rbd-mirror" || service === "cephfs-mirror"
        ? null
        : spec !== null && "cluster" in spec
          ? `nfs://${hostPort(one?.bind ?? address, one?.port ?? nfsClusterOn(spec, id).port)}`
          : isForNfs
            ? `nfs://${hostPort(address, vip?.nfsPort ?? defaultNfsPort)}`
            : urlAt(cluster, address, one ?? null, vip);
    return [{ node: name, url, state } as const];
  });
  return {
    wanted: spec && {
      ...{ port: "port" in spec ? spec.port : null, count: spec.count },
      targets: namesOf(cluster, spec.targets),
      tls_port: tlsPortOf(cluster, spec),
      nfs_port: vip?.nfsPort ?? null,
      vip: vip === null ? null : `${vip.vip}/${vip.prefix}`,
    },
    nodes,
    waits_for: waitsForStorage(cluster, service) ? "an OSD that is up: microceph disk add" : null,
  };
}

/** Gateways keep what they know in pools, which nobody can write to before there is an OSD. */
function waitsForStorage(cluster: MemberContext, service: PlacedService): boolean {
  const isWanted = specOf(cluster, service) !== null;
  return isWanted && (service === "rgw" || service === "nfs") && cluster.cephView.health?.osds.up === 0;
}

/** Where TLS is spoken; null: nowhere. An ingress passes on what its gateways speak. */
function tlsPortOf(cluster: MemberContext, spec: Spec<PlacedService>): number | null {
  if (!("port" in spec)) return null;
  if (!("vip" in spec)) return "tls" in spec ? (spec.tls?.port ?? null) : null;
  return specOf(cluster, "rgw")?.tls === undefined ? null : (spec.tlsPort ?? defaultTlsPort);
}

/** With TLS, if it is spoken there. */
function urlAt(
  cluster: MemberContext,
  address: string,
  placed: PlacedDaemon | null,
  ingress: Spec<"ingress"> | null,
): string {
  const spec = ingress ?? specOf(cluster, "rgw");
  const isGateway = ingress === null && placed !== null;
  const tlsPort = isGateway ? placed.tlsPort : spec === null ? null : tlsPortOf(cluster, spec);
  if (tlsPort !== null) return `https://${hostPort(address, tlsPort)}`;
  return `http://${hostPort(address, (isGateway ? placed.port : spec?.port) ?? defaultPort)}`;
}

/** Where S3 is reached: at the common address, if there is one, or at each gateway. */
export function endpoints(cluster: MemberContext): string[] {
  const ready = (service: PlacedService): string[] =>
    placedReport(cluster, service).nodes.flatMap(({ url, state }) =>
      url?.startsWith("http") && state === "placed" ? [url] : [],
    );
  return [...new Set([...ready("ingress"), ...ready("rgw")])];
}

/** Whether all that is wanted is there, and nothing else; what is wanted of members that are away is for later. */
function isSettled(cluster: MemberContext, service: PlacedService): boolean {
  const spec = specOf(cluster, service);
  const hosts = placedOn(cluster, service);
  const placed = hosts.filter(([, one]) => one !== undefined);
  if (spec === null) return placed.length === 0;
  const isTarget = ({ id }: NamedMember): boolean => spec.targets.includes(id);
  const zones = cluster.document.view().labels;
  const serves = ({ id }: NamedMember, one: PlacedDaemon | undefined): boolean =>
    one !== undefined && !one.open && one.settings === settingsOf(specOn(spec, id));
  if (hosts.some(([member, one]) => isTarget(member) && member.alive && !serves(member, one))) return false;
  const able = hosts.filter(
    ([member]) =>
      member.alive &&
      (isTarget(member) || spec.zone === undefined || zones[member.id]?.zone === spec.zone) &&
      (!("vip" in spec) || addressIn(cluster.addressesOf(member.id), `${spec.vip}/${spec.prefix}`) !== null),
  );
  const targets = hosts.filter(([member]) => isTarget(member)).length;
  const wanted = Math.max(spec.count, targets);
  const others = placed.filter(([member]) => !isTarget(member)).length;
  const serving = hosts.filter(([member, one]) => serves(member, one)).length;
  return serving >= Math.min(wanted, able.length) && others <= Math.max(0, wanted - targets);
}

/** What a job follows: all that is wanted of a service, or that these members no longer run it. */
export const followedService = z.object({
  service: z.enum(["rgw", "nfs", "ingress", "rbd-mirror", "cephfs-mirror"]),
  /** Newest decision before it was asked for. */
  after: z.number(),
  off: z.array(z.custom<PeerId>(isPeerId)).optional(),
});
export type FollowedService = Shape<typeof followedService>;

/**
 * Waits until what is wanted is so. Throws SERVICE_REFUSED when it cannot be placed somewhere, DEADLINE_EXCEEDED.
 */
export async function followService(
  { service, after, off }: FollowedService,
  tools: MemberWork,
): Promise<PlacedReport> {
  const { cluster, daemon } = tools;
  const isSo = (): boolean =>
    off === undefined
      ? isSettled(cluster, service)
      : placedOn(cluster, service).every(([{ id }, one]) => one === undefined || !off.includes(id));
  const end = performance.now() + placingMs;
  // What waits for somebody to add a disk is not waited for.
  while (!isSo() && !waitsForStorage(cluster, service)) {
    const refused = off === undefined ? refusalSince(cluster, service, after) : null;
    if (refused !== null) {
      throw new MicrocephError("SERVICE_REFUSED", `${service}: ${refused}`, { data: { service } });
    }
    if (performance.now() > end) {
      const open = placedReport(cluster, service).nodes.filter(({ state }) => state !== "placed");
      const names = open.map(({ node }) => node).join(", ") || "offline members";
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        `timed out waiting for ${service} on ${names} (${progressOf(cluster, service)}); the change continues in the background: see \`microceph explain ${service}\``,
      );
    }
    tools.report(20, progressOf(cluster, service));
    await daemon.events.next(tools.signal, 500);
  }
  return placedReport(cluster, service);
}

/** Why it could not be placed on a member that is there, since that revision; null when nothing was refused. */
function refusalSince(cluster: MemberContext, service: PlacedService, after: number): string | null {
  for (const { kind, state, openedNumber, body, reason, agent } of cluster.journal.entries()) {
    if (kind !== kinds.daemon || state !== "abandoned" || openedNumber.revision <= after) continue;
    const isThere = agent !== null && isAlive(cluster, agent);
    if (daemonBody.parse(body).type === service && isThere) return reason;
  }
  return null;
}

function progressOf(cluster: MemberContext, service: PlacedService): string {
  const { wanted, nodes } = placedReport(cluster, service);
  if (wanted === null) return "stopping the service";
  const open = nodes.filter(({ state }) => state === "being placed").map(({ node }) => node);
  return open.length === 0 ? "choosing a member" : `starting on ${open.join(", ")}`;
}

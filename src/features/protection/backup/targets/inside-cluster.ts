import { lookup } from "node:dns/promises";
import { BlockList, isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { portsOf } from "#features/access/s3/spec.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { sharedHostsOf } from "#features/cluster/host-names/hosts.ts";
import type { PeerId } from "#ids/ids.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { hostsOf, placedOn, placedReport, specOf } from "#node/services/placed-report.ts";
import { type FileServer, mountedFileServer } from "../disks/backup-disk.ts";
import type { Location } from "./location.ts";

/** What the check needs from the host. */
export interface Lookups {
  readonly addressesOf: (name: string) => Promise<string[]>;
  readonly fileServerOf: (directory: string) => Promise<FileServer | null>;
}

const systemLookups: Lookups = {
  addressesOf: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
  fileServerOf: mountedFileServer,
};

/**
 * How a location is stored in this cluster itself, as the predicate of a sentence. Returns null if the location is
 * elsewhere, and undefined if its host name cannot be resolved now.
 */
export async function insideClusterReason(
  cluster: MemberContext,
  location: Location,
  lookups: Lookups = systemLookups,
): Promise<string | null | undefined> {
  if (location.kind === "s3") {
    if (!s3Ports(cluster).includes(location.port)) return null;
    const members = [...cluster.journal.members().keys()];
    const isOwn = await isOwnHost(cluster, members, location.host, lookups);
    return isOwn === undefined ? undefined : isOwn ? "is this cluster's own S3 gateway" : null;
  }
  const server = location.kind === "directory" ? await lookups.fileServerOf(location.url) : null;
  if (server === null) return null;
  // A member without the gateway may share a disk of its own.
  const gateways = hostsOf(cluster, server.protocol === "NFS" ? nfsKind : smbKind);
  const isOwn = await isOwnHost(cluster, gateways, server.host, lookups);
  return isOwn === undefined ? undefined : isOwn ? `is on this cluster's own ${server.protocol} share` : null;
}

/** The ports of the S3 gateways and of the virtual IP, with and without TLS. */
function s3Ports(cluster: MemberContext): number[] {
  const spec = specOf(cluster, s3Kind);
  const deployed = placedOn(cluster, s3Kind).flatMap(([, daemon]) => daemon?.config ?? []);
  const configs = spec === null ? deployed : [...deployed, s3Kind.configFor(spec, cluster.self)];
  if (configs.length === 0) return [];
  const ingress = placedReport(cluster, ingressKind).wanted;
  const ports = configs.flatMap(portsOf);
  return [...ports, ingress?.port, ingress?.tls_port].flatMap((port) => port ?? []);
}

/** Whether a name or address leads to the virtual IP or to one of the given members; undefined if that is unknown. */
async function isOwnHost(
  cluster: MemberContext,
  peers: readonly PeerId[],
  host: string,
  { addressesOf }: Lookups,
): Promise<boolean | undefined> {
  const { nodes } = cluster.document.view();
  const members = namedMembers(cluster).filter(({ id }) => peers.includes(id));
  const own = [
    ...sharedHostsOf(cluster),
    ...members.flatMap(({ id }) => [cluster.publicAddress(id) ?? [], nodes[id]?.addresses ?? []].flat()),
  ].map((one) => one.toLowerCase());
  const name = host.toLowerCase().replace(/\.$/, "");
  if (own.includes(name)) return true;

  const addresses = new BlockList();
  if (peers.includes(cluster.self)) {
    addresses.addSubnet("127.0.0.0", 8);
    const local = Object.values(networkInterfaces()).flatMap((list = []) =>
      list.map(({ address }) => address),
    );
    own.push("0.0.0.0", "::", "::1", ...local);
  }
  for (const address of own) if (isIP(address) !== 0) addresses.addAddress(address, familyOf(address));
  const resolved = isIP(name) === 0 ? await addressesOf(name).catch(() => undefined) : [name];
  const isMemberName = members.some((member) => {
    const short = (nodes[member.id]?.name ?? member.name).replace(/\..*/, "");
    return [member.name, short, `${short}.local`].some((one) => one.toLowerCase() === name);
  });
  // Another host can have a member's name, so the name decides only if no address does. Members publish no link-local address.
  if (isMemberName && (resolved ?? []).every((address) => /^fe80:/i.test(address))) return true;
  return resolved?.some((address) => addresses.check(address, familyOf(address)));
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 6 ? "ipv6" : "ipv4";
}

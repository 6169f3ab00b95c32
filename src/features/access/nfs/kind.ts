import {
  type Announcement,
  type AnnouncementContext,
  heldVirtualIp,
} from "#control/services/announcement.ts";
import { disableEarlyReplies } from "#control/services/early-replies.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { canonicalAddress } from "#ids/address.ts";
import { hostPort } from "#ids/host-port.ts";
import { inLibraries } from "#process/runtime.ts";
import { newestFormat } from "#version/formats.ts";
import { nfsPool } from "./ganesha-config.ts";
import { describeSlowClients } from "./grace.ts";
import { LocalNfsGateway } from "./local-gateway.ts";
import { nfsUser } from "./names.ts";
import { identityOf, nfsPlacement } from "./placement.ts";
import { ensureNfsPool } from "./pool.ts";
import { probeNfs } from "./probe.ts";
import { type NfsConfig, type NfsSpec, nfsClusterOn, nfsConfig, nfsFingerprint, nfsSpec } from "./spec.ts";
import { hiddenExports, shownExports } from "./stored-exports.ts";

/** The NFS gateway, `ganesha.nfsd`. */
export const nfsKind: ServiceKind<NfsSpec, NfsConfig, LocalNfsGateway> = {
  type: "nfs",
  title: "NFS gateway",
  outage: "All NFS shares are offline.",
  spec: nfsSpec,
  linkedProperties: { placement: ["binds", "others", "followsVip"] },
  memberProperties: ["ports"],
  config: nfsConfig,
  packages: [
    { name: "nfs-ganesha", binary: "ganesha.nfsd" },
    { name: "nfs-ganesha-ceph", files: inLibraries("ganesha/libfsalceph.so") },
  ],
  poolApplication: "nfs",
  cephx: {
    // A gateway is a client of every file system, and decides itself which directories it exports.
    capabilities: {
      mon: "profile fs-client",
      mds: "allow rw",
      osd: `allow rw tag cephfs *=*, allow rw pool=${nfsPool}`,
    },
    formerCapabilities: { mon: "allow r" },
    // The user is named after the rank, because it moves to another host together with the clients' locks.
    entity(body) {
      const identity = identityOf(body);
      return identity === null ? null : `client.${nfsUser(identity)}`;
    },
    mountsCephFs: true,
    inServiceMap: false,
    survivesBlocklist: false,
  },
  fingerprint: nfsFingerprint,
  configFor(spec, peer, owner) {
    const { cluster, port, minVersion } = nfsClusterOn(spec, peer ?? "");
    const ownPort = spec.ports?.[owner ?? peer ?? ""];
    return { cluster, port: ownPort ?? port, bind: spec.binds?.[peer ?? ""] ?? spec.bind, minVersion };
  },
  settingsOwners: ({ ports = {} }) => Object.keys(ports).sort(),
  listensAt: ({ bind, port }) => ({ address: bind, ports: [port] }),
  probeAt: probeNfs,
  restartDelay: describeSlowClients,
  announce: nfsAnnouncements,
  placement: nfsPlacement,
  followsVirtualIp: ({ followsVip }) => followsVip === true,
  url: ({ bind, port }, address) => `nfs://${hostPort(bind ?? address, port)}`,
  summary: ({ port }) => ({ port }),
  group: ({ cluster }) => cluster,
  async prepare({ rank }, ceph, call) {
    if (rank === null)
      return { abandon: "the NFS gateway was not assigned a rank (its number in the NFS cluster)" };
    await ensureNfsPool(ceph, call);
    await disableEarlyReplies(ceph, call);
    return {};
  },
  daemon: (node) => new LocalNfsGateway(node),
};

/** One DNS-SD instance for each export that a gateway serves. File managers read the export from the key `path`. */
export function nfsAnnouncements({ bind, port }: NfsConfig, context: AnnouncementContext): Announcement[] {
  // An export that the next format will suspend is not advertised in the meantime either.
  const exports = shownExports({ ...context, format: newestFormat });
  const unserved = [
    ...hiddenExports(exports).map(({ pseudo }) => pseudo),
    ...(context.facts.missingExports ?? []),
  ];
  const bound = bind === null || ["0.0.0.0", "::"].includes(canonicalAddress(bind)) ? null : bind;
  const address = nfsSpec.safeParse(context.services.nfs).data?.followsVip ? heldVirtualIp(context) : bound;
  return exports
    .filter(({ pseudo }) => !unserved.includes(pseudo))
    .map(({ pseudo }) => ({ type: "_nfs._tcp", suffix: pseudo, address, port, txt: [`path=${pseudo}`] }));
}

import { entityOf } from "#ceph/daemons/keyed-daemon.ts";
import { disableEarlyReplies } from "#control/services/early-replies.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { sharesDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import { hostPort } from "#ids/host-port.ts";
import { smbAnnouncements } from "./announcements.ts";
import { gatewayMemoryBytes } from "./connection-limit.ts";
import { LocalSmbGateway } from "./local-gateway.ts";
import { smbPlacement } from "./placement.ts";
import { probeSmb } from "./probe.ts";
import { routes } from "./routes.ts";
import { sambaPackages } from "./samba.ts";
import { type SmbConfig, type SmbSpec, smbConfig, smbFingerprint, smbSettings, smbSpec } from "./spec.ts";

/** The SMB gateway, Samba's `smbd`. */
export const smbKind: ServiceKind<SmbSpec, SmbConfig, LocalSmbGateway> = {
  type: "smb",
  title: "SMB gateway",
  outage: "All SMB shares are offline.",
  spec: smbSpec,
  config: smbConfig,
  packages: sambaPackages,
  defaultCount: 1,
  memoryBytes: gatewayMemoryBytes,
  cephx: {
    // Samba mounts the root of a file system. Without the flag `s`, no client can create or delete a snapshot.
    capabilities: {
      mon: "profile fs-client",
      mds: `allow r, allow rw path=${sharesDirectory}`,
      osd: "allow rw tag cephfs data=*",
    },
    entity: ({ handle }) => entityOf("smb", handle),
    mountsCephFs: true,
    mountsPerConnection: true,
    inServiceMap: false,
    survivesBlocklist: false,
  },
  fingerprint: smbFingerprint,
  configFor: (spec) => smbSettings.parse(spec),
  listensAt: ({ port }) => ({ address: null, ports: [port] }),
  probeAt: probeSmb,
  placement: async (round) => smbPlacement(round),
  followsVirtualIp: ({ targets }) => targets.length === 0,
  openFilesRoute: routes.smbOpenFiles,
  endangeredFilesRoute: routes.smbEndangeredFiles,
  url: ({ port }, address) => `smb://${hostPort(address, port)}`,
  announce: smbAnnouncements,
  summary: ({ port, isUnencrypted }) => ({ port, encrypted: !isUnencrypted }),
  async prepare({ predecessors = [] }, ceph, call) {
    // smbd opens a CephFS session for each connection. Without its key, a predecessor cannot open another one.
    for (const handle of predecessors) await ceph.authRemove(entityOf("smb", handle), call);
    await disableEarlyReplies(ceph, call);
    return {};
  },
  daemon: (node) => new LocalSmbGateway(node),
};

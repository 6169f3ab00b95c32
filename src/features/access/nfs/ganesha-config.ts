import { z } from "zod";
import { checkedAddress, configText } from "#ceph/config/config-text.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { distinctClients } from "#features/storage/share-volumes/common-clients.ts";
import { clientAddress } from "#features/storage/share-volumes/names.ts";
import { fileOwnerId } from "#features/storage/share-volumes/stored-shares.ts";
import { ipAddress, isIpNetwork } from "#ids/address.ts";
import { type NfsIdentity, nfsClusterId, nfsName, nfsPath, nfsSquash, nfsUser } from "./names.ts";

const port = z.int().min(1).max(65_535);
/** The settings of a gateway: where it listens, and which NFS versions it accepts. */
export const nfsSettings = z.object({
  cluster: nfsClusterId,
  port,
  /** Null means all addresses of the host. */
  bind: ipAddress.nullable(),
  /** The lowest accepted minor version of NFSv4. */
  minVersion: z.int().min(0).max(2),
});
export type NfsSettings = z.infer<typeof nfsSettings>;

/** A directory of a file system that clients can mount (ganesha-export-config(8)). */
export const nfsExport = z.object({
  /** The ID is part of the clients' file handles, so it is the same on every gateway and never changes. */
  id: z.int().min(1).max(65_535),
  /** The path that clients mount. */
  pseudo: nfsPath,
  fs: z.string().regex(/^[A-Za-z0-9._-]{1,200}$/),
  path: nfsPath,
  readOnly: z.boolean(),
  squash: nfsSquash,
  /** If the list is empty, every client that reaches the gateway may mount the export. */
  clients: z.array(clientAddress).max(64),
  /** Set if the export belongs to a share, and so must not outlive it. */
  ofShare: z.literal(true).exactOptional(),
});
export type NfsExport = z.infer<typeof nfsExport>;

/**
 * How ganesha records in RADOS which clients may reclaim locks after a restart (ganesha-core-config(8),
 * RecoveryBackend).
 */
export type NfsRecovery = "rados_ng" | "rados_cluster";
/** The pool in which the gateways record which clients may reclaim locks. Each NFS cluster has its own namespace. */
export const nfsPool = ".nfs";
/** The object in that pool that records whether the gateway with this rank is in its grace period (`rados_cluster`). */
export const graceObjectOf = (rank: number): string => `grace_node${rank}`;

const squashModes = { none: "No_Root_Squash", root: "Root_Squash", all: "All_Squash" } as const;
const versions = [0, 1, 2];
/**
 * An idle Linux client notices a new server after two thirds of the lease time, and all other clients wait for it. The
 * grace period must not be shorter than the lease of the previous server (RFC 8881, section 8.4.2.1), which is 60 seconds
 * by default. Old versions of ganesha keep their defaults, because they drop a client's locks as soon as its lease ends.
 */
const recoveryTimes = ["\tLease_Lifetime = 20;", "\tGrace_Period = 60;"];

/**
 * Renders the configuration of `ganesha.nfsd` (ganesha-config(8), ganesha-core-config(8), ganesha-ceph-config(8)). The
 * recovery records in RADOS, and the names by which clients and metadata servers know the gateway, derive from its rank
 * and not from its host. `conf` is the path of ceph.conf, and `major` is the first number of ganesha's version.
 */
export function ganeshaConfig(
  settings: NfsSettings,
  exports: readonly NfsExport[],
  own: {
    readonly rank: number;
    readonly conf: string;
    readonly recovery: NfsRecovery;
    readonly major: number;
  },
): string {
  const identity: NfsIdentity = { cluster: settings.cluster, rank: own.rank };
  const user = nfsUser(identity);
  if (!/^[A-Za-z0-9._-]+$/.test(user) || !/^\/[A-Za-z0-9._/-]+$/.test(own.conf)) {
    throw new MicrocephError(
      "USAGE",
      "the user name or the configuration path of the NFS gateway contains characters that are not allowed",
      { data: { user, ...own } },
    );
  }
  const { port: listenPort, bind, minVersion } = settings;
  // An earlier version would reject these parameters.
  const since15 = (...lines: string[]): string[] => (own.major >= 15 ? lines : []);
  const seen = new Set<number>();
  const blocks = [...exports]
    .sort((a, b) => (a.pseudo < b.pseudo ? -1 : 1))
    // Two exports that were created at the same time on two nodes may have the same ID, and ganesha would reject both.
    .filter(({ id }) => !seen.has(id) && seen.add(id))
    .flatMap((one) => exportBlock(one, user));
  return configText([
    "# Written by microcephd; changes here are overwritten.",
    "NFS_CORE_PARAM {",
    // With this option, ganesha names its records in RADOS after its rank (-I) instead of its host.
    "\tClustered = true;",
    "\tEnable_NLM = false;",
    "\tEnable_RQUOTA = false;",
    // Without this option, ganesha 6 and later exit in a container that lacks CAP_SYS_RESOURCE. Earlier versions only
    // log that the option is unknown.
    "\tAllow_Set_Io_Flusher_Fail = true;",
    "\tProtocols = 4;",
    `\tNFS_Port = ${listenPort};`,
    ...(bind === null ? [] : [`\tBind_Addr = ${checkedAddress("address", bind)};`]),
    "}",
    "NFSv4 {",
    "\tDelegations = false;",
    // A copy on the server continues in the background, and has not been tested with a failover. Clients copy instead.
    ...since15("\tCopy_Offload = false;"),
    // Owners are sent as numeric IDs, so clients and gateways need no common user names.
    "\tOnly_Numeric_Owners = true;",
    `\tRecoveryBackend = ${own.recovery};`,
    ...(own.recovery === "rados_cluster" ? recoveryTimes : []),
    `\tServer_Owner = "${nfsName(identity)}";`,
    `\tServer_Scope = "${settings.cluster}";`,
    `\tMinor_Versions = ${versions.filter((version) => version >= minVersion).join(", ")};`,
    "}",
    "RADOS_KV {",
    `\tceph_conf = "${own.conf}";`,
    `\tuserid = "${user}";`,
    `\tnodeid = "${nfsName(identity)}";`,
    `\tpool = "${nfsPool}";`,
    `\tnamespace = "${settings.cluster}";`,
    ...(own.recovery === "rados_cluster" ? [`\tgrace_oid = "${graceObjectOf(own.rank)}";`] : []),
    "}",
    // With Kerberos active, ganesha resolves the host name twice before it serves, and each lookup can take ten
    // seconds.
    "NFS_KRB5 {",
    "\tActive_krb5 = false;",
    "}",
    // If the host has certificates in /etc/ganesha, ganesha would offer its administration on port 50051.
    ...since15("GRPC {", "\tGrpc_Enable = false;", "}"),
    // With these settings, the log names a client that is refused for its NFS version, and is otherwise the same.
    "LOG {",
    "\tCOMPONENTS { NFS_V4 = INFO; }",
    "\tFORMAT { CLIENTIP = true; FILE_NAME = false; LINE_NUM = false; }",
    "}",
    "EXPORT_DEFAULTS {",
    "\tProtocols = 4;",
    "\tTransports = TCP;",
    "\tSecType = sys;",
    "}",
    ...blocks,
  ]);
}

/** The IDs of the exports in a configuration that `ganeshaConfig` has rendered. */
export function exportIdsIn(config: string): Set<number> {
  return new Set([...config.matchAll(/^\tExport_Id = (\d+);$/gm)].map(([, id]) => Number(id)));
}

function exportBlock(one: NfsExport, user: string): string[] {
  const access = one.readOnly ? "RO" : "RW";
  const isOpen = one.clients.length === 0;
  const squash = `Squash = ${squashModes[one.squash]};`;
  return [
    "EXPORT {",
    `\tExport_Id = ${one.id};`,
    `\tPseudo = "${one.pseudo}";`,
    `\tPath = "${one.path}";`,
    `\tAccess_Type = ${isOpen ? access : "None"};`,
    `\t${squash}`,
    ...(one.ofShare && one.squash === "all"
      ? [`\tAnonymous_Uid = ${fileOwnerId};`, `\tAnonymous_Gid = ${fileOwnerId};`]
      : []),
    // Other gateways and CephFS mounts change files too. This also makes ganesha check a cached directory before each
    // use. Not `Dir_Chunk = 0`, as in ganesha's sample: with it, listings show outdated sizes.
    "\tAttr_Expiration_Time = 0;",
    "\tFSAL {",
    "\t\tName = CEPH;",
    `\t\tUser_Id = "${user}";`,
    `\t\tFilesystem = "${one.fs}";`,
    "\t}",
    ...(isOpen
      ? []
      : [
          "\tCLIENT {",
          // ganesha 9 rejects an export that lists a client twice, even in different spellings.
          `\t\tClients = ${distinctClients(one.clients).map(client).join(", ")};`,
          `\t\tAccess_Type = ${access};`,
          `\t\t${squash}`,
          "\t}",
        ]),
    "}",
  ];
}

function client(text: string): string {
  return checkedAddress(isIpNetwork(text) ? "network" : "address", text);
}

import { readdirSync, statSync, truncateSync } from "node:fs";
import { join, relative } from "node:path";

export const damages = ["emptied", "truncated", "zeroed"] as const;
export type FileDamage = (typeof damages)[number];

/** Damages a file in place. A file that is zeroed gets at least one byte. */
export function damageFile(path: string, damage: FileDamage): void {
  const { size } = statSync(path);
  truncateSync(path, damage === "truncated" ? Math.floor(size / 2) : 0);
  if (damage === "zeroed") truncateSync(path, Math.max(size, 1));
}

export interface FileKind {
  readonly name: string;
  readonly pattern: RegExp;
  /**
   * How the node deals with damage:
   * - `copied`: the file is restored from its spare copy.
   * - `spare`: the file is such a copy, and is written again.
   * - `derived`: the file is written again or discarded, or its content is not needed.
   * - `replicated`: the other members replace the store (test/long/damaged-store.test.ts).
   * - `disk`: the file is an OSD's disk, and is reported as a failed disk (test/long/failing-disks.test.ts).
   */
  readonly repair: "copied" | "spare" | "derived" | "replicated" | "disk";
  /** True if a healthy node with all services may lack such a file. */
  readonly isOptional: boolean;
}

const kind = (repair: FileKind["repair"], name: string, pattern: string, isOptional = false): FileKind => ({
  ...{ repair, name, isOptional },
  pattern: new RegExp(`^(?:${pattern.replaceAll("*", "[^/]+").replaceAll("…", ".+")})$`),
});
const optional = true;

/** Every kind of regular file in a state directory. In a pattern, `*` is part of a name, and `…` is any path. */
export const fileKinds: readonly FileKind[] = [
  kind("copied", "the node's key", "node.key"),
  kind("copied", "keyrings of daemons", "data/*/ceph-*/keyring"),
  kind("copied", "settings of gateways", "data/(rgw|nfs|smb|ingress)/*/(settings|told|server).json"),
  kind("copied", "certificates of gateways", "data/(rgw|ingress)/*/*[.](crt|key|pem)"),
  kind("copied", "records of a monitor", "data/mon/*/((microceph|halted).json|kv_backend|min_mon_release)"),
  kind("copied", "records of an OSD", "data/osd/*/(fsid|type|kv_backend|(parts|devices).json)"),
  kind("copied", "command lines of daemons", "supervisors/*/(spec.json|run.sh)"),
  kind("copied", "keyrings of the kernel", "conf/ceph.client.kernel-*.keyring", optional),
  kind("spare", "spare copies", "node.key.copy|copies/*"),
  kind("derived", "the daemon's lock", "daemon.lock(-journal)?"),
  kind(
    "derived",
    "Ceph's configuration",
    "conf/(ceph.conf|ceph(.client.admin)?.keyring|public-network-only)",
  ),
  kind("derived", "packages of updates", "updates/*", optional),
  kind("derived", "files of imported sites", "conf/[a-z0-9]+[.](conf|keyring)", optional),
  kind("derived", "generated NFS configuration", "data/nfs/*/ganesha.conf"),
  kind("derived", "generated relay configuration", "data/rgw-relay/*/haproxy.cfg"),
  kind("derived", "generated ingress configuration", "data/ingress/*/(haproxy.cfg|keepalived.*|check-*)"),
  kind("derived", "Samba's configuration and databases", "data/smb/(samba/…|*/smbpasswd)"),
  kind("derived", "the manager's Python files", "data/mgr/*/(modules|python)/…"),
  kind("derived", "notes of a monitor", "data/mon/*/(ceph_version_when_created|created_at|external_log_to)"),
  kind(
    "derived",
    "values of an OSD's label",
    "data/osd/*/(bfm_*|bluefs|ceph_*|created_at|elastic_shared_blobs|magic|mkfs_done|require_osd_release|whoami)",
  ),
  kind("derived", "markers of an OSD", "data/osd/*/(ready|stopped|notice)"),
  kind(
    "derived",
    "state of supervisors",
    "supervisors/*/(child(.lock)?|lock|log(.1)?|ran|root-reason|run-files|status|stop|supervisor.pid)",
  ),
  kind("derived", "process IDs and the ingress's priority", "run(-gateway)?/*[.](pid([.]*)?|precedence)"),
  kind("derived", "records of etcd", "etcd/(etcd.log(.1)?|etcd.pid|started|decision)"),
  kind("derived", "restic's cache", "backup/cache/…"),
  kind("derived", "logs", "logs/*"),
  kind("derived", "crash reports", "data/crash/…", optional),
  kind("derived", "markers of the node", "runtime.version|reset.json|window-shut|zeroings.json", optional),
  kind("derived", "files that were set aside", "(node.key|state.db)[.]*-*|etcd/data[.]…|kept/…", optional),
  kind("replicated", "the local store, with the document and the journal", "state.db(-wal|-shm)?"),
  kind("replicated", "etcd's data", "etcd/data/member/(snap|wal)/*"),
  kind("replicated", "the monitor's store", "data/mon/*/store.db/*"),
  kind("disk", "the loop file of an OSD", "data/osd/*/osd-backing.img"),
];

/** The regular files in a state directory. `kind` is undefined for a file that belongs to no listed kind. */
export function stateFiles(state: string): { path: string; name: string; kind: FileKind | undefined }[] {
  // Not `recursive`, which follows the links to the manager's modules.
  const below = (directory: string): string[] =>
    readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      // A name with a leading dot belongs to a file that is being written.
      return entry.isDirectory() ? below(path) : entry.isFile() && !entry.name.startsWith(".") ? [path] : [];
    });
  return below(state).map((path) => {
    const name = relative(state, path);
    return { path, name, kind: fileKinds.find(({ pattern }) => pattern.test(name)) };
  });
}

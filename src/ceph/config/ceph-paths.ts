import { Buffer } from "node:buffer";
import { join } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";

/** The paths of one node's Ceph files, below the node's state directory. */
export interface CephPaths {
  readonly state: string;
  readonly conf: string;
  readonly cephConf: string;
  readonly adminKeyring: string;
  /** A copy of the admin keyring under the name that MicroCeph's integrations expect. */
  readonly cephKeyring: string;
  readonly data: string;
  readonly run: string;
  /**
   * The directory for the sockets and PID files of unprivileged gateways. It is separate from the directory `run`,
   * because gateways must not be able to write there.
   */
  readonly gatewayRun: string;
  /**
   * The Unix socket on which our Ceph manager module calls microcephd's API. The socket serves only the API routes that
   * the module needs.
   */
  readonly managerSocket: string;
  readonly logs: string;
  readonly crash: string;
  readonly supervisors: string;
  /** The directory in which a monitor's store is rebuilt from the OSDs. It contains the OSDs' keys. */
  readonly rebuild: string;
  /** The directory for the spare copies of the daemons' small files. It contains their keys. */
  readonly copies: string;
  /** The data directory of a daemon, such as `<state>/data/osd/ceph-3`. */
  dataDir(type: string, id: string | number): string;
  /** The admin socket of a daemon, such as `<state>/run/ceph-osd.3.asok`. */
  adminSocket(type: string, id: string | number): string;
}

export function cephPaths(state: string): CephPaths {
  const conf = join(state, "conf");
  const data = join(state, "data");
  const run = join(state, "run");
  return {
    state,
    conf,
    cephConf: join(conf, "ceph.conf"),
    adminKeyring: join(conf, "ceph.client.admin.keyring"),
    cephKeyring: join(conf, "ceph.keyring"),
    data,
    run,
    gatewayRun: join(state, "run-gateway"),
    managerSocket: join(state, "manager.socket"),
    logs: join(state, "logs"),
    crash: join(data, "crash"),
    supervisors: join(state, "supervisors"),
    rebuild: join(state, "monitor-rebuild"),
    copies: join(state, "copies"),
    dataDir: (type, id) => join(data, type, `ceph-${id}`),
    adminSocket: (type, id) => join(run, `ceph-${type}.${id}.asok`),
  };
}

/** The longest path of a Unix socket. `sun_path` holds 108 bytes, including the terminating NUL (unix(7)). */
export const socketPathLimit = 107;

/**
 * Throws PATH_TOO_LONG if one of this node's socket paths would be too long. Only the longest paths are checked: a
 * client's socket name contains a PID, and a daemon's socket name contains the handle or the OSD's ID.
 */
export function checkSocketPaths(paths: CephPaths, handle: string): void {
  checkSocketLengths([
    paths.adminSocket("mon", handle),
    join(paths.run, "ceph-client.admin.4194304.asok"),
    paths.adminSocket("osd", 99999),
  ]);
}

/** Throws PATH_TOO_LONG if one of these paths does not fit into a socket address. */
export function checkSocketLengths(sockets: readonly string[]): void {
  for (const path of sockets) {
    const bytes = Buffer.byteLength(path);
    if (bytes > socketPathLimit) {
      throw new MicrocephError(
        "PATH_TOO_LONG",
        `the socket path ${path} would be ${bytes} bytes long; Linux allows at most ${socketPathLimit}`,
        { data: { path, bytes, limit: socketPathLimit } },
      );
    }
  }
}

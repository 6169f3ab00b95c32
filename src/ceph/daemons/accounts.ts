import { join } from "node:path";
import type { CephPaths } from "../config/ceph-paths.ts";
import type { Account } from "../runner/runner.ts";

/**
 * The Unix user that runs Ceph's core daemons. packaging/deb/microceph.sysusers creates this user and `gatewayUser`.
 */
export const daemonUser = "microceph-daemon";
/** The user of the gateways, which serve clients that have no Ceph key. */
export const gatewayUser = "microceph-gateway";

/**
 * The permissions of a file that root writes into a daemon's directory, and that the unprivileged daemon must be able
 * to read.
 */
export const daemonReadable = 0o640;

/**
 * Makes libcephfs act as root. By default it acts as the process's user, but a daemon that serves or copies
 * files needs access to all files.
 */
export const cephfsAsRoot = { CEPH_ARGS: "--client-mount-uid=0 --client-mount-gid=0" } as const;

interface Daemon extends Partial<Omit<Account, "user" | "home">> {
  readonly home: string;
  /** Ceph's name of the daemon, such as `osd.3`. It names the daemon's log and PID file. */
  readonly entity?: string;
}

/**
 * The unprivileged account (Unix user and directories) under which a daemon runs. Use this for a daemon whose admin
 * socket is in `paths.run`.
 */
export function daemonAccount(paths: CephPaths, { args = [], ...daemon }: Daemon): Account {
  // The run directory has the sticky bit, so that daemons cannot replace the temporary directories that microcephd
  // keeps there.
  const run = { path: paths.run, owner: `root:${daemonUser}`, mode: "1775" };
  // The daemon does not write its own PID file. Root writes the file instead, for two reasons. First, the unprivileged
  // daemon could not write the file on a disk where only root's reserved blocks are free. Second, Ceph's tools and
  // earlier versions of microcephd run as root, and fs.protected_regular would keep them from overwriting a stale PID
  // file that another user owns.
  return account(paths, daemonUser, run, { ...daemon, args: ["--pid-file=", ...args] });
}

/**
 * The account of a gateway. A gateway must put its sockets and PID files into `paths.gatewayRun`, the only directory
 * that the gateway's user owns.
 */
export function gatewayAccount(paths: CephPaths, { capabilities = [], ...gateway }: Daemon): Account {
  const run = { path: paths.gatewayRun, owner: `${gatewayUser}:${gatewayUser}`, mode: "750" };
  return account(paths, gatewayUser, run, {
    ...gateway,
    capabilities: ["net_bind_service", ...capabilities],
  });
}

function account(
  paths: CephPaths,
  user: string,
  run: Account["directories"][number],
  { entity, logs = [], ...daemon }: Daemon,
): Account {
  const ownLog = entity === undefined ? [] : [{ path: join(paths.logs, `ceph-${entity}.log`), mode: "644" }];
  return {
    user,
    store: null,
    reads: [paths.cephConf],
    directories: [run, { path: paths.crash, owner: `${daemonUser}:${gatewayUser}`, mode: "1770" }],
    logs: [...ownLog, ...logs],
    staleFiles: [],
    pidFile: entity === undefined ? null : join(paths.run, `${entity}.pid`),
    socketLink: null,
    capabilities: [],
    args: [],
    env: {},
    ...daemon,
  };
}

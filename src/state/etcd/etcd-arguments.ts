import { MicrocephError } from "#errors/microceph-error.ts";
import type { Handle } from "#ids/ids.ts";

export interface EtcdVersion {
  readonly major: number;
  readonly minor: number;
  readonly text: string;
}

/** Raft's heartbeat interval and election timeout. etcd requires the timeout to be at least five heartbeats. */
export interface EtcdTimers {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

/**
 * The heartbeat interval is longer than etcd's default, because Raft heartbeats are most of an idle voter's work.
 * Heartbeats are tunnelled through microcephd. Each heartbeat therefore wakes microcephd twice on the Raft leader and
 * twice on each follower.
 *
 * The election timeout is longer than etcd's default too, because a voter neither sends nor answers heartbeats while it
 * flushes its log. On an SD card or a busy hard disk, a flush takes seconds. With a shorter timeout, a majority that
 * needs such a voter never keeps a leader. `replaceRaftLeader` avoids the wait when the leader has really failed.
 */
export const defaultTimers: EtcdTimers = { heartbeatMs: 500, electionMs: 5000 };

/** etcd raises the TTL of a lease to one and a half election timeouts. */
export const shortestTtlSeconds: number = Math.ceil((1.5 * defaultTimers.electionMs) / 1000);

/**
 * A negative quota turns etcd's quota off. At its quota, etcd grants no lease, so the cluster would have no leader. The
 * database consists of the journal, so nothing could be deleted to end that state.
 */
const noQuota = -1;
/** The maximum length of a Unix socket path on Linux, in bytes without the final NUL. */
const socketPathLimit = 107;

/**
 * The file name of etcd's client socket. etcd interprets `unix://client:1` in `--listen-client-urls` as the file
 * `client:1` in its working directory. The name has to be relative, because etcd refuses an absolute path there.
 */
export const clientSocketName = "client:1";
export const dataDirectoryName = "data";

/**
 * The URL by which the other etcd members address a voter. The URL never changes, because it depends only on the
 * handle.
 */
export function peerUrlOf(handle: Handle): string {
  return `unix://${handle}:0`;
}

/** The name of the socket file that a peer URL refers to, in every voter's etcd directory. */
export function peerSocketName(handle: Handle): string {
  return `${handle}:0`;
}

/** The handle in a URL from `peerUrlOf`, or undefined for any other URL. */
export function handleOfPeerUrl(url: string): string | undefined {
  return /^unix:\/\/([a-z0-9-]+):0$/.exec(url)?.[1];
}

/** Returns the path, or throws PATH_TOO_LONG if it is too long for a Unix socket. */
export function checkSocketPath(path: string): string {
  const length = Buffer.byteLength(path);
  if (length > socketPathLimit) {
    throw new MicrocephError("PATH_TOO_LONG", `the socket path ${path} is too long (${length} bytes)`, {
      data: { path, limit: socketPathLimit },
    });
  }
  return path;
}

/** Parses the output of `etcd --version`. Throws MISSING_PROGRAM for versions before 3.4, which have no learners. */
export function parseVersion(output: string): EtcdVersion {
  const match = /^etcd Version: ((\d+)\.(\d+)\.\S+)/m.exec(output);
  const version = { major: Number(match?.[2]), minor: Number(match?.[3]), text: match?.[1] ?? "unknown" };
  if (!match || version.major < 3 || (version.major === 3 && version.minor < 4)) {
    throw new MicrocephError("MISSING_PROGRAM", `etcd 3.4 or later is needed, found ${version.text}`, {
      data: { program: "etcd", version: version.text },
    });
  }
  return version;
}

export interface EtcdArguments {
  readonly name: Handle;
  /** All voters and learners, this one included. */
  readonly peers: readonly { readonly name: Handle }[];
  readonly mode: "new" | "existing";
  readonly timers: EtcdTimers;
  /** etcd's cluster token, which prevents members of different clusters from communicating. */
  readonly token: string;
  /**
   * Passes `--force-new-cluster`, which makes this etcd a single-member cluster with its existing data. Used only when
   * the cluster is recovered.
   */
  readonly forceNewCluster?: boolean;
  /** The database size above which etcd refuses writes, as under earlier versions. Default: no limit. */
  readonly quotaBytes?: number | undefined;
}

/** etcd's command line. The socket names are relative, so the working directory must be the etcd directory. */
export function etcdArguments(options: EtcdArguments, version: EtcdVersion): string[] {
  const { name, peers, mode, timers } = options;
  const client = `unix://${clientSocketName}`;
  const all = [...new Set([name, ...peers.map((peer) => peer.name)])];
  const values: Record<string, string | number | boolean> = {
    name,
    "data-dir": dataDirectoryName,
    "listen-client-urls": client,
    "advertise-client-urls": client,
    "listen-peer-urls": peerUrlOf(name),
    "initial-advertise-peer-urls": peerUrlOf(name),
    "initial-cluster": all.map((member) => `${member}=${peerUrlOf(member)}`).join(","),
    "initial-cluster-state": mode,
    "initial-cluster-token": options.token,
    "heartbeat-interval": timers.heartbeatMs,
    "election-timeout": timers.electionMs,
    "auto-compaction-mode": "periodic",
    "auto-compaction-retention": "1h",
    "quota-backend-bytes": options.quotaBytes ?? noQuota,
    // Without pre-vote, a member that returns from a pause or a partition would force an election although the Raft
    // leader is healthy.
    "pre-vote": true,
    logger: "zap",
    "log-outputs": "stderr",
    "log-level": "info",
    // etcd 3.6 has removed the v2 API and this flag.
    ...(version.major === 3 && version.minor < 6 ? { "enable-v2": false } : {}),
    ...(options.forceNewCluster ? { "force-new-cluster": true } : {}),
  };
  return Object.entries(values).map(([flag, value]) => `--${flag}=${value}`);
}

import { isEndpoint } from "../../ids/address.ts";
import { monitorPorts } from "../config/monitor-address.ts";
import { hostOf } from "../plan/moves.ts";
import type { DaemonDeps } from "./deps.ts";

/**
 * After this many consecutive retransmissions, TCP pauses for three seconds, and each further pause is twice as
 * long.
 */
const manyRetransmissions = 4;
/** The ports on which OSDs, managers and metadata servers listen (ms_bind_port_min, ms_bind_port_max). */
const daemonPorts = { first: 6800, last: 7568 };
const deadlineMs = 5_000;

/**
 * Matches the line of `ss` for a socket that is retransmitting. It captures both endpoints and the number of
 * attempts.
 */
const retransmitting = /^\s*\d+\s+\d+\s+(\S+)\s+(\S+)\s+timer:\(on,[^,]*,(\d+)\)/;

/**
 * Resets Ceph's connections to a host that is back online, if TCP is still backing off on those connections. TCP would
 * retransmit only after up to two minutes (RFC 6298, section 5.5), and until then elections fail and writes block.
 * After a reset, Ceph reconnects and resends unacknowledged messages. A kernel without INET_DIAG_DESTROY ignores the
 * reset.
 * @returns the number of stuck connections
 */
export async function resetStuckConnections(
  { run }: Pick<DaemonDeps, "run">,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  const ss = (...args: string[]) =>
    run("ss", ["--tcp", "--numeric", "--no-header", ...args], { deadlineMs, signal });
  const { stdout } = await ss("--options", "state", "established");
  let stuck = 0;
  for (const line of stdout.split("\n")) {
    const [, own, other, tries] = retransmitting.exec(line) ?? [];
    if (!isEndpoint(own) || !isEndpoint(other) || Number(tries) < manyRetransmissions) continue;
    if (!addresses.includes(hostOf(other)) || ![own, other].some(isOfCeph)) continue;
    await ss("--kill", "src", own, "dst", other);
    stuck += 1;
  }
  return stuck;
}

function isOfCeph(endpoint: string): boolean {
  const port = Number(endpoint.slice(endpoint.lastIndexOf(":") + 1));
  return (
    Object.values<number>(monitorPorts).includes(port) ||
    (port >= daemonPorts.first && port <= daemonPorts.last)
  );
}

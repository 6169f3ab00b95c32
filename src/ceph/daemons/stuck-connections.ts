import { isEndpoint } from "../../ids/address.ts";
import { monitorPorts } from "../config/monitor-address.ts";
import { hostOf } from "../plan/moves.ts";
import type { DaemonDeps } from "./deps.ts";

/** After so many retransmissions in a row TCP pauses for three seconds, and twice as long after each further one. */
const manyRetransmissions = 4;
/** Where OSDs, managers and metadata servers listen (ms_bind_port_min, ms_bind_port_max). */
const daemonPorts = { first: 6800, last: 7568 };
const deadlineMs = 5_000;

/** A line of `ss` about a socket whose retransmission timer runs: its two ends, and how often it has tried. */
const retransmitting = /^\s*\d+\s+\d+\s+(\S+)\s+(\S+)\s+timer:\(on,[^,]*,(\d+)\)/;

/**
 * Reset the connections of Ceph on which this host still waits for one that is back. TCP would try them again after
 * up to two minutes (RFC 6298, section 5.5), and until then monitors elect in vain and writes wait; Ceph connects anew and
 * sends again what was not acknowledged. A kernel without INET_DIAG_DESTROY leaves them. @returns how many were stuck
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

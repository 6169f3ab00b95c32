import { isEndpoint } from "#ids/address.ts";
import { monitorPorts } from "../config/monitor-address.ts";
import { hostOf } from "../plan/moves.ts";
import type { DaemonDeps } from "./deps.ts";
import { portOf, resetTcpSocket, tcpSockets } from "./tcp-sockets.ts";

/**
 * After this many consecutive retransmissions, TCP pauses for three seconds, and each further pause is twice as
 * long.
 */
const manyRetransmissions = 4;
/** The ports on which OSDs, managers and metadata servers listen (ms_bind_port_min, ms_bind_port_max). */
const daemonPorts = { first: 6800, last: 7568 };

/**
 * Resets Ceph's connections to a host that is back online, if TCP is still backing off on those connections. TCP would
 * retransmit only after up to two minutes (RFC 6298, section 5.5), and until then elections fail and writes block.
 * After a reset, Ceph reconnects and resends unacknowledged messages.
 * @returns the number of stuck connections
 */
export async function resetStuckConnections(
  deps: Pick<DaemonDeps, "run">,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  let stuck = 0;
  for (const socket of await tcpSockets(deps, ["established"], [], signal)) {
    const { own, peer, retransmissions } = socket;
    if (!isEndpoint(own) || !isEndpoint(peer) || retransmissions < manyRetransmissions) continue;
    if (!addresses.includes(hostOf(peer)) || ![own, peer].some(isOfCeph)) continue;
    await resetTcpSocket(deps, socket, signal);
    stuck += 1;
  }
  return stuck;
}

function isOfCeph(endpoint: string): boolean {
  const port = portOf(endpoint);
  return (
    Object.values<number>(monitorPorts).includes(port) ||
    (port >= daemonPorts.first && port <= daemonPorts.last)
  );
}

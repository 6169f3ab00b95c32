// A client that awaits a reply sends nothing, so it does not notice that the virtual IP has moved to another host. The
// other members therefore keep a list of the holder's connections, and its successor resets them, as CTDB does.

import { setTimeout as delay } from "node:timers/promises";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { listens } from "#ceph/daemons/listens.ts";
import { plainHost, portOf, tcpSockets } from "#ceph/daemons/tcp-sockets.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { heldVirtualIps } from "#node/member/facts/held-virtual-ips.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { readFrom } from "#node/member-job.ts";
import { virtualIpHolders } from "#node/services/placed-report.ts";
import { pollUntil } from "#process/wait-until.ts";
import { runPythonTask } from "#python/task.ts";
import { type ClientConnection, ingressEndpoints, maxConnections } from "./contract.ts";
import { ingressKind } from "./kind.ts";

const deadlineMs = 5_000;
/** Changes of the document run the reconciler too, and need not each cause a request. */
const refreshIntervalMs = 5_000;
/** After this time, the clients have noticed the failure by themselves. */
const gatewayTimeoutMs = 180_000;
/** A segment can be lost, and a client answers at most two such segments in a second. */
const repeatDelaysMs = [0, 1_000, 2_000];

/** The connections that clients have opened to an address of this host. */
export async function clientConnections(
  deps: Pick<DaemonDeps, "run">,
  address: string,
  signal: AbortSignal,
): Promise<ClientConnection[]> {
  // A listener has no peer port. /proc/net/tcp would need no process, but is slow with many sockets in TIME_WAIT.
  const filter = ["src", `[${address}]`, "or", "dport", "<", ":1"];
  const sockets = await tcpSockets(deps, ["listening", "established"], filter, signal);
  const { listeners = [], established = [] } = Object.groupBy(sockets, ({ peer }) =>
    peer.endsWith(":*") ? "listeners" : "established",
  );
  const ports = new Set(listeners.map(({ own }) => portOf(own)));
  return established
    .map(({ own, peer }) => ({ port: portOf(own), client: plainHost(peer), clientPort: portOf(peer) }))
    .filter(({ port }) => ports.has(port))
    .slice(0, maxConnections);
}

/** The clients' connections to the virtual IP. Throws NOT_READY unless this node holds the address. */
export async function ownConnections(
  deps: Pick<DaemonDeps, "run"> & { readonly memory: { get(key: string): unknown } },
  signal: AbortSignal,
): Promise<ClientConnection[]> {
  const [held] = heldVirtualIps(deps.memory, [], 0);
  if (held === undefined) throw new MicrocephError("NOT_READY", "this member does not hold the virtual IP");
  return await clientConnections(deps, held.address, signal);
}

/** Learns the holder's connections while another member holds the virtual IP, and resets them when this one gets it. */
export function resetInheritedConnections(member: MemberContext): Reconciler {
  const { cephNode, steadyNow, log } = member.deps;
  let known: readonly ClientConnection[] = [];
  let refreshAt = Number.NEGATIVE_INFINITY;
  return {
    triggers: ["document"],
    failureMessage: "could not reset the clients' connections to the previous holder of the virtual IP",
    run: async (signal) => {
      if (!cephNode.daemons.of(ingressKind).isHere) return;
      const [held] = heldVirtualIps(cephNode.deps.memory, [], 0);
      if (held !== undefined) {
        const isHeld = (): boolean => heldVirtualIps(cephNode.deps.memory, [], 0).length > 0;
        const byPort = Map.groupBy(known, ({ port }) => port);
        const resets = [...byPort].map(async ([port, connections]) => {
          if (await reset(held.address, port, connections, isHeld, signal))
            log.info(
              { port, connections: connections.length },
              "reset the connections to the previous holder of the virtual IP",
            );
        });
        await Promise.all(resets);
        // An address that this node has held only for a moment may soon come back.
        if (isHeld()) known = [];
        return;
      }
      const holder = virtualIpHolders(member).find((peer) => peer !== member.self);
      if (holder === undefined || steadyNow() < refreshAt) return;
      refreshAt = steadyNow() + refreshIntervalMs;
      // A holder that has just failed or released the address sends no list, and the last list is then the one that matters.
      const call = { deadlineMs: 1_000, signal };
      const reply = await readFrom(member, holder, "virtualIpConnections", call).catch(() => null);
      known = ingressEndpoints.virtualIpConnections.reply.safeParse(reply).data ?? known;
    },
  };
}

/**
 * Waits until the port accepts connections, because a client that is refused waits seconds before its next attempt.
 * @returns false if the port never did, or if this node has lost the address again
 */
async function reset(
  address: string,
  port: number,
  connections: readonly ClientConnection[],
  isHeld: () => boolean,
  signal: AbortSignal,
): Promise<boolean> {
  const isListening = async (): Promise<boolean | undefined> =>
    isHeld() && ((await listens({ host: address, port })) || undefined);
  if (!(await pollUntil(isListening, { deadlineMs: gatewayTimeoutMs, intervalMs: 200, signal })))
    return false;
  for (const delayMs of repeatDelaysMs) {
    await delay(delayMs, undefined, { signal });
    await runPythonTask(
      { name: "host.tickle:tickle", request: { address, connections } },
      { deadlineMs, signal },
    );
  }
  return true;
}

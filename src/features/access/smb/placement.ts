import { daemonBody, kinds } from "#control/decisions.ts";
import { followVirtualIp } from "#control/services/follow-virtual-ip.ts";
import { isUnconfirmed, lastDaemonDecisions } from "#control/services/placed-daemons.ts";
import type { PlacementRound, PlacementRules } from "#control/services/service-kind.ts";
import type { Handle } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import type { SmbConfig, SmbSpec } from "./spec.ts";

type Round = Pick<
  PlacementRound<SmbSpec, SmbConfig>,
  "spec" | "members" | "deployed" | "entries" | "virtualIp"
>;

/**
 * The gateway runs on the member that holds the virtual IP, so that clients reach it there without a proxy and Samba
 * sees their addresses. A gateway is deployed only when the removal of its predecessor is done.
 */
export function smbPlacement(round: Round): PlacementRules {
  const { spec, deployed, entries } = round;
  const isRemoving = lastDaemonDecisions(entries).some(
    ({ body, removes, entry }) => body.type === "smb" && removes && entry.state === "open",
  );
  return {
    removeFirst: true,
    ...(spec?.targets.length === 0 && followVirtualIp(round)),
    deploymentFields: (handle) =>
      isRemoving || deployed.some((one) => one.handle !== handle)
        ? null
        : { predecessors: predecessorsOf(handle, entries) },
  };
}

/**
 * The other hosts on which a gateway may still be running. One is the host of the last completed deployment, which has
 * fenced all earlier gateways. Any later deployment counts too, because it may have started a gateway before it was
 * abandoned or its host failed.
 */
function predecessorsOf(successor: Handle, entries: readonly Entry[]): Handle[] {
  const hosts = new Set<Handle>();
  for (const entry of entries) {
    const body = entry.kind === kinds.daemon ? daemonBody.parse(entry.body) : null;
    if (body?.type !== "smb") continue;
    if (entry.state === "done" && !isUnconfirmed(entry)) hosts.clear();
    hosts.add(body.handle);
  }
  return [...hosts].filter((handle) => handle !== successor).sort();
}

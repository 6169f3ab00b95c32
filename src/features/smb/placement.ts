import { daemonBody, kinds } from "../../control/decisions.ts";
import { lastDaemonDecisions } from "../../control/services/placed-daemons.ts";
import type { PlacementRound, PlacementRules } from "../../control/services/service-kind.ts";
import type { Handle } from "../../ids/ids.ts";
import type { Entry } from "../../state/journal/types.ts";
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
  const { spec, members, deployed, entries } = round;
  const holder = spec === null || spec.targets.length > 0 ? undefined : holderOfVirtualIp(round);
  const isRemoving = lastDaemonDecisions(entries).some(
    ({ body, removes, entry }) => body.type === "smb" && removes && entry.state === "open",
  );
  return {
    removeFirst: true,
    ...(holder !== undefined && {
      excluded: new Set(members.map(({ handle }) => handle).filter((handle) => handle !== holder)),
      reasons: [`the gateway follows the virtual IP, which ${holder} holds`],
    }),
    deploymentFields: (handle) =>
      isRemoving || deployed.some((one) => one.handle !== handle)
        ? null
        : { predecessors: predecessorsOf(handle, entries) },
  };
}

/**
 * The online member that holds the virtual IP. A member that has just come back may still be listed with the address,
 * so the gateway's current host is preferred, and then the member that got the address last.
 */
function holderOfVirtualIp({ members, deployed, virtualIp }: Round): Handle | undefined {
  const claims = members
    .filter(({ alive, leaving }) => alive && leaving === null)
    .flatMap(({ handle, virtualIps = [] }) =>
      virtualIps
        .filter(({ address }) => address === virtualIp?.address)
        .map(({ since }) => ({ handle, since })),
    )
    .sort((a, b) => Date.parse(b.since) - Date.parse(a.since));
  return (claims.find(({ handle }) => deployed.some((one) => one.handle === handle)) ?? claims[0])?.handle;
}

/**
 * The other hosts on which a gateway may still be running. One is the host of the last completed deployment, which has
 * fenced all earlier gateways. Any later deployment counts too, because it may have started a gateway before it was
 * abandoned.
 */
function predecessorsOf(successor: Handle, entries: readonly Entry[]): Handle[] {
  const hosts = new Set<Handle>();
  for (const entry of entries) {
    const body = entry.kind === kinds.daemon ? daemonBody.parse(entry.body) : null;
    if (body?.type !== "smb") continue;
    if (entry.state === "done") hosts.clear();
    hosts.add(body.handle);
  }
  return [...hosts].filter((handle) => handle !== successor).sort();
}

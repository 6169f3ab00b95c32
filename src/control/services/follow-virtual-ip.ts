import type { Handle } from "#ids/ids.ts";
import type { DesiredServices } from "./daemon-kind.ts";
import { isInDoubt } from "./placed-daemons.ts";
import type { KindRegistry } from "./registry.ts";
import { desiredSpec, type PlacementRound, type PlacementRules, type ServiceKind } from "./service-kind.ts";

type Round = Pick<PlacementRound<unknown, unknown>, "members" | "deployed" | "entries" | "virtualIp">;

/** Whether the cluster has a virtual IP, and the service of this type follows it. */
export function isFollowing(registry: KindRegistry, type: string, services: DesiredServices): boolean {
  const kind = registry.services.find((one) => one.type === type);
  const spec = kind && desiredSpec(kind, services);
  return spec != null && kind?.followsVirtualIp?.(spec) === true && registry.virtualIp(services) !== null;
}

/** The services that follow the virtual IP; empty if the cluster has no virtual IP. */
export function followingKinds(registry: KindRegistry, services: DesiredServices): ServiceKind[] {
  return registry.services.filter(({ type }) => isFollowing(registry, type, services));
}

/**
 * The placement rules for a single daemon that runs on whichever member holds the virtual IP. Clients reach the daemon
 * there without a proxy, so the daemon sees the clients' addresses. Without a virtual IP, there are no rules.
 */
export function followVirtualIp(round: Round): Pick<PlacementRules, "excluded" | "reasons"> {
  const { members, deployed, virtualIp } = round;
  const allExcept = (host: Handle): Set<Handle> =>
    new Set(members.map(({ handle }) => handle).filter((handle) => handle !== host));
  const doubtful = deployed.find((daemon) => isInDoubt(daemon, round.entries));
  if (doubtful !== undefined) {
    return {
      excluded: new Set(members.map(({ handle }) => handle)),
      reasons: [`${doubtful.handle} failed while the gateway was starting there`],
    };
  }
  const holder = holderOfVirtualIp(round);
  if (holder !== undefined) {
    return {
      excluded: allExcept(holder),
      reasons: [`the gateway follows the virtual IP, which ${holder} holds`],
    };
  }
  // No online member holds the virtual IP, so the gateway stays where it is. Its host may still hold the address and
  // serve clients, with only microcephd stopped. Moving the gateway would then interrupt a working service.
  const current = members.find(
    ({ handle, leaving }) => leaving === null && deployed.some((one) => one.handle === handle),
  );
  if (virtualIp === null || current === undefined) return {};
  return {
    excluded: allExcept(current.handle),
    reasons: [`the gateway stays on ${current.handle}, because no online member holds the virtual IP`],
  };
}

/**
 * The online member that holds the virtual IP. Several members may report the address, because the facts of a member
 * that has just come back can be outdated. The gateway's current host is then preferred, and otherwise the member that
 * got the address last.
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

import type { PeerId } from "#ids/ids.ts";
import { hash32 } from "./hash32.ts";
import type { Overlay } from "./overlay.ts";

/** The maximum number of relays on a route. */
export const maxRelays = 2;

export interface RouteFacts {
  readonly overlay: Overlay;
  readonly self: PeerId;
  readonly target: PeerId;
  /** The members to which this node currently has a link. */
  readonly connected: readonly PeerId[];
  /** Whether a member can be used as a relay. A suspect member cannot. */
  readonly isUp: (peer: PeerId) => boolean;
}

/**
 * The routes to a member that this node has no direct link to, best first. Each route lists its relays in order. Routes
 * with one relay come first. In a route with two relays, the first relay is a neighbour of this node, and the second
 * relay is a neighbour of the target or the target's assigned voter. Equally good routes are ordered by a hash of both
 * end points, which spreads the load over the relays.
 */
export function routesTo(facts: RouteFacts, limit: number): PeerId[][] {
  const { overlay, self, target, isUp } = facts;
  if (!overlay.members.has(target) || target === self) return [];
  const salt = `${self}${target}`;
  const byHash = (a: PeerId, b: PeerId): number => hash32(salt, a) - hash32(salt, b) || (a < b ? -1 : 1);
  const usable = (peer: PeerId): boolean => peer !== self && peer !== target && isUp(peer);
  const first = facts.connected.filter(usable).sort(byHash);
  const routes = first.filter((peer) => overlay.areLinked(peer, target)).map((peer) => [peer]);
  if (routes.length >= limit) return routes.slice(0, limit);
  // Prefer routes that have no relay in common with the routes chosen so far. If one relay is faulty, the next route
  // that is tried then avoids that relay.
  const used = new Set<PeerId>(routes.flat());
  const last = [...lastRelays(overlay, target)].filter(usable).sort(byHash);
  const second: PeerId[][] = [];
  for (const shared of [false, true]) {
    for (const b of last) {
      for (const a of first) {
        if (routes.length + second.length >= limit) return [...routes, ...second];
        if (a === b || !overlay.areLinked(a, b)) continue;
        if (!shared && (used.has(a) || used.has(b))) continue;
        if (second.some(([x, y]) => x === a && y === b)) continue;
        used.add(a).add(b);
        second.push([a, b]);
      }
    }
  }
  return [...routes, ...second];
}

/**
 * The members that can be the last relay on a route to `target`: the members that monitor the target, and the target's
 * assigned voter. If the target is a voter, the hundreds of members that are assigned to it are not considered.
 */
function lastRelays(overlay: Overlay, target: PeerId): Set<PeerId> {
  const relays = new Set(overlay.watchers(target));
  const home = overlay.homeVoterOf(target);
  if (home !== undefined) relays.add(home);
  return relays;
}

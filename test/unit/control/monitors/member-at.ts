import type { PlannedMember } from "#control/engine/planner-deps.ts";
import { handle, peerId } from "#ids/ids.ts";

/** An online member that has only this address. */
export function memberAt(name: string, address: string): PlannedMember {
  return {
    peer: peerId(`12D3KooW${"m".repeat(44)}`),
    handle: handle(name),
    zone: null,
    alive: true,
    admitted: 0,
    leaving: null,
    rolePreference: null,
    lost: false,
    servicesLost: false,
    steady: true,
    address,
    addresses: [address],
  };
}

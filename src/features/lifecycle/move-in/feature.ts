import { MicrocephError } from "#errors/microceph-error.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import { moveInEndpoints } from "./contract.ts";
import { moveJob, startMove } from "./move.ts";
import { planMoves } from "./plan.ts";

/** The usual hint for a fresh node, to bootstrap, would make a second Ceph beside MicroCeph's. */
function requireMember(_: unknown, { daemon }: Call): void {
  if (daemon.cluster !== null) return;
  throw new MicrocephError(
    "NOT_INITIALIZED",
    "Daemon not yet initialized: to migrate from the MicroCeph snap, first run `microceph cluster adopt` on one host, and do not run `cluster bootstrap`",
    {
      hint: "After `microceph cluster adopt`, the other hosts join the new cluster, and you can run `microceph cluster move-in` on each host.",
    },
  );
}

/** The daemons of an adopted MicroCeph move to this node's supervisors one by one, with their data in place. */
export const feature: Feature<typeof moveInEndpoints> = {
  endpoints: moveInEndpoints,
  jobs: [moveJob],
  guards: { planMoveIn: requireMember, moveIn: requireMember },
  handlers: {
    planMoveIn: ({ from }, { cluster, signal }) => planMoves(cluster, from, signal),
    moveIn: startMove,
  },
};

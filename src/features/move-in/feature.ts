import { shown } from "../../node/call.ts";
import type { Feature } from "../../node/feature.ts";
import { moveInEndpoints } from "./contract.ts";
import { moveJob, startMove } from "./move.ts";
import { planMoves } from "./plan.ts";

/** The daemons of an adopted MicroCeph move to this node's supervisors one by one, with their data in place. */
export const moveIn: Feature<typeof moveInEndpoints> = {
  endpoints: moveInEndpoints,
  jobs: [moveJob],
  handlers: {
    planMoveIn: ({ from }, { cluster, signal }) => planMoves(cluster, from, signal),
    moveIn: (request, { daemon }) => shown(startMove(daemon, request)),
  },
};

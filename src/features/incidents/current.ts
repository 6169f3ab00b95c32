import { meshStatusOf } from "../../node/mesh-status.ts";
import type { NodeContext } from "../../node/node-context.ts";
import type { Incident } from "./contract.ts";
import { deriveIncidents } from "./derive.ts";

/** The incidents that this node knows of now. It only reads memory, so it needs no leader, quorum or monitor. */
export function currentIncidents(node: NodeContext): Incident[] {
  const mesh = meshStatusOf(node);
  return deriveIncidents({
    members: mesh.members,
    conditions: node.conditions(mesh),
    checks: node.cluster?.cephView.health?.checks ?? [],
  });
}

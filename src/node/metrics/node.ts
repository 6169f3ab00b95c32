import type { LobbyHost } from "../../mesh/lobby/lobby-host.ts";
import { productVersion } from "../../version/version.ts";
import type { NodeContext } from "../node-context.ts";
import { cephMetrics } from "./ceph.ts";
import { meshMetrics } from "./mesh.ts";
import { processMetrics } from "./process.ts";
import { renderMetrics } from "./registry.ts";
import { stateMetrics } from "./state.ts";

/** Renders all metrics of this node in Prometheus' text format. `startedAt` is in epoch milliseconds. */
export function nodeMetrics(
  { cluster, loop, events }: NodeContext,
  lobby: LobbyHost,
  startedAt: number,
): string {
  return renderMetrics([
    ...processMetrics({ loop, events, lobby, version: productVersion, startedAt }),
    ...(cluster === null ? [] : [meshMetrics, stateMetrics, cephMetrics].flatMap((of) => of(cluster))),
  ]);
}

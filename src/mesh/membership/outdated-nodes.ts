import type { ClusterId } from "#ids/ids.ts";
import { oldestFormat } from "#version/formats.ts";
import { formatOfNode, isSeen, type Neighbour } from "./neighbours.ts";

/**
 * Why this node cannot be in one cluster with the visible members of `cluster`, or else null. If `cluster` is null, the
 * question concerns the visible nodes that have no cluster yet.
 */
export function outdatedNodesReason(
  neighbours: readonly Neighbour[],
  now: number,
  cluster: ClusterId | null,
): string | null {
  const names = neighbours
    .filter((one) => isSeen(one, now) && formatOfNode(one) < oldestFormat)
    .filter(({ certificate, hello }) =>
      cluster === null ? ["fresh", "claimed"].includes(hello.state) : certificate?.cluster === cluster,
    )
    .map(({ hello }) => hello.name)
    .sort();
  if (names.length === 0) return null;
  const remedy =
    cluster === null
      ? "install this node's version there"
      : "stop microcephd on all members, and then install this node's version on each of them";
  return `the version of MicroCeph Mesh on ${names.slice(0, 8).join(", ")} is too old to be in one cluster with this node: ${remedy}`;
}

import type { Condition } from "../../../api/contract/health.ts";
import type { MeshStatus } from "../../../api/contract/mesh-status.ts";
import type { PeerId } from "../../../ids/ids.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { isMaintainedByShutdown } from "../../cluster/shutdown/records.ts";
import { warning } from "../../monitoring/status/condition.ts";
import { lostSettingConditions } from "./host-settings.ts";
import { leftOutConditions } from "./left-out-conditions.ts";
import { linkConditions } from "./link-conditions.ts";
import { quorumConditions } from "./quorum-conditions.ts";
import { revocationConditions } from "./unrotated-keys.ts";

/** Who does not answer, and what is missing before the next one may fail. */
export function memberConditions({ cluster }: NodeContext, mesh: MeshStatus): Condition[] {
  const found = mesh.members
    .filter(({ presence, outdated }) => presence === "failed" || outdated)
    .map(({ name, outdated }) =>
      outdated
        ? warning(
            "MEMBER_OUTDATED",
            `${name} runs a version that is too old for this cluster, so the other members refuse it; upgrade MicroCeph Mesh on ${name}`,
          )
        : warning("MEMBER_FAILED", `${name} does not answer`),
    );
  if (mesh.members.filter(({ voter }) => voter).length === 2) {
    const text =
      "the cluster has two voters, so it cannot tolerate the failure of either one until a third voter has joined";
    found.push(warning("TWO_VOTERS", text));
  }
  const nodes = cluster?.document.view().nodes ?? {};
  const members = cluster === null ? [] : namedMembers(cluster);
  return [
    ...found,
    ...linkConditions(
      mesh.members.map((member) => ({ ...member, unreached: nodes[member.id as PeerId]?.unreached ?? [] })),
    ),
    // A shutdown puts members into maintenance, and its own condition says how that ends.
    ...quorumConditions(
      mesh,
      cluster?.monitors.counts?.shortMs ?? 0,
      (handle) => cluster !== null && isMaintainedByShutdown(cluster.document, handle),
    ),
    ...(cluster === null ? [] : [...revocationConditions(cluster), ...lostSettingConditions(cluster)]),
    ...leftOutConditions(members.map(({ id, name }) => ({ name, leftOut: nodes[id]?.leftOut ?? {} }))),
  ];
}

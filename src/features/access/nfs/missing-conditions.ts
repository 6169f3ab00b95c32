import type { Condition } from "../../../api/contract/health.ts";
import type { MemberStatus } from "../../../api/contract/mesh-status.ts";
import type { NodeFacts } from "../../../state/document/cluster-document.ts";
import { warning } from "../../monitoring/status/condition.ts";

/** Gateways that run without some of their exports. */
export function missingConditions(
  members: readonly Pick<MemberStatus, "id" | "name" | "presence">[],
  nodes: Readonly<Record<string, Pick<NodeFacts, "missingExports">>>,
): Condition[] {
  return members.flatMap(({ id, name, presence }) => {
    const missing = nodes[id]?.missingExports ?? [];
    if (presence !== "alive" || missing.length === 0) return [];
    const text = `the NFS gateway on ${name} could not mount ${missing.join(", ")} and keeps retrying: check that the directory exists (microceph nfs export list)`;
    return [warning("NFS_EXPORT_MISSING", text)];
  });
}

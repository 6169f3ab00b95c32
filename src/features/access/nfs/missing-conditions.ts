import type { MemberStatus } from "../../../api/contract/mesh-status.ts";
import { type Condition, defineCondition } from "../../../health/condition.ts";
import { run, say } from "../../../health/text.ts";
import type { NodeFacts } from "../../../state/document/cluster-document.ts";

const exportMissing = defineCondition<{ name: string; missing: readonly string[] }>({
  code: "NFS_EXPORT_MISSING",
  severity: "warning",
  problem: ({ name, missing }) =>
    say`the NFS gateway on ${name} could not mount ${missing.join(", ")} and keeps retrying`,
  advice: say`check that the directory exists. To see the directory of each export, ${run("listExports")}`,
});

/** Gateways that run without some of their exports. */
export function missingConditions(
  members: readonly Pick<MemberStatus, "id" | "name" | "presence">[],
  nodes: Readonly<Record<string, Pick<NodeFacts, "missingExports">>>,
): Condition[] {
  return members.flatMap(({ id, name, presence }) => {
    const missing = nodes[id]?.missingExports ?? [];
    if (presence !== "alive" || missing.length === 0) return [];
    return exportMissing.raise({ name, missing });
  });
}

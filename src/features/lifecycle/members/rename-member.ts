import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { Handler } from "../../../node/feature.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import { resolveNode } from "../../../node/resolve-node.ts";

/**
 * Give a member another name: what people call it and see. Ceph's daemons and its host bucket keep the handle.
 * Throws NOT_FOUND, AMBIGUOUS_NODE, USAGE, and NAME_TAKEN where another is called so already.
 */
export const renameMember: Handler<"renameMember"> = ({ node, name }, { cluster }) => {
  const members = namedMembers(cluster);
  const { id } = resolveNode(node, members);
  const other = members.find((one) => one.id !== id && (one.name === name || one.handle === name));
  if (other !== undefined) {
    throw new MicrocephError("NAME_TAKEN", `${other.name} (${other.id}) already uses the name ${name}`, {
      data: { name, id: other.id },
    });
  }
  cluster.document.setLabels(id, { name });
  cluster.wake("name");
  return { id, name };
};

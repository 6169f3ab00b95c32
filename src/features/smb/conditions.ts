import type { Condition } from "../../api/contract/health.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import type { KnowsMembers, KnowsServices } from "../../node/member/member-roles.ts";
import { unawareMembers } from "../../node/services/known-kinds.ts";
import { specOf } from "../../node/services/placed-report.ts";
import { warning } from "../status/condition.ts";
import { smbAddress } from "./address.ts";
import { smbKind } from "./kind.ts";

export function unreachableConditions(
  cluster: KnowsMembers & KnowsServices & Pick<MemberContext, "publicAddress">,
): Condition[] {
  const { problem } = smbAddress(cluster);
  if (problem === null) return [];
  return [warning("SMB_UNREACHABLE", `SMB shares are offline: ${problem}; see \`microceph explain smb\``)];
}

/** Admission does not check versions, so a node of an earlier version can join after SMB was enabled. */
export function olderMemberConditions(cluster: KnowsMembers): Condition[] {
  if (specOf(cluster, smbKind) === null) return [];
  const { nodes } = cluster.document.view();
  return unawareMembers(cluster, smbKind)
    .filter(({ id }) => nodes[id] !== undefined)
    .map(({ name }) =>
      warning(
        "MEMBER_TOO_OLD",
        `${name} runs a version of MicroCeph Mesh without SMB, so it cannot follow this cluster's decisions; upgrade MicroCeph Mesh on ${name}`,
      ),
    );
}

import type { Condition } from "../../../api/contract/health.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { KnowsMembers, KnowsServices } from "../../../node/member/member-roles.ts";
import { unawareMembers } from "../../../node/services/known-kinds.ts";
import { specOf } from "../../../node/services/placed-report.ts";
import { warning } from "../../monitoring/status/condition.ts";
import { smbAddress } from "./address.ts";
import { smbKind } from "./kind.ts";

export function unreachableConditions(
  cluster: KnowsMembers & KnowsServices & Pick<MemberContext, "publicAddress">,
): Condition[] {
  const { problem } = smbAddress(cluster);
  if (problem === null) return [];
  return [warning("SMB_UNREACHABLE", `SMB shares are offline: ${problem}; see \`microceph explain smb\``)];
}

/** A user whose access was taken away may still have it while the gateway runs with its previous settings. */
export function outdatedConditions(cluster: KnowsMembers): Condition[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name, alive }) => {
    const error = nodes[id]?.shareUpdateError;
    if (!alive || error === undefined) return [];
    const text = `the SMB gateway on ${name} has not applied the current shares and users, and keeps retrying: ${error}`;
    return [warning("SMB_SETTINGS_NOT_APPLIED", text)];
  });
}

export function connectionLimitConditions(cluster: KnowsMembers): Condition[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name, alive }) => {
    const limit = nodes[id]?.reachedShareLimit;
    if (!alive || limit === undefined) return [];
    const text = `the SMB gateway on ${name} has reached its limit of ${limit} connections, and refuses further clients. Disconnect clients that you do not use, or give ${name} a larger memory budget; see \`microceph memory\``;
    return [warning("SMB_CONNECTION_LIMIT", text)];
  });
}

/** Admission refuses a node of an earlier version once SMB is enabled, but a member can be downgraded. */
export function olderMemberConditions(cluster: KnowsMembers): Condition[] {
  if (specOf(cluster, smbKind) === null) return [];
  const { nodes } = cluster.document.view();
  return unawareMembers(cluster, smbKind)
    .filter(({ id }) => nodes[id] !== undefined)
    .map(({ name }) =>
      warning(
        "MEMBER_TOO_OLD",
        `${name} runs a version of MicroCeph Mesh without SMB support, so it cannot apply this cluster's decisions; upgrade MicroCeph Mesh on ${name}`,
      ),
    );
}

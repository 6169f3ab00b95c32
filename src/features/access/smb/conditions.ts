import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { mention, run, say, withCommand } from "#health/text.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { smbAddress } from "./address.ts";
import { sambaUpdateAdvice } from "./overwrite-fault.ts";

export const smbUnreachable = defineCondition<string>({
  code: "SMB_UNREACHABLE",
  severity: "warning",
  problem: (reason) => say`SMB shares are offline: ${reason}`,
  advice: say`for details, ${run("explain", { subject: "smb" })}`,
});

const notApplied = defineCondition<{ name: string; error: string }>({
  code: "SMB_SETTINGS_NOT_APPLIED",
  severity: "warning",
  problem: ({ name, error }) =>
    say`the SMB gateway on ${name} has not applied the current shares and users, and keeps retrying: ${error}`,
  advice: say`correct the cause. If a user's password cannot be read, set it again${withCommand("setSomePassword")}`,
});

const readOnly = defineCondition<MemberRef>({
  code: "SMB_READ_ONLY",
  severity: "warning",
  problem: ({ name }) =>
    say`all SMB shares are read-only, because the Samba on ${name} could empty a file that a client overwrites`,
  advice: (member) =>
    say`on each member that has Samba, ${sambaUpdateAdvice}. Then ${run("restartService", { service: "smb", member })}`,
});

const connectionLimit = defineCondition<{ name: string; limit: number }>({
  code: "SMB_CONNECTION_LIMIT",
  severity: "warning",
  problem: ({ name, limit }) =>
    say`the SMB gateway on ${name} has reached its limit of ${limit} connections, and refuses further clients`,
  advice: ({ name }) =>
    say`Disconnect clients that you do not use, or give ${name} a larger memory budget; see ${mention("showMemory")}`,
});

const moduleMismatch = defineCondition<{ name: string }>({
  code: "SMB_MODULE_MISMATCH",
  severity: "warning",
  problem: ({ name }) =>
    say`the SMB gateway on ${name} has a module that does not fit its Samba, so transfers are slower, and clients can create names that differ only in case`,
  advice: say`update MicroCeph Mesh to a published release, or to a package that you have built from a newer checkout`,
});

export function unreachableConditions(
  cluster: KnowsMembers & KnowsServices & Pick<MemberContext, "publicAddress">,
): Condition[] {
  const { problem } = smbAddress(cluster);
  return problem === null ? [] : [smbUnreachable.raise(problem)];
}

/** A user whose access was taken away may still have it while the gateway runs with its previous settings. */
export function outdatedConditions(cluster: KnowsMembers): Condition[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name, alive }) => {
    const error = nodes[id]?.shareUpdateError;
    if (!alive || error === undefined) return [];
    return notApplied.raise({ name, error });
  });
}

export function gatewayFaultConditions(cluster: KnowsMembers): Condition[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, name, alive }) => {
    if (!alive) return [];
    const limit = nodes[id]?.reachedShareLimit;
    return [
      ...(limit === undefined ? [] : [connectionLimit.raise({ name, limit })]),
      ...(nodes[id]?.shareModuleMismatch ? [moduleMismatch.raise({ name })] : []),
      ...(nodes[id]?.sharesReadOnly ? [readOnly.raise({ id, name })] : []),
    ];
  });
}

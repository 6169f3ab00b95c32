import { MicrocephError } from "#errors/microceph-error.ts";
import { askLeader, catchUpWithLeader, electionWaitMs } from "#node/member/ask-leader.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsJournal } from "#node/member/member-roles.ts";
import { requestFor } from "#node/member-job.ts";
import type { Entry } from "#state/journal/types.ts";
import { permitKind } from "#state/journal/types.ts";
import type { PermitBody, PermitRecord } from "./contract.ts";
import { entriesOf, grantsToOthers, isRevoked } from "./entries.ts";

type Leader = ReadsJournal & Pick<MemberContext, "voter">;

/** Has the leader record an event of a permit, and fetches the new records. Throws like `record` and `askLeader`. */
export async function recordOnLeader(
  cluster: MemberContext,
  { permit: { holder, member, purpose, scope }, event, knownGrants }: PermitRecord,
  signal: AbortSignal,
): Promise<void> {
  const permit = { holder, member, purpose, scope };
  const body = { event, permit, ...(knownGrants !== undefined && { knownGrants }) };
  await askLeader(cluster, { ...requestFor("recordPermit", body), timeoutMs: electionWaitMs }, signal);
  await catchUpWithLeader(cluster, signal);
}

/**
 * The leader's part of `recordOnLeader`. Idempotent. Throws CANCELLED if the permit has ended without its holder, and
 * STALE_DECISION if the request must be checked again.
 */
export async function record(leader: Leader, { event, permit, knownGrants }: PermitRecord): Promise<void> {
  const { purpose, holder } = permit;
  if (event === "release") return close(leader, permit, "done", `${purpose} has released its permit`);
  if (event === "revoke")
    return close(leader, permit, "abandoned", `an operator ended the permit for ${purpose}`);
  if (isRevoked(leader, holder)) throw endedError(permit);
  if (event === "wait") await open(leader, permit);
  else if (event === "grant") await grant(leader, permit, knownGrants);
  else await confirm(leader, permit);
}

export function endedError({ purpose }: PermitBody): MicrocephError {
  return new MicrocephError("CANCELLED", `${purpose} has stopped, because its permit was ended`);
}

async function open(leader: Leader, permit: PermitBody): Promise<Entry> {
  const entries = entriesOf(leader, permit);
  const draft = { kind: permitKind, body: permit, agent: null, reason: `a permit for ${permit.purpose}` };
  return entries.find(({ handed }) => handed) ?? entries[0] ?? leader.voter.decide(draft);
}

/**
 * The requester's check is valid only if it has counted every earlier grant. The journal orders the grants, so of two
 * concurrent ones, at least the later one finds the other after its own write.
 */
async function grant(leader: Leader, permit: PermitBody, knownGrants: number | undefined): Promise<void> {
  const isCurrent = (): boolean => grantsToOthers(leader, permit.holder) === knownGrants;
  const entry = await open(leader, permit);
  if (isCurrent()) {
    // For a permit that is already held, this writes nothing, but proves that this voter still leads.
    await leader.voter.handed(entry.id);
    if (isCurrent()) return;
    if (!entry.handed) await close(leader, permit, "done", "another permit was granted at the same moment");
  }
  throw new MicrocephError("STALE_DECISION", "another permit was granted in the meantime");
}

async function confirm(leader: Leader, permit: PermitBody): Promise<void> {
  const entry = entriesOf(leader, permit).find(({ handed }) => handed);
  if (entry === undefined) throw endedError(permit);
  await leader.voter.handed(entry.id);
}

async function close(
  leader: Leader,
  permit: PermitBody,
  state: "done" | "abandoned",
  reason: string,
): Promise<void> {
  for (const { id } of entriesOf(leader, permit)) await leader.voter.close(id, state, reason);
}

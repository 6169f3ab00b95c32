import type { Handle } from "#ids/ids.ts";
import type { EtcdApi } from "./etcd-api.ts";
import { handleOf } from "./voters.ts";

/**
 * The time that each voter has for its election before the next voter tries. It exceeds the difference between the
 * moments at which two members detect a failure, because two simultaneous candidates would split the vote.
 */
const turnMs = 1_500;
/** Both requests are answered by the local etcd alone. */
const call = { deadlineMs: 2_000 };
const noLeader = "0";

export interface ReplaceRaftLeaderDeps {
  readonly etcd: Pick<EtcdApi, "status" | "memberList">;
  /** Makes the local etcd, whose member ID is given, start an election. */
  readonly campaign: (member: string) => Promise<void>;
  /** Whether this node currently hears from the other voter with this handle. */
  readonly isAlive: (voter: string) => boolean;
  readonly sleep: (ms: number) => Promise<void>;
}

/**
 * Starts a Raft election at once if etcd's leader is the voter `gone`, or if there is no leader. Every remaining voter
 * may call this function: they take turns in the order of their IDs, until one has won.
 * @returns whether this voter started an election
 */
export async function replaceRaftLeader(gone: Handle, deps: ReplaceRaftLeaderDeps): Promise<boolean> {
  const first = await candidacy(gone, deps);
  if (first === null) return false;
  if (first.turn > 0) {
    await deps.sleep(first.turn * turnMs);
    if ((await candidacy(gone, deps)) === null) return false;
  }
  await deps.campaign(first.member);
  return true;
}

/** This voter's ID and its place among the candidates, or null if it has no reason or no chance to be elected. */
async function candidacy(
  gone: Handle,
  { etcd, isAlive }: ReplaceRaftLeaderDeps,
): Promise<{ readonly member: string; readonly turn: number } | null> {
  const [{ member, leader }, members] = await Promise.all([etcd.status(call), etcd.memberList(call)]);
  const voters = members.filter(({ learner }) => !learner);
  const remaining = voters.filter((voter) => handleOf(voter) !== gone);
  if (leader !== noLeader && remaining.some(({ id }) => id === leader)) return null;
  const candidates = remaining
    .filter((voter) => voter.id === member || isAlive(handleOf(voter) ?? ""))
    .map(({ id }) => id)
    .sort();
  // This election skips Raft's pre-vote. A voter that is itself cut off would raise its term, and would depose the
  // healthy leader when it returns.
  if (!candidates.includes(member) || candidates.length <= voters.length / 2) return null;
  return { member, turn: candidates.indexOf(member) };
}

import { setTimeout as sleep } from "node:timers/promises";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Handle } from "#ids/ids.ts";
import type { EtcdApi, EtcdMember } from "./etcd-api.ts";
import { handleOfPeerUrl, peerUrlOf } from "./etcd-arguments.ts";

export interface ChangeOptions {
  /** The total deadline, including all retries. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal;
  /** The delay between retries. After a change, etcd answers "unhealthy cluster" for up to 5 s. */
  readonly retryMs?: number;
}

const defaultRetryMs = 200;
/** How long all voters must have been connected before etcd accepts another member (its HealthInterval). */
const healthMs = 5_000;
const callMs = 5000;

/**
 * The handle of an etcd member. It is taken from the peer URL, because the name is empty until the member has started.
 */
export function handleOf(member: EtcdMember): string | undefined {
  return member.peerUrls.map(handleOfPeerUrl).find((handle) => handle !== undefined);
}

function find(members: readonly EtcdMember[], handle: Handle): EtcdMember | undefined {
  return members.find((member) => member.peerUrls.includes(peerUrlOf(handle)));
}

/**
 * Adds the node as a learner, unless it is already a learner or voter. The node must then start its etcd in the mode
 * `existing`.
 * @returns all members after the change
 */
export async function addLearner(
  etcd: EtcdApi,
  handle: Handle,
  options: ChangeOptions,
): Promise<readonly EtcdMember[]> {
  return untilDone(`add ${handle}`, options, async (call) => {
    const members = await etcd.memberList(call);
    if (find(members, handle)) return members;
    return (await etcd.memberAdd(peerUrlOf(handle), true, call)).members;
  });
}

/**
 * Promotes a learner to a voter once the learner has caught up. Does nothing if the member is already a voter, and
 * throws NOT_FOUND for a non-member.
 *
 * An even number of voters reduces fault tolerance, so the cluster should have an even number only briefly. etcd
 * accepts a further member only after all voters have been connected for `healthMs`. If this promotion makes the number
 * even, the function therefore waits for that time first. The next member can then be added right after the promotion.
 */
export async function promoteLearner(etcd: EtcdApi, handle: Handle, options: ChangeOptions): Promise<void> {
  const what = `promote ${handle}`;
  let connected = false;
  await untilDone(what, options, async (call) => {
    const members = await etcd.memberList(call);
    const member = find(members, handle);
    if (!member) throw new MicrocephError("NOT_FOUND", `${handle} is not a member of etcd`);
    if (!member.learner) return;
    const voters = members.filter(({ learner }) => !learner).length;
    if (voters % 2 === 1 && !connected) await pause(what, healthMs, options.signal);
    connected = true;
    await etcd.memberPromote(member.id, call);
  });
}

/** Removes a learner or voter from etcd, and resolves when etcd no longer lists it. */
export async function removeMember(etcd: EtcdApi, handle: Handle, options: ChangeOptions): Promise<void> {
  await untilDone(`remove ${handle}`, options, async (call) => {
    const member = find(await etcd.memberList(call), handle);
    if (!member) return;
    await etcd.memberRemove(member.id, call).catch((error: unknown) => {
      // The member may have been removed since the list was read.
      if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    });
  });
}

/**
 * Removes all other members from etcd after `--force-new-cluster`. Before etcd 3.5.25 and 3.6.6, that flag does not
 * remove learners, and a leftover learner would prevent adding a new learner.
 */
export async function removeOthers(etcd: EtcdApi, self: Handle, options: ChangeOptions): Promise<void> {
  await untilDone("remove the others", options, async (call) => {
    for (const member of await etcd.memberList(call)) {
      if (!member.peerUrls.includes(peerUrlOf(self))) await etcd.memberRemove(member.id, call);
    }
  });
}

/**
 * Retries until the attempt succeeds, the deadline passes, or the error is permanent. An attempt with an unknown
 * outcome is simply repeated, because each attempt begins by reading the members.
 */
async function untilDone<T>(
  what: string,
  options: ChangeOptions,
  attempt: (call: { deadlineMs: number; signal?: AbortSignal }) => Promise<T>,
): Promise<T> {
  const end = performance.now() + options.deadlineMs;
  const signal = options.signal ? { signal: options.signal } : {};
  while (true) {
    const left = end - performance.now();
    try {
      return await attempt({ deadlineMs: Math.max(1, Math.min(callMs, left)), ...signal });
    } catch (error) {
      const again =
        isMicrocephError(error, "NOT_READY") ||
        isMicrocephError(error, "NO_QUORUM") ||
        isMicrocephError(error, "DEADLINE_EXCEEDED") ||
        // "member ID already exist" means that an earlier attempt succeeded, but its reply was lost. The next attempt
        // finds the member.
        (isMicrocephError(error, "INTERNAL") && /already exist/.test(error.message));
      const pauseMs = options.retryMs ?? defaultRetryMs;
      if (!again || end - performance.now() < pauseMs) throw error;
      await pause(what, pauseMs, options.signal);
    }
  }
}

async function pause(what: string, ms: number, signal: AbortSignal | undefined): Promise<void> {
  try {
    await sleep(ms, undefined, signal ? { signal } : {});
  } catch {
    throw new MicrocephError("CANCELLED", `${what} was cancelled`);
  }
}

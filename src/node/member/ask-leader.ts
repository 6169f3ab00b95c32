import type { ForwardRequest } from "#api/handlers.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, overview, say, withCommand, worded } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { askMember } from "../member-job.ts";
import type { MemberContext } from "./member-context.ts";

const requestTimeoutMs = 5_000;
/**
 * How long a request waits for a new leader. A new leader usually has the lease within three seconds. An election after
 * the return of a majority can take ten, but a write must be answered within nine.
 */
const leaderWaitMs = 6_000;
/** How long a job waits for a new leader, as long as a majority of the voters is online. */
export const electionWaitMs = 30_000;

/** A request from a member that the leader turns into a decision immediately, without a planner. */
export interface LeaderRequest {
  readonly method: string;
  readonly body: Json;
  /** The leader's handler for the request. It is called directly if this node is the leader. */
  readonly take: (runtime: MemberContext, from: PeerId, body: Json) => Promise<void>;
}

/** A feature's request to the leader, which `requestFor` makes. */
export interface LeaderRoute extends ForwardRequest {
  /** The timeout of one attempt, and of the wait for a new leader. The default suits the handler of a request. */
  readonly timeoutMs?: number;
}

/**
 * Sends a request to the leader, and retries during a change of leader, so the request must be idempotent.
 * Throws NO_QUORUM if no leader appears, or the leader's error.
 */
export function askLeader(
  runtime: MemberContext,
  request: LeaderRequest | LeaderRoute,
  signal: AbortSignal,
): Promise<void> {
  const timeoutMs = ("path" in request ? request.timeoutMs : undefined) ?? leaderWaitMs;
  return untilLeaderAnswers(runtime, () => askOnce(runtime, request, signal), signal, timeoutMs);
}

function untilLeaderAnswers<T>(
  { quorum }: Pick<MemberContext, "quorum">,
  request: () => Promise<T>,
  signal: AbortSignal,
  timeoutMs: number,
): Promise<T> {
  const start = performance.now();
  const onWait = (error: unknown): void => {
    const elapsedMs = performance.now() - start;
    if (!quorum.reachesMajority && elapsedMs >= leaderWaitMs) throw error;
    // A handler has no time for a second attempt at a silent leader.
    const isLate = timeoutMs <= leaderWaitMs && elapsedMs >= requestTimeoutMs;
    if (isLate && isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
  };
  return untilAnswered(request, { signal, timeoutMs, temporaryCodes: ["NOT_READY"], onWait });
}

async function askOnce(
  runtime: MemberContext,
  request: LeaderRequest | LeaderRoute,
  signal: AbortSignal,
): Promise<void> {
  const { holder } = runtime.quorum.report();
  if (holder === null) throw noLeader(runtime.quorum.reachesMajority);
  const call = { deadlineMs: requestTimeoutMs, signal };
  if ("path" in request) {
    const { timeoutMs = requestTimeoutMs, ...sent } = request;
    await askMember(runtime, holder, sent, { deadlineMs: timeoutMs, signal });
  } else if (holder === runtime.self) await request.take(runtime, runtime.self, request.body);
  else await runtime.mesh.request(holder, request.method, request.body, call);
}

/**
 * Repeats on the leader a cancellation that this member has written to its own copy of the document, and fetches the
 * leader's decisions. Throws NO_QUORUM if the leader might still act on the cancelled request.
 */
export async function cancelOnLeader(
  runtime: MemberContext,
  cancellation: ForwardRequest,
  signal: AbortSignal,
): Promise<void> {
  try {
    // A leader that has just been cut off does not know that yet, but its read fails.
    if (runtime.quorum.report().holder === runtime.self) await runtime.voter.readLease(signal);
    else await askLeader(runtime, cancellation, signal);
  } catch (cause) {
    if (!isMicrocephError(cause) || signal.aborted) throw cause;
    if (cause.code !== "REMOVAL_TOO_LATE" && cause.code !== "NOT_FOUND") {
      const message = `the cancellation has not reached the cluster's leader yet, so the removal might still go on: ${cause.message}`;
      const hint = say`the cancellation takes effect when this node reaches a majority again. Check ${overview} then`;
      throw new MicrocephError("NO_QUORUM", message, { cause, hint });
    }
  }
  await catchUpWithLeader(runtime, signal, 0);
}

/**
 * Fetches the leader's newest records into this member's journal, and waits for the next leader during an election.
 * Returns false if there is no leader.
 */
export async function catchUpWithLeader(
  { quorum, journalSync, self }: Pick<MemberContext, "quorum" | "journalSync" | "self">,
  signal: AbortSignal,
  timeoutMs = electionWaitMs,
): Promise<boolean> {
  const unreached = { generation: Number.MAX_SAFE_INTEGER, revision: Number.MAX_SAFE_INTEGER };
  const fetchRecords = async (): Promise<boolean> => {
    const { ok, holder } = quorum.report();
    if (ok && holder !== null) {
      if (holder !== self) await journalSync.reach(holder, unreached, signal);
      return true;
    }
    if (quorum.reachesMajority) throw noLeader(true);
    return false;
  };
  return untilLeaderAnswers({ quorum }, fetchRecords, signal, timeoutMs).catch((error: unknown) => {
    if (!isMicrocephError(error, "NO_QUORUM")) throw error;
    return false;
  });
}

function noLeader(isMajorityOnline: boolean): MicrocephError {
  if (!isMajorityOnline)
    return new MicrocephError("NO_QUORUM", "the cluster has no reachable leader to make this change");
  return new MicrocephError("NO_QUORUM", "most voters are online, but they have not elected a leader yet", {
    hint: say`{repeat the command|try again} in ten seconds. If it fails again, ${worded(mayRun("listNodes"), say`check the nodes${withCommand("listNodes")}`)}`,
  });
}

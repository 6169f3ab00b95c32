import type { ErrorCode } from "../../errors/codes.ts";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { MemberContext } from "./member-context.ts";

const requestTimeoutMs = 5_000;
/** Milliseconds for which another holder is waited for; most have the lease within three seconds. */
const leaderWaitMs = 6_000;
const pauseMs = 300;
/** What passes once the next holder has the lease. */
const transientCodes: readonly ErrorCode[] = ["NO_QUORUM", "LEASE_LOST", "NOT_READY", "PEER_UNREACHABLE"];

/** What is decided at once when a member asks for it. */
export interface LeaderRequest {
  readonly method: string;
  readonly body: Json;
  /** What the holder of the lease does with it. */
  readonly take: (runtime: MemberContext, from: PeerId, body: Json) => Promise<void>;
}

/** Asked again it must change nothing. Throws NO_QUORUM when nobody takes the lease, and what the holder answers. */
export async function askLeader(
  runtime: MemberContext,
  request: LeaderRequest,
  signal: AbortSignal,
): Promise<void> {
  const { steadyNow, events } = runtime.deps;
  const end = steadyNow() + leaderWaitMs;
  for (;;) {
    try {
      return await askOnce(runtime, request, signal);
    } catch (error) {
      if (!isMicrocephError(error) || !transientCodes.includes(error.code) || steadyNow() >= end) throw error;
      await events.next(signal, pauseMs);
    }
  }
}

async function askOnce(
  runtime: MemberContext,
  { method, body, take }: LeaderRequest,
  signal: AbortSignal,
): Promise<void> {
  const { holder } = runtime.quorum.report();
  if (holder === null)
    throw new MicrocephError("NO_QUORUM", "the cluster has no reachable leader to make this change");
  if (holder === runtime.self) await take(runtime, runtime.self, body);
  else await runtime.mesh.request(holder, method, body, { deadlineMs: requestTimeoutMs, signal });
}

import { MicrocephError } from "#errors/microceph-error.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { channelState } from "./contract.ts";
import { combinedError, type MemberFailure } from "./member-errors.ts";
import { inventories } from "./origins.ts";
import { type Check, checkEntry, lastCheck, memberVersions } from "./records.ts";
import { requireSource, sourceOf, updateSettings } from "./settings.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

/**
 * Reads the channel on the first member that can, and records the result. Only one member may have the repository's
 * disk, or a route to its server. Throws NO_RELEASE, UPDATE_UNREACHABLE or UPDATE_UNVERIFIED.
 */
export async function checkSource(cluster: MemberContext, signal: AbortSignal): Promise<void> {
  const { location, key, setAt } = requireSource(cluster);
  const { channel } = updateSettings(cluster);
  const previous = lastCheck(cluster)?.success ?? null;
  const now = (): string => new Date(cluster.deps.now()).toISOString();
  const record = (result: Pick<Check, "error" | "success">): void => {
    // The owner may have changed the settings, and may have checked again, in the meantime.
    if (sourceOf(cluster)?.setAt !== setAt || updateSettings(cluster).channel !== channel) return;
    checkEntry.put(cluster.document, { sourceSetAt: setAt, channel, attemptedAt: now(), ...result });
  };
  const members = await inventories(cluster, signal);
  const request = requestFor("readUpdateChannel", { source: { location, key }, channel });
  const failures: MemberFailure[] = [];
  for (const { member } of members) {
    try {
      const reply = await askMember(cluster, member.id, request, { deadlineMs: 5 * minuteMs, signal });
      const state = channelState.parse(reply);
      // A replayed index would hide the releases that followed it.
      if (previous !== null && state.signedAt < previous.signedAt) {
        throw new MicrocephError(
          "UPDATE_UNVERIFIED",
          `the repository's index was signed at ${state.signedAt}, but an earlier check found a newer index from ${previous.signedAt}`,
        );
      }
      const architectures = [...new Set(members.map(({ architecture }) => architecture))];
      return record({ error: null, success: { ...state, at: now(), architectures } });
    } catch (error) {
      signal.throwIfAborted();
      failures.push({ name: member.name, error });
    }
  }
  const error = combinedError("the check for updates failed", failures);
  record({ error: error.message, success: lastCheck(cluster)?.success ?? null });
  throw error;
}

/** A failed check is repeated sooner. A check that is dated in the future, after a clock was corrected, expires too. */
export function isCheckDue(cluster: KnowsMembers, nowMs: number): boolean {
  if (sourceOf(cluster) === undefined) return false;
  const check = lastCheck(cluster);
  if (check === undefined) return true;
  return Math.abs(nowMs - Date.parse(check.attemptedAt)) >= (check.error === null ? 24 : 4) * hourMs;
}

/** Each member waits longer than the one before it, so normally only the first one checks. No quorum is needed. */
export function dailyCheck(cluster: MemberContext): Reconciler {
  let dueSince: number | null = null;
  return {
    triggers: [],
    failureMessage: "could not check for updates",
    run: async (signal) => {
      const { now, steadyNow } = cluster.deps;
      dueSince = isCheckDue(cluster, now()) ? (dueSince ?? steadyNow()) : null;
      if (dueSince === null) return;
      const rank = memberVersions(cluster).filter(({ id, alive }) => alive && id < cluster.self).length;
      if (steadyNow() - dueSince < (1 + 10 * rank) * minuteMs) return;
      dueSince = null;
      await checkSource(cluster, signal);
    },
  };
}

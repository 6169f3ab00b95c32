import { messageOf } from "#errors/microceph-error.ts";
import type { NamedMember } from "./cluster-report.ts";

export interface MemberAnswers<T> {
  readonly answered: readonly { readonly member: NamedMember; readonly answer: T }[];
  /** The members whose answer is unknown, because they are unreachable or the request failed. */
  readonly silent: readonly { readonly member: NamedMember; readonly reason: string }[];
}

/**
 * Asks the reachable members in parallel, and returns each member in exactly one list. `ask` should parse the reply, so
 * that an invalid reply counts as no answer. Throws only if `signal` is aborted.
 */
export async function askMembers<T>(
  members: readonly NamedMember[],
  ask: (member: NamedMember) => Promise<T>,
  signal: AbortSignal,
): Promise<MemberAnswers<T>> {
  const results = await Promise.all(
    members.map(async (member): Promise<Partial<MemberAnswers<T>>> => {
      if (!member.alive) return { silent: [{ member, reason: "the member is unreachable" }] };
      try {
        return { answered: [{ member, answer: await ask(member) }] };
      } catch (error) {
        signal.throwIfAborted();
        return { silent: [{ member, reason: messageOf(error).slice(0, 500) }] };
      }
    }),
  );
  return {
    answered: results.flatMap(({ answered = [] }) => answered),
    silent: results.flatMap(({ silent = [] }) => silent),
  };
}

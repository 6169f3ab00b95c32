import type { Job } from "#api/contract/jobs.ts";
import type { Outcome } from "#api/contract/outcome.ts";
import type { PageChange, PageInput } from "#features/admin/page-server/page-calls.ts";
import { type ChangeResult, hasStartedJob, outcomeOf } from "#features/outcomes.ts";
import type { MemberRef } from "#health/condition.ts";
import { finish, Refusal, request } from "./api.ts";
import type { Report } from "./hooks.ts";

interface ChangeOptions {
  /** The phrase that the user has typed to confirm a destructive action. */
  readonly typed?: string;
  /** The member that answers, instead of the node that serves this page. A string is the member's name. */
  readonly on?: MemberRef | string | undefined;
  readonly report?: Report;
}

/** Changes something, and follows the job if the change starts one. Throws a Refusal if the change has failed. */
export async function change<Name extends PageChange>(
  name: Name,
  input: PageInput<Name>,
  { typed, on, report = () => undefined }: ChangeOptions = {},
): Promise<Outcome & { readonly result: ChangeResult<Name> }> {
  const member = typeof on === "string" ? { id: on, name: on } : on;
  const reply: unknown = await request(name, input, typed, member?.id);
  const ended = hasStartedJob(name, reply)
    ? (await finish<unknown>(reply as Job, report, member?.id)).result
    : reply;
  const result = ended as ChangeResult<Name>;
  const outcome = outcomeOf(name, result, input, member?.name);
  if (outcome.kind === "failed")
    throw Refusal.reported({ ...outcome, message: outcome.headline ?? outcome.text });
  return { ...outcome, result };
}

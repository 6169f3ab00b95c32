import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { RollbackPlan } from "./contract.ts";

/** `cluster recover --rolled-back` shows the plan, and carries it out only with confirmation. */
export async function recoverFromRollback(
  session: Session,
  options: { readonly dryRun?: true; readonly yesIReallyMeanIt?: true; readonly lost: readonly string[] },
): Promise<void> {
  const { client } = session;
  const plan = await client.planRollbackRecovery();
  if (plan.refused !== null) {
    throw new MicrocephError("RECOVERY_REFUSED", plan.refused, { hint: "Run `microceph doctor`." });
  }
  if (options.dryRun) return session.print(plan, planText);
  session.tell(plan, planText);
  await session.printResult(
    client.recoverFromRollback({ confirm: options.yesIReallyMeanIt, lost: [...options.lost] }),
    () => "Recovered from the rollback. Run `microceph status` to follow Ceph's recovery.\n",
  );
}

function planText({ steps }: RollbackPlan): string {
  return `The recovery will:\n${steps.map((step) => `  - ${step}\n`).join("")}`;
}

import type { Job } from "#api/contract/jobs.ts";
import { outlookText } from "#cli/render/outlook.ts";
import { bytes, warningLines } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { refuse } from "#errors/microceph-error.ts";
import type { ClassPlan } from "./contract.ts";

export const dryRunOption = ["--dry-run", "show the effect without changing anything"] as const;
export const consentOption = ["--yes", "accept the data movement"] as const;

/** Shows the estimate of a change of classes, and then makes the change unless this is a dry run. */
export async function changeClass(
  session: Session,
  dryRun: boolean | undefined,
  { plan, start }: { readonly plan: () => Promise<ClassPlan>; readonly start: () => Promise<Job<ClassPlan>> },
): Promise<void> {
  const estimate = await plan();
  if (dryRun) await session.print(estimate, estimateText);
  else if (session.format === "table") session.tell(estimate, estimateText, session.io.stdout);
  refuse(estimate.refused);
  if (dryRun) return;
  await session.printResult(start(), ({ outlook }: ClassPlan) =>
    outlook.moved_bytes === 0
      ? "Changed the device class.\n"
      : "Changed the device class. Ceph now moves the data, and `microceph status` shows the progress.\n",
  );
}

export function estimateText({ outlook, warnings }: ClassPlan): string {
  const total =
    outlook.moved_bytes === 0
      ? "No data has to move."
      : `About ${bytes(outlook.moved_bytes, " ")} has to move.`;
  return `${outlookText(outlook)}${total}\n${warningLines(warnings)}`;
}

import { command } from "#cli/command.ts";
import { bytes } from "#cli/render/words.ts";
import { refuse } from "#errors/microceph-error.ts";
import { consentOption, dryRunOption, estimateText } from "#features/storage/pools/class-command.ts";
import type { GrowthPlan } from "../contract.ts";
import { osdNumber } from "../osd-number.ts";

const nothingToDo = "These OSDs have no additional space, so no weight changes.\n";

export const growCommand = command(
  "disk grow",
  "Use the additional space of OSDs whose disks were enlarged or replaced with larger ones, after showing how much data moves",
)
  .argument("<osd...>", "the OSDs, as osd.N or N; they can be on any nodes")
  .option(...dryRunOption)
  .option(...consentOption)
  .run(async (session, osds, options) => {
    const request = { osds: osds.map(osdNumber), consent: options.yes };
    const plan = await session.client.planDiskGrowth(request);
    if (options.dryRun || plan.osds.length === 0) await session.print(plan, planText);
    else if (session.format === "table") session.tell(plan, planText, session.io.stdout);
    refuse(plan.refused);
    if (options.dryRun || plan.osds.length === 0) return;
    await session.printResult(session.client.growDisks(request), ({ outlook }: GrowthPlan) =>
      outlook.moved_bytes === 0
        ? "The OSDs now use their whole disks.\n"
        : "The OSDs now use their whole disks. Ceph now moves the data, and `microceph status` shows the progress.\n",
    );
  });

function planText(plan: GrowthPlan): string {
  if (plan.osds.length === 0)
    return `${plan.warnings.map((text) => `Warning: ${text}\n`).join("")}${nothingToDo}`;
  const restarts = plan.restarts?.length
    ? `These OSDs restart, one at a time: ${plan.restarts.map((osd) => `osd.${osd}`).join(", ")}.\n`
    : "";
  const lines = plan.gains
    .filter((gain) => gain.bytes !== 0)
    .map(
      (gain) =>
        `Pool ${gain.pool} could store about ${bytes(Math.abs(gain.bytes), " ")} ${gain.bytes > 0 ? "more" : "less"}.\n`,
    );
  const noGain = "No pool gains space now, because other disks fill first.\n";
  return `${restarts}${estimateText(plan)}${lines.join("") || noGain}`;
}

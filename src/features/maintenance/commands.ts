import { type CliCommand, command } from "../../cli/command.ts";
import { nodeHelp, truth } from "../../cli/option-values.ts";
import { warningLines } from "../../cli/render/words.ts";
import type { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { MaintenanceReport } from "./contract.ts";

export const commands: CliCommand[] = [
  command("cluster maintenance", "Take a member out of service for a while, and back"),

  command(
    "cluster maintenance enter",
    "Prepare a member for maintenance: its data is not moved, what is active there is handed over",
  )
    .argument("<node>", nodeHelp)
    .option("--force", "go on although a check fails")
    .option("--dry-run", "only say what would be done")
    .preset("--set-noout [bool]", "Ceph does not move the data of this host meanwhile", truth, true)
    .preset("--stop-osds [bool]", "stop the host's OSDs", truth, false)
    .option("--check-only", "only check")
    .option("--ignore-check", "do not check")
    .run((session, node, options) =>
      run(session, {
        node,
        status: "maintenance",
        ...flags(options),
        force: options.force,
        set_noout: options.setNoout,
        stop_osds: options.stopOsds,
      }),
    ),

  command(
    "cluster maintenance exit",
    "Bring a member back into service: what maintenance has changed is put back",
  )
    .argument("<node>", nodeHelp)
    .option("--dry-run", "only say what would be done")
    .option("--check-only", "only check")
    .option("--ignore-check", "do not check")
    .run((session, node, options) => run(session, { node, status: "non-maintenance", ...flags(options) })),
];

function flags({ dryRun = false, checkOnly = false, ignoreCheck = false }) {
  return { dry_run: dryRun, check_only: checkOnly, ignore_check: ignoreCheck };
}

async function run(
  session: Session,
  request: Parameters<Session["client"]["maintenance"]>[0],
): Promise<void> {
  const { result } = await session.finish(await session.client.maintenance(request));
  const report = result as unknown as MaintenanceReport;
  session.tell(report.warnings, warningLines);
  await session.print(report, (clean) => stepsText(clean, request.dry_run ?? false));
  const failed = report.steps.find(({ error }) => error !== "");
  if (!report.done && failed !== undefined) {
    throw new MicrocephError("MAINTENANCE_FAILED", `${report.node}: ${failed.error}`, {
      data: { node: report.node, step: failed.name },
    });
  }
}

/** As MicroCeph prints them. */
function stepsText({ steps }: MaintenanceReport, dryRun: boolean): string {
  return steps
    .map(({ name, error }) =>
      error === "" ? `${name}${dryRun ? "" : " (succeeded)"}\n` : `${name} (failed: ${error})\n`,
    )
    .join("");
}

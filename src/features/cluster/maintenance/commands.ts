import { type CliCommand, command } from "#cli/command.ts";
import { nodeHelp, truth } from "#cli/option-values.ts";
import { outlookText } from "#cli/render/outlook.ts";
import { warningLines } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import type { MaintenanceReport } from "./contract.ts";

export const commands: CliCommand[] = [
  command("cluster maintenance", "Take a member out of service temporarily, and bring it back"),

  command(
    "cluster maintenance enter",
    "Prepare a member for maintenance: keep its data in place and move its services to other members",
  )
    .argument("<node>", nodeHelp)
    .option("--force", "continue even if a safety check fails")
    .option("--dry-run", "show the steps without executing them")
    .preset(
      "--set-noout [bool]",
      "prevent Ceph from moving this host's data while its OSDs are down",
      truth,
      true,
    )
    .preset("--stop-osds [bool]", "stop the host's OSDs", truth, false)
    .option("--check-only", "run only the safety checks")
    // MicroCeph's flag does not run the checks at all, whereas --force runs them and shows their results.
    .microcephFlag("--ignore-check")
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
    "Return a member to service and undo the changes of `maintenance enter`",
  )
    .argument("<node>", nodeHelp)
    .option("--dry-run", "show the steps without executing them")
    .option("--check-only", "run only the safety checks")
    .option("--force", "skip the safety checks")
    .microcephFlag("--ignore-check", { force: true })
    .run((session, node, options) =>
      run(session, {
        node,
        status: "non-maintenance",
        ...flags({ ...options, ignoreCheck: options.force ?? false }),
      }),
    ),
];

function flags({ dryRun = false, checkOnly = false, ignoreCheck = false }) {
  return { dry_run: dryRun, check_only: checkOnly, ignore_check: ignoreCheck };
}

async function run(
  session: Session,
  request: Parameters<Session["client"]["maintenance"]>[0],
): Promise<void> {
  const { result: report } = await session.finish(await session.client.maintenance(request));
  session.tell(report.warnings, warningLines);
  await session.printDetails(
    report,
    (clean) => stepsText(clean, request.dry_run ?? false) + outlookText(clean.outlook),
  );
  if (request.dry_run && report.done)
    session.tell("This was a dry run. Nothing was changed.", (text) => `${text}\n`);
}

/** As MicroCeph prints them. */
function stepsText({ steps }: MaintenanceReport, dryRun: boolean): string {
  return steps
    .map(({ name, error }) =>
      error === "" ? `${name}${dryRun ? "" : " (succeeded)"}\n` : `${name} (failed: ${error})\n`,
    )
    .join("");
}

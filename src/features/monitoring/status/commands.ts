import { notInitialized } from "#api/not-initialized.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { watchOption } from "#cli/option-values.ts";
import { line } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { isElecting } from "#features/cluster/mesh/election.ts";
import { incidentLines } from "#features/monitoring/incidents/incident-lines.ts";
import { protectionSummary } from "#features/protection/backup/backup-text.ts";
import { mirrorSummary } from "#features/protection/replication/status-text.ts";
import { deploymentSummary, healthSummary } from "./deployment-summary.ts";
import { isQuorumAwaited, statusOverview } from "./overview.ts";
import { waitreadyCommand } from "./waitready-command.ts";

export const commands: CliCommand[] = [
  command("status", "Show health, members, services and disks")
    .option(...watchOption)
    .run((session, { watch }) => session.show(watch, () => showStatus(session))),
  waitreadyCommand,
];

async function showStatus(session: Session): Promise<void> {
  const report = await session.client.status();
  if (session.format === "table" && !session.io.stdout.isTTY) {
    // Scripts and charms read MicroCeph's layout, and its words where there is no cluster yet.
    if (report.cluster === null) throw notInitialized(report.self.state, report.self.waitingFor);
    if (report.lease.quorum === "lost" && !isElecting(report) && !isQuorumAwaited(report)) {
      session.tell(
        "Warning: no quorum: a majority of the voters is unreachable, so the cluster cannot make changes.",
        line,
      );
    }
    await session.print(
      report,
      (clean) =>
        deploymentSummary(clean) +
        healthSummary(clean) +
        (clean.not_backed_up ? "Backed up: nothing\n" : "") +
        protectionSummary(clean.backups ?? [], clean.asOf) +
        mirrorSummary(clean.mirrors ?? [], clean.asOf),
    );
    // Those clients search all of standard output for the names of hosts, so permits and incidents go to standard error.
    for (const { code, text } of report.conditions) {
      if (code === "PERMIT_HELD" || code === "PERMIT_AWAITED") session.tell(`${code}: ${text}`, line);
    }
    return session.tell(report.incidents, (clean) => incidentLines(clean, session.paint));
  }
  await session.print(report, (clean) => statusOverview(clean, session.paint));
}
